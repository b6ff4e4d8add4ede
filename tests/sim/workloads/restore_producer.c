/* Writes to the restored topics, from before they exist, and checks that offsets and producer ids
 * continue above the restored ones. Every record has a new key, and no request is retried. */
#include <stdio.h>

#include "common/base/assert.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/produce.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/workloads/disaster.h"

enum { THINK_MS = 100, KEYS_PER_CLUSTER = 1 << 24, MIN_ACKED = 5 };

struct restore_producer {
    struct actor actor;
    bool in_flight;
    bool has_producer_id;
    int last_key;
    int acked_count;
};

static void on_produced(struct call *call, const struct client_result *result)
{
    struct restore_producer *self = call->ctx;
    struct simulation *run = self->actor.simulation;
    const struct restore_plan *plan = call->extra;
    const struct produce_response *response = result->response;
    const struct produce_response_partition_response *in =
        result->error == ERR_NONE ? response->responses.items->partition_responses.items : NULL;
    self->in_flight = false;
    if (in == NULL || plan->is_deleted || kafka_error_retriable(in->error_code)) {
        sim_client_refresh_metadata(self->actor.client);
        return;
    }
    self->acked_count++;
    int64_t end_offset = MIN(plan->partitions[in->index].end_offset,
                             excused_losses_divergence(run, plan->topic->name, in->index));
    if (in->error_code != KAFKA_NONE || in->base_offset < end_offset) {
        report_violation(
            &run->status,
            "a write to %s-%d, which is restored up to offset %lld, returned %s and offset %lld",
            plan->topic->name, in->index, (long long)plan->partitions[in->index].end_offset,
            kafka_error_name(in->error_code), (long long)in->base_offset);
    }
}

static void produce(struct restore_producer *self, struct restore_plan *plan)
{
    int32_t index = (int32_t)random_below(self->actor.simulation, plan->partition_count);
    int32_t leader = txn_leader(&self->actor, plan->topic->name, index);
    if (leader < 0) {
        return;
    }
    struct batch_builder builder;
    struct bytes batch = {0};
    struct wire_bytes key = {(const uint8_t *)&self->last_key, sizeof self->last_key};
    self->last_key++;
    batch_builder_init(&builder);
    batch_builder_add(&builder, env_wall_ms(self->actor.env), key, key, NULL, 0);
    enum err error = batch_build(&builder, &batch, NULL);
    ASSERT(error == ERR_NONE);
    struct call *call = call_new(self->actor.client, WIRE_PRODUCE, 12, on_produced, self);
    struct produce_request *body = call->body;
    body->acks = -1;
    body->timeout_ms = TIERING_REQUEST_TIMEOUT_MS / 4;
    ITEMS_NEW(&call->arena, body->topic_data, 1)->name = wire_str(plan->topic->name);
    ITEMS_NEW(&call->arena, body->topic_data.items->partition_data, 1)->index = index;
    body->topic_data.items->partition_data.items->records = (struct wire_records){
        .data = arena_dup(&call->arena, batch.data, batch.size), .size = (int32_t)batch.size};
    batch_builder_free(&builder);
    bytes_free(&batch);
    call->extra = plan;
    self->in_flight = true;
    call_send(call, cluster_broker(leader), TIERING_REQUEST_TIMEOUT_MS / 2, 0);
}

static void on_producer_id(struct call *call, const struct client_result *result)
{
    struct restore_producer *self = call->ctx;
    struct simulation *run = self->actor.simulation;
    const struct init_producer_id_response *response = result->response;
    self->in_flight = false;
    self->has_producer_id = result->error == ERR_NONE && response->error_code == KAFKA_NONE;
    if (self->has_producer_id && response->producer_id <= run->disaster->max_producer_id) {
        report_violation(
            &run->status, "a new producer has the id %lld, but a restored one has %lld",
            (long long)response->producer_id, (long long)run->disaster->max_producer_id);
    }
}

static bool has_more_records(const struct restore_producer *self)
{
    const struct disaster *disaster = self->actor.simulation->disaster;
    return !self->actor.simulation->recovering || disaster->has_rival ||
           (self->acked_count < MIN_ACKED &&
            ARRAY_ANY(plan, disaster->plans, disaster->plan_count, !plan->is_deleted));
}

static void step(struct actor *actor)
{
    struct restore_producer *self = CONTAINER_OF(actor, struct restore_producer, actor);
    struct disaster *disaster = actor->simulation->disaster;
    actor_within(actor, THINK_MS);
    if (self->in_flight) {
        return;
    }
    if (!self->has_producer_id && disaster_is_restored(actor->simulation)) {
        struct call *call = call_new(actor->client, WIRE_INIT_PRODUCER_ID, 4, on_producer_id, self);
        ((struct init_producer_id_request *)call->body)->transactional_id = WIRE_STR_NULL;
        self->in_flight = true;
        call_send(call, cluster_any(), TIERING_REQUEST_TIMEOUT_MS, 0);
    } else if (has_more_records(self)) {
        produce(self, &disaster->plans[random_below(actor->simulation, disaster->plan_count)]);
    }
}

static bool finished(struct actor *actor)
{
    const struct restore_producer *self = CONTAINER_OF(actor, struct restore_producer, actor);
    return !self->in_flight && self->has_producer_id && !has_more_records(self);
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct restore_producer *self = CONTAINER_OF(actor, struct restore_producer, actor);
    snprintf(out, size, "it has %s producer id and %d acknowledgements",
             self->has_producer_id ? "a" : "no", self->acked_count);
}

static void restore_producer_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct restore_producer, actor));
}

struct actor *restore_producer_new(struct simulation *run)
{
    static const struct actor_ops ops = {.step = step,
                                         .finished = finished,
                                         .writes = true,
                                         .describe = describe,
                                         .free = restore_producer_free};
    struct restore_producer *self = mem_zalloc(sizeof *self);
    self->last_key = KEYS_PER_CLUSTER * run->disaster->generation;
    actor_init(&self->actor, &ops, run, "new-producer");
    return &self->actor;
}
