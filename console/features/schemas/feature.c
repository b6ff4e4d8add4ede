#include "console/core/feature.h"

const struct feature feature_schemas = {
    .name = "schemas",
};
