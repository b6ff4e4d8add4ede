/* marks: rows that the operator has marked, by what they are about and not by where they stand. */
#ifndef CONSOLE_TERM_SELECTION_H
#define CONSOLE_TERM_SELECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct mark;

struct marks {
    struct mark *set; /* NULL: none */
    unsigned round;   /* of marks_begin */
};

size_t marks_count(const struct marks *m);
bool marks_has(const struct marks *m, const char *name, int64_t number);
void marks_set(struct marks *m, const char *name, int64_t number, bool marked);
void marks_clear(struct marks *m);
/* What is not seen between the two has gone, and its mark with it. */
void marks_begin(struct marks *m);
void marks_see(struct marks *m, const char *name, int64_t number);
void marks_end(struct marks *m);

#endif
