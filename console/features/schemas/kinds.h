/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* alter_schemas.c */
extern const struct action_ops action_schema_register;
extern const struct action_ops action_schema_level;
