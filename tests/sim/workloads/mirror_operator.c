/* Creates the mirror topics, lets their sources grow, and promotes most of them at a random time.
 * It ignores the responses, and repeats a request until the committed metadata shows its effect. */
#include <stdio.h>

#include "broker/metadata/image.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/mirror.h"
#include "tests/sim/workloads/disaster.h"
#include "tests/sim/workloads/mirrors.h"

enum { THINK_MS = 150, PROMOTION_PERCENT = 75, PROMOTION_MAX_MS = 9000, OPERATION_DELETE = 1 };

struct mirror_operator {
    struct actor actor;
    int in_flight;
    int64_t promotion_us[MIRROR_TOPICS]; /* 0 until the topic exists; INT64_MAX for never. */
};

static void on_response(struct call *call, UNUSED const struct client_result *result)
{
    ((struct mirror_operator *)call->ctx)->in_flight--;
}

static void send(struct mirror_operator *self, struct call *call)
{
    self->in_flight++;
    call_send(call, cluster_any(), MIRROR_REQUEST_TIMEOUT_MS, 0);
}

static void add_duration(struct simulation *run, struct arena *arena,
                         struct create_topics_request_topic *topic, const char *name,
                         int64_t min_ms)
{
    tiering_add_config(arena, topic, name,
                       arena_printf(arena, "%" PRId64, min_ms + random_below(run, 3000)));
}

static void create(struct mirror_operator *self, const struct mirror_topic *planned)
{
    struct simulation *run = self->actor.simulation;
    struct call *call = call_new(self->actor.client, WIRE_CREATE_TOPICS, 7, on_response, self);
    struct arena *arena = &call->arena;
    struct create_topics_request *body = call->body;
    struct create_topics_request_topic *topic = ALLOC_ITEMS(arena, body->topics, 1);
    body->timeout_ms = MIRROR_REQUEST_TIMEOUT_MS;
    topic->name = wire_str(planned->name);
    topic->num_partitions = 1;
    topic->replication_factor = (int16_t)run->replicas;
    tiering_add_config(arena, topic, MIRROR_SOURCE_SETTING,
                       mirror_source_format(&(struct mirror_source){.cluster_id = "far"}, arena));
    tiering_add_config(arena, topic, "cleanup.policy",
                       planned->is_compacted ? "compact" : "delete");
    add_duration(run, arena, topic, "segment.ms", 300);
    if (!planned->is_compacted) {
        tiering_add_configs(run, arena, topic);
    }
    if (run->tiering != NULL && random_chance(run, 70)) {
        add_duration(run, arena, topic, BACKUP_TARGET, 800);
    }
    send(self, call);
}

static void promote(struct mirror_operator *self, const struct mirror_topic *topic)
{
    struct call *call =
        call_new(self->actor.client, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, on_response, self);
    struct incremental_alter_configs_request *body = call->body;
    struct incremental_alter_configs_request_resource *resource =
        ALLOC_ITEMS(&call->arena, body->resources, 1);
    resource->resource_type = IMAGE_RESOURCE_TOPIC;
    resource->resource_name = wire_str(topic->name);
    ALLOC_ITEMS(&call->arena, resource->configs, 1)->name = wire_str(MIRROR_SOURCE_SETTING);
    resource->configs.items->config_operation = OPERATION_DELETE;
    faults_on_request(self->actor.simulation);
    send(self, call);
}

static void step(struct actor *actor)
{
    struct mirror_operator *self = CONTAINER_OF(actor, struct mirror_operator, actor);
    struct simulation *run = actor->simulation;
    bool is_idle = self->in_flight == 0;
    if (run->producers_done) {
        return;
    }
    actor_within(actor, THINK_MS);
    for (int i = 0; i < MIRROR_TOPICS; i++) {
        struct mirror_topic *topic = &run->mirrors->topics[i];
        topic->available_batches += !run->recovering && topic->available_batches < SOURCE_BATCHES;
        if (mirror_history_topic_id(run, topic) == NULL) {
            if (is_idle) {
                create(self, topic);
            }
        } else if (self->promotion_us[i] == 0) {
            self->promotion_us[i] =
                !run->mirrors->is_standby && random_chance(run, PROMOTION_PERCENT)
                    ? sim_now_us(run->sim) + 1000 * random_below(run, PROMOTION_MAX_MS)
                    : INT64_MAX;
        } else if (is_idle && !run->recovering && sim_now_us(run->sim) >= self->promotion_us[i] &&
                   !mirror_history_is_promoted(run, topic)) {
            promote(self, topic);
        }
    }
}

static bool finished(struct actor *actor)
{
    return CONTAINER_OF(actor, struct mirror_operator, actor)->in_flight == 0;
}

static void describe(UNUSED struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "a mirror topic is still being created");
}

static void mirror_operator_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct mirror_operator, actor));
}

struct actor *mirror_operator_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = mirror_operator_free};
    struct mirror_operator *self = mem_zalloc(sizeof *self);
    actor_init(&self->actor, &ops, run, "mirror-admin");
    return &self->actor;
}
