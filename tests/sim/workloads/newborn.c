/* One consumer, which keeps its positions by topic name for as long as a partition stays assigned,
 * as kafka-python and cooperative clients do. It stops and starts again, with either protocol.
 * Meanwhile an operator adds partitions to its topic, and deletes and creates it. The topics of
 * that name are numbered, and each committed offset names the topic of its position.
 *
 * Invariants:
 * - OffsetFetch never returns -1 for a partition that was born after the group's first assignment.
 * - A position in a deleted topic is neither acknowledged in a commit nor returned.
 * - With --group-resets, the invariant of group_reset.h.
 * - Finally, the consumer has every partition, with positions in the current topic. */
#include "tests/sim/workloads/newborn.h"

#include <inttypes.h>
#include <stdio.h>

#include "broker/server/server_internal.h"
#include "common/wire/messages/consumer_group_heartbeat.h"
#include "common/wire/messages/consumer_protocol_assignment.h"
#include "common/wire/messages/consumer_protocol_subscription.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/heartbeat.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/leave_group.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/sync_group.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/group_reset.h"

enum { TIMEOUT_MS = 2500, SESSION_MS = 6000, THINK_MS = 200, PARTITIONS_MAX = 4, TOPIC_COUNT = 6 };
enum { OFFSETS_PER_TOPIC = 1'000'000, MEMBER_ID_MAX = 128 };
static const char name[] = "newborn"; /* of the topics and the group */

enum member_phase { MEMBER_JOINING, MEMBER_SYNCING, MEMBER_ASSIGNED };

struct newborn_workload {
    struct actor actor;
    bool in_flight;
    int64_t serial;
    /* The number of the newest topic, from 1, and of the newest that all running brokers know. */
    int topic_number;
    int settled_number;
    struct uuid topic_id;
    /* The topic and its partitions at the first assignment. The number is 0 until then. */
    int first_number;
    int32_t first_count;
    int64_t start_us; /* The consumer's process does not run before this time. */
    bool is_classic;
    const char *assignor; /* Of the classic protocol. Kafka Streams calls its own "stream". */
    enum member_phase phase;
    char member_id[MEMBER_ID_MAX];
    int32_t epoch;
    struct uuid assigned_id;
    unsigned planned;                    /* What the consumer last assigned as the leader. */
    unsigned assigned;                   /* A bit for each partition. */
    int position_topics[PARTITIONS_MAX]; /* The topic of each position, or 0 if there is none. */
    struct group_reset *resets;          /* NULL without --group-resets. */
    int position_resets[PARTITIONS_MAX]; /* The reset that each position follows, or 0. */
    /* The topic of a position in partition 0 that a worker thread may still commit, or 0. */
    int revoked_topic;
};

static const struct image_topic *current_topic(const struct newborn_workload *w)
{
    return image_topic_by_name(checker_committed_image(w->actor.simulation->checker), name);
}

static unsigned current_partitions(const struct newborn_workload *w)
{
    const struct image_topic *topic = current_topic(w);
    return topic != NULL ? (1U << topic->partition_count) - 1 : 0;
}

/* Returns true if every running broker knows the partition of the newest topic. */
static bool is_known_everywhere(const struct newborn_workload *w, int32_t partition)
{
    const struct simulation *run = w->actor.simulation;
    return ARRAY_ALL(
        server, run->servers, run->broker_count,
        server->broker == NULL ||
            (server->broker->image != NULL &&
             image_partition_of(server->broker->image, &w->topic_id, partition) != NULL));
}

static void observe_topic(struct newborn_workload *w)
{
    const struct image_topic *topic = current_topic(w);
    if (topic != NULL && !uuid_equal(&topic->id, &w->topic_id)) {
        w->topic_id = topic->id;
        w->topic_number++;
    }
    if (topic != NULL && is_known_everywhere(w, 0)) {
        w->settled_number = w->topic_number;
    }
}

static bool is_excused(const struct newborn_workload *w)
{
    return exempt(EXEMPT_LOST_GROUP_STATE, excused_losses_affect_group(w->actor.simulation, name));
}

static int last_reset(const struct newborn_workload *w, int32_t partition)
{
    return group_reset_last(w->resets, current_topic(w), partition);
}

