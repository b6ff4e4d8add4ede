/* Checks the batches in downloaded bytes of a remote segment. Any thread may call this.
 *
 * The CRC covers neither the base offset nor the leader epoch of a batch. The base offset must
 * therefore agree with the neighbouring batches, and the leader epoch is taken from the segment's
 * metadata. A batch below the wanted offset may be damaged, so that a client can skip it. */
#pragma once

#include "broker/tier/metadata/remote_metadata.h"

/* A damaged length must not cause a huge download. No Produce request is this large by default. */
enum { SCAN_BATCH_MAX_BYTES = 128 << 20 };

/* A position between two batches of a segment. */
struct scan_cursor {
    int64_t offset;              /* Batches that end at or below this offset are skipped. */
    int64_t previous_end_offset; /* The next batch does not start below this offset. */
    /* If the position comes from the offset index, the offset at or below which the next batch must
     * end. Otherwise -1. */
    int64_t indexed_end_offset;
    int32_t position;
    int32_t
        batch_bytes; /* The size of the next batch, or else of the previous one; 0 if unknown. */
    bool follows_damage;
};

/* Returns a cursor at the start of the segment. */
struct scan_cursor scan_cursor_at_start(const struct remote_segment *segment, int64_t offset);

struct scan_match {
    int64_t offset; /* -1 if there is no match. */
    int64_t timestamp_ms;
    int32_t leader_epoch;
};

struct batch_scan {
    const struct remote_segment *segment;
    int64_t max_batch_bytes;
    int64_t timestamp_ms; /* If this is not -1, the scan searches, and returns no batches. */
    struct scan_cursor cursor;
    /* Results, which are also valid after an error. The caller zeroes them. */
    size_t batches_at; /* The range of the input that holds the batches to serve. */
    size_t batches_bytes;
    bool has_transactions;
    struct scan_match match;
};

/* Advances the cursor over the whole batches in `data`, which are the segment's bytes from the
 * cursor on. A search stops after the first record at or above the timestamp and the cursor's
 * offset. Returns ERR_STALE if the offset index was wrong, and ERR_CORRUPT at a damaged batch. */
enum err batch_scan_run(struct batch_scan *scan, uint8_t *data, size_t size, struct err_text *text);
