#include "console/core/feature.h"

const struct feature feature_backups = {
    .name = "backups",
};
