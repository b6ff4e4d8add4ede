/* Checks one segment and its derived files against the disk, in steps. Private to the log module.
 */
#pragma once

#include "broker/log/format/derived_check.h"
#include "broker/log/repair/segment_reader.h"

/* The progress between steps. It holds no open file, and stays safe to use if the segment is
 * truncated or rewritten meanwhile. A zeroed struct may be freed. */
struct segment_scrub {
    int64_t base_offset;
    int64_t size; /* the segment's size when the check began; later appends are not checked */
    int64_t end_offset;
    int64_t log_start_offset;
    bool flushed;
    int64_t position;          /* where the next step begins */
    int64_t next_offset;       /* the end of the batch before `position` */
    int64_t previous_position; /* the beginning of that batch */
    int restarts;              /* how often the segment was found to have been rewritten */
    bool finished;
    bool checks_derived; /* False once a batch has been missed or repeated. */
    bool needs_gap_index;
    bool derived_damaged; /* Once `finished` is set: a derived file disagrees with the batches. */
    struct derived_check derived;
};

struct segment_scrub segment_scrub_begin(const struct log *log, const struct segment *segment);
void segment_scrub_free(struct segment_scrub *scrub);
/* Reads about max_bytes, or more to finish a batch or damaged range, and adds the damage to the
 * findings of `reader`, which must be prepared. Sets *read_bytes. An error sets scrub->finished.
 * Worker threads only. */
enum err segment_scrub_step(struct segment_scrub *scrub, struct segment_reader *reader,
                            struct env_fs *fs, const char *log_path, int64_t max_bytes,
                            int64_t *read_bytes, struct err_text *text);
