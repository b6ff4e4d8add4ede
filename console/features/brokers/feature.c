#include "console/core/feature.h"

const struct feature feature_brokers = {
    .name = "brokers",
};
