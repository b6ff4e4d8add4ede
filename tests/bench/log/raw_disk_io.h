/* Timing helpers, and baseline I/O measurements that use plain system calls instead of the log. */
#pragma once

#include <stdint.h>

struct cost {
    double wall_s;
    double cpu_s; /* User and system CPU time of the whole process. */
};

struct cost cost_now(void);
struct cost cost_since(struct cost before);

/* Checksums and writes `bytes` bytes to a temporary file in `dir`, `chunk` bytes at a time. */
struct cost baseline_crc_and_write(const char *dir, int64_t bytes, int64_t chunk);
/* These functions read up to `bytes` bytes of `path`, `chunk` bytes at a time. The second also
 * checksums the data, and the third copies it to a temporary file in `dir`. */
struct cost baseline_read(const char *path, int64_t bytes, int64_t chunk);
struct cost baseline_read_and_crc(const char *path, int64_t bytes, int64_t chunk);
struct cost baseline_copy(const char *dir, const char *path, int64_t bytes, int64_t chunk);
/* For one second, repeatedly writes `chunk` bytes to each of `files` files and syncs them
 * (fdatasync for one file, syncfs for more). Reports files synced per second and the median time
 * per round. */
void baseline_sync(const char *dir, int64_t chunk, int files, double *per_second, double *p50_ms);

/* Returns the quantile `p` (0 to 1). Sorts `values` in place. */
double percentile(double *values, int64_t count, double p);
