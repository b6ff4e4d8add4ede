/* Finds the offset at which the last N records of a partition start. It does no I/O.
 *
 * Compaction and transaction markers leave offsets without a record, and a log can only be read
 * forwards. The caller therefore counts the records in a series of windows. The windows grow
 * backwards from the end until one holds too many records, and that one is then bisected. A window
 * is abandoned at its first record too many, so a long log before a gap is not read. */
#pragma once

#include "common/base/prelude.h"

struct tail_search {
    bool is_done; /* `from` is the result, and there is no window. */
    int64_t from; /* The window is the offsets [from, to). */
    int64_t to;
    /* The remaining fields are private. */
    int64_t missing; /* N, less the records from `to` on. */
    int64_t lowest;  /* A lower bound on the result. */
    bool is_bisecting;
    int64_t counted; /* The records of the window so far. */
    int64_t first_counted;
};

/* Starts a search for the last `count` records in the offsets [log_start, log_end). */
void tail_search_init(struct tail_search *t, int64_t log_start, int64_t log_end, int64_t count);
/* Counts the window's next record. Returns false if that ends the window, and starts the next. */
bool tail_search_add(struct tail_search *t, int64_t offset);
/* Call this when all of the window has been counted. It starts the next window, or sets is_done. */
void tail_search_end_window(struct tail_search *t);
