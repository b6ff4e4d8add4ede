#include "console/core/feature.h"

const struct feature feature_mirror = {
    .name = "mirror",
};
