/* Sets up tiered storage for a run, and administers its topics. */
#include "tests/sim/workloads/tiering.h"

#include <stdio.h>
#include <string.h>

#include "broker/server/server_internal.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/faults/clocks.h"
#include "tests/sim/workloads/disaster.h"
#include "tests/sim/faults/scripts.h"

enum { THINK_MS = 1000, SETUP_THINK_MS = 100, SEGMENT_MAX_MS = 3000 };
enum { LOCAL_RETENTION_MAX_MS = 1500, LOCAL_RETENTION_MAX_BYTES = 500 };

struct tiering_admin {
    struct actor actor;
    bool in_flight;
    bool disables;    /* The run turns tiering off and on for the expiring topic. */
    int settled_pass; /* The pass (see simulation_pass) in which `unsettled` was last updated. */
    char unsettled[256];
};

static const struct server *server_of(const struct simulation *run, const struct sim_node *node)
{
    const struct server *server = run->servers;
    while (server->node != node) {
        server++;
    }
    return server;
}

static void on_store_change(void *ctx, struct sim_node *node, enum sim_store_op op, const char *key)
{
    struct simulation *run = ctx;
    if (run->disaster != NULL) {
        disaster_on_object(run, op, key, node);
    }
    restore_points_on_object(run, op, key, node == NULL);
    if (node == NULL) {
        run->stats->tiering.late_requests++;
        remote_history_on_object(run, NULL, op, key);
        return;
    }
    const struct server *server = server_of(run, node);
    remote_history_on_object(run, server, op, key);
    if (op == SIM_STORE_PUT) {
        object_damage_on_upload(run, server, key);
    }
    faults_store_on_change(run, server);
}

static void on_store_fault(void *ctx, struct sim_node *node, const char *key, bool blocks_reader)
{
    store_recovery_on_fault(server_of(ctx, node), key, blocks_reader);
}

/* Only the week is long enough to be checked after a clock has jumped by minutes. */
static int64_t choose_history_ms(struct simulation *run)
{
    enum { WEEK_MS = 7 * 86400000 };
    int64_t what = random_below(run, 100);
    if (what < 45) {
        return what < 20 ? 0 : WEEK_MS;
    }
    return 1000 + random_below(run, what < 90 ? 7000 : 29000);
}

struct tiering *tiering_new(struct simulation *run)
{
    struct tiering *tiering = mem_zalloc(sizeof *tiering);
    struct retention_history *retention = &tiering->retention;
    tiering->remote = remote_history_new();
    tiering->points = restore_points_new();
    tiering->history_ms = choose_history_ms(run);
    sim_note(run->sim, "remote.backup.history.ms is %lld", (long long)tiering->history_ms);
    retention->retention_ms =
        random_chance(run, 40) ? LOCAL_RETENTION_MAX_MS + random_below(run, 4000) : -1;
    retention->retention_bytes =
        random_chance(run, 50) ? LOCAL_RETENTION_MAX_BYTES + random_below(run, 1200) : -1;
    for (int i = 0; i < run->topic_count; i++) {
        run->topics[i].segment_ms = 300 + random_below(run, SEGMENT_MAX_MS);
        /* Every segment costs a copy, so most hold more than a few batches. */
        run->topics[i].segment_index_bytes *= random_chance(run, 90) ? 4 : 1;
    }
    tiering->damage.reads_back = random_chance(run, 40);
    sim_store_watch(run->sim, on_store_change, run);
    sim_store_watch_faults(run->sim, on_store_fault, run);
    return tiering;
}

void tiering_free(struct simulation *run)
{
    if (run->tiering != NULL) {
        struct tiering_stats *stats = &run->stats->tiering;
        struct sim_store_totals totals = sim_store_totals(run->sim);
        stats->runs++;
        stats->downloads += totals.calls[SIM_STORE_GET];
        stats->aborted_uploads += totals.aborted_uploads;
        stats->store_errors += totals.injected_errors;
        remote_history_free(run->tiering->remote, run->stats);
        restore_points_free(run->tiering->points);
        object_damage_free(&run->tiering->damage);
        retention_history_free(&run->tiering->retention);
        mem_free(run->tiering->reports.items);
        mem_free(run->tiering);
    }
}

