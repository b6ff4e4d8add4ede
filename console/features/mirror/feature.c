#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_mirror_failover,
    &action_mirror_promote,
    nullptr,
};

const struct feature feature_mirror = {
    .name = "mirror",
    .actions = actions,
};
