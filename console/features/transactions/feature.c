#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_abort_transaction,
    nullptr,
};

const struct feature feature_transactions = {
    .name = "transactions",
    .actions = actions,
};
