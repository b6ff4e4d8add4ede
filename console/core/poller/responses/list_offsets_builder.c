#include "console/core/poller/responses/list_offsets_builder.h"

static struct list_offsets_batch *request_for(struct list_offsets_builder *b, int32_t broker)
{
    for (size_t i = b->count; i > 0; i--) {
        struct list_offsets_batch *r = &b->requests[i - 1];
        if (r->broker == broker && r->partition_count < LIST_OFFSETS_MAX_PARTITIONS) {
            return r;
        }
    }
    struct list_offsets_batch *r = MEM_PUSH(b->requests, b->count, b->capacity);
    *r = (struct list_offsets_batch){.broker = broker};
    return r;
}

void list_offsets_builder_add(struct list_offsets_builder *b, int32_t broker, const char *topic,
                              int32_t partition)
{
    struct list_offsets_batch *r = request_for(b, broker);
    struct list_offsets_topic *t = r->count == 0 ? NULL : &r->topics[r->count - 1];
    if (t == NULL || strcmp(t->name, topic) != 0) {
        t = MEM_PUSH(r->topics, r->count, r->capacity);
        *t = (struct list_offsets_topic){.name = topic};
    }
    *MEM_PUSH(t->partitions, t->count, t->capacity) = (struct list_offsets_request_partition){
        .partition_index = partition,
        .current_leader_epoch = -1,
    };
    r->partition_count++;
}

struct list_offsets_request *list_offsets_build(const struct list_offsets_builder *b, size_t index,
                                                int32_t replica_id, int64_t timestamp,
                                                struct arena *arena)
{
    ASSERT(index < b->count);
    const struct list_offsets_batch *from = &b->requests[index];
    struct list_offsets_request *r = arena_alloc(arena, sizeof *r);
    wire_defaults(&wire_list_offsets_request, r);
    r->replica_id = replica_id;
    r->timeout_ms = 5000;
    ITEMS_NEW(arena, r->topics, from->count);
    for (size_t i = 0; i < from->count; i++) {
        r->topics.items[i].name = wire_str(arena_strdup(arena, from->topics[i].name));
        const struct list_offsets_topic *t = &from->topics[i];
        struct list_offsets_request_partition *partitions =
            arena_dup(arena, t->partitions, t->count * sizeof *partitions);
        for (size_t j = 0; j < t->count; j++) {
            partitions[j].timestamp = timestamp;
        }
        r->topics.items[i].partitions.items = partitions;
        r->topics.items[i].partitions.count = (int32_t)t->count;
    }
    return r;
}

void list_offsets_builder_free(struct list_offsets_builder *b)
{
    for (size_t i = 0; i < b->count; i++) {
        for (size_t j = 0; j < b->requests[i].count; j++) {
            mem_free(b->requests[i].topics[j].partitions);
        }
        mem_free(b->requests[i].topics);
    }
    mem_free(b->requests);
    memset(b, 0, sizeof *b);
}
