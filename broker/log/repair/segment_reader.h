/* Gives a disk job the intact batches of an open log's segment, and collects the damage that it
 * passes. Private to the log module. */
#pragma once

#include "broker/log/repair/damage_list.h"

/* A zeroed struct may be freed. The struct must not move once it is prepared. */
struct segment_reader {
    struct segment_context context;
    int64_t size; /* the bytes of the file that were written when the reader was prepared */
    struct segment_checker checker;
    struct damage_findings findings; /* the ranges that were passed, listed ones included */
    /* The remaining fields are private. */
    char *log_path;
    struct epochs epochs;
    struct damage_entry *listed; /* the ranges of this segment that the log already lists */
    size_t listed_count;
    size_t listed_capacity;
};

/* Copies what the log knows about the segment. Event-loop thread only. */
void segment_reader_prepare(struct segment_reader *reader, const struct log *log,
                            const struct segment *segment);
void segment_reader_free(struct segment_reader *reader);
/* Lists the findings with damage_list_report, unless a truncation or repair is changing the files.
 * Returns ERR_CANCELLED in that case, or the log's error if it has failed. Event-loop thread only.
 */
enum err segment_reader_report(const struct segment_reader *reader, struct log *log,
                               struct err_text *text);

/* Returns the first range that the log listed and that ends after `position`, or NULL. */
const struct log_damage *segment_reader_listed_from(const struct segment_reader *reader,
                                                    int64_t position);

/* The remaining functions block, and are for worker threads. */

/* Opens the segment's .log file unless *file is set. The caller owns *file. A missing file is added
 * to the findings as one range, and gives ERR_CORRUPT. */
enum err segment_reader_open(struct segment_reader *reader, struct env_fs *fs, const char *log_path,
                             struct env_file **file, struct err_text *text);
/* Starts or restarts the iteration at file position `at`. */
void segment_reader_start(struct segment_reader *reader, struct env_fs *fs, struct env_file *file,
                          int64_t at);
/* Like segment_checker_next. After ERR_CORRUPT, the range is the last of the findings. If the
 * starting position is not an intact batch, the reader starts again at position 0. */
enum err segment_reader_next(struct segment_reader *reader, struct scanned_batch *found,
                             struct err_text *text);
