/* Topic administration workload: creates the producers' topics, then creates and deletes temporary
 * topics and checks that Metadata reflects the results.
 *
 * Each temporary topic has a unique name, and requests are retried until the outcome is definite. A
 * CreateTopics request that got no response may still be in flight and recreate a deleted topic, so
 * the checks tolerate that. */
#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/metadata.h"
#include "tests/sim/checkers/capacity.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/tiering.h"

enum { TIMEOUT_MS = 3000, TEMPORARY_MAX = 24, THINK_MS = 600 };

enum topic_phase { TOPIC_ABSENT, TOPIC_CREATING, TOPIC_PRESENT, TOPIC_DELETING, TOPIC_DELETED };

struct managed_topic {
    char name[24];
    int32_t partitions;
    int16_t replicas;
    /* The settings of a topic that producers write to; NULL for a temporary topic. */
    const struct topic_plan *plan;
    enum topic_phase phase;
    int64_t since_us; /* When the topic entered its current `phase`. */
    /* Nonzero if a CreateTopics request for this topic got no response and may still take effect.
     * The value is the count of server starts at that time, which reveals whether a server has
     * restarted since. */
    uint64_t unanswered_create_starts;
    /* The count of server starts when DeleteTopics was sent, to detect later restarts. */
    uint64_t delete_starts;
    bool delete_repeated;
    struct uuid id; /* The topic ID; zero until a Metadata response reports it. */
};

struct admin {
    struct actor actor;
    int16_t create_version;
    int16_t delete_version;
    bool in_flight;
    bool checked; /* The final Metadata check, made after the producers finished, has passed. */
    bool checked_last;
    const struct managed_topic
        *wrong; /* A topic that the last Metadata response got wrong, or NULL. */
    struct managed_topic topics[TOPICS_MAX + TEMPORARY_MAX];
    int count;
};

static struct admin *of_actor(struct actor *actor)
{
    return CONTAINER_OF(actor, struct admin, actor);
}

static void enter(struct admin *a, struct managed_topic *topic, enum topic_phase phase)
{
    topic->phase = phase;
    topic->since_us = sim_now_us(a->actor.simulation->sim);
}

static void on_created(struct call *call, const struct client_result *result)
{
    struct admin *a = call->ctx;
    struct managed_topic *topic = call->extra;
    struct simulation *run = a->actor.simulation;
    const struct create_topics_response *response = result->response;
    a->in_flight = false;
    if (result->error != ERR_NONE) {
        topic->unanswered_create_starts = run->starts;
        return;
    }
    if (response->topics.count != 1 || !wire_str_is(response->topics.items[0].name, topic->name)) {
        report_violation(&run->status, "CreateTopics response has no result for %s", topic->name);
        return;
    }
    int16_t error = response->topics.items[0].error_code;
    /* TOPIC_ALREADY_EXISTS counts as success if the request may have been sent twice, either by
     * this client or by the broker that forwards it to the controller. */
    bool known = error == KAFKA_TOPIC_ALREADY_EXISTS &&
                 exempt(EXEMPT_REPEATED_CREATE,
                        topic->unanswered_create_starts > 0 || run->server_count > 1);
    if (error == KAFKA_NONE || known) {
        enter(a, topic, TOPIC_PRESENT);
        run->stats->topics++;
    } else if (error == KAFKA_REQUEST_TIMED_OUT) {
        topic->unanswered_create_starts = run->starts;
    } else if (!kafka_error_retriable(error) &&
               !exempt(EXEMPT_UNREGISTERED_BROKERS, error == KAFKA_INVALID_REPLICATION_FACTOR)) {
        report_violation(&run->status, "CreateTopics for %s failed with %s", topic->name,
                         kafka_error_name(error));
    }
}

static void set_configs(struct call *call, struct create_topics_request_topic *topic,
                        const struct topic_plan *plan)
{
    topic->configs.items = arena_array(&call->arena, 4, sizeof *topic->configs.items);
    topic->configs.count = plan->responds_early ? 4 : 3;
    topic->configs.items[0].name = wire_str("segment.ms");
    topic->configs.items[0].value =
        wire_str(arena_printf(&call->arena, "%lld", (long long)plan->segment_ms));
    topic->configs.items[1].name = wire_str("segment.index.bytes");
    topic->configs.items[1].value =
        wire_str(arena_printf(&call->arena, "%d", plan->segment_index_bytes));
    topic->configs.items[2].name = wire_str("index.interval.bytes");
    topic->configs.items[2].value = wire_str("300");
    topic->configs.items[3].name = wire_str("acks.one.early.response");
    topic->configs.items[3].value = wire_str("true");
}