/* `sent_reset` is what last_reset() returned when the request was sent. The topic may have been
 * recreated since. */
static void check_reset(struct newborn_workload *w, int32_t partition, int64_t offset,
                        int sent_reset, const char *verb)
{
    int64_t reset = MAX(offset, 0) % OFFSETS_PER_TOPIC / OFFSETS_PER_RESET;
    if (reset < MIN(sent_reset, last_reset(w, partition)) && !is_excused(w)) {
        report_violation(&w->actor.simulation->status,
                         "group reset: a position that follows reset %" PRId64
                         " was %s in partition %d after reset %d",
                         reset, verb, partition, sent_reset);
    }
}

static struct call *begin(struct newborn_workload *w, int16_t key, int16_t version,
                          void (*done)(struct call *call, const struct client_result *result))
{
    struct call *call = call_new(w->actor.client, key, version, done, w);
    call->request.min_version = version;
    w->in_flight = true;
    return call;
}

static void send_to(struct call *call, struct cluster_target target)
{
    const struct newborn_workload *w = call->ctx;
    int64_t timeout_ms = call->request.api_key == WIRE_JOIN_GROUP ? 2 * SESSION_MS : TIMEOUT_MS;
    call_send(call, target, timeout_ms, sim_now_us(w->actor.simulation->sim));
}

/* For a request whose outcome the next steps find, or do not need. */
static void on_done(struct call *call, const struct client_result *result UNUSED)
{
    ((struct newborn_workload *)call->ctx)->in_flight = false;
}

static void create_topic(struct newborn_workload *w)
{
    struct call *call = begin(w, WIRE_CREATE_TOPICS, 7, on_done);
    struct create_topics_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    *ITEMS_NEW(&call->arena, body->topics, 1) = (struct create_topics_request_topic){
        .name = wire_str(name),
        .num_partitions = 1,
        .replication_factor = (int16_t)w->actor.simulation->replicas};
    send_to(call, cluster_any());
}

static void change_topic(struct newborn_workload *w, const struct image_topic *topic)
{
    struct simulation *run = w->actor.simulation;
    struct call *call;
    if (topic->partition_count < PARTITIONS_MAX && random_chance(run, 50)) {
        call = begin(w, WIRE_CREATE_PARTITIONS, 3, on_done);
        struct create_partitions_request *body = call->body;
        body->timeout_ms = TIMEOUT_MS;
        *ITEMS_NEW(&call->arena, body->topics, 1) = (struct create_partitions_request_topic){
            .name = wire_str(name), .count = topic->partition_count + 1, .assignments.count = -1};
    } else {
        call = begin(w, WIRE_DELETE_TOPICS, 6, on_done);
        struct delete_topics_request *body = call->body;
        body->timeout_ms = TIMEOUT_MS;
        *ITEMS_NEW(&call->arena, body->topics, 1) =
            (struct delete_topics_request_topic){.name = WIRE_STR_NULL, .topic_id = topic->id};
    }
    faults_on_request(run);
    send_to(call, cluster_any());
}

static void assign(struct newborn_workload *w, const int32_t *partitions, int32_t count)
{
    w->revoked_topic = count > 0 ? 0 : MAX(w->revoked_topic, w->position_topics[0]);
    w->assigned = 0;
    for (int32_t i = 0; i < count; i++) {
        w->assigned |= 1U << partitions[i];
    }
    for (int i = 0; i < PARTITIONS_MAX; i++) {
        w->position_topics[i] = (w->assigned & (1U << i)) != 0 ? w->position_topics[i] : 0;
    }
    if (w->first_number == 0 && count > 0) {
        const struct image_topic *topic = current_topic(w);
        w->first_number = w->topic_number;
        w->first_count = topic != NULL ? topic->partition_count : PARTITIONS_MAX;
    }
}

/* The consumer's process starts again, or has lost its membership. */
static void restart(struct newborn_workload *w)
{
    assign(w, NULL, 0);
    w->revoked_topic = 0;
    w->phase = MEMBER_JOINING;
    w->epoch = 0;
    w->member_id[0] = '\0';
    if (!w->is_classic) {
        snprintf(w->member_id, sizeof w->member_id, "member-%" PRId64, ++w->serial);
    }
}

