/* Reads a range of one partition to its end, without decoding. Unlike a scanner, it reports once,
 * and its owner may free it from that report. */
#pragma once

#include "console/features/records/scan/scanner.h"

struct range_scan;

struct range_scan_events {
    /* As in scanner_events. Returns false to end the scan early. */
    bool (*record)(void *ctx, const struct message *m);
    /* `problem` says which offsets were not read and why, or is "". It is not sanitized. */
    void (*done)(void *ctx, const char *problem);
};

struct range_scan_options {
    struct uv_loop_s *loop;
    const struct target *target; /* It must have valid addresses, and outlive the scan. */
    int64_t timeout_ms;          /* The limit on one request. */
    const char *topic;
    int32_t partition;
    /* The offsets to read. The scan waits at an open transaction among them, and then fails. */
    struct offset_range range;
    int64_t tail_offsets; /* If positive, read this many offsets before the log's end instead. */
};

/* `events` must outlive the scan. `done` runs once, later, unless the scan is freed first. */
struct range_scan *range_scan_new(const struct range_scan_options *options,
                                  const struct range_scan_events *events, void *ctx);
/* The loop must run afterwards. Accepts NULL. */
void range_scan_free(struct range_scan *s);
