/* The private feature by which a node's registration shows its release. */
#pragma once

#include "broker/metadata/image.h"
#include "common/base/version.h"

#define BARNABAS_FEATURE "barnabas.version"
enum {
    BARNABAS_LEVEL_0_12 = 3,
    BARNABAS_LEVEL_0_13 = 4,
    BARNABAS_LEVEL_OLDEST = BARNABAS_LEVEL_0_12, /* that of RELEASE_OLDEST */
    BARNABAS_LEVEL_LATEST = BARNABAS_LEVEL_0_13
};

#define RELEASE_UPGRADE_REMEDY "upgrade it to " RELEASE_OLDEST " first, by one release at a time"

/* Returns the level in a registration's features, or 0 for Apache Kafka. */
int release_level_of(const struct image_feature_range *features, int32_t count);
/* Returns true if the node runs Apache Kafka. A stopped node that last registered with a release
 * before 0.13.0 counts as one, so that features stay off until it has registered again. */
bool release_level_is_kafka(const struct image_feature_range *features, int32_t count);
/* Returns the id of a registered broker for which release_level_is_kafka() holds, or -1. */
int32_t release_level_find_kafka_broker(const struct image *image);
/* Returns true if the node's release is too old to share a cluster with this one or to hand over a
 * directory. Returns false for Apache Kafka. */
bool release_level_is_obsolete(const struct image_feature_range *features, int32_t count);
