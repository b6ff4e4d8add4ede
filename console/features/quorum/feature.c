#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_quorum_voter,
    &action_unregister_controller,
    nullptr,
};

const struct feature feature_quorum = {
    .name = "quorum",
    .actions = actions,
};
