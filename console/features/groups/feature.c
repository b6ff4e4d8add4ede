#include "console/core/feature.h"

const struct feature feature_groups = {
    .name = "groups",
};
