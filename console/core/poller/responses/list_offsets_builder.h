/* Groups partitions into ListOffsets requests by broker.
 *
 * Zero-initialize the builder, add the partitions of each topic consecutively, and release it with
 * list_offsets_builder_free(). */
#pragma once

#include "common/wire/messages/list_offsets.h"

enum { LIST_OFFSETS_MAX_PARTITIONS = 2000 }; /* Partitions per request. */

struct list_offsets_topic {
    const char *name;
    struct list_offsets_request_partition *partitions;
    size_t count;
    size_t capacity;
};

struct list_offsets_batch {
    int32_t broker;
    size_t partition_count;
    struct list_offsets_topic *topics;
    size_t count;
    size_t capacity;
};

struct list_offsets_builder {
    struct list_offsets_batch *requests;
    size_t count;
    size_t capacity;
};

/* Adds a partition to the request for `broker`. `topic` is not copied and must outlive the
 * builder. */
void list_offsets_builder_add(struct list_offsets_builder *b, int32_t broker, const char *topic,
                              int32_t partition);
/* Builds request number `index` in `arena`. `replica_id` is -1 to read as a consumer, or -2 to read
 * the replica's own log. `timestamp` is -1 (latest), -2 (earliest) or Unix time in ms. */
struct list_offsets_request *list_offsets_build(const struct list_offsets_builder *b, size_t index,
                                                int32_t replica_id, int64_t timestamp,
                                                struct arena *arena);
void list_offsets_builder_free(struct list_offsets_builder *b);