void tiering_step(struct simulation *run)
{
    struct tiering *tiering = run->tiering;
    if (tiering == NULL) {
        return;
    }
    restore_points_step(run);
    for (int i = 0; i < run->broker_count; i++) {
        int64_t wall_ms = clocks_latest_ms(&run->servers[i], tiering->retention.retention_ms);
        if (wall_ms > tiering->retention.max_wall_ms) {
            tiering->retention.max_wall_ms = wall_ms;
        }
    }
}

void tiering_add_config(struct arena *arena, struct create_topics_request_topic *topic,
                        const char *name, const char *value)
{
    size_t count = (size_t)topic->configs.count;
    struct create_topics_request_config *items = arena_array(arena, count + 1, sizeof *items);
    for (size_t i = 0; i < count; i++) {
        items[i] = topic->configs.items[i];
    }
    items[count].name = wire_str(name);
    items[count].value = wire_str(value);
    topic->configs.items = items;
    topic->configs.count++;
}

static void add_number(struct arena *arena, struct create_topics_request_topic *topic,
                       const char *name, int64_t value)
{
    tiering_add_config(arena, topic, name, arena_printf(arena, "%lld", (long long)value));
}

static void add_local_retention(struct simulation *run, struct arena *arena,
                                struct create_topics_request_topic *topic)
{
    bool is_by_time = random_chance(run, 50);
    add_number(arena, topic, "local.retention.ms",
               is_by_time ? 1 + random_below(run, LOCAL_RETENTION_MAX_MS) : -2);
    add_number(arena, topic, "local.retention.bytes",
               is_by_time ? -2 : 1 + random_below(run, LOCAL_RETENTION_MAX_BYTES));
}

void tiering_add_backup_target(struct simulation *run, struct arena *arena,
                               struct create_topics_request_topic *topic)
{
    if (run->disaster != NULL && random_chance(run, 85)) {
        add_number(arena, topic, BACKUP_TARGET, 800 + random_below(run, SEGMENT_MAX_MS));
    }
}

void tiering_add_configs(struct simulation *run, struct arena *arena,
                         struct create_topics_request_topic *topic)
{
    if (run->tiering == NULL) {
        return;
    }
    if (run->script != NULL) {
        for (int i = 0; i < SCRIPT_CONFIGS_MAX && run->script->topic_configs[i][0] != NULL; i++) {
            const char *const *config = run->script->topic_configs[i];
            tiering_add_config(arena, topic, config[0], config[1]);
        }
        return;
    }
    if (wire_str_is(topic->name, UNCLEAN_TOPIC) || random_chance(run, 75)) {
        tiering_add_config(arena, topic, "remote.storage.enable", "true");
    }
    if (random_chance(run, 15)) {
        add_number(arena, topic, "remote.copy.lag.ms", -1);
        add_number(arena, topic, "remote.copy.lag.bytes", -1);
    }
    tiering_add_backup_target(run, arena, topic);
    add_local_retention(run, arena, topic);
}

static void on_response(struct call *call, const struct client_result *result)
{
    struct tiering_admin *admin = call->ctx;
    int16_t error = KAFKA_NONE;
    struct wire_str message = wire_str("");
    admin->in_flight = false;
    if (result->error == ERR_NONE && call->request.api_key == WIRE_CREATE_TOPICS) {
        error = ((const struct create_topics_response *)result->response)->topics.items->error_code;
    } else if (result->error == ERR_NONE &&
               call->request.api_key == WIRE_INCREMENTAL_ALTER_CONFIGS) {
        const struct incremental_alter_configs_response *response = result->response;
        error = response->responses.items->error_code;
        message = response->responses.items->error_message;
    }
    /* Brokers that have not registered yet make the replication factor too high. */
    if (error != KAFKA_NONE && !kafka_error_retriable(error) &&
        !exempt(EXEMPT_REPEATED_CREATE, error == KAFKA_TOPIC_ALREADY_EXISTS) &&
        !exempt(EXEMPT_UNREGISTERED_BROKERS, error == KAFKA_INVALID_REPLICATION_FACTOR)) {
        report_violation(&admin->actor.simulation->status, "%s: API %d failed with %s %s",
                         admin->actor.name, call->request.api_key, kafka_error_name(error),
                         message.size > 0 ? wire_str_dup(&call->arena, message) : "");
    }
}

