/* Workload that changes min.insync.replicas, for a topic or cluster-wide, while faults are
 * injected. The config determines the eligible leader replicas (KIP-966), and no change may lose an
 * acknowledged record. */
#include <stdio.h>

#include "common/base/mem.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "tests/sim/simulation.h"

enum { TIMEOUT_MS = 3000, THINK_MS = 3000, RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4 };
enum { SET = 0, DELETE = 1 };

struct min_isr_workload {
    struct actor actor;
    bool in_flight;
};

static void on_changed(struct call *call, const struct client_result *result)
{
    struct min_isr_workload *t = call->ctx;
    const struct incremental_alter_configs_response *response = result->response;
    t->in_flight = false;
    for (int32_t i = 0; result->error == ERR_NONE && i < response->responses.count; i++) {
        int16_t error = response->responses.items[i].error_code;
        if (error != KAFKA_NONE && error != KAFKA_UNKNOWN_TOPIC_OR_PARTITION &&
            !kafka_error_retriable(error)) {
            report_violation(&t->actor.simulation->status, "IncrementalAlterConfigs failed with %s",
                             kafka_error_name(error));
        }
    }
}

static void change(struct min_isr_workload *t)
{
    struct simulation *run = t->actor.simulation;
    struct call *call = call_new(t->actor.client, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, on_changed, t);
    struct incremental_alter_configs_request *body = call->body;
    body->resources.items = arena_array(&call->arena, 1, sizeof *body->resources.items);
    body->resources.count = 1;
    __typeof__(body->resources.items) resource = body->resources.items;
    int32_t partition = 0;
    bool all = random_chance(run, 25);
    int part = (int)random_below(run, client_history_partition_count(run->history));
    resource->resource_type = all ? RESOURCE_BROKER : RESOURCE_TOPIC;
    resource->resource_name = wire_str(all ? "" : simulation_topic_of(run, part, &partition)->name);
    resource->configs.items = arena_array(&call->arena, 1, sizeof *resource->configs.items);
    resource->configs.count = 1;
    resource->configs.items[0].name = wire_str("min.insync.replicas");
    resource->configs.items[0].config_operation = SET;
    resource->configs.items[0].value =
        wire_str(arena_printf(&call->arena, "%d", 1 + (int)random_below(run, run->replicas)));
    if (!all && random_chance(run, 25)) {
        resource->configs.items[0].config_operation = DELETE;
        resource->configs.items[0].value = WIRE_STR_NULL;
    }
    t->in_flight = true;
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(run->sim));
}

static void step(struct actor *actor)
{
    struct min_isr_workload *t = CONTAINER_OF(actor, struct min_isr_workload, actor);
    actor_within(actor, THINK_MS);
    if (!t->in_flight && !actor->simulation->recovering) {
        change(t);
    }
}

static bool finished(struct actor *actor)
{
    return !CONTAINER_OF(actor, struct min_isr_workload, actor)->in_flight;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    (void)actor;
    snprintf(out, size, "min.insync.replicas is being changed");
}

static void min_isr_workload_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct min_isr_workload, actor));
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = min_isr_workload_free};

struct actor *min_isr_workload_new(struct simulation *run)
{
    struct min_isr_workload *t = mem_zalloc(sizeof *t);
    actor_init(&t->actor, &ops, run, "min-isr");
    return &t->actor;
}
