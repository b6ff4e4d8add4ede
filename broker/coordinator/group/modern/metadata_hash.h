/* The metadata hash (KIP-1101) equals Kafka's, so that a group does not rebalance when it moves
 * between the two kinds of coordinator. Numbers are little-endian. */
#pragma once

#include "common/base/prelude.h"

struct image;
struct image_topic;

/* Sorts `topics` by name, and returns their metadata hash. Any thread may call this. */
int64_t metadata_hash_of(const struct image *image, const struct image_topic **topics,
                         size_t count);
