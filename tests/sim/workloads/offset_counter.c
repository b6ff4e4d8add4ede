/* An application that assigns its own partition, and commits a counter as its offset. It commits at
 * the newest coordinator, and then asks every broker for the offset, as a client with outdated
 * metadata might. It therefore reaches a replaced coordinator as early as possible. */
#include "broker/metadata/internal_topics.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/simulation.h"

enum { THINK_MS = 400, COMMIT_TIMEOUT_MS = 1000, READ_TIMEOUT_MS = 6000, READS_IN_FLIGHT_MAX = 2 };
static const char *const group_id = "assigned";
static const char *const offsets_topic = "__consumer_offsets";

struct offset_counter {
    struct actor actor;
    struct client_history *history; /* Has the commits of this group, for its one partition. */
    int64_t value;
    const struct server *coordinator; /* The server of the last commit. */
    uint64_t attempt;                 /* The commit in flight, or 0. */
    int reads_in_flight[SERVERS_MAX];
};

/* A period in which a server knows that it is isolated as the group's coordinator. */
struct isolation_period {
    int incarnation;
    int64_t detected_ms; /* -1 if the server is not isolated. */
    int64_t session_ms;
};

/* The state of the simulation when a read was sent. */
struct read_state {
    int server_index;
    struct isolation_period isolation;
};

static int32_t offsets_partition(void)
{
    return coordinator_partition_for(wire_str(group_id), OFFSETS_PARTITIONS);
}

static struct isolation_period isolation_of(const struct server *server)
{
    int32_t partition = offsets_partition();
    const struct replica *replica = server_find_replica(server, offsets_topic, partition);
    if (replica == NULL ||
        !replicas_leader_is_isolated(replica->manager, &replica->key.topic_id, partition)) {
        return (struct isolation_period){.detected_ms = -1};
    }
    const struct isolation *isolation = &replica->manager->isolation;
    return (struct isolation_period){server->incarnation, isolation->detected_ms,
                                     isolation->session_ms};
}

/* A follower's fetch suspends the isolation for a whole session, so it would still show. */
static bool was_isolated_throughout(const struct simulation *run, const struct call *call)
{
    const struct read_state *sent = call->extra;
    struct isolation_period now = isolation_of(&run->servers[sent->server_index]);
    return now.detected_ms >= 0 && now.detected_ms == sent->isolation.detected_ms &&
           now.incarnation == sent->isolation.incarnation &&
           (sim_now_us(run->sim) - call->sent_us) / 1000 < now.session_ms / 2;
}

static void check_offset(const struct offset_counter *counter, const struct call *call,
                         const struct offset_fetch_response_partition *partition)
{
    if (partition->error_code == KAFKA_NONE &&
        !exempt(EXEMPT_LOST_GROUP_STATE,
                excused_losses_affect_group(counter->actor.simulation, group_id))) {
        client_history_check_fetched_offset(counter->history, 0, partition->committed_offset,
                                            call->sent_us);
    }
}

static void on_offset(struct call *call, const struct client_result *result)
{
    struct offset_counter *counter = call->ctx;
    struct simulation *run = counter->actor.simulation;
    const struct offset_fetch_response *response = result->response;
    const struct read_state *sent = call->extra;
    int32_t server_id = run->servers[sent->server_index].id;
    counter->reads_in_flight[sent->server_index]--;
    if (result->error != ERR_NONE || kafka_error_retriable(response->error_code)) {
        return;
    }
    if (response->error_code != KAFKA_NONE) {
        report_violation(&run->status, "OffsetFetch to server %d failed with %s", server_id,
                         kafka_error_name(response->error_code));
    } else if (was_isolated_throughout(run, call)) {
        report_violation(&run->status, "server %d answered OffsetFetch while it was isolated",
                         server_id);
    } else {
        check_offset(counter, call, response->topics.items->partitions.items);
    }
}

