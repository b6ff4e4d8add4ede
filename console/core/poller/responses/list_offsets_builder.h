/* Groups partitions into ListOffsets requests by broker.
 *
 * Zero-initialize the builder, add the partitions of each topic consecutively, and release it with
 * list_offsets_builder_free(). */
#pragma once

#include "common/wire/messages/list_offsets.h"

enum { LIST_OFFSETS_MAX_PARTITIONS = 2000 }; /* Partitions per request. */

struct list_offsets_batch {
    int32_t broker;
    size_t partition_count;
    struct list_offsets_request request; /* Only its topics and partitions are set. */
};

struct list_offsets_builder {
    struct arena arena;
    struct list_offsets_batch *requests;
    size_t count;
};

/* Adds a partition to the request for `broker`. `topic` must outlive the builder. */
void list_offsets_builder_add(struct list_offsets_builder *b, int32_t broker, const char *topic,
                              int32_t partition);
/* Builds the request of a batch in `arena`. kafka_constants.h has the replica ids and the special
 * timestamps. */
struct list_offsets_request *list_offsets_build(const struct list_offsets_batch *batch,
                                                int32_t replica_id, int64_t timestamp,
                                                struct arena *arena);
void list_offsets_builder_free(struct list_offsets_builder *b);
