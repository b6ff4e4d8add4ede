/* Hides from consumers what a log keeps only for replicas, and Kafka's log would not contain:
 * - placeholders, which are batches without records or a producer ID. They mark the start or end
 *   of a leader epoch, or offsets that an operator has skipped;
 * - retained tombstones and transaction markers (removal.h).
 *
 * A view is a value that the event loop gives to a read job. */
#pragma once

#include "broker/log/cleaner/removal_internal.h"
#include "common/wire/batch.h"

/* A zeroed view hides nothing. */
struct consumer_view {
    bool enabled;
    struct expired_set hidden;
    int64_t copy_max_bytes; /* the limit for a range that has to be filtered */
    bool needs_filter;      /* The range has a batch that may be hidden. */
};

/* `copy_max_bytes` is that of struct log_read. Event-loop thread only. */
struct consumer_view consumer_view_of(const struct log *log, uint32_t copy_max_bytes);
bool consumer_view_hides(const struct consumer_view *view, const struct batch *batch,
                         const struct record *record);
/* Returns false if the range, which has `range_bytes` so far, must end before `batch`. A long range
 * of ordinary batches ends before one that may be hidden, so that it can be sent from the file. */
bool consumer_view_extend(struct consumer_view *view, const struct batch *batch,
                          int64_t range_bytes, bool min_one_batch);
/* Replaces *batches, a checked copy of the range, with what consumers may see, or with NULL if that
 * is nothing. If nothing is visible and the range reaches `limit_offset`, the header of its last
 * batch remains, because a consumer could not otherwise advance to that offset. */
void consumer_view_filter(const struct consumer_view *view, struct buf **batches,
                          int64_t limit_offset);
