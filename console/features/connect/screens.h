/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

struct command_words;

extern const struct view_ops view_connectors, view_connector, view_connector_offsets,
    view_connector_plugins;
extern const struct object_kind object_connector;

extern const struct view_extension connect_in_topics, connect_in_partitions, connect_in_all_views;
extern const struct finder_source connect_finder;
const char *connect_format_edit(struct arena *arena, const struct object *o);
void connect_mask_prompt(const struct view *v, const struct command_words *w, char *text);
