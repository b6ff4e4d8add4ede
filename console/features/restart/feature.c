#include "console/core/feature.h"

const struct feature feature_restart = {
    .name = "restart",
};
