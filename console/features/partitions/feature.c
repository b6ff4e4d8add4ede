#include "console/core/feature.h"

const struct feature feature_partitions = {
    .name = "partitions",
};
