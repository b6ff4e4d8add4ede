/* Builds a timeline, with its incidents, from the events that the nodes report. */
#pragma once

#include "console/core/snapshot/timeline.h"

/* Returns a new timeline with copies of the events of `old`, which may be NULL, and of `added`. It
 * has no duplicates, and `class_limit` events of each enum history_class. A frequent `activity`
 * loses its oldest events first. The history sources of `m` give the clock offsets. */
struct timeline *timeline_merge(const struct timeline *old, const struct model_event *added,
                                int added_count, const struct model *m, int class_limit);
