#include "console/core/poller/responses/list_offsets_builder.h"

static struct list_offsets_batch *request_for(struct list_offsets_builder *b, int32_t broker)
{
    for (size_t i = b->count; i > 0; i--) {
        struct list_offsets_batch *r = &b->requests[i - 1];
        if (r->broker == broker && r->partition_count < LIST_OFFSETS_MAX_PARTITIONS) {
            return r;
        }
    }
    struct list_offsets_batch *r = ARENA_PUSH(&b->arena, b->requests, b->count);
    r->broker = broker;
    return r;
}

void list_offsets_builder_add(struct list_offsets_builder *b, int32_t broker, const char *topic,
                              int32_t partition)
{
    struct list_offsets_batch *batch = request_for(b, broker);
    auto topics = &batch->request.topics;
    if (topics->count == 0 || !wire_str_is(topics->items[topics->count - 1].name, topic)) {
        PUSH_ITEM(&b->arena, *topics)->name = wire_str(topic);
    }
    *PUSH_ITEM(&b->arena, topics->items[topics->count - 1].partitions) =
        (struct list_offsets_request_partition){.partition_index = partition,
                                                .current_leader_epoch = -1};
    batch->partition_count++;
}

struct list_offsets_request *list_offsets_build(const struct list_offsets_batch *batch,
                                                int32_t replica_id, int64_t timestamp,
                                                struct arena *arena)
{
    struct list_offsets_request *r = arena_alloc(arena, sizeof *r);
    wire_defaults(&wire_list_offsets_request, r);
    r->replica_id = replica_id;
    r->timeout_ms = 5000;
    struct list_offsets_request_topic *to =
        ITEMS_NEW(arena, r->topics, batch->request.topics.count);
    FOR_EACH_ITEM(from, batch->request.topics) {
        to->name = wire_str(arena_strdup(arena, from->name.data));
        ITEMS_NEW_EXACT(arena, to->partitions, from->partitions.count);
        for (int32_t i = 0; i < from->partitions.count; i++) {
            to->partitions.items[i] = from->partitions.items[i];
            to->partitions.items[i].timestamp = timestamp;
        }
        to++;
    }
    return r;
}

void list_offsets_builder_free(struct list_offsets_builder *b)
{
    arena_free(&b->arena);
    *b = (struct list_offsets_builder){0};
}
