/* The gambler: in a cluster, has a topic on whose records nobody counts, and does with it what
 * costs some: asks for unclean elections, of one partition or all; besides, it gives the topic
 * partitions (KIP-195) and others to hold them, all at once, whatever befalls the controller
 * meanwhile.
 *
 * What is lost is lost; the rest holds: once all are in sync again, they have the same bytes. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "tests/sim/simulation.h"

enum { TIMEOUT_MS = 3000, THINK_MS = 200, UNCLEAN = 1, PARTITIONS_MAX = ROUTE_PARTITIONS_MAX };

static const char topic_name[] = "gambled";

struct gambler {
    struct actor actor;
    bool asking;
    bool created;
    int32_t partitions; /* as it was told; more may be there */
    bool led;           /* the last unclean election of all found none without a leader */
    int64_t sent;       /* records */
};

static void expect(struct gambler *g, const char *what, int16_t error, int16_t allowed)
{
    if (error != KAFKA_NONE && error != allowed && !kafka_error_retriable(error)) {
        verdict_fail(&g->actor.universe->verdict, "gambler: %s: answered with %s", what,
                     kafka_error_name(error));
    }
}

static void send(struct gambler *g, struct call *call)
{
    g->asking = true;
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(g->actor.universe->sim));
}

/* ---- the topic and its partitions ---- */

static void on_created(struct call *call, const struct client_answer *answer)
{
    struct gambler *g = call->ctx;
    const struct create_topics_response *response = answer->response;
    g->asking = false;
    if (answer->error == ERR_NONE && response->topics.count == 1) {
        int16_t error = response->topics.items[0].error_code;
        g->created = error == KAFKA_NONE || error == KAFKA_TOPIC_ALREADY_EXISTS;
        expect(g, "create topics", g->created ? KAFKA_NONE : error,
               KAFKA_INVALID_REPLICATION_FACTOR);
    }
}

static void create(struct gambler *g)
{
    struct universe *u = g->actor.universe;
    struct call *call = call_new(g->actor.caller, WIRE_CREATE_TOPICS, 7, on_created, g);
    struct create_topics_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    body->topics.items = arena_array(&call->arena, 1, sizeof *body->topics.items);
    body->topics.count = 1;
    struct create_topics_request_topic *topic = body->topics.items;
    wire_struct_defaults(&wire_struct_create_topics_request_topic, topic);
    topic->name = wire_str(topic_name);
    topic->num_partitions = g->partitions;
    topic->replication_factor = (int16_t)u->replicas;
    topic->configs.items = arena_array(&call->arena, 1, sizeof *topic->configs.items);
    topic->configs.count = 1;
    topic->configs.items[0].name = wire_str("unclean.leader.election.enable");
    topic->configs.items[0].value = wire_str(universe_chance(u, 50) ? "true" : "false");
    send(g, call);
}

static void on_widened(struct call *call, const struct client_answer *answer)
{
    struct gambler *g = call->ctx;
    const struct create_partitions_response *response = answer->response;
    const struct create_partitions_request *body = call->body;
    g->asking = false;
    if (answer->error == ERR_NONE && response->results.count == 1) {
        int16_t error = response->results.items[0].error_code;
        /* one whose answer was lost may have been carried out */
        bool there = error == KAFKA_NONE || error == KAFKA_INVALID_PARTITIONS;
        g->partitions = there ? body->topics.items[0].count : g->partitions;
        expect(g, "create partitions", there ? KAFKA_NONE : error,
               KAFKA_INVALID_REPLICATION_FACTOR);
    }
}

static void widen(struct gambler *g)
{
    struct call *call = call_new(g->actor.caller, WIRE_CREATE_PARTITIONS, 3, on_widened, g);
    struct create_partitions_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    body->topics.items = arena_array(&call->arena, 1, sizeof *body->topics.items);
    body->topics.count = 1;
    body->topics.items[0].name = wire_str(topic_name);
    body->topics.items[0].count = g->partitions + 1;
    body->topics.items[0].assignments.count = -1;
    send(g, call);
}

/* ---- who holds them ---- */

static void on_moved(struct call *call, const struct client_answer *answer)
{
    struct gambler *g = call->ctx;
    const struct alter_partition_reassignments_response *response = answer->response;
    g->asking = false;
    for (int32_t i = 0; answer->error == ERR_NONE && i < response->responses.count; i++) {
        for (int32_t k = 0; k < response->responses.items[i].partitions.count; k++) {
            int16_t error = response->responses.items[i].partitions.items[k].error_code;
            if (error != KAFKA_NO_REASSIGNMENT_IN_PROGRESS) {
                expect(g, "reassign", error, KAFKA_INVALID_REPLICA_ASSIGNMENT);
            }
        }
    }
}

