#include "console/core/feature.h"

const struct feature feature_bundle = {
    .name = "bundle",
};
