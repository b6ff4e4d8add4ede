/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* connector_config.c */
extern const struct action_ops action_connector_create;
extern const struct action_ops action_connector_config;
extern const struct action_ops action_connector_delete;

/* connector_offsets.c */
extern const struct action_ops action_connector_offsets;
extern const struct action_ops action_connector_reset;

/* connector_state.c */
extern const struct action_ops action_connector_restart;
extern const struct action_ops action_connector_pause;
extern const struct action_ops action_connector_stop;
extern const struct action_ops action_connector_resume;

/* connector_set.c */
extern const struct action_ops action_connectors_state;
extern const struct action_ops action_connectors_restart;
