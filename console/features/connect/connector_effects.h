/* Connectors in the consequences of a plan. */
#pragma once

#include "console/core/engine/consequences.h"

/* Names the connectors among the users of the topics that any plan affects. */
extern const struct feature_consequences connector_effects;

/* Adds a line about the topics of a connector that the plan deletes, and its unread records. */
void connector_effects_describe(struct action_plan *plan, const struct model *m, const char *id);
