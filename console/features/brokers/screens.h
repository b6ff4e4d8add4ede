/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

struct object_summary;

extern const struct view_ops view_brokers, view_log_dirs, view_dir_replicas, view_links;

view_pane broker_detail_pane;
void brokers_summarize(const struct view *v, struct object_summary *out);
