#include "console/core/feature.h"

const struct feature feature_overview = {
    .name = "overview",
};