static void move(struct gambler *g)
{
    struct universe *u = g->actor.universe;
    struct call *call =
        call_new(g->actor.caller, WIRE_ALTER_PARTITION_REASSIGNMENTS, 1, on_moved, g);
    struct alter_partition_reassignments_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    body->topics.items = arena_array(&call->arena, 1, sizeof *body->topics.items);
    body->topics.count = 1;
    struct alter_partition_reassignments_request_topic *topic = &body->topics.items[0];
    topic->name = wire_str(topic_name);
    topic->partitions.count = g->partitions;
    topic->partitions.items =
        arena_array(&call->arena, (size_t)g->partitions, sizeof *topic->partitions.items);
    bool back = universe_chance(u, 20);
    for (int32_t i = 0; i < g->partitions; i++) {
        struct alter_partition_reassignments_request_partition *part = &topic->partitions.items[i];
        wire_struct_defaults(&wire_struct_alter_partition_reassignments_request_partition, part);
        part->partition_index = i;
        if (back) {
            continue;
        }
        int32_t first = (int32_t)universe_below(u, u->broker_count);
        part->replicas.count = 1 + (int32_t)universe_below(u, u->broker_count);
        part->replicas.items =
            arena_array(&call->arena, (size_t)part->replicas.count, sizeof *part->replicas.items);
        for (int32_t k = 0; k < part->replicas.count; k++) {
            part->replicas.items[k] = 1 + (first + k) % u->broker_count;
        }
    }
    send(g, call);
}

/* ---- who leads them ---- */

