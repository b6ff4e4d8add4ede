/* The default order of a list: by severity, then by traffic, then in the order of loading.
 *
 * Rates fluctuate, so each row is ordered by a retained value. That value is replaced when the
 * traffic has doubled, or has been below half of it for ROW_ORDER_RETAIN_MS. A severity applies at
 * once. */
#pragma once

#include "console/core/term/column.h"

enum { ROW_ORDER_RETAIN_MS = 60000 };

/* A traffic of 0 that, with the severity, also holds for the next rows with the same id.name. It
 * saves reading each partition of an idle topic from memory. */
#define ROW_NAME_IS_IDLE (INT64_MIN / 2)

struct row_rank {
    int64_t severity; /* Positive for a problem, and negative for a row that belongs at the end. */
    int64_t traffic;  /* In any unit. 0 means idle, and a sentinel that it is unknown. */
};
typedef struct row_rank row_rank_function(const struct row *row);
/* Defines such a function from two expressions, like DEFINE_CELL. */
#define DEFINE_RANK(name, type, severity, traffic)                                                 \
    ROW_FUNCTION(struct row_rank, name, type, ((struct row_rank){severity, traffic}))

/* A zeroed struct holds no values. */
struct row_order {
    struct retained_rank *retained; /* The rows with traffic or a severity, by id. */
    size_t count;
    size_t problem_count;
    size_t busy_count;
};

/* Stores the indexes of all `count` rows in `out`, in order. `now_ms` is the time of their data. */
void row_order_sort(struct row_order *o, const struct row *rows, size_t count,
                    row_rank_function *rank, int64_t now_ms, size_t *out);
/* Frees the retained values, so that the next sort uses the current traffic. */
void row_order_clear(struct row_order *o);
