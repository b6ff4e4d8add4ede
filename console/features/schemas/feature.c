#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_schema_level,
    &action_schema_register,
    nullptr,
};

const struct feature feature_schemas = {
    .name = "schemas",
    .actions = actions,
};
