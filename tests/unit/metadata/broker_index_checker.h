/* Checks an image's broker index against a full scan of its partitions. */
#ifndef TESTS_UNIT_METADATA_BROKER_INDEX_CHECKER_H
#define TESTS_UNIT_METADATA_BROKER_INDEX_CHECKER_H

#include "broker/metadata/image.h"

/* Checks brokers 0 to broker_count - 1 and the cluster-wide partition sets. Returns a description
 * of the first mismatch, or NULL. */
const char *broker_index_find_mismatch(const struct image *image, int32_t broker_count);

#endif
