/* State shared by scanner.c, scanner_requests.c, which fetches records, and scanner_records.c,
 * which evaluates them. */
#pragma once

#include <uv.h>

#include "common/base/list.h"
#include "console/features/records/scan/batch_reader.h"
#include "console/features/records/scan/scanner.h"
#include "console/features/records/scan/tail_search.h"
#include "console/features/records/scan/topic_client.h"

enum { SCAN_POLL_MS = 250, SCAN_MIN_FETCH_BYTES = 256 << 10, SCAN_QUEUE_RECORDS = 1024 };

/* The request that a partition needs next. */
enum scan_phase {
    SCAN_LIST_START,
    SCAN_LIST_END,
    SCAN_LIST_TIME,
    SCAN_FETCH_STABLE,   /* Only a read_committed fetch lists the aborted transactions. */
    SCAN_FETCH_UNSTABLE, /* Only a read_uncommitted fetch passes the last stable offset. */
    SCAN_FETCH_MARKERS,  /* Reads ahead to learn the outcome of the `unresolved` batch. */
    SCAN_ENDED
};

struct scan_partition {
    int32_t id;
    enum scan_phase phase;
    bool added_later; /* The partition was created during the scan, so all its records are new. */
    /* `first`, `next` and `end` are known. Until then, records are fetched only to be counted, and
     * `next` and `end` are the rest of the window of `tail`. */
    bool has_range;
    struct tail_search tail;
    bool has_end;       /* `range_end` is known, so `tail` searches for the start. */
    int64_t range_end;  /* The value that `end` will have. */
    int64_t listed_end; /* The high watermark to which the query's positions refer. */
    bool has_listed_end;
    int64_t first;
    int64_t next;
    int64_t end; /* Exclusive. A scan that follows the log continues past it. */
    int64_t log_start;
    int64_t high_watermark;
    struct marker_index markers;
    struct batch unresolved;
    int64_t markers_end; /* The limit for reading ahead: the high watermark when fetching began. */
    struct scan_request *request; /* The request in flight or being processed, or NULL. */
    bool awaits_response;
    uint64_t last_turn; /* The number of the last request that listed this partition first. */
    int64_t ready_at_ms;
    int64_t blocked_since_ms; /* When the scan reached an open transaction, or 0. */
    int64_t failing_since_ms;
    int64_t throttled_since_ms; /* Since when a quota has emptied every response, or 0. */
    char *error; /* Why the last request failed, or NULL. */
    char *gap;   /* The first range of offsets that was skipped, or NULL. */
    int gap_count;
};

struct scan_request {
    struct list link;
    struct scanner *scanner;
    struct arena arena;
    int32_t broker;
    int64_t sent_ms;
    struct buf *frame; /* The Fetch response that `readers` point into, or NULL while in flight. */
    struct batch_reader *readers;
    int reader_count;
    bool has_batches; /* A partition of the response had records. */
};

/* Consecutive records of one partition that await their jq results. The queue is filled and then
 * drained, because an exchange with the jq process for each record would be slow. */
struct scan_queue {
    struct scan_queued {
        struct message *message; /* A copy, or NULL if the record does not meet the terms. */
        int64_t offset;
    } items[SCAN_QUEUE_RECORDS];
    int count;
    int delivered;
    size_t bytes;
    bool is_draining;
};

struct scanner {
    uv_idle_t idle;
    uv_timer_t timer;
    int open_handles;
    const struct query *query;
    const struct scanner_events *events;
    void *ctx;
    bool paused;
    int64_t paused_ms; /* When the pause began. */

    struct topic_client client;
    int64_t started_ms;
    int64_t metadata_due_ms;
    bool metadata_in_flight;
    struct err_text error; /* The last metadata error, or "". */
    bool failed;           /* `error` has ended the scan. */
    struct scan_partition *partitions;
    int partition_count;
    struct list requests;
    uint64_t request_count;
    int32_t fetch_bytes;

    struct scan_request *processing; /* The response that `message` points into, or NULL. */
    struct message message;
    bool awaits_schema; /* `message` has been read but not yet evaluated. */
    struct record_decoder *decoder;
    struct jq_filter *jq; /* NULL if the query has no expression. */
    struct scan_queue queue;
    int jq_aborts; /* The consecutive records on which the expression was aborted. */
    struct scan_tally {
        int64_t records;
        /* The first reason, but one that may hide a match replaces one that cannot. */
        struct err_text reason;
        bool hides_matches;
    } tallies[SCAN_WARNING_COUNT];
    struct scan_counts counts;
};

/* Schedules a step for the next iteration of the event loop. */
void scanner_wake(struct scanner *s);
void scanner_send_requests(struct scanner *s);
/* Processes one partition's part of a response, until uv_hrtime() passes `deadline_ns`. Returns
 * false if it stopped before the end. */
bool scanner_process_partition(struct scanner *s, struct batch_reader *reader,
                               uint64_t deadline_ns);
void scan_queue_clear(struct scan_queue *q);
/* Returns NULL if the query does not select partition `id`. */
struct scan_partition *scanner_partition(struct scanner *s, int32_t id);
void scan_request_free(struct scan_request *request);
void scan_partition_fail(struct scanner *s, struct scan_partition *p, bool retriable,
                         const char *why);
/* Goes on to the next window of p->tail, or uses its result. */
void scan_partition_continue_search(const struct query *q, struct scan_partition *p);
void scan_partition_add_gap(struct scan_partition *p, const char *description);
