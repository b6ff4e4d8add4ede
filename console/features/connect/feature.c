#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_connector_config,   &action_connector_create, &action_connector_delete,
    &action_connector_offsets,  &action_connector_pause,  &action_connector_restart,
    &action_connectors_restart, &action_connectors_state, nullptr,
};

const struct feature feature_connect = {
    .name = "connect",
    .actions = actions,
};