static void on_elected(struct call *call, const struct client_answer *answer)
{
    struct gambler *g = call->ctx;
    const struct elect_leaders_request *body = call->body;
    const struct elect_leaders_response *response = answer->response;
    g->asking = false;
    if (answer->error != ERR_NONE) {
        return;
    }
    bool led = response->error_code == KAFKA_NONE;
    for (int32_t i = 0; i < response->replica_election_results.count; i++) {
        const struct elect_leaders_response_replica_election_result *topic =
            &response->replica_election_results.items[i];
        for (int32_t k = 0; k < topic->partition_result.count; k++) {
            int16_t error = topic->partition_result.items[k].error_code;
            led = led && error == KAFKA_ELECTION_NOT_NEEDED;
            if (error != KAFKA_ELECTION_NOT_NEEDED) {
                expect(g, "unclean election", error, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
            }
        }
    }
    g->led = led && body->topic_partitions.items[0].partitions.count >= g->partitions;
}

static void elect(struct gambler *g)
{
    struct universe *u = g->actor.universe;
    struct call *call = call_new(g->actor.caller, WIRE_ELECT_LEADERS, 2, on_elected, g);
    struct elect_leaders_request *body = call->body;
    bool one = !u->calm && universe_chance(u, 50);
    int32_t count = one ? 1 : g->partitions;
    body->election_type = UNCLEAN;
    body->timeout_ms = TIMEOUT_MS;
    body->topic_partitions.count = 1;
    body->topic_partitions.items =
        arena_array(&call->arena, 1, sizeof *body->topic_partitions.items);
    body->topic_partitions.items[0].topic = wire_str(topic_name);
    body->topic_partitions.items[0].partitions.count = count;
    body->topic_partitions.items[0].partitions.items =
        arena_array(&call->arena, (size_t)count, sizeof(int32_t));
    for (int32_t i = 0; i < count; i++) {
        body->topic_partitions.items[0].partitions.items[i] =
            one ? (int32_t)universe_below(u, g->partitions) : i;
    }
    send(g, call);
}

/* ---- records ---- */

static void on_produced(struct call *call, const struct client_answer *answer)
{
    struct gambler *g = call->ctx;
    const struct produce_response *response = answer->response;
    g->asking = false;
    if (answer->error != ERR_NONE || response->responses.count != 1 ||
        response->responses.items[0].partition_responses.items[0].error_code != KAFKA_NONE) {
        caller_reroute(g->actor.caller);
    }
}

static void fill_records(struct gambler *g, struct arena *arena, struct wire_records *out)
{
    struct batch_builder builder;
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    for (int64_t i = 1 + universe_below(g->actor.universe, 5); i > 0; i--) {
        char value[24];
        int size = snprintf(value, sizeof value, "%" PRId64, g->sent++);
        batch_builder_add(&builder, env_wall_ms(g->actor.env), (struct wire_bytes){NULL, -1},
                          (struct wire_bytes){(const uint8_t *)value, size}, NULL, 0);
    }
    enum err error = batch_build(&builder, &bytes, NULL);
    ASSERT(error == ERR_NONE);
    out->data = arena_dup(arena, bytes.data, bytes.size);
    out->size = (int32_t)bytes.size;
    bytes_free(&bytes);
    batch_builder_free(&builder);
}

static void produce(struct gambler *g)
{
    struct universe *u = g->actor.universe;
    const struct route *route = caller_route(g->actor.caller, topic_name);
    int32_t partition = (int32_t)universe_below(u, g->partitions);
    if (route == NULL || route->leaders[partition] < 0) {
        caller_reroute(g->actor.caller);
        return;
    }
    struct call *call = call_new(g->actor.caller, WIRE_PRODUCE, 12, on_produced, g);
    struct produce_request *body = call->body;
    body->acks = universe_chance(u, 50) ? -1 : 1;
    body->timeout_ms = TIMEOUT_MS / 4;
    body->topic_data.items = arena_array(&call->arena, 1, sizeof *body->topic_data.items);
    body->topic_data.count = 1;
    struct produce_request_topic *topic = body->topic_data.items;
    topic->name = wire_str(topic_name);
    topic->partition_data.items = arena_array(&call->arena, 1, sizeof *topic->partition_data.items);
    topic->partition_data.count = 1;
    topic->partition_data.items[0].index = partition;
    fill_records(g, &call->arena, &topic->partition_data.items[0].records);
    g->asking = true;
    call_send(call, cluster_broker(route->leaders[partition]), TIMEOUT_MS, sim_now_us(u->sim));
}

/* ---- the end ---- */

/* What that server has of a partition, or nothing. */
static bool copy_of(const struct server *server, const struct image_topic *topic, int32_t partition,
                    const uint8_t **data, size_t *size)
{
    struct replica *replica = replicas_find(server->broker->replicas, &topic->id, partition);
    char path[256];
    if (replica == NULL || replica_log(replica) == NULL) {
        return false;
    }
    snprintf(path, sizeof path, "%s/%s-%d/%020d.log", log_dir_path(replica_dir(replica)),
             topic->name, partition, 0);
    *data = NULL;
    *size = 0;
    (void)sim_disk_peek(server->node, path, data, size); /* none: nothing was written */
    return true;
}

static bool same(struct universe *u, const struct image_topic *topic, int32_t partition)
{
    const uint8_t *first = NULL;
    size_t first_size = 0;
    bool found = false;
    for (int i = 0; i < u->broker_count; i++) {
        const uint8_t *data = NULL;
        size_t size = 0;
        if (!copy_of(&u->servers[i], topic, partition, &data, &size)) {
            continue;
        }
        if (found && (size != first_size || (size > 0 && memcmp(data, first, size) != 0))) {
            return false;
        }
        found = true;
        first = data;
        first_size = size;
    }
    return found;
}

static bool finished(struct actor *actor)
{
    struct gambler *g = CONTAINER_OF(actor, struct gambler, actor);
    struct universe *u = actor->universe;
    if (g->asking || (g->created && !g->led)) {
        return false;
    }
    if (!g->created || !witness_level(u->witness, NULL, 0)) {
        return true; /* the witness waits for the rest */
    }
    const struct image_topic *topic = image_topic_by_name(u->servers[0].broker->image, topic_name);
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        if (!same(u, topic, i)) {
            return false;
        }
    }
    return true;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct gambler *g = CONTAINER_OF(actor, struct gambler, actor);
    snprintf(out, size, "%s",
             !g->led ? "no unclean election gives all a leader"
                     : "in sync, replicas have different bytes");
}

static void step(struct actor *actor)
{
    struct gambler *g = CONTAINER_OF(actor, struct gambler, actor);
    struct universe *u = actor->universe;
    int64_t what = universe_below(u, 100);
    actor_within(actor, THINK_MS);
    if (g->asking || (u->calm && g->led)) {
        return;
    }
    if (!g->created) {
        create(g);
    } else if (u->calm || what < 40) {
        elect(g);
    } else if (what < 46) {
        move(g);
    } else if (what < 50 && g->partitions < PARTITIONS_MAX) {
        widen(g);
    } else {
        produce(g);
    }
}

static void gambler_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct gambler, actor));
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = gambler_free};

struct actor *gambler_new(struct universe *u)
{
    struct gambler *g = mem_zalloc(sizeof *g);
    g->partitions = 1 + (int32_t)universe_below(u, 3);
    actor_init(&g->actor, &ops, u, "gambler");
    return &g->actor;
}
