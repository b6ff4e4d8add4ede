/* The passes of a Fetch request over the partitions that are due.
 *
 * A request that waits must not repeat its work at each append. For example, a consumer of 200
 * partitions asks for 1 MiB, and gets 500 small batches during its wait. Its first pass reads what
 * is there, and drops it as too little. Each append then starts a pass that checks one partition
 * and counts one batch. When the wait ends, a last pass reads each partition that has records.
 *
 * Source: Kafka's DelayedFetch, which sums file positions until it completes, and then reads. */
#pragma once

#include "broker/api/fetch/fetch_reader.h"
#include "broker/api/long_poll.h"

enum fetch_pass_kind {
    /* Reads the due and the held partitions, and begins the count toward min_bytes again. */
    PASS_READ_ALL,
    /* Reads only the due partitions. No held partition may have records that were counted. */
    PASS_READ_CHANGED,
    /* Counts the new records of the due partitions. The request cannot respond after this pass. */
    PASS_COUNT_CHANGED
};

/* One struct serves all passes of a request. Zero-initialize it, and keep it at the same address.
 */
struct fetch_pass {
    struct long_poll *poll;
    struct fetch_set *set;
    int32_t quota_bytes; /* The record bytes that the client's quota allows; may be 0. */
    enum fetch_pass_kind kind;
    bool is_urgent; /* The request must respond, even if min_bytes is not reached. */
    /* The checks since the latest PASS_READ_ALL began that found no such partition. */
    int32_t unknown_count;
    /* The remaining fields are private, except for the totals of `reader`. */
    struct list todo;   /* Partitions that have not been checked yet. */
    struct list served; /* Partitions that have records or an error to send. */
    struct fetch_part *current;
    int64_t entries_left; /* How many more partitions the response may have. */
    struct fetch_reader reader;
};

/* poll->request must be set. Once `max_entries` partitions have something to report, the request
 * is urgent, and the other partitions stay due. */
void fetch_pass_init(struct fetch_pass *pass, struct long_poll *poll, struct fetch_set *set,
                     int32_t quota_bytes, int64_t max_entries);
void fetch_pass_begin(struct fetch_pass *pass, enum fetch_pass_kind kind);
/* Returns true if the pass has ended. Otherwise it resumes the poll in a later turn. */
bool fetch_pass_continue(struct fetch_pass *pass);
/* Returns true if the passes have found enough records to respond. That is the case once min_bytes
 * is reached, or if a partition has more records in a later segment. A read stops at the end of a
 * segment, so waiting would not enlarge it. */
bool fetch_pass_has_enough(const struct fetch_pass *pass);
/* Drops the records of a pass that has ended without a response. Their partitions stay held. */
void fetch_pass_drop_records(struct fetch_pass *pass);
/* Ends the request's passes, and leaves the partitions that need another check to the set's next
 * request. For fairness, those that returned records move to the back of the order. */
void fetch_pass_stop(struct fetch_pass *pass, bool has_responded);
