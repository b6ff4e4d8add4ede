/* Remembers which parts of a segment the broker has appended or checked, and when. A fetch can send
 * such a part without a disk job if its pages have stayed in memory since (read/cached_read.c).
 *
 * Neighbouring batches are merged into spans. That is enough for a sequential reader, whose reads
 * begin and end between spans. Event loop only, except for checked_span_list_add(). */
#pragma once

#include "common/base/list.h"
#include "common/base/prelude.h"

enum {
    CHECKED_SPAN_BYTES = 128 << 10,
    /* The default limit for a log directory. It takes 8 MiB, and covers up to 32 GiB. */
    CHECKED_SPANS_MAX = 1 << 18
};

/* Consecutive whole batches, none of which a consumer's view may hide. */
struct checked_span {
    int64_t offset; /* A read at this offset begins with the first batch. */
    int64_t next_offset;
    int64_t checked_ms; /* a monotonic time at or before the append or the check of each batch */
    int32_t position;
    uint32_t size : 31;
    bool was_appended : 1; /* false if a job has read the batches from the file */
};

/* The spans are sorted and do not overlap, but may have holes between them. Zeroed is empty. */
struct checked_span_list {
    struct checked_span *items;
    size_t count;
    size_t capacity;
};

/* Bounds the memory of a log directory's spans. */
struct checked_span_budget {
    struct list segments; /* of struct checked_spans; the first has not grown for longest */
    size_t capacity;      /* the sum of their capacities */
    size_t max_capacity;
};

/* The spans of one segment. A segment points to them, or has NULL if there are none. */
struct checked_spans {
    struct checked_span_list list;
    struct checked_span_budget *budget;
    struct checked_spans **owner;
    struct list node;
};

void checked_span_budget_init(struct checked_span_budget *budget);

/* Appends `span`, which begins at or after the end of the list, or merges it into the last one. */
void checked_span_list_add(struct checked_span_list *list, const struct checked_span *span);

/* Adds `count` sorted spans to *spans, unless they overlap one that is there. `spans` must keep its
 * address. To stay within the budget, this may clear the spans of any segment, also of this one. */
void checked_spans_insert(struct checked_spans **spans, struct checked_span_budget *budget,
                          const struct checked_span *added, size_t count);
/* Starts to load the last span into the CPU's cache, for an append. `spans` may be NULL. */
void checked_spans_prefetch(const struct checked_spans *spans);
/* Returns the index of the first span that ends above `offset`, or the number of spans. */
size_t checked_spans_find(const struct checked_spans *spans, int64_t offset);
void checked_spans_remove(struct checked_spans *spans, size_t first, size_t count);
/* Frees *spans, which may be NULL, and sets it to NULL. */
void checked_spans_clear(struct checked_spans **spans);