static void send(struct tiering_admin *admin, struct call *call, struct cluster_target target)
{
    admin->in_flight = true;
    call_send(call, target, TIERING_REQUEST_TIMEOUT_MS, 0);
}

static void create_topic(struct tiering_admin *admin, const char *name)
{
    struct simulation *run = admin->actor.simulation;
    struct call *call = call_new(admin->actor.client, WIRE_CREATE_TOPICS, 7, on_response, admin);
    struct arena *arena = &call->arena;
    struct create_topics_request *body = call->body;
    struct create_topics_request_topic *topic = ALLOC_ITEMS(arena, body->topics, 1);
    body->timeout_ms = TIERING_REQUEST_TIMEOUT_MS;
    topic->name = wire_str(name);
    topic->num_partitions = strcmp(name, EXPIRING_TOPIC) == 0 ? EXPIRING_PARTITIONS : 1;
    topic->replication_factor = (int16_t)run->replicas;
    tiering_add_config(arena, topic, "remote.storage.enable", "true");
    tiering_add_config(arena, topic, "compression.type", "producer");
    add_number(arena, topic, "index.interval.bytes", 2 * EXPIRING_BATCH_BYTES);
    add_number(arena, topic, "internal.segment.bytes",
               EXPIRING_BATCH_BYTES * (2 + random_below(run, 8)));
    add_number(arena, topic, "retention.ms", run->tiering->retention.retention_ms);
    add_number(arena, topic, "retention.bytes", run->tiering->retention.retention_bytes);
    tiering_add_backup_target(run, arena, topic);
    add_local_retention(run, arena, topic);
    send(admin, call, cluster_any());
}

static void delete_topic(struct tiering_admin *admin)
{
    struct call *call = call_new(admin->actor.client, WIRE_DELETE_TOPICS, 5, on_response, admin);
    struct delete_topics_request *body = call->body;
    body->timeout_ms = TIERING_REQUEST_TIMEOUT_MS;
    *ALLOC_ITEMS(&call->arena, body->topic_names, 1) = wire_str(DELETED_TOPIC);
    send(admin, call, cluster_any());
}

enum tiering_change { ENABLE, RESUME_COPYING, DISABLE_COPYING, DISABLE };

static void change_topic(struct tiering_admin *admin, const char *name, enum tiering_change change)
{
    struct call *call =
        call_new(admin->actor.client, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, on_response, admin);
    struct arena *arena = &call->arena;
    struct create_topics_request_topic wanted = {0};
    tiering_add_config(arena, &wanted, "remote.storage.enable",
                       change == DISABLE ? "false" : "true");
    if (change == DISABLE) {
        tiering_add_config(arena, &wanted, "remote.log.delete.on.disable", "true");
    }
    tiering_add_config(arena, &wanted, "remote.log.copy.disable",
                       change == DISABLE_COPYING ? "true" : "false");
    if (change == RESUME_COPYING) {
        add_local_retention(admin->actor.simulation, arena, &wanted);
    } else if (change == DISABLE_COPYING) {
        if (admin->actor.simulation->disaster != NULL) {
            add_number(arena, &wanted, BACKUP_TARGET, -1);
            tiering_add_config(arena, &wanted, "remote.log.delete.on.disable", "true");
        }
        add_number(arena, &wanted, "local.retention.ms", -2);
        add_number(arena, &wanted, "local.retention.bytes", -2);
    }
    struct incremental_alter_configs_request *body = call->body;
    struct incremental_alter_configs_request_resource *resource =
        ALLOC_ITEMS(arena, body->resources, 1);
    resource->resource_type = IMAGE_RESOURCE_TOPIC;
    resource->resource_name = wire_str(name);
    ALLOC_ITEMS(arena, resource->configs, wanted.configs.count);
    for (int32_t i = 0; i < wanted.configs.count; i++) {
        resource->configs.items[i].name = wanted.configs.items[i].name;
        resource->configs.items[i].value = wanted.configs.items[i].value;
    }
    send(admin, call, cluster_any());
}