static void create(struct admin *a, struct managed_topic *managed)
{
    struct call *call =
        call_new(a->actor.client, WIRE_CREATE_TOPICS, a->create_version, on_created, a);
    struct create_topics_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    body->topics.items = arena_array(&call->arena, 1, sizeof *body->topics.items);
    body->topics.count = 1;
    wire_struct_defaults(&wire_struct_create_topics_request_topic, &body->topics.items[0]);
    body->topics.items[0].name = wire_str(managed->name);
    body->topics.items[0].num_partitions = managed->partitions;
    body->topics.items[0].replication_factor = managed->replicas;
    if (managed->plan != NULL) {
        set_configs(call, &body->topics.items[0], managed->plan);
        tiering_add_configs(a->actor.simulation, &call->arena, &body->topics.items[0]);
    }
    call->extra = managed;
    a->in_flight = true;
    if (managed->phase != TOPIC_CREATING) {
        enter(a, managed, TOPIC_CREATING);
    }
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(a->actor.simulation->sim));
}

static void on_oversized(struct call *call, const struct client_result *result)
{
    struct admin *a = call->ctx;
    const struct create_topics_response *response = result->response;
    a->in_flight = false;
    if (result->error == ERR_NONE && response->topics.items[0].error_code == KAFKA_NONE) {
        report_violation(&a->actor.simulation->status,
                         "capacity: a topic that exceeds a broker's memory was accepted");
    }
}

/* The second replica lets the topic have leaders while the small broker is fenced. */
static void create_oversized(struct admin *a, int32_t small_broker)
{
    struct call *call =
        call_new(a->actor.client, WIRE_CREATE_TOPICS, a->create_version, on_oversized, a);
    struct create_topics_request *body = call->body;
    int32_t replicas[] = {small_broker, small_broker - 1};
    body->timeout_ms = TIMEOUT_MS;
    body->validate_only = random_chance(a->actor.simulation, 50);
    struct create_topics_request_topic *topic = ITEMS_NEW(&call->arena, body->topics, 1);
    topic->name = wire_str("oversized");
    topic->num_partitions = topic->replication_factor = -1;
    ITEMS_NEW(&call->arena, topic->assignments, OVERSIZED_PARTITIONS);
    for (int32_t i = 0; i < OVERSIZED_PARTITIONS; i++) {
        topic->assignments.items[i].partition_index = i;
        topic->assignments.items[i].broker_ids.items =
            arena_dup(&call->arena, replicas, sizeof replicas);
        topic->assignments.items[i].broker_ids.count = ARRAY_LENGTH(replicas);
    }
    a->in_flight = true;
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(a->actor.simulation->sim));
}

static void on_deleted(struct call *call, const struct client_result *result)
{
    struct admin *a = call->ctx;
    struct managed_topic *topic = call->extra;
    struct simulation *run = a->actor.simulation;
    const struct delete_topics_response *response = result->response;
    a->in_flight = false;
    if (result->error != ERR_NONE) {
        return;
    }
    if (response->responses.count != 1) {
        report_violation(&run->status, "DeleteTopics response has no result for %s", topic->name);
        return;
    }
    int16_t error = response->responses.items[0].error_code;
    if (error == KAFKA_NONE || error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        if (error != KAFKA_NONE &&
            !exempt(EXEMPT_REPEATED_DELETE, topic->delete_repeated || run->server_count > 1)) {
            report_violation(&run->status,
                             "topic %s was created, but the first DeleteTopics returned %s",
                             topic->name, kafka_error_name(error));
        }
        enter(a, topic, TOPIC_DELETED);
    } else if (!kafka_error_retriable(error)) {
        report_violation(&run->status, "DeleteTopics for %s failed with %s", topic->name,
                         kafka_error_name(error));
    }
}

