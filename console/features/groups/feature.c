#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_group_delete, &action_group_remove_member, &action_group_skip,
    &action_reset,        &action_reset_groups,        nullptr,
};

const struct feature feature_groups = {
    .name = "groups",
    .actions = actions,
};
