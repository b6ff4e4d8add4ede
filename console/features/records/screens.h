/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

extern const struct view_ops view_messages, view_message;
extern const struct object_kind object_record, object_draft_record, object_record_list;

extern const struct view_ops view_draft; /* The variant of view_message for a record to produce. */
int message_pane(const struct view *v, const struct row *row, struct screen *s, struct area body);
