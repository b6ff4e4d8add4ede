/* Workload that runs unclean leader elections on a topic that is allowed to lose records. It also
 * produces to the topic, adds partitions (KIP-195) and reassigns all of them at once.
 *
 * Invariant: once all replicas are in sync again, their logs are identical. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "broker/log/log_internal.h"
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/produce.h"
#include "tests/sim/workloads/tiering.h"

enum { TIMEOUT_MS = 3000, THINK_MS = 200, UNCLEAN = 1, PARTITIONS_MAX = ROUTE_PARTITIONS_MAX };

static const char topic_name[] = UNCLEAN_TOPIC;

struct unclean_workload {
    struct actor actor;
    bool in_flight;
    bool created;
    /* The last known partition count; a lost CreatePartitions response can leave it too low. */
    int32_t partitions;
    bool all_have_leader; /* The last election found that every partition had a leader. */
    int64_t sent;         /* Records produced so far. */
};

static void expect(struct unclean_workload *workload, const char *what, int16_t error,
                   int16_t allowed)
{
    if (error != KAFKA_NONE && error != allowed && !kafka_error_retriable(error)) {
        report_violation(&workload->actor.simulation->status,
                         "unclean election workload: %s failed with %s", what,
                         kafka_error_name(error));
    }
}

static void send(struct unclean_workload *workload, struct call *call)
{
    workload->in_flight = true;
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(workload->actor.simulation->sim));
}

static void on_created(struct call *call, const struct client_result *result)
{
    struct unclean_workload *workload = call->ctx;
    const struct create_topics_response *response = result->response;
    workload->in_flight = false;
    if (result->error == ERR_NONE && response->topics.count == 1) {
        int16_t error = response->topics.items[0].error_code;
        workload->created = error == KAFKA_NONE || error == KAFKA_TOPIC_ALREADY_EXISTS;
        expect(workload, "CreateTopics", workload->created ? KAFKA_NONE : error,
               KAFKA_INVALID_REPLICATION_FACTOR);
    }
}

static void create(struct unclean_workload *workload)
{
    struct simulation *run = workload->actor.simulation;
    struct call *call =
        call_new(workload->actor.client, WIRE_CREATE_TOPICS, 7, on_created, workload);
    struct create_topics_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    body->topics.items = arena_array(&call->arena, 1, sizeof *body->topics.items);
    body->topics.count = 1;
    struct create_topics_request_topic *topic = body->topics.items;
    wire_struct_defaults(&wire_struct_create_topics_request_topic, topic);
    topic->name = wire_str(topic_name);
    topic->num_partitions = workload->partitions;
    topic->replication_factor = (int16_t)run->replicas;
    ALLOC_ITEMS(&call->arena, topic->configs, run->tiering != NULL ? 3 : 1);
    topic->configs.items[0].name = wire_str("unclean.leader.election.enable");
    topic->configs.items[0].value = wire_str(random_chance(run, 50) ? "true" : "false");
    if (run->tiering != NULL) {
        /* A leader without followers then commits and copies records that they lack. */
        topic->configs.items[1].name = wire_str("min.insync.replicas");
        topic->configs.items[1].value = wire_str("1");
        topic->configs.items[2].name = wire_str("segment.ms");
        topic->configs.items[2].value = wire_str("300");
        tiering_add_configs(run, &call->arena, topic);
    }
    send(workload, call);
}

static void on_partition_added(struct call *call, const struct client_result *result)
{
    struct unclean_workload *workload = call->ctx;
    const struct create_partitions_response *response = result->response;
    const struct create_partitions_request *body = call->body;
    workload->in_flight = false;
    if (result->error == ERR_NONE && response->results.count == 1) {
        int16_t error = response->results.items[0].error_code;
        /* INVALID_PARTITIONS means that the partition exists already: a previous CreatePartitions
         * succeeded, but its response was lost. */
        bool exists = error == KAFKA_NONE || error == KAFKA_INVALID_PARTITIONS;
        workload->partitions = exists ? body->topics.items[0].count : workload->partitions;
        expect(workload, "CreatePartitions", exists ? KAFKA_NONE : error,
               KAFKA_INVALID_REPLICATION_FACTOR);
    }
}

