/* One pass of a Fetch request over the partitions that are due. It checks and reads each of them,
 * and notes whether the request may respond. */
#pragma once

#include "broker/api/fetch/fetch_reader.h"
#include "broker/api/long_poll.h"

/* One struct serves all passes of a request. Zero-initialize it, and keep it at the same address.
 */
struct fetch_pass {
    struct long_poll *poll;
    struct fetch_set *set;
    int32_t quota_bytes; /* The record bytes that the client's quota allows; may be 0. */
    /* The request must respond at the end of the pass, even if min_bytes is not reached. */
    bool is_urgent;
    int32_t unknown_count; /* The number of requested partitions that do not exist. */
    /* The remaining fields are private, except for the totals of `reader`. */
    struct list todo;   /* Partitions that have not been checked yet. */
    struct list served; /* Partitions that have records or an error to send. */
    struct fetch_part *current;
    int64_t entries_left; /* How many more changed partitions this pass may find. */
    struct fetch_reader reader;
};

/* poll->request must be set. */
void fetch_pass_init(struct fetch_pass *pass, struct long_poll *poll, struct fetch_set *set,
                     int32_t quota_bytes);
/* Begins a pass that ends once `max_entries` partitions have something to report. */
void fetch_pass_begin(struct fetch_pass *pass, int64_t max_entries);
/* Returns true if the pass has ended. Otherwise it resumes the poll in a later turn. */
bool fetch_pass_continue(struct fetch_pass *pass);
/* Returns true if the pass has found enough records to respond. That is the case once min_bytes is
 * reached, or if a partition has more records in a later segment. A read stops at the end of a
 * segment, so waiting would not enlarge it. */
bool fetch_pass_has_enough(const struct fetch_pass *pass);
/* Drops the records of a pass that has ended without a response. */
void fetch_pass_drop_records(struct fetch_pass *pass);
/* Ends the request's passes, and leaves the partitions that need another check to the set's next
 * request. For fairness, those that returned records move to the back of the order. */
void fetch_pass_stop(struct fetch_pass *pass, bool has_responded);
