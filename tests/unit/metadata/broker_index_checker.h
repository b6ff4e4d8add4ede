/* Checks a metadata image's index of partitions by broker against a full scan of its partitions. */
#pragma once

#include "broker/metadata/image.h"

/* Checks the partition index for brokers 0 to broker_count - 1, and the indexes of leaderless,
 * reassigning, imbalanced and non-empty-ELR partitions. Returns a description of the first mismatch
 * with a full scan, or NULL. */
const char *broker_index_find_mismatch(const struct image *image, int32_t broker_count);
