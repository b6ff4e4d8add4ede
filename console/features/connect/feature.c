#include "console/core/feature.h"

const struct feature feature_connect = {
    .name = "connect",
};
