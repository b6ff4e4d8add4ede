/* Restores topics from the descriptions in the object store. Event-loop thread only. No callback
 * runs inside the call that causes it. Cancel or stop everything before tier_free(). */
#pragma once

#include "common/wire/messages/restore_topic.h"

struct partition_restore;
struct tier;

/* `change` is the text for the audit log, or NULL. Both are valid until the callback returns. */
typedef void restore_request_done(void *ctx, const void *response, const char *change);

/* Copies and handles a RestoreTopic request, or ClaimPrefix if `body` is NULL. Returns NULL if the
 * broker is too busy or is stopping. */
struct restore_request *restore_request_start(struct tier *tier,
                                              const struct restore_topic_request *body,
                                              restore_request_done *done, void *ctx);
/* Ensures that `done` never runs. The request may still take effect. */
void restore_request_cancel(struct restore_request *request);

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

/* Does a leader's part of a restore, and later of a take-over, for one leader epoch. Returns NULL
 * if there is none. If it sets *must_load, the replica must not lead before the log is complete. */
struct partition_restore *
partition_restore_start(struct tier *tier, const struct restore_target *target, bool *must_load);
/* Compares the log of an uncleanly elected leader with the partition's copy in the object store,
 * and loads what the log lacks (store_recovery.c). The replica must neither lead nor change its log
 * before that is complete. Returns NULL if remote.backup.election.timeout.ms is 0. `topic` is
 * copied. */
struct partition_restore *store_recovery_start(struct tier *tier, const char *topic,
                                               const struct restore_target *target);
/* Appends the markers that the loaded transactions lack, unless another replica has extended the
 * log since it was complete, and frees `restore`. Call it just before the leader epoch begins. */
void store_recovery_finish(struct partition_restore *restore);
/* Ends all use of the replica and its log. Accepts NULL. */
void partition_restore_stop(struct partition_restore *restore);
