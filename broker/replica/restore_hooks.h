/* The calls with which a leader loads its log from a restore point. Event-loop thread only. No
 * callback of a restore_target runs inside the call that causes it. */
#pragma once

#include "broker/tier/tier.h"

/* A replica that the metadata names as leader. */
struct restore_target {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch;
    struct log *log;
    void *replica;
    /* The log has changed. Once it is complete, the replica begins to lead. */
    void (*log_changed)(void *replica, bool is_complete);
    /* Returns true if min.insync.replicas are in sync, and all of them have the whole log. */
    bool (*is_replicated)(void *replica);
    void (*opened)(void *replica); /* The topic has reached RESTORE_DONE. */
    /* Returns unclean.leader.election.enable. A store recovery calls only this and log_changed. */
    bool (*accepts_loss)(void *replica);
    struct log_dir *const *dir; /* The directory of the log, which a move can change. */
};

struct restore_hooks {
    /* Does a leader's part of a restore, and later of a take-over, for one leader epoch. Returns
     * NULL if there is none. With *must_load, the replica must not lead before log_changed reports
     * a complete log. */
    struct partition_restore *(*start_restore)(struct tier *tier,
                                               const struct restore_target *target,
                                               bool *must_load);
    /* Compares the log of an uncleanly elected leader with the partition's copy in the store, and
     * loads what the log lacks. The replica must neither lead nor change its log before that is
     * complete. Returns NULL if the comparison is disabled. `topic` is copied. */
    struct partition_restore *(*start_recovery)(struct tier *tier, const char *topic,
                                                const struct restore_target *target);
    /* Appends the markers that the loaded transactions lack, unless another replica has extended
     * the log since it was complete, and frees `restore`. Runs just before the epoch begins. */
    void (*finish_recovery)(struct partition_restore *restore);
    /* Ends all use of the replica and its log, after either kind of start. */
    void (*stop)(struct partition_restore *restore);
};