static void remove_topic(struct admin *a, struct managed_topic *managed)
{
    struct call *call =
        call_new(a->actor.client, WIRE_DELETE_TOPICS, a->delete_version, on_deleted, a);
    struct delete_topics_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    if (a->delete_version >= 6) {
        body->topics.items = arena_array(&call->arena, 1, sizeof *body->topics.items);
        body->topics.count = 1;
        body->topics.items[0].name = wire_str(managed->name);
    } else {
        body->topic_names.items = arena_array(&call->arena, 1, sizeof *body->topic_names.items);
        body->topic_names.count = 1;
        body->topic_names.items[0] = wire_str(managed->name);
    }
    call->extra = managed;
    a->in_flight = true;
    managed->delete_repeated = managed->phase == TOPIC_DELETING;
    managed->delete_starts = a->actor.simulation->starts;
    if (managed->phase != TOPIC_DELETING) {
        enter(a, managed, TOPIC_DELETING);
    }
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(a->actor.simulation->sim));
}

static const struct metadata_response_topic *find(const struct metadata_response *response,
                                                  const char *name)
{
    for (int32_t i = 0; i < response->topics.count; i++) {
        if (wire_str_is(response->topics.items[i].name, name)) {
            return &response->topics.items[i];
        }
    }
    return NULL;
}

/* Checks a created topic. Returns false if it is not listed yet, since a broker's metadata may
 * lag. */
static bool check_present(struct admin *a, struct managed_topic *managed,
                          const struct metadata_response_topic *topic)
{
    struct run_status *status = &a->actor.simulation->status;
    if (topic == NULL && exempt(EXEMPT_STALE_TOPIC_LIST, a->actor.simulation->server_count > 1)) {
        return false;
    }
    if (topic == NULL || topic->error_code != KAFKA_NONE) {
        report_violation(status, "topic %s was created, but Metadata returned %s", managed->name,
                         topic == NULL ? "no such topic" : kafka_error_name(topic->error_code));
        return false;
    }
    if (topic->partitions.count != managed->partitions) {
        report_violation(status, "metadata: topic %s has %d partitions, %d were created",
                         managed->name, topic->partitions.count, managed->partitions);
    }
    struct uuid none = {0};
    if (!uuid_equal(&managed->id, &none) && !uuid_equal(&managed->id, &topic->topic_id)) {
        report_violation(status, "metadata: topic %s has changed its id", managed->name);
    }
    managed->id = topic->topic_id;
    return true;
}

/* Checks a deleted topic. Returns false if a lagging broker still lists it. In a cluster the check
 * is skipped if a CreateTopics request may still be in flight. */
static bool check_deleted(struct admin *a, const struct managed_topic *managed, bool listed)
{
    struct simulation *run = a->actor.simulation;
    if (!listed || exempt(EXEMPT_DELAYED_CREATE,
                          run->server_count > 1 && managed->unanswered_create_starts > 0)) {
        return true;
    }
    if (!exempt(EXEMPT_STALE_TOPIC_LIST, run->server_count > 1) &&
        !exempt(EXEMPT_DELAYED_CREATE,
                managed->unanswered_create_starts >= managed->delete_starts)) {
        report_violation(&run->status, "deleted topic %s has reappeared", managed->name);
    }
    return run->server_count == 1;
}

static void on_metadata(struct call *call, const struct client_result *result)
{
    struct admin *a = call->ctx;
    struct simulation *run = a->actor.simulation;
    const struct metadata_response *response = result->response;
    a->in_flight = false;
    if (result->error != ERR_NONE) {
        return;
    }
    a->wrong = NULL;
    for (int i = 0; i < a->count; i++) {
        struct managed_topic *managed = &a->topics[i];
        const struct metadata_response_topic *topic = find(response, managed->name);
        bool right = true;
        if (managed->since_us >= call->sent_us) {
            continue;
        }
        if (managed->phase == TOPIC_PRESENT) {
            right = check_present(a, managed, topic);
        } else if (managed->phase == TOPIC_DELETED) {
            right = check_deleted(a, managed, topic != NULL);
        }
        a->wrong = right ? a->wrong : managed;
    }
    a->checked = run->recovering && run->producers_done && a->wrong == NULL;
    a->checked_last = run->final_crash_done;
}

