#include "console/core/feature.h"

const struct feature feature_what_if = {
    .name = "what_if",
};
