/* The private feature by which a node's registration shows its release. */
#pragma once

#include "broker/metadata/image.h"

#define BARNABAS_FEATURE "barnabas.version"
enum {
    BARNABAS_LEVEL_0_10 = 1,
    BARNABAS_LEVEL_0_11 = 2,
    BARNABAS_LEVEL_0_12 = 3,
    BARNABAS_LEVEL_LATEST = BARNABAS_LEVEL_0_12
};

#define RELEASE_UPGRADE_REMEDY "upgrade it to release 0.11.0 first, by one release at a time"

/* Returns the level in a registration's features, or 0 for Apache Kafka. */
int release_level_of(const struct image_feature_range *features, int32_t count);
/* Returns the node's release, as a static text, if it is too old to share a cluster with this one
 * or to hand over a directory. Otherwise, and for Apache Kafka, returns NULL. */
const char *release_level_name_if_obsolete(const struct image_feature_range *features,
                                           int32_t count);
