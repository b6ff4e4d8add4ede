#include "console/core/feature.h"

const struct feature feature_security = {
    .name = "security",
};
