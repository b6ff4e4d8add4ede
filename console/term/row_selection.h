/* The set of rows that the operator has marked, keyed by row id rather than by position. */
#ifndef CONSOLE_TERM_ROW_SELECTION_H
#define CONSOLE_TERM_ROW_SELECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct mark;

struct marks {
    struct mark *set; /* A hash set of the marked rows; NULL if there are none. */
    /* Incremented each time the table is reloaded, to detect marked rows that no longer exist. */
    unsigned round;
};

size_t marks_count(const struct marks *m);
bool marks_has(const struct marks *m, const char *name, int64_t number);
void marks_set(struct marks *m, const char *name, int64_t number, bool marked);
void marks_clear(struct marks *m);
/* To drop the marks of rows that no longer exist, call marks_begin, then marks_keep for every
 * current row, then marks_end. */
void marks_begin(struct marks *m);
void marks_keep(struct marks *m, const char *name, int64_t number);
void marks_end(struct marks *m);

#endif
