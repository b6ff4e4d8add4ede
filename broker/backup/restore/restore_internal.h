/* Private declarations of the restore. */
#pragma once

#include "broker/backup/backup_internal.h"
#include "broker/backup/format/backup_objects.h"
#include "broker/backup/restore/restore.h"
#include "broker/log/dir/dir_account.h"
#include "broker/metadata/restores.h"
#include "common/wire/messages/backup_description.h"

/* What one partition will contain. */
struct restore_plan {
    struct backup_location source;
    struct backup_partition description; /* Cut to the offsets and segments to restore. */
    const char *omission;                /* "" if nothing was cut. */
    bool is_extended; /* It starts before its restore point, for the sake of a group. */
    int64_t next_producer_id;
};

/* Where the groups resume in a topic, by group and partition. */
struct restored_groups {
    struct resumed_offset {
        struct wire_str group_id;
        int32_t partition;
        bool is_share_group;
        bool is_outdated; /* As in the cluster's description. */
        int64_t offset;   /* It can lie outside the restored records. */
        struct wire_str metadata;
    } * items;
    int32_t count;
    int64_t *from_offsets; /* For each partition, the first record that a group may need, or -1. */
    int64_t *needed_offsets;    /* Likewise, the first one that a group is known to need. */
    struct wire_str omission;   /* Why the backup lacks groups, or empty. */
    int32_t limiting_partition; /* Its log has ruled out a newer backup checkpoint, or -1. */
};

/* One try at loading the log or at restoring the offsets. A failure discards it. While a job runs,
 * the event loop does not use it. */
struct restore_attempt {
    struct arena arena;
    int32_t *slot_count; /* The broker's counter that includes this attempt, or NULL. */
    struct restore_plan plan;
    int32_t next_index;     /* Of the next segment, or committed offset. */
    int32_t borrowed_count; /* The leading segments that are not downloaded. */
    struct remote_log *remote;
    struct borrowed_write *writes; /* NULL, or TIER_BATCH_SEGMENTS of them. */
    struct log_remote_state state; /* At the end of the borrowed segments. */
    bool replaces_log;             /* The log restarts there even if it is longer. */
    struct object_scan scan;
    bool has_other_records; /* An earlier attempt has loaded records that `plan` does not have. */
    struct slice batches;   /* The intact ones of the last downloaded block. */
    bool found_damage;      /* In that block. `text` explains it, and on_gap accepts it. */
    struct restored_groups groups;
    const char *share_omission;     /* Why a share group has not got its offsets, or NULL. */
    restored_partition *partitions; /* All of the topic, for the committed offsets. */
    enum err error;                 /* Of the last job. */
    struct err_text text;
};

struct borrowed_write {
    struct remote_request request;
    struct partition_restore *restore;
    struct remote_segment segment;
};

typedef void restore_step(struct partition_restore *restore);
typedef enum err restore_job(struct partition_restore *restore, const struct remote_call *call);

/* The differences between the restore of a new topic and a store recovery. */
struct restore_ops {
    restore_step *complete_log; /* The step after the last download. */
    restore_step *supervise; /* Runs at every poll, also during a job. It may free the restore. */
    bool is_in_place;        /* The source is the partition itself, so nothing is borrowed. */
};

/* Each kind has its own limit, so that long attempts do not delay short ones. */
enum restore_slot { RESTORE_SLOT_COMPARISON, RESTORE_SLOT_ATTEMPT, RESTORE_SLOT_DOWNLOAD };

struct partition_restore {
    const struct restore_ops *ops;
    struct store_recovery *recovery; /* In `arena`. NULL unless ops->is_in_place. */
    struct tier *tier;
    struct restore_target target;
    struct arena arena;
    restored_topic topic;
    restored_partition status;
    struct restore_attempt attempt;
    struct disk_claim space;
    restore_step *step; /* Runs once nothing is pending, and is repeated until it names another. */
    restore_step *retry_step;
    int64_t step_since_ms;
    int32_t pending_count; /* Jobs and requests of the attempt. */
    bool has_job;
    _Atomic bool is_stopped;
    struct list offset_entries;
    struct backoff backoff;
    struct env_timer timer;
    struct controller_request report;
    int64_t report_after_ms;
    int64_t next_producer_id;
};

/* groups.c. This blocks. `newest` is the source's description, from which `out` borrows.
 * `loaded` has the rows of all partitions, or is NULL before their logs are loaded. */
enum err restore_plan_groups(const struct remote_call *call, const restored_topic *topic,
                             const struct backup_cluster *newest, const restored_partition *loaded,
                             struct restored_groups *out, struct arena *arena,
                             struct err_text *text);

/* request.c. These block. They return ERR_CORRUPT for a problem that `topic` does not accept. */
enum err restore_plan_partition(const struct remote_call *call, const restored_topic *topic,
                                int32_t partition, int64_t from_offset, struct restore_plan *plan,
                                struct arena *arena, struct err_text *text);
/* An accepted problem also sets `text`, and can leave *cluster empty. */
enum err restore_read_cluster(const struct remote_call *call, const restored_topic *topic,
                              struct backup_cluster *cluster, struct arena *arena,
                              struct err_text *text);
/* Keeps the segments that end within the offsets (start, end]. Does not block. */
void restore_cut_description(struct backup_partition *kept, int64_t start, int64_t end);

/* partition.c */
/* Every attempt begins with `first_step`. Free the result with partition_restore_stop(). */
struct partition_restore *restore_new(struct tier *tier, const struct restore_target *target,
                                      const struct restore_ops *ops, restore_step *first_step);
restore_step restore_free_attempt; /* No job may be running. */
void restore_continue(struct partition_restore *restore, restore_step *step);
/* Ends one pending operation. Unless `failure` is NULL, the attempt then fails. */
void restore_end_operation(struct partition_restore *restore, const char *failure);
void restore_run_job(struct partition_restore *restore, restore_job *job, restore_step *then);
/* Returns true if an attempt may begin. */
bool restore_take_slot(struct partition_restore *restore, enum restore_slot slot);
/* Frees a successful attempt, and waits for the other replicas and partitions. */
void restore_finish_attempt(struct partition_restore *restore);

/* load.c */
restore_step restore_load_log;
/* Records the first borrowed_count segments, restarts the log after them, and downloads the rest.
 */
restore_step restore_record_segments;
restore_step restore_download_segments;
/* Reads the next block of segment next_index into the attempt, and continues with `then`. Does
 * nothing while the log has pending writes or the read quota is used up. */
void restore_download_block(struct partition_restore *restore, restore_step *then);
restore_step restore_append_markers;
/* Sets borrowed_count and `state` for the last segment that has stored an intact producer state. On
 * success, the attempt's text names a damaged object that was skipped, if any. */
restore_job restore_read_remote_state;
bool restore_has_pending_writes(const struct log *log);
/* Appends a marker for each open transaction, which aborts it unless `source` knows of a commit.
 * A store recovery skips those that `source` lists without an outcome.
 * Returns ERR_BUSY during a truncation, and the errors of log_append_as_follower(). */
enum err restore_end_transactions(const struct partition_restore *restore,
                                  const struct backup_partition *source, struct err_text *text);

restore_step restore_commit_offsets; /* offsets.c */

/* take_over.c */
/* Counts a leader's borrowed segments. Returns why a requested take-over is failing, or NULL. */
const char *take_over_update(struct tiered_partition *partition, bool is_requested,
                             int32_t *borrowed_count);
