/* Workload that requests preferred leader elections (KIP-460) for one or all partitions. In the
 * recovery phase it retries until every preferred replica leads. */
#include <stdio.h>

#include "common/base/mem.h"
#include "common/wire/messages/elect_leaders.h"
#include "tests/sim/simulation.h"

enum { TIMEOUT_MS = 3000, THINK_MS = 1500, PREFERRED = 0 };

struct election_workload {
    struct actor actor;
    int16_t version;
    bool in_flight;
    /* The last ElectLeaders request was sent after the producers had finished. */
    bool producers_done;
    bool finished;
    int16_t error; /* An error from the last response, if any. */
};

/* Returns true if the ElectLeaders error code means that the preferred replica leads. */
static bool leads(struct election_workload *e, int16_t error)
{
    if (error != KAFKA_NONE && error != KAFKA_ELECTION_NOT_NEEDED) {
        e->error = error;
    }
    if (error != KAFKA_NONE && error != KAFKA_ELECTION_NOT_NEEDED &&
        error != KAFKA_PREFERRED_LEADER_NOT_AVAILABLE &&
        error != KAFKA_UNKNOWN_TOPIC_OR_PARTITION && !kafka_error_retriable(error)) {
        report_violation(&e->actor.simulation->status, "ElectLeaders failed with %s",
                         kafka_error_name(error));
    }
    return error == KAFKA_NONE || error == KAFKA_ELECTION_NOT_NEEDED;
}

static void on_elected(struct call *call, const struct client_result *result)
{
    struct election_workload *e = call->ctx;
    const struct elect_leaders_request *body = call->body;
    const struct elect_leaders_response *response = result->response;
    e->in_flight = false;
    if (result->error != ERR_NONE) {
        return;
    }
    e->error = KAFKA_NONE;
    bool all = leads(e, response->error_code);
    for (int32_t i = 0; i < response->replica_election_results.count; i++) {
        const struct elect_leaders_response_replica_election_result *topic =
            &response->replica_election_results.items[i];
        for (int32_t k = 0; k < topic->partition_result.count; k++) {
            all = leads(e, topic->partition_result.items[k].error_code) && all;
        }
    }
    e->actor.simulation->stats->preferred++;
    e->finished = e->producers_done && all && body->topic_partitions.count < 0;
}

static void name_partition(struct call *call, const char *topic, int32_t partition)
{
    struct elect_leaders_request *body = call->body;
    body->topic_partitions.count = 1;
    body->topic_partitions.items =
        arena_array(&call->arena, 1, sizeof *body->topic_partitions.items);
    body->topic_partitions.items[0].topic = wire_str(arena_strdup(&call->arena, topic));
    body->topic_partitions.items[0].partitions.items =
        arena_dup(&call->arena, &partition, sizeof partition);
    body->topic_partitions.items[0].partitions.count = 1;
}

static void elect(struct election_workload *e)
{
    struct simulation *run = e->actor.simulation;
    struct call *call = call_new(e->actor.client, WIRE_ELECT_LEADERS, e->version, on_elected, e);
    struct elect_leaders_request *body = call->body;
    body->election_type = PREFERRED;
    body->timeout_ms = TIMEOUT_MS;
    body->topic_partitions.count = -1;
    if (!run->producers_done && random_chance(run, 70)) {
        int32_t partition = 0;
        int part = (int)random_below(run, client_history_partition_count(run->history));
        const struct topic_plan *plan = simulation_topic_of(run, part, &partition);
        name_partition(call, plan->name, partition);
    }
    e->in_flight = true;
    e->producers_done = run->producers_done;
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(run->sim));
}

static void step(struct actor *actor)
{
    struct election_workload *e = CONTAINER_OF(actor, struct election_workload, actor);
    struct simulation *run = actor->simulation;
    actor_within(actor, run->producers_done ? THINK_MS / 5 : THINK_MS);
    if (!e->in_flight && !e->finished) {
        elect(e);
    }
}

static bool finished(struct actor *actor)
{
    return CONTAINER_OF(actor, struct election_workload, actor)->finished;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct election_workload *e = CONTAINER_OF(actor, struct election_workload, actor);
    snprintf(out, size,
             "some partitions are not led by their preferred replica; ElectLeaders returned %s",
             kafka_error_name(e->error));
}

static void preferred_election_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct election_workload, actor));
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = preferred_election_free};

struct actor *preferred_election_new(struct simulation *run)
{
    struct election_workload *e = mem_zalloc(sizeof *e);
    e->version = (int16_t)random_below(run, 3);
    actor_init(&e->actor, &ops, run, "preferred-elect");
    return &e->actor;
}
