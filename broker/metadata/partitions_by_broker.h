/* An index from each broker to the partitions that have it as leader, in the ISR or in the ELR. */
#pragma once

#include "broker/metadata/copy_on_write_map.h"
#include "common/base/prelude.h"
#include "common/base/uuid.h"

enum image_partition_set {
    IMAGE_IN_ISR,
    IMAGE_IN_ELR,
    IMAGE_LEADERLESS,
    IMAGE_IMBALANCED, /* A partition is imbalanced unless its preferred replica leads it. */
    IMAGE_WITH_ELR,   /* The ELR is not empty. */
    IMAGE_REASSIGNING /* A reassignment is in progress (KIP-455). */
};
/* A position in such a set, which stays valid when the image changes. Zero is the start. */
struct image_cursor {
    struct uuid topic_id;
    int32_t partition;
};
struct image_scan {
    const struct image_topic *topic;
    const struct image_partition *partition;
    /* The other fields are private. */
    const struct image *image;
    int32_t broker_id;
    struct pmap_iterator nodes;
    const struct index_node *node;
    int32_t next_bit;
};
/* Scans a set in the order of topic id, then partition id. The first two sets are those of
 * `broker_id`. An index makes the cost proportional to the number of matches and not to the
 * cluster's size. The image must not change during the scan. */
struct image_scan image_scan_begin(const struct image *image, enum image_partition_set set,
                                   int32_t broker_id, struct image_cursor from);
bool image_scan_next(struct image_scan *scan); /* Returns false at the end. */
#define FOR_EACH_IN_SET(scan, image, set, broker_id)                                               \
    for (struct image_scan scan =                                                                  \
             image_scan_begin(image, set, broker_id, (struct image_cursor){0});                    \
         image_scan_next(&scan);)

typedef bool image_partition_fn(void *ctx, const struct image_topic *topic,
                                const struct image_partition *partition);
/* Scans a set from `cursor` on. If `each` returns false, so does this function, and the next call
 * begins with that partition. Otherwise it resets the cursor. */
bool image_scan_partitions(const struct image *image, enum image_partition_set set,
                           int32_t broker_id, struct image_cursor *cursor, image_partition_fn *each,
                           void *ctx);
