/* The file operations of a move between log directories. They run on worker threads and never touch
 * the open log. Private to the log module. */
#pragma once

#include "common/base/uuid.h"

struct env_fs;

/* How much of one segment is durable in the future directory. */
struct future_segment {
    int64_t base_offset;
    int64_t end_offset;
    int64_t bytes;
    bool complete; /* the segment is rolled, and its indexes and snapshot have been copied too */
};

/* The move's directories and progress. A running job has exclusive use of this struct, except that
 * the event loop may read the paths and `copies`. */
struct move_files {
    const char *source_dir; /* the two log directories */
    const char *destination_dir;
    char *source;  /* source_dir/TOPIC-PARTITION */
    char *retired; /* the name of `source` after the move */
    char *staging; /* the name of `future` until it has its partition.metadata */
    char *future;
    char *target; /* destination_dir/TOPIC-PARTITION */
    struct uuid topic_id;
    struct future_segment *copies; /* a prefix of the log's segments */
    size_t copy_count;
    size_t copy_capacity;

    /* The inputs and results of the current job. */
    struct future_segment segment;
    int64_t segment_bytes; /* the valid size of the source segment */
    int64_t segment_end_offset;
    int64_t log_start_offset;
    int64_t log_end_offset;
    bool read_errors_are_damage;
    bool segment_flushed;
    int64_t max_bytes;
    struct bytes epochs; /* the content of leader-epoch-checkpoint */
    bool source_failed;  /* the job's error came from the source, not from the destination */
    bool target_exists;  /* `future` has been or may have been renamed to `target` */
};

/* Each function makes its changes durable before it returns ERR_NONE. */
typedef enum err move_job(struct move_files *files, struct env_fs *fs, struct err_text *text);

/* Creates the future directory. */
move_job move_create_future;
/* Copies the next batches of `segment` and updates it. Returns ERR_CORRUPT for an invalid batch,
 * and ERR_NO_SPACE before the destination is full enough to reject producers. */
move_job move_copy_segment;
/* Copies up to `max_bytes` of the files that are set aside, and sets it to the number copied. */
move_job move_copy_set_aside;
/* Removes the copy of `segment`. */
move_job move_remove_segment;
/* Copies the indexes and snapshots that belong to no complete segment, and the leader epochs. */
move_job move_copy_remaining_files;
/* Renames `future` to `target`, and then `source` to `retired`. */
move_job move_rename_directories;
