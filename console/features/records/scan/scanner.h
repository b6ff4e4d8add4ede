/* Streams the records that match a query, in offset order within each partition.
 *
 * Happy path: ListOffsets resolves each partition's range, with tail_search.h for the last N
 * records, and Fetch reads it, with one request or
 * unprocessed response per broker. Records are processed in short steps on the event loop. The
 * scanner joins no group and commits no offsets.
 *
 * Failure modes: after a retriable error the scanner refreshes the leaders and continues at the
 * same offset. It gives up on a partition that fails for three times `timeout_ms`, unless the query
 * follows the log. Offsets that were deleted, unreadable or given up on make the report incomplete,
 * and so does a record that a search could not decode or that its expression failed on.
 */
#pragma once

#include "console/features/records/scan/scan_report.h"

struct scanner;
struct target;
struct topic_client;
struct uv_loop_s;

/* The callbacks may pause the scanner, but must not free it. */
struct scanner_events {
    /* Delivers a matching record or any transaction marker. `m` is valid only during the call. */
    void (*record)(void *ctx, const struct message *m);
    /* Ends each step, before control returns to the event loop. */
    void (*progress)(void *ctx, const struct scan_report *report);
};

/* Starts a scan. `query`, `events` and what `target` points to must outlive the scanner. Returns
 * NULL and sets `error` if the bootstrap addresses are malformed. */
struct scanner *scanner_new(struct uv_loop_s *loop, const struct target *target,
                            const struct query *query, int64_t timeout_ms,
                            const struct scanner_events *events, void *ctx, struct err_text *error);
/* Cancels the scan. The loop must run afterwards to close the handles. Accepts NULL. */
void scanner_free(struct scanner *s);
/* Makes a scan that has finished with only_resolves_ranges read those ranges, on the connections
 * that it has. The caller must have cleared that member of the query. */
void scanner_read_ranges(struct scanner *s);
/* A paused scanner delivers no records and sends no requests. */
void scanner_set_paused(struct scanner *s, bool paused);
/* Describes what has not been read of the selected partition number `index`, counted from 0, and
 * why. Returns false if all of it has been read. */
bool scanner_describe_gap(const struct scanner *s, int index, char out[TEXT_MAX]);
/* Returns the offsets that remain of that partition, whose range must have been resolved. Do not
 * call this from the `record` callback. */
struct offset_range scanner_unread_range(const struct scanner *s, int index);
/* Likewise gets the partition's id and the first offset that has not been delivered. Returns false
 * if its range has not been resolved, or if the scan has failed, as when the topic is replaced. */
bool scanner_next_offset(const struct scanner *s, int index, int32_t *partition, int64_t *offset);
const struct topic_client *scanner_client(const struct scanner *s);
