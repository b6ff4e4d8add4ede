/* Writes keys to the compacted topic of the transaction workloads, and deletes each a little later.
 *
 * The keys are negative native ints. No request is retried, so a key has at most one value and one
 * tombstone, and nothing but the tombstone can remove the value (checkers/compaction.c). */
#include <stdio.h>

#include "common/base/assert.h"
#include "common/wire/messages/produce.h"
#include "tests/sim/workloads/transactions.h"

enum { THINK_MS = 120, LIVE_KEYS = 12 };

struct key_deleter {
    struct actor actor;
    bool in_flight;
    int last_key;
    int live[LIVE_KEYS]; /* Keys whose value was acknowledged; 0 for an unused slot. */
    int writing_slot;    /* The slot of the value in flight, or -1 for a tombstone. */
};

static void on_response(struct call *call, const struct client_result *result)
{
    struct key_deleter *d = call->ctx;
    const struct produce_response *response = result->response;
    d->in_flight = false;
    if (result->error != ERR_NONE ||
        response->responses.items->partition_responses.items->error_code != KAFKA_NONE) {
        sim_client_refresh_metadata(d->actor.client);
    } else if (d->writing_slot >= 0) {
        d->live[d->writing_slot] = d->last_key;
    }
}

static struct wire_records build_batch(struct key_deleter *d, int key, bool is_tombstone,
                                       struct arena *arena)
{
    struct batch_builder builder;
    struct bytes bytes = {0};
    struct wire_bytes encoded = {(const uint8_t *)&key, sizeof key};
    batch_builder_init(&builder);
    batch_builder_add(&builder, env_wall_ms(d->actor.env), encoded,
                      is_tombstone ? (struct wire_bytes){NULL, -1} : encoded, NULL, 0);
    enum err error = batch_build(&builder, &bytes, NULL);
    ASSERT(error == ERR_NONE);
    struct wire_records records = {.data = arena_dup(arena, bytes.data, bytes.size),
                                   .size = (int32_t)bytes.size};
    bytes_free(&bytes);
    batch_builder_free(&builder);
    return records;
}

static void step(struct actor *actor)
{
    struct key_deleter *d = CONTAINER_OF(actor, struct key_deleter, actor);
    if (actor->simulation->recovering) {
        return;
    }
    actor_within(actor, THINK_MS);
    int32_t leader = d->in_flight ? -1 : txn_leader(actor, TXN_TABLE_TOPIC, 0);
    if (leader < 0) {
        return;
    }
    int slot = (int)random_below(actor->simulation, LIVE_KEYS);
    bool deletes = d->live[slot] != 0;
    int key = deletes ? d->live[slot] : --d->last_key;
    d->live[slot] = 0;
    d->writing_slot = deletes ? -1 : slot;
    struct call *call = call_new(actor->client, WIRE_PRODUCE, 12, on_response, d);
    struct produce_request *body = call->body;
    body->acks = -1;
    body->timeout_ms = TXN_REQUEST_TIMEOUT_MS / 2;
    struct produce_request_topic *topic = ALLOC_ITEMS(&call->arena, body->topic_data, 1);
    topic->name = wire_str(TXN_TABLE_TOPIC);
    ALLOC_ITEMS(&call->arena, topic->partition_data, 1)->records =
        build_batch(d, key, deletes, &call->arena);
    d->in_flight = true;
    call_send(call, cluster_broker(leader), TXN_REQUEST_TIMEOUT_MS, 0);
}

static bool finished(struct actor *actor)
{
    return !CONTAINER_OF(actor, struct key_deleter, actor)->in_flight;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    (void)actor;
    snprintf(out, size, "a Produce request has neither a response nor a timeout");
}

static void key_deleter_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct key_deleter, actor));
}

struct actor *key_deleter_new(struct simulation *run)
{
    static const struct actor_ops ops = {.step = step,
                                         .finished = finished,
                                         .writes = true,
                                         .describe = describe,
                                         .free = key_deleter_free};
    struct key_deleter *d = mem_zalloc(sizeof *d);
    actor_init(&d->actor, &ops, run, "key-deleter");
    return &d->actor;
}
