/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

extern const struct view_section section_mirrors;
extern const struct view_extension mirror_in_topics, mirror_in_partitions;
