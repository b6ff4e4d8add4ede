/* Searches the .index and .timeindex files of a flushed segment. Worker threads only.
 *
 * The files have no checksum, so an entry is used only after it has been compared with the batch
 * that it refers to. A damaged or missing file makes a search start earlier, never later. */
#pragma once

#include "common/base/prelude.h"

struct index_search {
    struct env_fs *fs;
    const char *log_path; /* the partition directory */
    int64_t base_offset;
    struct env_file *file; /* the segment's .log file; borrowed */
    int64_t file_size;
    /* Set by a search if an index is missing or disagrees with the segment. Either of the two may
     * be damaged. */
    bool found_mismatch;
};

/* Returns the position of a batch at or before the one that contains `offset`. */
int64_t index_file_floor(struct index_search *search, int64_t offset);
/* Returns the position of a batch before which all timestamps are less than `timestamp_ms`. */
int64_t index_file_time_floor(struct index_search *search, int64_t timestamp_ms);
/* Appends the index file with this suffix to `out`. Returns ERR_CORRUPT if it is too large. */
enum err index_file_read(struct env_fs *fs, const char *log_path, int64_t base_offset,
                         const char *suffix, struct bytes *out, struct err_text *text);