static void add_partition(struct unclean_workload *workload)
{
    struct call *call =
        call_new(workload->actor.client, WIRE_CREATE_PARTITIONS, 3, on_partition_added, workload);
    struct create_partitions_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    body->topics.items = arena_array(&call->arena, 1, sizeof *body->topics.items);
    body->topics.count = 1;
    body->topics.items[0].name = wire_str(topic_name);
    body->topics.items[0].count = workload->partitions + 1;
    body->topics.items[0].assignments.count = -1;
    send(workload, call);
}

static void on_reassigned(struct call *call, const struct client_result *result)
{
    struct unclean_workload *workload = call->ctx;
    const struct alter_partition_reassignments_response *response = result->response;
    workload->in_flight = false;
    for (int32_t i = 0; result->error == ERR_NONE && i < response->responses.count; i++) {
        for (int32_t k = 0; k < response->responses.items[i].partitions.count; k++) {
            int16_t error = response->responses.items[i].partitions.items[k].error_code;
            if (error != KAFKA_NO_REASSIGNMENT_IN_PROGRESS) {
                expect(workload, "AlterPartitionReassignments", error,
                       KAFKA_INVALID_REPLICA_ASSIGNMENT);
            }
        }
    }
}

static void reassign(struct unclean_workload *workload)
{
    struct simulation *run = workload->actor.simulation;
    struct call *call = call_new(workload->actor.client, WIRE_ALTER_PARTITION_REASSIGNMENTS, 1,
                                 on_reassigned, workload);
    struct alter_partition_reassignments_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    body->topics.items = arena_array(&call->arena, 1, sizeof *body->topics.items);
    body->topics.count = 1;
    struct alter_partition_reassignments_request_topic *topic = &body->topics.items[0];
    topic->name = wire_str(topic_name);
    topic->partitions.count = workload->partitions;
    topic->partitions.items =
        arena_array(&call->arena, (size_t)workload->partitions, sizeof *topic->partitions.items);
    bool cancel = random_chance(run, 20);
    for (int32_t i = 0; i < workload->partitions; i++) {
        struct alter_partition_reassignments_request_partition *part = &topic->partitions.items[i];
        wire_struct_defaults(&wire_struct_alter_partition_reassignments_request_partition, part);
        part->partition_index = i;
        if (cancel) {
            continue;
        }
        int32_t first = (int32_t)random_below(run, run->broker_count);
        part->replicas.count = 1 + (int32_t)random_below(run, run->broker_count);
        /* A single replica has no unclean election, and prevents the loss of its disk. */
        part->replicas.count += run->tiering != NULL && part->replicas.count == 1;
        part->replicas.items =
            arena_array(&call->arena, (size_t)part->replicas.count, sizeof *part->replicas.items);
        for (int32_t k = 0; k < part->replicas.count; k++) {
            part->replicas.items[k] = 1 + (first + k) % run->broker_count;
        }
    }
    send(workload, call);
}

