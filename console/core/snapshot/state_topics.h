/* Finds the cleanup settings that endanger the topics of common/wire/state_topic.h. */
#pragma once

#include "console/core/snapshot/model.h"

/* Returns true if model_topic.cleanup must be read for `t`. */
bool state_topics_needs_cleanup(const struct model *m, const struct model_topic *t);
/* Returns the value of model_topic.unsafe_cleanup. */
int state_topics_find_unsafe(const struct model *m, const struct model_topic *t);
