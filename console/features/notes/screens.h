/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

extern const struct view_ops view_notes;
extern const struct object_kind object_note;
extern struct field_table note_fields; /* Of a struct shared_entry. */
/* These show an object's mute and notes above its table, and add them to its JSON. */
extern const struct view_extension notes_in_group, notes_in_partitions, notes_in_flow,
    notes_in_overview;
