#include "console/core/feature.h"

const struct feature feature_migration = {
    .name = "migration",
};
