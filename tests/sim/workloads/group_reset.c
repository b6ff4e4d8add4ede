#include "tests/sim/workloads/group_reset.h"

#include <stdio.h>

#include "broker/server/server_internal.h"
#include "common/wire/messages/reset_offsets.h"
#include "common/wire/reset_step.h"

enum { TIMEOUT_MS = 2500, POLL_MS = 150, REST_MS = 1500, PARTITIONS_MAX = 8 };

struct reset_target {
    struct uuid topic_id;
    int32_t partition_count; /* 0 if there is no target. */
    int number;
};

struct group_reset {
    struct actor actor;
    const char *name;
    bool in_flight;
    int last_number;
    struct reset_target current;
    struct reset_target acknowledged;
    enum reset_step step;
    int64_t expected_offsets[PARTITIONS_MAX];
};

static void end_reset(struct group_reset *self)
{
    self->current.partition_count = 0;
    actor_within(&self->actor, REST_MS);
}

/* The members do not have their partitions back yet, so the successor must fence their commits. */
static void crash_coordinator(void *ctx)
{
    const struct group_reset *self = ctx;
    struct simulation *run = self->actor.simulation;
    FOR_EACH_MUTABLE(server, run->servers, run->recovering ? 0 : run->broker_count) {
        enum kafka_error error = KAFKA_NONE;
        if (server->broker != NULL && server->broker->groups != NULL &&
            !faults_is_protected(run, server) &&
            coordinator_shard_for(groups_coordinator(server->broker->groups), wire_str(self->name),
                                  &error) != NULL) {
            server_crash(server, SIM_KILL);
            return;
        }
    }
}

static void on_response(struct call *call, const struct client_result *result)
{
    struct group_reset *self = call->ctx;
    const struct reset_offsets_response *response = result->response;
    bool has_succeeded = result->error == ERR_NONE && response->error_code == KAFKA_NONE;
    bool is_ready = has_succeeded && response->state == RESET_STATE_READY;
    enum reset_step step = self->step;
    self->in_flight = false;
    self->step = RESET_STEP_PAUSE;
    if (!has_succeeded) {
        sim_client_forget_coordinator(self->actor.client, self->name);
    }
    if (step == RESET_STEP_STORE && is_ready) {
        self->acknowledged = self->current;
        self->actor.simulation->stats->group_resets++;
        if (random_chance(self->actor.simulation, 30)) {
            struct sim *sim = self->actor.simulation->sim;
            sim_at(sim, sim_now_us(sim), crash_coordinator, self);
        }
        end_reset(self);
    } else if (step == RESET_STEP_RESUME || (step == RESET_STEP_STORE && !has_succeeded) ||
               (result->error == ERR_NONE && response->error_code == KAFKA_UNKNOWN_TOPIC_ID)) {
        end_reset(self);
    } else if (is_ready) {
        ASSERT(response->offsets.count == self->current.partition_count);
        memcpy(self->expected_offsets, response->offsets.items,
               (size_t)response->offsets.count * sizeof *response->offsets.items);
        self->step = RESET_STEP_STORE;
    } else if (random_chance(self->actor.simulation, 2)) {
        self->step = RESET_STEP_RESUME;
    }
}

static void send_step(struct group_reset *self)
{
    struct simulation *run = self->actor.simulation;
    struct call *call = call_new(self->actor.client, WIRE_RESET_OFFSETS, 0, on_response, self);
    struct reset_offsets_request *body = call->body;
    body->group_id = wire_str(self->name);
    body->step = (int8_t)self->step;
    auto topic = ITEMS_NEW(&call->arena, body->topics, 1);
    topic->name = wire_str(self->name);
    topic->topic_id = self->current.topic_id;
    ITEMS_NEW(&call->arena, topic->partitions, self->current.partition_count);
    for (int32_t i = 0; i < self->current.partition_count; i++) {
        topic->partitions.items[i] = (struct reset_offsets_request_partition){
            .partition_index = i,
            .offset = (int64_t)self->current.number * OFFSETS_PER_RESET,
            .expected_offset = self->expected_offsets[i]};
    }
    if (self->step == RESET_STEP_STORE) {
        faults_on_request(run);
    }
    self->in_flight = true;
    call_send(call, cluster_coordinator(self->name), TIMEOUT_MS, sim_now_us(run->sim));
}

/* After the last fault the operator vanishes, perhaps in the middle of a pause. */
static void step(struct actor *actor)
{
    struct group_reset *self = CONTAINER_OF(actor, struct group_reset, actor);
    actor_within(actor, POLL_MS);
    if (!self->in_flight && self->current.partition_count > 0 && !actor->simulation->recovering) {
        send_step(self);
    }
}

static bool finished(struct actor *actor)
{
    return !CONTAINER_OF(actor, struct group_reset, actor)->in_flight;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "reset %d has no response",
             CONTAINER_OF(actor, struct group_reset, actor)->current.number);
}

static void operator_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct group_reset, actor));
}

struct group_reset *group_reset_new(struct simulation *run, const char *name)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = operator_free};
    struct group_reset *self = MEM_NEW(struct group_reset, .name = name);
    actor_init(&self->actor, &ops, run, "group-reset");
    simulation_add_actor(run, &self->actor);
    return self;
}

void group_reset_offer(struct group_reset *self, const struct image_topic *topic)
{
    ASSERT(topic->partition_count <= PARTITIONS_MAX);
    if (self->current.partition_count == 0 && self->last_number < RESETS_MAX) {
        self->current =
            (struct reset_target){topic->id, topic->partition_count, ++self->last_number};
    }
}

int group_reset_last(const struct group_reset *self, const struct image_topic *topic,
                     int32_t partition)
{
    return self != NULL && topic != NULL && uuid_equal(&topic->id, &self->acknowledged.topic_id) &&
                   partition < self->acknowledged.partition_count
               ? self->acknowledged.number
               : 0;
}
