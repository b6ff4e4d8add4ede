#include "console/core/feature.h"

const struct feature feature_transactions = {
    .name = "transactions",
};
