/* The state that the files of this module share. */
#pragma once

#include "broker/env/scheduler.h"
#include "broker/env/warning_limit.h"
#include "broker/tier/metadata/record.h"
#include "common/wire/record_iterator.h"

struct client_result;

/* A partition that cannot be read is reported only after this time. */
enum { FAILURE_GRACE_MS = 5000 };

struct stored_segment {
    struct remote_segment segment;
    struct stored_log *log;
    struct metadata_partition *source; /* The partition whose snapshot contains the segment. */
    struct list node;                  /* Entry in the list of that partition. */
    int64_t record_offset;      /* Of its first record there; -1 if the topic no longer has that. */
    int32_t corruption_reports; /* Those that this broker has written. */
    uint8_t *custom_metadata;
    struct epoch_entry epochs[];
};

struct stored_log {
    struct remote_log log;
    struct remote_metadata *metadata;
    struct remote_segment **segments; /* Each is the first field of a struct stored_segment. */
    size_t capacity;
    int64_t longest_span; /* No segment has had a larger end_offset - start_offset. */
    /* Of the finished segments whose deletion has begun, the one that ends last, or NULL. It has
     * the state DELETE_FINISHED, and is in a snapshot but not in `segments`. */
    struct stored_segment *last_deleted;
    int32_t references;
    bool is_rewriting;
    UT_hash_handle hh;
    char key[]; /* The topic id, the partition and the topic name, as in Kafka. */
};

/* Work that takes several turns. Only one partition's work is under way at any time, so no segment
 * changes while a snapshot is being encoded. */
enum partition_work { WORK_NONE, WORK_RESTORE, WORK_REPLAY, WORK_SAVE };

/* The broker's progress in one partition of __remote_log_metadata. */
struct metadata_partition {
    struct remote_metadata *metadata;
    int32_t index;
    struct list segments;
    int64_t segment_count;
    struct uuid topic_id; /* The topic to which the offsets refer, or zero. */
    int64_t position;     /* The next offset to replay; -1 until the log start offset is known. */
    int32_t last_epoch;   /* The leader epoch of the batch before `position`, or -1. */
    int64_t log_start_offset;
    int64_t high_watermark;
    int64_t load_end_offset; /* The position at which the partition is loaded; -1 if unknown. */
    bool is_loaded;
    bool has_lost_records;   /* At any time, also in an earlier topic of the same name. */
    bool has_just_looked_up; /* Lookups and fetches alternate, so that neither starves the other. */
    struct list waits;
    struct list entries;     /* The pending Fetch or ListOffsets, if any. */
    struct list ready_node;  /* Entry in remote_metadata.ready. */
    struct env_timer timer;  /* Ends a backoff, or starts the next poll. */
    int64_t next_request_ms; /* The end of the backoff. */
    int64_t next_poll_ms;
    int32_t backoff_count;
    int64_t failing_since_ms; /* -1 unless the last request failed. */
    struct err_text failure;
    enum partition_work work;
    struct bytes input; /* The snapshot to restore, or the batches to replay. */
    size_t input_at;
    struct record_iterator batch;
    bool is_in_batch;
    struct wire_out output; /* The snapshot that is being encoded. */
    struct list *next_to_save;
    bool is_reading_snapshot;
    bool is_writing_snapshot;
    bool differs_from_snapshot;
    int64_t next_snapshot_ms;
};

struct remote_metadata {
    struct env *env;
    struct remote_metadata_config config;
    struct stored_log *logs;
    struct memory_charge charge;
    /* These describe the topic in the image. They are zero if it does not exist. */
    struct uuid topic_id;
    int32_t topic_partitions; /* The number of partitions that the broker follows. */
    int32_t home_partitions;  /* The number over which new records are spread. */
    int32_t loaded_partitions;
    /* The records of a log may be outside the partition to which it now maps. */
    bool is_scattered;
    /* An earlier topic of the same name may have had more than topic_partitions. */
    struct metadata_partition **partitions;
    int32_t partition_count;
    struct list ready; /* The partitions that have something to do. */
    struct list waits_for_topic;
    struct list ended_waits;
    struct list rewrites;
    struct turn turn;
    struct env_timer creation_timer;
    struct err_text creation_failure;
    struct env_queue *queue;
    struct list tasks;
    struct remote_metadata_status status;
    struct warning_limit read_warning;
    struct warning_limit record_warning;
    struct warning_limit rewrite_warning;
    struct warning_limit snapshot_warning;
    bool is_stopped;
};

