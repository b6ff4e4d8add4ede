#include "console/core/feature.h"

const struct feature feature_provision = {
    .name = "provision",
};
