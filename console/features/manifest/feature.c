#include "console/core/feature.h"

const struct feature feature_manifest = {
    .name = "manifest",
};
