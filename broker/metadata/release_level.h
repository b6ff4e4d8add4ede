/* The private feature by which a node's registration shows its release. */
#pragma once

#include "broker/metadata/image.h"
#include "common/base/version.h"

#define BARNABAS_FEATURE "barnabas.version"
enum {
    BARNABAS_LEVEL_0_13 = 4,
    BARNABAS_LEVEL_0_14 = 5,
    BARNABAS_LEVEL_OLDEST = BARNABAS_LEVEL_0_13, /* that of RELEASE_OLDEST */
    BARNABAS_LEVEL_LATEST = BARNABAS_LEVEL_0_14
};

#define RELEASE_UPGRADE_REMEDY "stop all old nodes, and start them with this release"

/* Returns true if the node runs Apache Kafka. A node that last registered with an obsolete release
 * turns no feature off, because it can return only with a supported one (server/obsolete_nodes.h).
 */
bool release_level_is_kafka(const struct image_feature_range *features, int32_t count);
/* Returns the id of a registered broker for which release_level_is_kafka() holds, or -1. */
int32_t release_level_find_kafka_broker(const struct image *image);
/* Returns true if the node last registered with the previous release, 0.13.0. */
bool release_level_is_previous(const struct image_feature_range *features, int32_t count);
/* Returns the id of a registered broker for which release_level_is_previous() holds, or -1. A
 * stopped broker counts, because it can return with that release. */
int32_t release_level_find_previous_broker(const struct image *image);
/* Returns true if the node's release is too old to share a running cluster with this one. Returns
 * false for Apache Kafka. */
bool release_level_is_obsolete(const struct image_feature_range *features, int32_t count);
