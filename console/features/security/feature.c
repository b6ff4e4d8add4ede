#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_security,
    &action_token_create,
    &action_token_expire,
    &action_token_renew,
    &action_user_block,
    &action_user_unblock,
    nullptr,
};

const struct feature feature_security = {
    .name = "security",
    .actions = actions,
};
