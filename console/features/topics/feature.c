#include "console/core/feature.h"

const struct feature feature_topics = {
    .name = "topics",
};
