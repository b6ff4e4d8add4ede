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

/* These fill a zeroed summary of the object in the view's scope. v->model must be set. */
void object_summary_of_topic(const struct view *v, struct object_summary *out);
void object_summary_of_group(const struct view *v, struct object_summary *out);
void object_summary_of_broker(const struct view *v, struct object_summary *out);
/* Draws two lines, and returns the row after them. */
int object_summary_draw(const struct object_summary *summary, struct screen *s, int row);
