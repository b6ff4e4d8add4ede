/* Private declarations of the restore. */
#pragma once

#include "broker/metadata/restores.h"
#include "broker/tier/format/backup_objects.h"
#include "broker/tier/restore/restore.h"
#include "broker/tier/tier_internal.h"
#include "common/wire/messages/backup_description.h"

/* What one partition will contain. */
struct restore_plan {
    struct backup_location source;
    struct backup_partition description; /* Cut to the offsets and segments to restore. */
    const char *omission;                /* "" if nothing was cut. */
    int64_t next_producer_id;
};

/* One try at loading the log or at restoring the offsets. A failure discards it. While a job runs,
 * the event loop does not use it. */
struct restore_attempt {
    struct arena arena;
    int32_t *slot_count; /* The tier's counter that includes this attempt, or NULL. */
    struct restore_plan plan;
    int32_t next_index;     /* Of the next segment, or group. */
    int32_t borrowed_count; /* The leading segments that are not downloaded. */
    struct remote_log *remote;
    struct borrowed_write *writes; /* NULL, or TIER_BATCH_SEGMENTS of them. */
    struct log_remote_state state; /* At the end of the borrowed segments. */
    struct object_scan scan;
    struct slice batches; /* The intact ones of the last downloaded block. */
    bool found_damage;    /* In that block. `text` explains it, and on_gap accepts it. */
    struct backup_cluster cluster;
    int64_t *end_offsets; /* Of each partition, for the committed offsets. */
    enum err error;       /* Of the last job. */
    struct err_text text;
};

struct borrowed_write {
    struct remote_request request;
    struct partition_restore *restore;
    struct remote_segment segment;
};

typedef void restore_step(struct partition_restore *restore);
typedef enum err restore_job(struct partition_restore *restore, const struct remote_call *call);

struct partition_restore {
    struct tier *tier;
    struct restore_target target;
    struct arena arena;
    restored_topic topic;
    restored_partition status;
    struct restore_attempt attempt;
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

/* request.c. These block. They return ERR_CORRUPT for a problem that `topic` does not accept. */
enum err restore_plan_partition(const struct remote_call *call, const restored_topic *topic,
                                int32_t partition, struct restore_plan *plan, struct arena *arena,
                                struct err_text *text);
/* An accepted problem also sets `text`, and can leave *cluster empty. */
enum err restore_read_cluster(const struct remote_call *call, const restored_topic *topic,
                              struct backup_cluster *cluster, struct arena *arena,
                              struct err_text *text);

/* partition.c */
void restore_continue(struct partition_restore *restore, restore_step *step);
/* Ends one pending operation. Unless `failure` is NULL, the attempt then fails. */
void restore_end_operation(struct partition_restore *restore, const char *failure);
void restore_run_job(struct partition_restore *restore, restore_job *job, restore_step *then);
/* Returns true if an attempt may begin. Long downloads have slots of their own. */
bool restore_take_slot(struct partition_restore *restore, bool is_download);
/* Frees a successful attempt, and waits for the other replicas and partitions. */
void restore_finish_attempt(struct partition_restore *restore);

restore_step restore_load_log;       /* load.c */
restore_step restore_commit_offsets; /* offsets.c */