static void check_metadata(struct admin *a)
{
    struct call *call = call_new(a->actor.client, WIRE_METADATA, INT16_MAX, on_metadata, a);
    struct metadata_request *body = call->body;
    call->request.min_version = 10;
    body->topics.count = -1;
    body->allow_auto_topic_creation = false;
    a->in_flight = true;
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(a->actor.simulation->sim));
}

static struct managed_topic *new_temporary_topic(struct admin *a)
{
    struct managed_topic *managed = &a->topics[a->count++];
    snprintf(managed->name, sizeof managed->name, "scratch%d", a->count);
    managed->partitions = 1 + (int32_t)random_below(a->actor.simulation, 3);
    managed->replicas = 1;
    if (a->actor.simulation->broker_count > 1) {
        managed->replicas = (int16_t)(REPLICAS - random_below(a->actor.simulation, REPLICAS));
    }
    return managed;
}

static bool is_changing(const struct managed_topic *managed)
{
    return managed->phase == TOPIC_CREATING || managed->phase == TOPIC_DELETING;
}

/* Returns a topic that still has to be created or deleted. The topics that producers write to come
 * before temporary topics. */
static struct managed_topic *pending(struct admin *a)
{
    for (int i = 0; i < a->count; i++) {
        struct managed_topic *managed = &a->topics[i];
        if (is_changing(managed) || (managed->plan != NULL && managed->phase == TOPIC_ABSENT)) {
            return managed;
        }
    }
    return NULL;
}

static struct managed_topic *random_temporary_topic(struct admin *a)
{
    struct managed_topic *managed = &a->topics[random_below(a->actor.simulation, a->count)];
    return managed->plan == NULL && managed->phase == TOPIC_PRESENT ? managed : NULL;
}

static void step(struct actor *actor)
{
    struct admin *a = of_actor(actor);
    struct simulation *run = actor->simulation;
    struct managed_topic *managed = pending(a);
    actor_within(actor, managed != NULL ? 300 : THINK_MS);
    if (a->in_flight) {
        return;
    }
    if (managed == NULL && !run->recovering && capacity_small_broker(run) >= 0 &&
        random_chance(run, 30)) {
        create_oversized(a, capacity_small_broker(run));
        return;
    }
    if (managed == NULL && !run->recovering && random_chance(run, 40)) {
        managed = random_chance(run, 50) ? random_temporary_topic(a) : NULL;
        managed = managed == NULL && a->count < TOPICS_MAX + TEMPORARY_MAX ? new_temporary_topic(a)
                                                                           : managed;
    }
    if (managed == NULL) {
        check_metadata(a);
        return;
    }
    faults_on_request(run);
    if (managed->phase == TOPIC_ABSENT || managed->phase == TOPIC_CREATING) {
        create(a, managed);
    } else {
        remove_topic(a, managed);
    }
}

static bool finished(struct actor *actor)
{
    const struct admin *a = CONTAINER_OF(actor, struct admin, actor);
    return a->checked && a->checked_last == actor->simulation->final_crash_done;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct admin *a = CONTAINER_OF(actor, struct admin, actor);
    for (int i = 0; i < a->count; i++) {
        if (is_changing(&a->topics[i])) {
            snprintf(out, size, "topic %s is still being created or deleted", a->topics[i].name);
            return;
        }
    }
    if (a->wrong != NULL) {
        snprintf(out, size, "the Metadata response %s topic %s",
                 a->wrong->phase == TOPIC_DELETED ? "still lists the deleted" : "does not list",
                 a->wrong->name);
        return;
    }
    snprintf(out, size, "waiting for a Metadata response");
}

static void admin_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(of_actor(actor));
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = admin_free};

struct actor *admin_new(struct simulation *run)
{
    struct admin *a = mem_zalloc(sizeof *a);
    a->create_version = (int16_t)(4 + random_below(run, 4));
    a->delete_version = (int16_t)(4 + random_below(run, 3));
    for (int i = 0; i < run->topic_count; i++) {
        struct managed_topic *managed = &a->topics[a->count++];
        managed->plan = &run->topics[i];
        managed->partitions = run->topics[i].partitions;
        managed->replicas = (int16_t)(run->grows ? -1 : run->replicas);
        snprintf(managed->name, sizeof managed->name, "%s", run->topics[i].name);
    }
    actor_init(&a->actor, &ops, run, "admin");
    return &a->actor;
}
