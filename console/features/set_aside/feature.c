#include "console/core/feature.h"

const struct feature feature_set_aside = {
    .name = "set_aside",
};
