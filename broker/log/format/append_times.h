/* Remembers when a log's records were appended, so that its producers expire at the same time after
 * a restart and on a new replica. A batch has only its producer's timestamp, which may be any time.
 *
 * Each entry is an upper bound: "the records below offset 900 were committed by 10:00". Removing an
 * entry therefore only delays expiry, and the entries of two replicas can be merged. A zeroed
 * struct knows nothing. */
#pragma once

#include "broker/log/format/format.h"

#define APPEND_TIMES_FILE ".barnabas-append-times"

/* With the default period of a day, the entries are about an hour apart. */
enum { APPEND_TIMES_MAX = 24 };

struct append_time {
    int64_t end_offset; /* exclusive */
    int64_t time_ms;    /* Unix time, as from env_retention_start_ms() */
};

struct append_times {
    /* A producer without an open transaction has expired if all its records are below this. */
    int64_t expired_offset;
    size_t count;
    /* Both fields ascend, and the offsets are above expired_offset. The last item is only used
     * while adding. */
    struct append_time items[APPEND_TIMES_MAX + 1];
};

/* Adds an entry, unless another one implies it, and removes those that it implies. Beyond
 * APPEND_TIMES_MAX entries, the one that delays expiry the least is removed. Returns true if the
 * entry was new. */
bool append_times_add(struct append_times *times, struct append_time entry);
/* Raises expired_offset to `offset`. Returns true if it was lower. */
bool append_times_expire_below(struct append_times *times, int64_t offset);
/* Returns the offset below which all records were appended at `time_ms` or earlier, or 0. */
int64_t append_times_offset_at(const struct append_times *times, int64_t time_ms);
/* Forgets the records from `end_offset` on. Returns true if that has changed anything. */
bool append_times_truncate(struct append_times *times, int64_t end_offset);

/* Appends the stored form of `times` to the empty `out`. `epochs` are those of the log. */
void append_times_encode(const struct append_times *times, const struct epochs *epochs,
                         struct bytes *out);
/* Saves that content in APPEND_TIMES_FILE. A power failure may undo a save without `sync`, but
 * never the last one with it. Worker threads only. */
enum err append_times_write(struct env_fs *fs, const char *log_path, const struct bytes *content,
                            bool sync, struct err_text *text);
/* Returns the file's entries that still apply to the log with these leader epochs and the offsets
 * [start_offset, end_offset). A missing, unreadable or damaged file has none. Sets *is_synced to
 * false if the file has changed since the last synced save. Worker threads only. */
struct append_times append_times_read(struct env_fs *fs, const char *log_path,
                                      const struct epochs *epochs, int64_t start_offset,
                                      int64_t end_offset, bool *is_synced);
