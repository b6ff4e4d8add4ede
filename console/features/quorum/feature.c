#include "console/core/feature.h"

const struct feature feature_quorum = {
    .name = "quorum",
};
