#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_alter_configs,
    &action_log_levels,
    &action_subscription_config,
    &action_update_features,
    nullptr,
};

const struct feature feature_settings = {
    .name = "settings",
    .actions = actions,
};