static inline struct stored_log *stored_log_of(struct remote_log *log)
{
    return CONTAINER_OF(log, struct stored_log, log);
}

/* remote_metadata.c */

/* Schedules a turn, in which `partition` continues unless it is NULL. */
void remote_metadata_wake(struct remote_metadata *metadata, struct metadata_partition *partition);
/* Schedules the topic's creation, if it is missing. */
void remote_metadata_need_topic(struct remote_metadata *metadata);
/* Returns why the topic cannot be created or the partition, which may be NULL, be read; or NULL. */
const char *remote_metadata_problem(const struct remote_metadata *metadata,
                                    const struct metadata_partition *partition);
/* Describes the failure of a request to broker `broker_id`, with the remedy if there is one.
 * `result` is used if it has no response, and `kafka_error` otherwise. */
void remote_metadata_describe_error(struct err_text *text, int32_t broker_id,
                                    const struct client_result *result,
                                    enum kafka_error kafka_error);

/* segments.c */

/* Returns the partition to which the log's new segments go. The topic must exist. */
struct metadata_partition *remote_segments_home(const struct remote_log *log);
struct stored_segment *remote_segments_find(const struct stored_log *log, const struct uuid *id);
/* Adds a segment in the record's state, or notes the new place of a known one. */
void remote_segments_add(struct metadata_partition *source, const struct remote_record *record,
                         int64_t record_offset);
void remote_segments_update(struct metadata_partition *source, const struct remote_record *record);
/* Frees the entry if it is the last deleted segment of a partition that no longer exists. */
void remote_segments_prune(struct stored_segment *entry);
/* Notes that the partition has lost its records below `offset`. Returns the number of segments that
 * are no longer recorded as a result. */
int64_t remote_segments_lose_records(struct metadata_partition *source, int64_t offset);
/* Tells the owner about the open logs that `partition` has made loaded. */
void remote_segments_announce(const struct metadata_partition *partition);
void remote_segments_free(struct remote_metadata *metadata);

/* partition.c */

struct metadata_partition *metadata_partition_new(struct remote_metadata *metadata, int32_t index);
/* Takes the partition's next step. Returns false if its work needs another turn. */
bool metadata_partition_continue(struct metadata_partition *partition);
void metadata_partition_stop(struct metadata_partition *partition);
void metadata_partition_free(struct metadata_partition *partition);

/* snapshot.c. The `continue` functions return false if the work needs another turn. */

void remote_snapshot_read(struct metadata_partition *partition);
bool remote_snapshot_continue_restore(struct metadata_partition *partition);
bool remote_snapshot_continue_save(struct metadata_partition *partition);

/* rewrite.c */

void remote_rewrites_stop(struct remote_metadata *metadata);

/* requests.c */

/* What the partition's waits need next. */
struct wait_needs {
    bool end_offset;
    bool fetch;
};
struct wait_needs remote_requests_needs(const struct metadata_partition *partition);
void remote_requests_send_writes(struct metadata_partition *partition);
/* Notes that a lookup of the end offset starts now. Its result counts for the present waits. */
void remote_requests_on_lookup(struct metadata_partition *partition);
void remote_requests_on_end_offset(struct metadata_partition *partition, int64_t end_offset);
/* Ends the waits whose offset has been replayed. Call it after each successful Fetch. */
void remote_requests_on_replayed(struct metadata_partition *partition);
/* Starts the waits in the list again, after the topic has appeared or has lost records. */
void remote_requests_restart(struct list *waits);
/* Runs the callback of one ended wait. Returns false if there is none. */
bool remote_requests_finish_one(struct remote_metadata *metadata);
void remote_requests_stop(struct list *waits);