static void delete_records(struct tiering_admin *admin)
{
    struct simulation *run = admin->actor.simulation;
    int32_t index = (int32_t)random_below(run, EXPIRING_PARTITIONS);
    struct expiring_partition *known = &run->tiering->retention.partitions[index];
    int32_t leader = txn_leader(&admin->actor, EXPIRING_TOPIC, index);
    if (leader < 0) {
        return;
    }
    struct call *call = call_new(admin->actor.client, WIRE_DELETE_RECORDS, 2, on_response, admin);
    struct delete_records_request *body = call->body;
    struct delete_records_request_topic *topic = ALLOC_ITEMS(&call->arena, body->topics, 1);
    int64_t offset = random_below(run, known->max_end_offset + 1);
    retention_history_release(run, EXPIRING_TOPIC, index, offset);
    body->timeout_ms = TIERING_REQUEST_TIMEOUT_MS / 2;
    topic->name = wire_str(EXPIRING_TOPIC);
    *ALLOC_ITEMS(&call->arena, topic->partitions, 1) =
        (struct delete_records_request_partition){.partition_index = index, .offset = offset};
    sim_client_refresh_metadata(admin->actor.client);
    send(admin, call, cluster_broker(leader));
}

static void act(struct tiering_admin *admin, const struct image *image)
{
    struct simulation *run = admin->actor.simulation;
    int64_t what = random_below(run, 100);
    if (image_topic_by_name(image, DELETED_TOPIC) == NULL && what < 60) {
        create_topic(admin, DELETED_TOPIC);
    } else if (what < 15) {
        delete_topic(admin);
    } else if (what < 25) {
        delete_records(admin);
    } else if (what < 50) {
        const char *name = run->topics[random_below(run, run->topic_count)].name;
        change_topic(admin, random_chance(run, 30) ? txn_parts[0].topic : name, ENABLE);
    } else if (admin->disables) {
        change_topic(admin, EXPIRING_TOPIC,
                     what < 62 ? DISABLE : (what < 68 ? DISABLE_COPYING : RESUME_COPYING));
    }
}

static void step(struct actor *actor)
{
    struct tiering_admin *admin = CONTAINER_OF(actor, struct tiering_admin, actor);
    struct simulation *run = actor->simulation;
    const struct image *image = checker_committed_image(run->checker);
    bool has_topic = disaster_has_struck(run) || image_topic_by_name(image, EXPIRING_TOPIC) != NULL;
    actor_within(actor, has_topic && !run->recovering ? THINK_MS : SETUP_THINK_MS);
    if (admin->in_flight) {
        return;
    }
    if (!has_topic) {
        create_topic(admin, EXPIRING_TOPIC);
    } else if (!run->recovering && !disaster_has_struck(run)) {
        act(admin, image);
    } else if (run->producers_done) {
        admin->settled_pass = simulation_pass(run);
        struct err_text why;
        if (!restore_points_are_settled(run, &why) ||
            (run->disaster != NULL && !backup_history_is_settled(run, &why))) {
            snprintf(admin->unsettled, sizeof admin->unsettled, "%.255s", why.text);
        } else if (object_damage_is_settled(run, admin->unsettled, sizeof admin->unsettled)) {
            (void)remote_history_is_settled(run, admin->unsettled, sizeof admin->unsettled);
        }
    }
}

static bool finished(struct actor *actor)
{
    const struct tiering_admin *admin = CONTAINER_OF(actor, struct tiering_admin, actor);
    return admin->settled_pass == 1 + actor->simulation->final_crash_done &&
           admin->unsettled[0] == '\0';
}

static void describe(struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "%s", CONTAINER_OF(actor, struct tiering_admin, actor)->unsettled);
}

static void tiering_admin_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct tiering_admin, actor));
}

struct actor *tiering_admin_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = tiering_admin_free};
    struct tiering_admin *admin = mem_zalloc(sizeof *admin);
    admin->disables = random_chance(run, 40);
    snprintf(admin->unsettled, sizeof admin->unsettled, "topic %s does not exist", EXPIRING_TOPIC);
    actor_init(&admin->actor, &ops, run, "tier-admin");
    return &admin->actor;
}
