#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_drain,  &action_evacuate,         &action_return_leaders,
    &action_spread, &action_transfer_leaders, &action_unregister,
    nullptr,
};

const struct feature feature_brokers = {
    .name = "brokers",
    .actions = actions,
};
