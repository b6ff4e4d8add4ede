#include "console/core/feature.h"

const struct feature feature_records = {
    .name = "records",
};
