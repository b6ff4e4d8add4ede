#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_set_aside_purge,
    nullptr,
};

const struct feature feature_set_aside = {
    .name = "set_aside",
    .actions = actions,
};
