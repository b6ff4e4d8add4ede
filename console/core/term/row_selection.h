/* The set of rows that the operator has marked, keyed by row id rather than by position. */
#pragma once

#include "common/base/prelude.h"

struct mark;

struct marks {
    struct mark *set; /* A hash set of the marked rows; NULL if there are none. */
    /* Incremented each time the table is reloaded, to detect marked rows that no longer exist. */
    unsigned round;
};

size_t row_selection_count(const struct marks *m);
bool row_selection_has(const struct marks *m, const char *name, int64_t number);
void row_selection_set(struct marks *m, const char *name, int64_t number, bool marked);
void row_selection_clear(struct marks *m);
/* To drop the marks of rows that no longer exist, call row_selection_begin, then row_selection_keep
 * for every current row, then row_selection_end. */
void row_selection_begin(struct marks *m);
void row_selection_keep(struct marks *m, const char *name, int64_t number);
void row_selection_end(struct marks *m);
