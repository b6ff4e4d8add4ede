/* The tuner: in a cluster, changes now and then how many replicas must be in sync for a write with
 * acks=all, of a topic or of all that say nothing themselves. Whatever it is, an acknowledged
 * record stands (KIP-966: who is eligible to lead depends on it); in the second phase it changes
 * nothing. */
#include <stdio.h>

#include "common/base/mem.h"
#include "tests/sim/simulation.h"

enum { TIMEOUT_MS = 3000, THINK_MS = 3000, RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4 };
enum { SET = 0, DELETE = 1 };

struct tuner {
    struct actor actor;
    bool asking;
};

static void on_changed(struct call *call, const struct client_answer *answer)
{
    struct tuner *t = call->ctx;
    const struct incremental_alter_configs_response *response = answer->response;
    t->asking = false;
    for (int32_t i = 0; answer->error == ERR_NONE && i < response->responses.count; i++) {
        int16_t error = response->responses.items[i].error_code;
        if (error != KAFKA_NONE && error != KAFKA_UNKNOWN_TOPIC_OR_PARTITION &&
            !kafka_error_retriable(error)) {
            verdict_fail(&t->actor.universe->verdict, "alter configs: answered with %s",
                         kafka_error_name(error));
        }
    }
}

static void change(struct tuner *t)
{
    struct universe *u = t->actor.universe;
    struct call *call = call_new(t->actor.caller, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, on_changed, t);
    struct incremental_alter_configs_request *body = call->body;
    body->resources.items = arena_array(&call->arena, 1, sizeof *body->resources.items);
    body->resources.count = 1;
    __typeof__(body->resources.items) resource = body->resources.items;
    int32_t partition = 0;
    bool all = universe_chance(u, 25);
    int part = (int)universe_below(u, ledger_parts(u->ledger));
    resource->resource_type = all ? RESOURCE_BROKER : RESOURCE_TOPIC;
    resource->resource_name = wire_str(all ? "" : universe_topic_of(u, part, &partition)->name);
    resource->configs.items = arena_array(&call->arena, 1, sizeof *resource->configs.items);
    resource->configs.count = 1;
    resource->configs.items[0].name = wire_str("min.insync.replicas");
    resource->configs.items[0].config_operation = SET;
    resource->configs.items[0].value =
        wire_str(arena_printf(&call->arena, "%d", 1 + (int)universe_below(u, u->replicas)));
    if (!all && universe_chance(u, 25)) {
        resource->configs.items[0].config_operation = DELETE;
        resource->configs.items[0].value = WIRE_STR_NULL;
    }
    t->asking = true;
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(u->sim));
}

static void step(struct actor *actor)
{
    struct tuner *t = CONTAINER_OF(actor, struct tuner, actor);
    actor_within(actor, THINK_MS);
    if (!t->asking && !actor->universe->calm) {
        change(t);
    }
}

static bool finished(struct actor *actor)
{
    return !CONTAINER_OF(actor, struct tuner, actor)->asking;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    (void)actor;
    snprintf(out, size, "min.insync.replicas is being changed");
}

static void tuner_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct tuner, actor));
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = tuner_free};

struct actor *tuner_new(struct universe *u)
{
    struct tuner *t = mem_zalloc(sizeof *t);
    actor_init(&t->actor, &ops, u, "tuner");
    return &t->actor;
}
