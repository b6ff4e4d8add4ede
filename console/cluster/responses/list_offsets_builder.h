/* Groups partitions into ListOffsets requests by broker.
 *
 * Zero-initialize the builder, add the partitions of each topic consecutively, and release it with
 * batch_free(). */
#ifndef CONSOLE_CLUSTER_RESPONSES_LIST_OFFSETS_BUILDER_H
#define CONSOLE_CLUSTER_RESPONSES_LIST_OFFSETS_BUILDER_H

#include <stdint.h>

#include "common/base/arena.h"
#include "common/wire/messages.h"

enum { BATCH_MAX_PARTITIONS = 2000 }; /* Partitions per request. */

struct batch_topic {
    const char *name;
    struct list_offsets_request_partition *partitions;
    size_t count;
    size_t capacity;
};

struct batch_request {
    int32_t broker;
    size_t partition_count;
    struct batch_topic *topics;
    size_t count;
    size_t capacity;
};

struct batches {
    struct batch_request *requests;
    size_t count;
    size_t capacity;
};

/* `topic` is borrowed until batch_free. */
void batch_add(struct batches *b, int32_t broker, const char *topic, int32_t partition);
/* Builds request number `index` in `arena`. `replica_id` is -1 to read as a consumer, or -2 to read
 * the replica's own log. `timestamp` is -1 (latest), -2 (earliest) or Unix time in ms. */
struct list_offsets_request *batch_request_of(const struct batches *b, size_t index,
                                              int32_t replica_id, int64_t timestamp,
                                              struct arena *arena);
void batch_free(struct batches *b);

#endif