/* Returns true if the request has succeeded. `error` is read only if it has a response. */
static bool succeeded(struct newborn_workload *w, const struct client_result *result,
                      enum kafka_error error)
{
    w->in_flight = false;
    observe_topic(w);
    if (result->error == ERR_NONE && error == KAFKA_NONE) {
        return true;
    }
    if (error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_FENCED_MEMBER_EPOCH ||
        error == KAFKA_GROUP_ID_NOT_FOUND) {
        restart(w);
    } else if (error == KAFKA_REBALANCE_IN_PROGRESS || error == KAFKA_ILLEGAL_GENERATION) {
        w->phase = MEMBER_JOINING;
    } else {
        sim_client_forget_coordinator(w->actor.client, name);
    }
    return false;
}

#define SUCCEEDED(w, result, response)                                                             \
    succeeded(w, result, (result)->error == ERR_NONE ? (response)->error_code : KAFKA_NONE)

/* Returns the partitions of a bit mask, and sets *count. */
static int32_t *list_partitions(unsigned mask, struct arena *arena, int32_t *count)
{
    int32_t *partitions = arena_array(arena, PARTITIONS_MAX, sizeof *partitions);
    *count = 0;
    for (int32_t i = 0; i < PARTITIONS_MAX; i++) {
        if ((mask & (1U << i)) != 0) {
            partitions[(*count)++] = i;
        }
    }
    return partitions;
}