static void read_offset(struct offset_counter *counter, int server_index)
{
    struct simulation *run = counter->actor.simulation;
    const struct server *server = &run->servers[server_index];
    struct call *call = call_new(counter->actor.client, WIRE_OFFSET_FETCH, 7, on_offset, counter);
    struct offset_fetch_request *body = call->body;
    struct read_state state = {server_index, isolation_of(server)};
    call->extra = arena_dup(&call->arena, &state, sizeof state);
    body->group_id = wire_str(group_id);
    ITEMS_NEW(&call->arena, body->topics, 1)->name = wire_str(run->topics[0].name);
    *ITEMS_NEW(&call->arena, body->topics.items->partition_indexes, 1) = 0;
    body->require_stable = random_chance(run, 25);
    counter->reads_in_flight[server_index]++;
    call_send(call, cluster_broker(server->id), READ_TIMEOUT_MS, sim_now_us(run->sim));
}

static void read_from_all_brokers(struct offset_counter *counter)
{
    for (int i = 0; i < counter->actor.simulation->broker_count; i++) {
        if (counter->reads_in_flight[i] < READS_IN_FLIGHT_MAX) {
            read_offset(counter, i);
        }
    }
}

static void on_committed(struct call *call, const struct client_result *result)
{
    struct offset_counter *counter = call->ctx;
    const struct offset_commit_response *response = result->response;
    bool is_acked = result->error == ERR_NONE &&
                    response->topics.items->partitions.items->error_code == KAFKA_NONE;
    client_history_commit_ended(counter->history, 0, counter->attempt,
                                is_acked ? COMMIT_ACKED : COMMIT_UNKNOWN,
                                sim_now_us(counter->actor.simulation->sim));
    counter->attempt = 0;
    if (is_acked) {
        faults_on_offset_commit(counter->actor.simulation, counter->coordinator);
    }
    read_from_all_brokers(counter);
}

static void commit(struct offset_counter *counter, const struct server *coordinator)
{
    struct simulation *run = counter->actor.simulation;
    struct call *call =
        call_new(counter->actor.client, WIRE_OFFSET_COMMIT, 8, on_committed, counter);
    struct offset_commit_request *body = call->body;
    body->group_id = wire_str(group_id);
    ITEMS_NEW(&call->arena, body->topics, 1)->name = wire_str(run->topics[0].name);
    *ITEMS_NEW(&call->arena, body->topics.items->partitions, 1) =
        (struct offset_commit_request_partition){.committed_offset = ++counter->value,
                                                 .committed_leader_epoch = -1,
                                                 .committed_metadata = wire_str("")};
    counter->coordinator = coordinator;
    counter->attempt =
        client_history_commit_sent(counter->history, 0, counter->value, sim_now_us(run->sim));
    call_send(call, cluster_broker(coordinator->id), COMMIT_TIMEOUT_MS, sim_now_us(run->sim));
}

static void step(struct actor *actor)
{
    struct offset_counter *counter = CONTAINER_OF(actor, struct offset_counter, actor);
    struct simulation *run = actor->simulation;
    int tracked = checker_find_log(run->checker, offsets_topic, offsets_partition());
    const struct server *coordinator = tracked >= 0 ? checker_leader(run->checker, tracked) : NULL;
    if (counter->attempt == 0 && coordinator != NULL) {
        commit(counter, coordinator);
    } else {
        read_from_all_brokers(counter);
    }
    if (!run->recovering) {
        actor_within(actor, THINK_MS);
    }
}

static bool finished(struct actor *actor)
{
    (void)actor;
    return true;
}

static void counter_free(struct actor *actor)
{
    struct offset_counter *counter = CONTAINER_OF(actor, struct offset_counter, actor);
    actor_fini(actor);
    client_history_free(counter->history);
    mem_free(counter);
}

struct actor *offset_counter_new(struct simulation *run)
{
    static const struct actor_ops ops = {.step = step, .finished = finished, .free = counter_free};
    struct offset_counter *counter = mem_zalloc(sizeof *counter);
    counter->history = client_history_new(&run->status);
    (void)client_history_add_part(counter->history, run->topics[0].name, 0);
    actor_init(&counter->actor, &ops, run, "offset-counter");
    return &counter->actor;
}
