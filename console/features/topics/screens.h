/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

struct object_summary;

extern const struct view_ops view_topics;

void topics_summarize(const struct view *v, struct object_summary *out);
