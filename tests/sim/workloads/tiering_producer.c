/* Writes batches of equal size to the expiring topic and to the topic that is deleted. No request
 * is retried. */
#include <stdio.h>

#include "common/base/assert.h"
#include "common/wire/messages/produce.h"
#include "tests/sim/workloads/tiering.h"

enum { THINK_MS = 100, DELETED_TOPIC_PERCENT = 25 };

struct tiering_producer {
    struct actor actor;
    bool in_flight;
    int64_t sent_records;
    struct batch batch; /* The header of the batch in flight. */
};

static void on_produced(struct call *call, const struct client_result *result)
{
    struct tiering_producer *producer = call->ctx;
    const struct produce_response *response = result->response;
    const struct produce_response_partition_response *in =
        result->error == ERR_NONE ? response->responses.items->partition_responses.items : NULL;
    producer->in_flight = false;
    if (in == NULL || in->error_code != KAFKA_NONE) {
        sim_client_refresh_metadata(producer->actor.client);
    } else if (wire_str_is(response->responses.items->name, EXPIRING_TOPIC)) {
        producer->batch.base_offset = in->base_offset;
        retention_history_acked(producer->actor.simulation, in->index, &producer->batch);
    }
}

static struct wire_records next_batch(struct tiering_producer *producer, struct arena *arena)
{
    struct batch_builder builder;
    struct bytes out = {0};
    batch_builder_init(&builder);
    for (int i = 0; i < EXPIRING_BATCH_RECORDS; i++, producer->sent_records++) {
        struct wire_bytes value = {(const uint8_t *)&producer->sent_records, sizeof(int64_t)};
        batch_builder_add(&builder, env_wall_ms(producer->actor.env), (struct wire_bytes){NULL, -1},
                          value, NULL, 0);
    }
    bool is_built = batch_build(&builder, &out, NULL) == ERR_NONE &&
                    batch_parse(out.data, out.size, &producer->batch, NULL) == ERR_NONE;
    ASSERT(is_built && out.size == EXPIRING_BATCH_BYTES);
    const uint8_t *data = arena_dup(arena, out.data, out.size);
    batch_builder_free(&builder);
    bytes_free(&out);
    return (struct wire_records){.data = data, .size = EXPIRING_BATCH_BYTES};
}

static void step(struct actor *actor)
{
    struct tiering_producer *producer = CONTAINER_OF(actor, struct tiering_producer, actor);
    struct simulation *run = actor->simulation;
    if (run->recovering) {
        return;
    }
    actor_within(actor, THINK_MS);
    bool expires = !random_chance(run, DELETED_TOPIC_PERCENT);
    const char *name = expires ? EXPIRING_TOPIC : DELETED_TOPIC;
    int32_t partition = expires ? (int32_t)random_below(run, EXPIRING_PARTITIONS) : 0;
    int32_t leader = producer->in_flight ? -1 : txn_leader(actor, name, partition);
    if (leader >= 0) {
        struct call *call = call_new(actor->client, WIRE_PRODUCE, 12, on_produced, producer);
        struct produce_request *body = call->body;
        *body = (struct produce_request){.transactional_id = WIRE_STR_NULL,
                                         .acks = -1,
                                         .timeout_ms = TIERING_REQUEST_TIMEOUT_MS / 4};
        ALLOC_ITEMS(&call->arena, body->topic_data, 1)->name = wire_str(name);
        ALLOC_ITEMS(&call->arena, body->topic_data.items->partition_data, 1)->index = partition;
        body->topic_data.items->partition_data.items->records = next_batch(producer, &call->arena);
        producer->in_flight = true;
        call_send(call, cluster_broker(leader), TIERING_REQUEST_TIMEOUT_MS / 2, 0);
    }
}

static bool finished(struct actor *actor)
{
    return !CONTAINER_OF(actor, struct tiering_producer, actor)->in_flight;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "the batch before record %lld is in flight",
             (long long)CONTAINER_OF(actor, struct tiering_producer, actor)->sent_records);
}

static void tiering_producer_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct tiering_producer, actor));
}

struct actor *tiering_producer_new(struct simulation *run)
{
    static const struct actor_ops ops = {.step = step,
                                         .finished = finished,
                                         .writes = true,
                                         .describe = describe,
                                         .free = tiering_producer_free};
    struct tiering_producer *producer = mem_zalloc(sizeof *producer);
    actor_init(&producer->actor, &ops, run, "tier-producer");
    return &producer->actor;
}
