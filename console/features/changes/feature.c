#include "console/core/feature.h"

const struct feature feature_changes = {
    .name = "changes",
};
