/* The summary above the sub-tabs of a topic's, group's or broker's page. */
#pragma once

#include "console/core/views/view.h"

/* The texts are not sanitized. */
struct object_summary {
    char name[TEXT_MAX];
    struct cell problem; /* Empty while the object is healthy. */
    struct cell trend;   /* The sparkline of the object's row in its list. */
    const char *trend_label;
    char facts[TEXT_MAX]; /* Separated by commas, the most important first. */
};

/* A field with the words around it. It is left out unless its value is positive. */
struct summary_fact {
    const char *before;
    const char *key; /* NULL ends a list of facts. */
    const char *after;
};

/* Summarizes a row of the view `list`, so that the page and the list cannot disagree. */
void object_summary_add_row(const struct view_ops *list, const struct model *m,
                            const struct row *row, const struct summary_fact *facts,
                            struct object_summary *out);
/* Draws two lines, and returns the row after them. */
int object_summary_draw(const struct object_summary *summary, struct screen *s, int row);
