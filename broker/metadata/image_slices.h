/* Updates and frees images in slices, so that a large change does not hold the event
 * loop. A slice is measured in items, which take a few microseconds each: a small record, an
 * element of a request or a partition. Its size is the setting metadata.slice.max.items. */
#pragma once

#include "broker/metadata/image.h"
#include "common/wire/wire.h"

/* Returns the number of items that an object of this size counts as. */
static inline int64_t image_slice_items(size_t size_bytes)
{
    return 1 + (int64_t)(size_bytes / 256);
}

/* A position in a sequence of batches. The caller sets `in`, keeps its bytes alive, and zeroes the
 * other fields. */
struct image_batch_reader {
    struct wire_in in; /* The batches after the current one. */
    bool has_batch;
    int32_t next_record;
    struct image_batch {
        int64_t base_offset;
        int32_t epoch;
        int16_t attributes;
        int32_t last_delta;
        int64_t base_timestamp_ms;
        int64_t max_timestamp_ms;
        int32_t count;
        struct wire_in records;
    } batch;
};

/* Like image_apply_batches(), but stops once it has used up *items_left. The image is of no use to
 * others until the reader is at the end. */
enum err image_apply_slice(struct image *image, struct image_delta *delta,
                           struct image_batch_reader *reader, int64_t *items_left,
                           struct err_text *text);
bool image_batch_reader_at_end(const struct image_batch_reader *reader);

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

/* Frees the image, which may be NULL, in slices. Returns true once it is freed. Until then, it may
 * only be passed to this function or to image_free(). */
bool image_free_slice(struct image *image, int64_t *items_left);