static void on_elected(struct call *call, const struct client_result *result)
{
    struct unclean_workload *workload = call->ctx;
    const struct elect_leaders_request *body = call->body;
    const struct elect_leaders_response *response = result->response;
    workload->in_flight = false;
    if (result->error != ERR_NONE) {
        return;
    }
    bool all_have_leader = response->error_code == KAFKA_NONE;
    for (int32_t i = 0; i < response->replica_election_results.count; i++) {
        const struct elect_leaders_response_replica_election_result *topic =
            &response->replica_election_results.items[i];
        for (int32_t k = 0; k < topic->partition_result.count; k++) {
            int16_t error = topic->partition_result.items[k].error_code;
            all_have_leader = all_have_leader && error == KAFKA_ELECTION_NOT_NEEDED;
            if (error != KAFKA_ELECTION_NOT_NEEDED) {
                expect(workload, "ElectLeaders", error, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
            }
        }
    }
    workload->all_have_leader =
        all_have_leader && body->topic_partitions.items[0].partitions.count >= workload->partitions;
}

static void elect(struct unclean_workload *workload)
{
    struct simulation *run = workload->actor.simulation;
    struct call *call =
        call_new(workload->actor.client, WIRE_ELECT_LEADERS, 2, on_elected, workload);
    struct elect_leaders_request *body = call->body;
    bool one = !run->recovering && random_chance(run, 50);
    int32_t count = one ? 1 : workload->partitions;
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
            one ? (int32_t)random_below(run, workload->partitions) : i;
    }
    send(workload, call);
}

static void on_produced(struct call *call, const struct client_result *result)
{
    struct unclean_workload *workload = call->ctx;
    const struct produce_response *response = result->response;
    workload->in_flight = false;
    if (result->error != ERR_NONE || response->responses.count != 1 ||
        response->responses.items[0].partition_responses.items[0].error_code != KAFKA_NONE) {
        sim_client_refresh_metadata(workload->actor.client);
    }
}

static void fill_records(struct unclean_workload *workload, struct arena *arena,
                         struct wire_records *out)
{
    struct batch_builder builder;
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    for (int64_t i = 1 + random_below(workload->actor.simulation, 5); i > 0; i--) {
        char value[24];
        int size = snprintf(value, sizeof value, "%" PRId64, workload->sent++);
        batch_builder_add(&builder, env_wall_ms(workload->actor.env), (struct wire_bytes){NULL, -1},
                          (struct wire_bytes){(const uint8_t *)value, size}, NULL, 0);
    }
    enum err error = batch_build(&builder, &bytes, NULL);
    ASSERT(error == ERR_NONE);
    out->data = arena_dup(arena, bytes.data, bytes.size);
    out->size = (int32_t)bytes.size;
    bytes_free(&bytes);
    batch_builder_free(&builder);
}

static void produce(struct unclean_workload *workload)
{
    struct simulation *run = workload->actor.simulation;
    const struct route *route = sim_client_route(workload->actor.client, topic_name);
    /* faults/object_store.c isolates the leader of partition 0. */
    bool is_first = run->tiering != NULL && random_chance(run, 60);
    int32_t partition = is_first ? 0 : (int32_t)random_below(run, workload->partitions);
    if (route == NULL || route->leaders[partition] < 0) {
        sim_client_refresh_metadata(workload->actor.client);
        return;
    }
    struct call *call = call_new(workload->actor.client, WIRE_PRODUCE, 12, on_produced, workload);
    struct produce_request *body = call->body;
    body->acks = random_chance(run, 50) ? -1 : 1;
    body->timeout_ms = TIMEOUT_MS / 4;
    body->topic_data.items = arena_array(&call->arena, 1, sizeof *body->topic_data.items);
    body->topic_data.count = 1;
    struct produce_request_topic *topic = body->topic_data.items;
    topic->name = wire_str(topic_name);
    topic->partition_data.items = arena_array(&call->arena, 1, sizeof *topic->partition_data.items);
    topic->partition_data.count = 1;
    topic->partition_data.items[0].index = partition;
    fill_records(workload, &call->arena, &topic->partition_data.items[0].records);
    workload->in_flight = true;
    call_send(call, cluster_broker(route->leaders[partition]), TIMEOUT_MS, sim_now_us(run->sim));
}

/* Appends all segments of the server's replica to `out`, because replicas roll them at different
 * offsets. Returns false if it has no replica. */