static struct wire_bytes embed(const struct wire_message *schema, const void *value,
                               struct arena *arena)
{
    LOCAL_WIRE_OUT(out);
    wire_put_i16(&out, 0);
    enum err error = wire_encode(schema, 0, value, &out);
    ASSERT(error == ERR_NONE);
    return (struct wire_bytes){arena_dup(arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
}

static struct wire_str member_id(const struct newborn_workload *w, struct call *call)
{
    return wire_str(arena_strdup(&call->arena, w->member_id));
}

static void on_joined(struct call *call, const struct client_result *result)
{
    struct newborn_workload *w = call->ctx;
    const struct join_group_response *response = result->response;
    if (SUCCEEDED(w, result, response)) {
        w->epoch = response->generation_id;
        w->phase = MEMBER_SYNCING;
    } else if (result->error == ERR_NONE && response->error_code == KAFKA_MEMBER_ID_REQUIRED) {
        snprintf(w->member_id, sizeof w->member_id, "%.*s", response->member_id.size,
                 response->member_id.data);
    }
}

static void join(struct newborn_workload *w)
{
    struct call *call = begin(w, WIRE_JOIN_GROUP, 5, on_joined);
    struct join_group_request *body = call->body;
    struct wire_str topic = wire_str(name);
    struct consumer_protocol_subscription subscription = {
        .topics = {&topic, 1}, .generation_id = -1, .rack_id = WIRE_STR_NULL};
    body->group_id = wire_str(name);
    body->session_timeout_ms = SESSION_MS;
    body->rebalance_timeout_ms = SESSION_MS;
    body->member_id = member_id(w, call);
    body->protocol_type = wire_str("consumer");
    ITEMS_NEW(&call->arena, body->protocols, 1)->name = wire_str(w->assignor);
    body->protocols.items->metadata =
        embed(&wire_consumer_protocol_subscription, &subscription, &call->arena);
    send_to(call, cluster_coordinator(name));
}

static void on_synced(struct call *call, const struct client_result *result)
{
    struct newborn_workload *w = call->ctx;
    const struct sync_group_response *response = result->response;
    w->phase = MEMBER_JOINING;
    if (!SUCCEEDED(w, result, response)) {
        w->revoked_topic = 0; /* The lost response may have ended the withdrawal. */
        return;
    }
    struct consumer_protocol_assignment value = {};
    if (response->assignment.size > 0) {
        struct wire_in in =
            wire_in_of(response->assignment.data, (size_t)response->assignment.size);
        int16_t version = wire_get_i16(&in);
        enum err error =
            wire_decode(&wire_consumer_protocol_assignment, version, &in, &value, &call->arena);
        ASSERT(error == ERR_NONE);
    }
    auto topic = value.assigned_partitions.count > 0 ? value.assigned_partitions.items : NULL;
    assign(w, topic != NULL ? topic->partitions.items : NULL,
           topic != NULL ? topic->partitions.count : 0);
    w->phase = MEMBER_ASSIGNED;
}

/* As the leader, the consumer takes every partition. Any other member is one of its earlier runs.
 * Its metadata is the committed one, which can be ahead of the coordinator's. */
static void sync_group(struct newborn_workload *w)
{
    struct call *call = begin(w, WIRE_SYNC_GROUP, 3, on_synced);
    struct sync_group_request *body = call->body;
    struct consumer_protocol_assignment_assigned_partition topic = {.topic = wire_str(name)};
    w->planned = current_partitions(w);
    topic.partitions.items = list_partitions(w->planned, &call->arena, &topic.partitions.count);
    struct consumer_protocol_assignment value = {
        .assigned_partitions = {&topic, topic.partitions.count > 0}};
    body->group_id = wire_str(name);
    body->generation_id = w->epoch;
    body->member_id = member_id(w, call);
    ITEMS_NEW(&call->arena, body->assignments, 1)->member_id = body->member_id;
    body->assignments.items->assignment =
        embed(&wire_consumer_protocol_assignment, &value, &call->arena);
    faults_on_request(w->actor.simulation);
    send_to(call, cluster_coordinator(name));
}

/* A leader rejoins when the topic has gained or lost partitions. An empty assignment is no reason,
 * so the coordinator alone must end a withdrawal. */
static void on_classic_heartbeat(struct call *call, const struct client_result *result)
{
    struct newborn_workload *w = call->ctx;
    const struct heartbeat_response *response = result->response;
    if (SUCCEEDED(w, result, response) && w->planned != current_partitions(w) &&
        current_topic(w) != NULL) {
        w->phase = MEMBER_JOINING;
    }
}

static void classic_heartbeat(struct newborn_workload *w)
{
    struct call *call = begin(w, WIRE_HEARTBEAT, 3, on_classic_heartbeat);
    *(struct heartbeat_request *)call->body =
        (struct heartbeat_request){wire_str(name), w->epoch, member_id(w, call), WIRE_STR_NULL};
    send_to(call, cluster_coordinator(name));
}

static void on_heartbeat(struct call *call, const struct client_result *result)
{
    struct newborn_workload *w = call->ctx;
    const struct consumer_group_heartbeat_response *response = result->response;
    if (!SUCCEEDED(w, result, response)) {
        return;
    }
    auto topics = &response->assignment->topic_partitions;
    w->epoch = response->member_epoch;
    w->phase = MEMBER_ASSIGNED;
    if (topics->count > 0) {
        w->assigned_id = topics->items->topic_id;
        assign(w, topics->items->partitions.items, topics->items->partitions.count);
    } else {
        assign(w, NULL, 0);
    }
}

/* It sends every field, so the response has the assignment. */
static void heartbeat(struct newborn_workload *w, bool leaves)
{
    struct call *call = begin(w, WIRE_CONSUMER_GROUP_HEARTBEAT, 1, leaves ? on_done : on_heartbeat);
    struct consumer_group_heartbeat_request *body = call->body;
    body->group_id = wire_str(name);
    body->member_id = member_id(w, call);
    body->member_epoch = leaves ? -1 : w->epoch;
    body->rebalance_timeout_ms = SESSION_MS;
    *ITEMS_NEW(&call->arena, body->subscribed_topic_names, 1) = wire_str(name);
    auto owned = ITEMS_NEW(&call->arena, body->topic_partitions, 1);
    owned->topic_id = w->assigned_id;
    owned->partitions.items = list_partitions(w->assigned, &call->arena, &owned->partitions.count);
    body->topic_partitions.count = w->assigned != 0;
    send_to(call, cluster_coordinator(name));
}

static void end_run(struct newborn_workload *w)
{
    if (w->is_classic) {
        struct call *call = begin(w, WIRE_LEAVE_GROUP, 2, on_done);
        struct leave_group_request *body = call->body;
        body->group_id = wire_str(name);
        body->member_id = member_id(w, call);
        send_to(call, cluster_coordinator(name));
    } else {
        heartbeat(w, true);
    }
    w->is_classic = random_chance(w->actor.simulation, 60);
    w->start_us =
        sim_now_us(w->actor.simulation->sim) + 1000 * random_below(w->actor.simulation, SESSION_MS);
    restart(w);
}

/* What was true when a request about an offset was sent. */
struct sent_state {
    int32_t partition;
    int settled_number;
    int last_reset;
    bool is_newborn;
};

static void on_fetched(struct call *call, const struct client_result *result)
{
    struct newborn_workload *w = call->ctx;
    const struct offset_fetch_response *response = result->response;
    const struct sent_state *sent = call->extra;
    if (!SUCCEEDED(w, result, response) ||
        response->topics.items->partitions.items->error_code != KAFKA_NONE) {
        return;
    }
    int64_t offset = response->topics.items->partitions.items->committed_offset;
    /* The partition may be missing for the coordinator, unless the topic has stayed the same. */
    bool exists = sent->settled_number == w->topic_number &&
                  (current_partitions(w) & (1U << sent->partition)) != 0;
    if (offset < 0 && sent->is_newborn && exists && !is_excused(w)) {
        report_violation(&w->actor.simulation->status,
                         "newborn: the group has no offset in partition %d of topic %d, which was "
                         "born after it subscribed, so auto.offset.reset=latest would skip records",
                         sent->partition, w->topic_number);
    }
    if (offset >= OFFSETS_PER_TOPIC && offset / OFFSETS_PER_TOPIC < sent->settled_number &&
        !is_excused(w)) {
        report_violation(&w->actor.simulation->status,
                         "newborn: the group's offset in topic %d is a position in topic %" PRId64,
                         sent->settled_number, offset / OFFSETS_PER_TOPIC);
    }
    check_reset(w, sent->partition, offset, sent->last_reset, "fetched");
    w->position_topics[sent->partition] = w->topic_number;
    w->position_resets[sent->partition] =
        (int)(MAX(offset, 0) % OFFSETS_PER_TOPIC / OFFSETS_PER_RESET);
}

static void fetch_offset(struct newborn_workload *w, int32_t partition)
{
    struct call *call = begin(w, WIRE_OFFSET_FETCH, 7, on_fetched);
    struct offset_fetch_request *body = call->body;
    struct sent_state sent = {
        .partition = partition,
        .settled_number = w->settled_number,
        .last_reset = last_reset(w, partition),
        .is_newborn = (w->topic_number > w->first_number || partition >= w->first_count) &&
                      is_known_everywhere(w, partition)};
    call->extra = arena_dup(&call->arena, &sent, sizeof sent);
    body->group_id = wire_str(name);
    ITEMS_NEW(&call->arena, body->topics, 1)->name = wire_str(name);
    *ITEMS_NEW(&call->arena, body->topics.items->partition_indexes, 1) = partition;
    send_to(call, cluster_coordinator(name));
}

/* After an error, the next heartbeat tells the consumer what to do. */
static void on_committed(struct call *call, const struct client_result *result)
{
    struct newborn_workload *w = call->ctx;
    const struct offset_commit_request *body = call->body;
    const struct offset_commit_response *response = result->response;
    const struct sent_state *sent = call->extra;
    int64_t offset = body->topics.items->partitions.items->committed_offset;
    w->in_flight = false;
    if (result->error != ERR_NONE ||
        response->topics.items->partitions.items->error_code != KAFKA_NONE) {
        if (w->resets != NULL) { /* The commit may then be a new coordinator's first request. */
            sim_client_forget_coordinator(w->actor.client, name);
        }
        return;
    }
    if (offset / OFFSETS_PER_TOPIC < sent->settled_number && !is_excused(w)) {
        report_violation(&w->actor.simulation->status,
                         "newborn: a position in topic %" PRId64 " was committed to topic %d",
                         offset / OFFSETS_PER_TOPIC, sent->settled_number);
    }
    check_reset(w, sent->partition, offset, sent->last_reset, "committed");
}

static void commit_in_topic(struct newborn_workload *w, int32_t partition, int topic_number)
{
    struct call *call = begin(w, WIRE_OFFSET_COMMIT, 9, on_committed);
    struct sent_state sent = {partition, w->settled_number, .last_reset = last_reset(w, partition)};
    call->extra = arena_dup(&call->arena, &sent, sizeof sent);
    struct offset_commit_request *body = call->body;
    body->group_id = wire_str(name);
    body->generation_id_or_member_epoch = w->epoch;
    body->member_id = member_id(w, call);
    ITEMS_NEW(&call->arena, body->topics, 1)->name = wire_str(name);
    *ITEMS_NEW(&call->arena, body->topics.items->partitions, 1) =
        (struct offset_commit_request_partition){
            .partition_index = partition,
            .committed_offset = (int64_t)topic_number * OFFSETS_PER_TOPIC +
                                (int64_t)w->position_resets[partition] * OFFSETS_PER_RESET +
                                ++w->serial % OFFSETS_PER_RESET,
            .committed_leader_epoch = -1};
    send_to(call, cluster_coordinator(name));
}

static void commit(struct newborn_workload *w, int32_t partition)
{
    commit_in_topic(w, partition, w->position_topics[partition]);
}

/* A classic member's commit has its current generation, even for a partition that it has lost. */
static bool commits_late(struct newborn_workload *w)
{
    return w->resets != NULL && w->is_classic && w->revoked_topic != 0 &&
           w->revoked_topic == w->topic_number && random_chance(w->actor.simulation, 50);
}

static void consume(struct newborn_workload *w)
{
    struct simulation *run = w->actor.simulation;
    int32_t partition = (int32_t)random_below(run, PARTITIONS_MAX);
    bool uses_partition = (w->assigned & (1U << partition)) != 0 && random_chance(run, 60);
    if (w->is_classic && w->phase != MEMBER_ASSIGNED) {
        (w->phase == MEMBER_JOINING ? join : sync_group)(w);
    } else if (!run->recovering && w->phase == MEMBER_ASSIGNED && random_chance(run, 2)) {
        end_run(w);
    } else if (uses_partition) {
        (w->position_topics[partition] == 0 ? fetch_offset : commit)(w, partition);
    } else if (commits_late(w)) {
        commit_in_topic(w, 0, w->revoked_topic);
    } else if (w->is_classic) {
        classic_heartbeat(w);
    } else {
        heartbeat(w, false);
    }
}

static void step(struct actor *actor)
{
    struct newborn_workload *w = CONTAINER_OF(actor, struct newborn_workload, actor);
    struct simulation *run = actor->simulation;
    actor_within(actor, THINK_MS);
    observe_topic(w);
    const struct image_topic *topic = current_topic(w);
    if (w->in_flight) {
        return;
    }
    if (w->resets != NULL && topic != NULL && w->position_topics[0] == w->topic_number &&
        is_known_everywhere(w, topic->partition_count - 1)) {
        group_reset_offer(w->resets, topic);
    }
    if (topic == NULL && random_chance(run, 40)) {
        create_topic(w);
    } else if (topic != NULL && !run->recovering && w->topic_number < TOPIC_COUNT &&
               random_chance(run, w->resets != NULL ? 1 : 5)) {
        change_topic(w, topic);
    } else if (sim_now_us(run->sim) >= w->start_us) {
        consume(w);
    }
}

static bool finished(struct actor *actor)
{
    const struct newborn_workload *w = CONTAINER_OF(actor, struct newborn_workload, actor);
    const struct image_topic *topic = current_topic(w);
    return (topic != NULL && uuid_equal(&topic->id, &w->topic_id) &&
            ARRAY_ALL(number, w->position_topics, topic->partition_count,
                      *number == w->topic_number &&
                          w->position_resets[number - w->position_topics] >=
                              last_reset(w, (int32_t)(number - w->position_topics)))) ||
           is_excused(w);
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct newborn_workload *w = CONTAINER_OF(actor, struct newborn_workload, actor);
    snprintf(out, size,
             "the %s member has the partitions %x of %x, and a position in topic %d of %d, after "
             "reset %d of %d",
             w->is_classic ? "classic" : "KIP-848", w->assigned, current_partitions(w),
             w->position_topics[0], w->topic_number, w->position_resets[0], last_reset(w, 0));
}

static void workload_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct newborn_workload, actor));
}

struct actor *newborn_workload_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = workload_free};
    struct newborn_workload *w = MEM_NEW(struct newborn_workload, .is_classic = run->seed % 3 != 0,
                                         .assignor = run->seed % 5 == 4 ? "stream" : "range");
    actor_init(&w->actor, &ops, run, name);
    w->resets = run->resets_groups ? group_reset_new(run, name) : NULL;
    restart(w);
    return &w->actor;
}
