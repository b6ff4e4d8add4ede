#include "console/core/feature.h"
#include "console/features/manifest/apply.h"

static const struct action_ops *const actions[] = {
    &action_apply,
    nullptr,
};

const struct feature feature_manifest = {
    .name = "manifest",
    .actions = actions,
};
