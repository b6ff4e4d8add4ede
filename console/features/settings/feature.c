#include "console/core/feature.h"

const struct feature feature_settings = {
    .name = "settings",
};
