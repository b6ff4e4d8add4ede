/* The private feature by which a node's registration shows its release. */
#pragma once

#include "broker/metadata/image.h"

#define BARNABAS_FEATURE "barnabas.version"
enum {
    BARNABAS_LEVEL_SELF_HEALING = 1, /* Release 0.10.0, which also has all other stored tables. */
    BARNABAS_LEVEL_VERSIONED_ROWS = 2,
    BARNABAS_LEVEL_LATEST = BARNABAS_LEVEL_VERSIONED_ROWS
};

/* Returns the node's level, or 0 for Apache Kafka. */
static inline int release_level_of(const struct image_feature_range *features, int32_t count)
{
    int at = FIND_INDEX(i, count, strcmp(features[i].name, BARNABAS_FEATURE) == 0);
    return at >= 0 ? features[at].max : 0;
}