static bool read_replica(const struct server *server, const struct image_topic *topic,
                         int32_t partition, struct bytes *out)
{
    struct replica *replica = replicas_find(server->broker->replicas, &topic->id, partition);
    const struct log *log = replica != NULL ? replica_log(replica) : NULL;
    for (size_t i = 0; log != NULL && i < log->segment_count; i++) {
        const uint8_t *data = NULL;
        size_t size = 0;
        AUTO_FREE char *path = segment_path(log->path, log->segments[i]->base_offset, ".log");
        /* A missing file counts as an empty segment. */
        if (sim_disk_peek(server->node, path, &data, &size) && size > 0) {
            bytes_append(out, data, size);
        }
    }
    return log != NULL;
}

static bool replicas_match(struct simulation *run, const struct image_topic *topic,
                           int32_t partition)
{
    LOCAL_BYTES(first);
    bool found = false;
    for (int i = 0; i < run->broker_count; i++) {
        LOCAL_BYTES(other);
        if (server_is_absent(&run->servers[i]) ||
            !read_replica(&run->servers[i], topic, partition, found ? &other : &first)) {
            continue;
        }
        if (found && (other.size != first.size ||
                      (first.size > 0 && memcmp(other.data, first.data, first.size) != 0))) {
            return false;
        }
        found = true;
    }
    return found;
}

/* Tiered replicas have different parts of the log, but its last offset and epoch identify it. */
static bool log_ends_match(struct simulation *run, int32_t partition)
{
    const struct log *first = NULL;
    for (int i = 0; i < run->broker_count; i++) {
        const struct replica *replica =
            server_find_replica(&run->servers[i], topic_name, partition);
        const struct log *log = replica != NULL ? replica_log(replica) : NULL;
        first = first != NULL ? first : log;
        if (log == NULL) {
            continue;
        }
        int64_t last = log_end(log) - 1;
        bool have_last = last >= log_start(log) && last >= log_start(first);
        if (log_end(log) != log_end(first) ||
            (have_last && log_epoch_at(log, last) != log_epoch_at(first, last))) {
            return false;
        }
    }
    return first != NULL;
}

static bool finished(struct actor *actor)
{
    struct unclean_workload *workload = CONTAINER_OF(actor, struct unclean_workload, actor);
    struct simulation *run = actor->simulation;
    if (workload->in_flight || (workload->created && !workload->all_have_leader)) {
        return false;
    }
    if (!workload->created || !checker_converged(run->checker, NULL, 0)) {
        return true; /* Replicas are compared only once all of them have caught up. */
    }
    const struct image_topic *topic =
        image_topic_by_name(checker_committed_image(run->checker), topic_name);
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        if (run->tiering != NULL ? !log_ends_match(run, i) : !replicas_match(run, topic, i)) {
            return false;
        }
    }
    return true;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct unclean_workload *workload = CONTAINER_OF(actor, struct unclean_workload, actor);
    snprintf(out, size, "%s",
             !workload->all_have_leader ? "some partitions have no leader despite unclean elections"
                                        : "in-sync replicas have different log contents");
}

static void step(struct actor *actor)
{
    struct unclean_workload *workload = CONTAINER_OF(actor, struct unclean_workload, actor);
    struct simulation *run = actor->simulation;
    int64_t what = random_below(run, 100);
    actor_within(actor, THINK_MS);
    if (workload->in_flight || (run->recovering && workload->all_have_leader)) {
        return;
    }
    if (!workload->created) {
        create(workload);
    } else if (run->recovering || what < 40) {
        elect(workload);
    } else if (what < 46) {
        reassign(workload);
    } else if (what < 50 && workload->partitions < PARTITIONS_MAX) {
        add_partition(workload);
    } else {
        produce(workload);
    }
}

static void unclean_election_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct unclean_workload, actor));
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = unclean_election_free};

struct actor *unclean_election_new(struct simulation *run)
{
    struct unclean_workload *workload = mem_zalloc(sizeof *workload);
    workload->partitions = 1 + (int32_t)random_below(run, 3);
    actor_init(&workload->actor, &ops, run, "unclean-elect");
    return &workload->actor;
}
