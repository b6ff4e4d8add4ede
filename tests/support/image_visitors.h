/* Calls a function for each item of a metadata image, until the function returns false. */
#pragma once

#include "broker/metadata/image.h"
#include "broker/metadata/partitions_by_broker.h"
#include "broker/metadata/stored_tables.h"

static inline void image_each_topic(const struct image *image,
                                    bool (*each)(void *ctx, const struct image_topic *item),
                                    void *ctx)
{
    FOR_EACH_TOPIC(item, image) {
        if (!each(ctx, item)) {
            break;
        }
    }
}

static inline void image_each_broker(const struct image *image,
                                     bool (*each)(void *ctx, const struct image_broker *item),
                                     void *ctx)
{
    FOR_EACH_BROKER(item, image) {
        if (!each(ctx, item)) {
            break;
        }
    }
}

static inline void
image_each_controller(const struct image *image,
                      bool (*each)(void *ctx, const struct image_controller *item), void *ctx)
{
    FOR_EACH_CONTROLLER(item, image) {
        if (!each(ctx, item)) {
            break;
        }
    }
}

static inline void image_each_configs(const struct image *image,
                                      bool (*each)(void *ctx, const struct image_configs *item),
                                      void *ctx)
{
    FOR_EACH_CONFIGS(item, image, 0) {
        if (!each(ctx, item)) {
            break;
        }
    }
}

static inline void image_each_feature(const struct image *image,
                                      bool (*each)(void *ctx, const struct image_feature *item),
                                      void *ctx)
{
    FOR_EACH_FEATURE(item, image) {
        if (!each(ctx, item)) {
            break;
        }
    }
}

static inline void stored_table_each(const struct image *image, enum stored_table table,
                                     const char *from,
                                     bool (*each)(void *ctx, const struct stored_row *row),
                                     void *ctx)
{
    FOR_EACH_ROW(row, image, table, from) {
        if (!each(ctx, row)) {
            break;
        }
    }
}

static inline void image_each_leaderless(const struct image *image, image_partition_fn *each,
                                         void *ctx)
{
    (void)image_scan_partitions(image, IMAGE_LEADERLESS, -1, &(struct image_cursor){0}, each, ctx);
}

static inline void image_each_reassigning(const struct image *image, image_partition_fn *each,
                                          void *ctx)
{
    (void)image_scan_partitions(image, IMAGE_REASSIGNING, -1, &(struct image_cursor){0}, each, ctx);
}

static inline void image_each_with_elr(const struct image *image, image_partition_fn *each,
                                       void *ctx)
{
    (void)image_scan_partitions(image, IMAGE_WITH_ELR, -1, &(struct image_cursor){0}, each, ctx);
}

static inline void image_each_isr_partition(const struct image *image, int32_t broker_id,
                                            image_partition_fn *each, void *ctx)
{
    (void)image_scan_partitions(image, IMAGE_IN_ISR, broker_id, &(struct image_cursor){0}, each,
                                ctx);
}
