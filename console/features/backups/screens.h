/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

extern const struct view_ops view_backups;
extern const struct object_kind object_backup;

extern const struct view_extension backups_in_topics;
