/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

extern const struct view_ops view_configs;
extern const struct object_kind object_setting, object_logger, object_feature;

extern const struct view_section section_loggers, section_features;
/* The number in the id of a row of the configs view. */
enum configs_row { CONFIGS_SETTING_ROW, CONFIGS_LOGGER_ROW, CONFIGS_FEATURE_ROW };
/* Returns the settings that a configs or loggers view shows, or NULL. v->model must be set. */
const struct model_settings *configs_find_settings(const struct view *v);
