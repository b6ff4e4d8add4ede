/* Prepares the cluster for the transaction workloads: creates their topics, makes the internal
 * topics roll often enough to be compacted, and sets transaction.version. */
#include <stdio.h>
#include <string.h>

#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/update_features.h"
#include "tests/sim/workloads/tiering.h"

enum { THINK_MS = 100, RESOURCE_TOPIC = 2, KEY_TYPE_TRANSACTION = 1, SAFE_DOWNGRADE = 2 };

const struct txn_part txn_parts[TXN_PARTS] = {
    {"txn-events", 0, false}, {"txn-events", 1, false}, {TXN_TABLE_TOPIC, 0, true}};
const char *const txn_ids[TXN_IDS] = {"txn0", "txn1"};

struct txn_admin {
    struct actor actor;
    int16_t transaction_version;
    unsigned completed; /* Bit masks of indexes into `tasks`. */
    unsigned in_flight;
};

int32_t txn_leader(struct actor *actor, const char *topic, int32_t partition)
{
    const struct route *route = sim_client_route(actor->client, topic);
    if (route == NULL || route->leaders[partition] < 0) {
        sim_client_refresh_metadata(actor->client);
        return -1;
    }
    return route->leaders[partition];
}

static struct wire_str random_segment_ms(struct txn_admin *admin, struct call *call)
{
    int ms = 100 + (int)random_below(admin->actor.simulation, 2000);
    return wire_str(arena_printf(&call->arena, "%d", ms));
}

static void create_topic(struct txn_admin *admin, struct call *call, const char *name)
{
    struct create_topics_request *body = call->body;
    body->timeout_ms = TXN_REQUEST_TIMEOUT_MS;
    struct create_topics_request_topic *topic = ALLOC_ITEMS(&call->arena, body->topics, 1);
    topic->name = wire_str(name);
    topic->replication_factor = (int16_t)admin->actor.simulation->replicas;
    ALLOC_ITEMS(&call->arena, topic->configs, 2);
    topic->configs.items[0].name = wire_str("segment.ms");
    topic->configs.items[0].value = random_segment_ms(admin, call);
    topic->configs.items[1].name = wire_str("cleanup.policy");
    for (int i = 0; i < TXN_PARTS; i++) {
        if (strcmp(txn_parts[i].topic, name) == 0) {
            topic->num_partitions++;
            topic->configs.items[1].value = wire_str(txn_parts[i].compacted ? "compact" : "delete");
        }
    }
    if (strcmp(name, TXN_TABLE_TOPIC) != 0) {
        tiering_add_configs(admin->actor.simulation, &call->arena, topic);
    } else {
        tiering_add_backup_target(admin->actor.simulation, &call->arena, topic);
    }
}

/* The broker creates __transaction_state when a client first looks for a coordinator. */
static void find_coordinator(struct txn_admin *admin, struct call *call, const char *name)
{
    struct find_coordinator_request *body = call->body;
    (void)admin;
    body->key = wire_str(name);
    body->key_type = KEY_TYPE_TRANSACTION;
}

static void shorten_segments(struct txn_admin *admin, struct call *call, const char *name)
{
    struct incremental_alter_configs_request *body = call->body;
    struct incremental_alter_configs_request_resource *resource =
        ALLOC_ITEMS(&call->arena, body->resources, 1);
    resource->resource_type = RESOURCE_TOPIC;
    resource->resource_name = wire_str(name);
    ALLOC_ITEMS(&call->arena, resource->configs, 1);
    resource->configs.items->name = wire_str("segment.ms");
    resource->configs.items->value = random_segment_ms(admin, call);
    if (admin->actor.simulation->seed / 3 % 5 >= 3) {
        resource->configs.items->value = wire_str("604800000"); /* Only the cleaner rolls. */
    }
}

static void set_feature(struct txn_admin *admin, struct call *call, const char *name)
{
    struct update_features_request *body = call->body;
    *ALLOC_ITEMS(&call->arena, body->feature_updates, 1) =
        (struct update_features_request_feature_update){.feature = wire_str(name),
                                                        .max_version_level =
                                                            admin->transaction_version,
                                                        .upgrade_type = SAFE_DOWNGRADE};
}

static const struct {
    int16_t api_key;
    int16_t version;
    void (*fill)(struct txn_admin *admin, struct call *call, const char *name);
    const char *name;
} tasks[] = {
    {WIRE_CREATE_TOPICS, 7, create_topic, "txn-events"},
    {WIRE_CREATE_TOPICS, 7, create_topic, TXN_TABLE_TOPIC},
    {WIRE_FIND_COORDINATOR, 3, find_coordinator, "txn0"},
    {WIRE_INCREMENTAL_ALTER_CONFIGS, 1, shorten_segments, TXN_STATE_TOPIC},
    {WIRE_INCREMENTAL_ALTER_CONFIGS, 1, shorten_segments, TXN_OFFSETS_TOPIC},
    {WIRE_UPDATE_FEATURES, 2, set_feature, "transaction.version"},
};

enum { TASKS = sizeof tasks / sizeof tasks[0] };

static int16_t error_of(int16_t api_key, const void *response)
{
    switch (api_key) {
    case WIRE_CREATE_TOPICS:
        return ((const struct create_topics_response *)response)->topics.items->error_code;
    case WIRE_FIND_COORDINATOR:
        return ((const struct find_coordinator_response *)response)->error_code;
    case WIRE_UPDATE_FEATURES:
        return ((const struct update_features_response *)response)->error_code;
    default:
        return ((const struct incremental_alter_configs_response *)response)
            ->responses.items->error_code;
    }
}

static void on_response(struct call *call, const struct client_result *result)
{
    struct txn_admin *admin = call->ctx;
    unsigned bit = *(const unsigned *)call->extra;
    admin->in_flight &= ~bit;
    if (result->error == ERR_NONE) {
        int16_t error = error_of(call->request.api_key, result->response);
        admin->completed |= error == KAFKA_NONE || error == KAFKA_TOPIC_ALREADY_EXISTS ? bit : 0;
    }
}

static bool finished(struct actor *actor)
{
    return CONTAINER_OF(actor, struct txn_admin, actor)->completed == (1U << TASKS) - 1;
}

static void step(struct actor *actor)
{
    struct txn_admin *admin = CONTAINER_OF(actor, struct txn_admin, actor);
    for (unsigned i = 0, bit = 1; i < TASKS; i++, bit <<= 1) {
        if (((admin->completed | admin->in_flight) & bit) == 0) {
            struct call *call =
                call_new(actor->client, tasks[i].api_key, tasks[i].version, on_response, admin);
            tasks[i].fill(admin, call, tasks[i].name);
            call->extra = arena_dup(&call->arena, &bit, sizeof bit);
            admin->in_flight |= bit;
            call_send(call, cluster_any(), TXN_REQUEST_TIMEOUT_MS, 0);
        }
    }
    if (!finished(actor)) {
        actor_after(actor, THINK_MS);
    }
}

static void describe(struct actor *actor, char *out, size_t size)
{
    int task = __builtin_ctz(~CONTAINER_OF(actor, struct txn_admin, actor)->completed);
    snprintf(out, size, "the request for %s has not succeeded", tasks[task].name);
}

static void txn_admin_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct txn_admin, actor));
}

struct actor *txn_admin_new(struct simulation *run, int16_t transaction_version)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = txn_admin_free};
    struct txn_admin *admin = mem_zalloc(sizeof *admin);
    admin->transaction_version = transaction_version;
    actor_init(&admin->actor, &ops, run, "txn-admin");
    return &admin->actor;
}
