#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_begin_maintenance,
    &action_end_maintenance,
    &action_healing_accept,
    &action_healing_cancel,
    &action_healing_pause,
    &action_healing_resume,
    nullptr,
};

const struct feature feature_healing = {
    .name = "healing",
    .actions = actions,
};
