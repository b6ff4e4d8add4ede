/* Reads the last 100 offsets of each partition into a sample for partitioner_choose(). It stops
 * early at PARTITIONER_MAX_KEYS keys, 16 MiB or the timeout. A failure is the sample's `problem`.
 */
#pragma once

#include "console/features/records/scan/partitioner.h"
#include "console/features/records/scan/scanner.h"

struct key_scan {
    struct partitioner_sample sample;
    bool is_finished;

    /* Private. */
    struct query query;
    struct scanner *scanner;
    uint64_t deadline_ns;
    uint64_t transfer_mark;
    void (*done)(void *ctx);
    void *ctx;
};

/* `target` must have valid addresses and outlive the scan. `done` runs once, later, and must not
 * free the scan. */
struct key_scan *key_scan_new(struct uv_loop_s *loop, const struct target *target,
                              const char *topic, int64_t timeout_ms, void (*done)(void *ctx),
                              void *ctx);
/* The loop must run afterwards. Accepts NULL. */
void key_scan_free(struct key_scan *s);
