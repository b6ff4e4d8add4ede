#include "console/core/feature.h"

const struct feature feature_healing = {
    .name = "healing",
};
