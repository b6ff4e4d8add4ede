/* Classic consumer group workload (KIP-62, KIP-394): a member joins, syncs, fetches committed
 * offsets, then advances and commits. It reads no records. The group leader assigns partitions
 * round-robin, encoded as a bit mask because assignments are opaque to the broker.
 *
 * One request is in flight at a time. A commit rejected for its generation or member ID had no
 * effect; after any other failure the outcome is unknown. */
#include <stdio.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/messages/consumer_protocol_subscription.h"
#include "common/wire/messages/heartbeat.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/leave_group.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/sync_group.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/restored_offsets.h"
#include "tests/sim/simulation.h"

enum { SESSION_MS = 6000, REBALANCE_MS = 4000, TIMEOUT_MS = 2500, MEMBER_ID_MAX = 128 };
/* The maximum group size. It exceeds the number of consumers because a lost JoinGroup response
 * leaves an orphaned member in the group until its session expires. */
enum { JOINED_MAX = 16 };
static const char *const group_id = "counters";

enum member_phase { MEMBER_OUT, MEMBER_SYNCING, MEMBER_FETCHING_OFFSETS, MEMBER_STABLE };

struct member {
    struct actor actor;
    int index;
    int16_t join_version;
    int16_t other_version;
    enum member_phase phase;
    bool in_flight;
    char id[MEMBER_ID_MAX];
    int32_t generation;
    uint32_t assignments[JOINED_MAX]; /* Group leader only: each member's partition bit mask. */
    char members[JOINED_MAX][MEMBER_ID_MAX];
    int member_count;             /* 0 unless this member is the group leader. */
    int64_t position[PARTS_MAX];  /* The consumer's position in each partition. */
    int64_t committed[PARTS_MAX]; /* The offsets last committed or fetched. */
    int64_t heartbeat_us;         /* Time of the last successful heartbeat. */
    /* How far the simulation had progressed at the last OffsetFetch; see stage(). */
    int fetched_stage;
};

/* The state of the simulation when an OffsetFetch was sent, used to validate its response. */
struct fetch_state {
    int stage;
};

/* The per-partition contents of an in-flight OffsetCommit. */
struct commits {
    uint64_t
        attempts[PARTS_MAX]; /* IDs from client_history_commit_sent; 0 for omitted partitions. */
    int64_t offsets[PARTS_MAX];
};

static struct member *of_actor(struct actor *actor)
{
    return CONTAINER_OF(actor, struct member, actor);
}

static uint32_t all_parts(const struct simulation *run)
{
    return (1U << client_history_partition_count(run->history)) - 1;
}

static uint32_t own_parts(const struct member *m)
{
    return m->actor.simulation->group[m->index].parts;
}

/* Returns 0 while producers run, 1 once they have finished, and 2 after the final crash. */
static int stage(const struct simulation *run)
{
    return run->final_crash_done ? 2 : (run->producers_done ? 1 : 0);
}

static void leave_phase(struct member *m)
{
    m->phase = MEMBER_OUT;
    m->actor.simulation->group[m->index] = (struct group_view){.generation = -1};
}

static struct call *new_call(struct member *m, int16_t key, int16_t version,
                             void (*done)(struct call *call, const struct client_result *result))
{
    m->in_flight = true;
    return call_new(m->actor.client, key, version, done, m);
}

static void send_call(struct member *m, struct call *call, int64_t timeout_ms)
{
    call_send(call, cluster_coordinator(group_id), timeout_ms,
              sim_now_us(m->actor.simulation->sim));
}

/* Handles the errors common to all group responses. Returns true on success. */
static bool handle_error(struct member *m, const char *what, const struct client_result *result,
                         int16_t error)
{
    m->in_flight = false;
    actor_within(&m->actor, m->actor.simulation->recovering ? 20 : 200);
    if (result->error != ERR_NONE) {
        sim_client_forget_coordinator(m->actor.client, group_id);
        return false;
    }
    switch (error) {
    case KAFKA_NONE:
        return true;
    case KAFKA_UNKNOWN_MEMBER_ID:
        m->id[0] = '\0';
        leave_phase(m);
        return false;
    case KAFKA_ILLEGAL_GENERATION:
    case KAFKA_REBALANCE_IN_PROGRESS:
        leave_phase(m);
        return false;
    default:
        if (error == KAFKA_GROUP_ID_NOT_FOUND &&
            exempt(EXEMPT_LOST_GROUP_STATE,
                   excused_losses_affect_group(m->actor.simulation, group_id))) {
            leave_phase(m);
        } else if (!kafka_error_retriable(error)) {
            report_violation(&m->actor.simulation->status, "group: %s failed with %s", what,
                             kafka_error_name(error));
        }
        sim_client_forget_coordinator(m->actor.client, group_id);
        return false;
    }
}

static void set_member_id(struct member *m, struct wire_str id)
{
    if (id.size <= 0 || id.size >= MEMBER_ID_MAX) {
        report_violation(&m->actor.simulation->status,
                         "JoinGroup returned a member ID of invalid length %d", id.size);
        return;
    }
    memcpy(m->id, id.data, (size_t)id.size);
    m->id[id.size] = '\0';
}

/* As group leader, assigns the partitions round-robin. */
static void assign_partitions(struct member *m, const struct join_group_response *response)
{
    m->member_count = response->members.count;
    if (m->member_count < 1 || m->member_count > JOINED_MAX) {
        report_violation(&m->actor.simulation->status,
                         "JoinGroup returned an invalid member count of %d to the group leader",
                         m->member_count);
        m->member_count = 0;
        return;
    }
    for (int i = 0; i < m->member_count; i++) {
        struct wire_str id = response->members.items[i].member_id;
        snprintf(m->members[i], MEMBER_ID_MAX, "%.*s", (int)id.size, id.data);
        m->assignments[i] = 0;
    }
    for (int part = 0; part < client_history_partition_count(m->actor.simulation->history);
         part++) {
        m->assignments[part % m->member_count] |= 1U << part;
    }
}

static void on_joined(struct call *call, const struct client_result *result)
{
    struct member *m = call->ctx;
    const struct join_group_response *response = result->response;
    int16_t error = result->error == ERR_NONE ? response->error_code : KAFKA_NONE;
    if (error == KAFKA_MEMBER_ID_REQUIRED) {
        m->in_flight = false;
        set_member_id(m, response->member_id);
        actor_after(&m->actor, 1);
        return;
    }
    if (!handle_error(m, "JoinGroup", result, error)) {
        return;
    }
    set_member_id(m, response->member_id);
    m->generation = response->generation_id;
    m->member_count = 0;
    if (wire_str_equal(response->leader, response->member_id)) {
        assign_partitions(m, response);
    }
    m->phase = MEMBER_SYNCING;
    actor_after(&m->actor, 1);
}

static void join(struct member *m)
{
    struct call *call = new_call(m, WIRE_JOIN_GROUP, m->join_version, on_joined);
    struct join_group_request *body = call->body;
    struct wire_out metadata = {0};
    struct consumer_protocol_subscription subscription;
    wire_defaults(&wire_consumer_protocol_subscription, &subscription);
    wire_put_i16(&metadata, 0);
    enum err error = wire_encode(&wire_consumer_protocol_subscription, 0, &subscription, &metadata);
    ASSERT(error == ERR_NONE);
    body->group_id = wire_str(group_id);
    body->session_timeout_ms = SESSION_MS;
    body->rebalance_timeout_ms = REBALANCE_MS;
    body->member_id = wire_str(arena_strdup(&call->arena, m->id));
    body->protocol_type = wire_str("consumer");
    body->protocols.items = arena_array(&call->arena, 1, sizeof *body->protocols.items);
    body->protocols.count = 1;
    body->protocols.items[0].name = wire_str("roundrobin");
    body->protocols.items[0].metadata.data =
        arena_dup(&call->arena, metadata.bytes.data, metadata.bytes.size);
    body->protocols.items[0].metadata.size = (int32_t)metadata.bytes.size;
    wire_out_free(&metadata);
    send_call(m, call, SESSION_MS + REBALANCE_MS);
}

static void on_synced(struct call *call, const struct client_result *result)
{
    struct member *m = call->ctx;
    struct simulation *run = m->actor.simulation;
    const struct sync_group_response *response = result->response;
    if (!handle_error(m, "SyncGroup", result,
                      result->error == ERR_NONE ? response->error_code : KAFKA_NONE)) {
        return;
    }
    uint32_t mask = 0;
    if (response->assignment.size == (int32_t)sizeof mask) {
        memcpy(&mask, response->assignment.data, sizeof mask);
    } else if (response->assignment.size > 0) {
        report_violation(&run->status, "SyncGroup returned an assignment of invalid length %d",
                         response->assignment.size);
    }
    run->group[m->index] = (struct group_view){.generation = m->generation, .parts = mask};
    for (int i = 0; i < GROUP_MEMBERS; i++) {
        if (i != m->index && run->group[i].generation == m->generation &&
            (run->group[i].parts & mask) != 0 &&
            !exempt(EXEMPT_LOST_GROUP_STATE, excused_losses_affect_group(run, group_id))) {
            report_violation(&run->status, "group: generation %d gives a partition to two members",
                             m->generation);
        }
    }
    run->stats->rebalances++;
    m->phase = MEMBER_FETCHING_OFFSETS;
    m->heartbeat_us = sim_now_us(run->sim);
    actor_after(&m->actor, 1);
}

static void sync_group(struct member *m)
{
    struct call *call = new_call(m, WIRE_SYNC_GROUP, m->other_version, on_synced);
    struct sync_group_request *body = call->body;
    body->group_id = wire_str(group_id);
    body->generation_id = m->generation;
    body->member_id = wire_str(arena_strdup(&call->arena, m->id));
    body->protocol_type = wire_str("consumer");
    body->protocol_name = wire_str("roundrobin");
    body->assignments.items =
        arena_array(&call->arena, JOINED_MAX, sizeof *body->assignments.items);
    body->assignments.count = m->member_count;
    for (int i = 0; i < m->member_count; i++) {
        body->assignments.items[i].member_id = wire_str(arena_strdup(&call->arena, m->members[i]));
        body->assignments.items[i].assignment.data =
            arena_dup(&call->arena, &m->assignments[i], sizeof m->assignments[i]);
        body->assignments.items[i].assignment.size = (int32_t)sizeof m->assignments[i];
    }
    send_call(m, call, REBALANCE_MS + TIMEOUT_MS);
}

static void apply_fetched_offset(struct member *m, int part, int64_t offset, int64_t sent_us)
{
    struct simulation *run = m->actor.simulation;
    if (!exempt(EXEMPT_LOST_GROUP_STATE, excused_losses_affect_group(run, group_id))) {
        client_history_check_fetched_offset(run->history, part, offset, sent_us);
    }
    m->committed[part] = offset;
    if (m->phase == MEMBER_FETCHING_OFFSETS) {
        m->position[part] = offset < 0 ? 0 : offset;
    }
}

static void on_offsets(struct call *call, const struct client_result *result)
{
    struct member *m = call->ctx;
    const struct offset_fetch_response *response = result->response;
    const struct fetch_state *fetch_state = call->extra;
    int16_t error = KAFKA_NONE;
    if (result->error == ERR_NONE) {
        error = response->error_code;
        for (int32_t i = 0; i < response->topics.count && error == KAFKA_NONE; i++) {
            for (int32_t j = 0; j < response->topics.items[i].partitions.count; j++) {
                int16_t code = response->topics.items[i].partitions.items[j].error_code;
                error = code != KAFKA_NONE ? code : error;
            }
        }
    }
    if (!handle_error(m, "OffsetFetch", result, error)) {
        return;
    }
    int part = 0;
    for (int32_t i = 0; i < response->topics.count; i++) {
        for (int32_t j = 0; j < response->topics.items[i].partitions.count; j++, part++) {
            if (part >= client_history_partition_count(m->actor.simulation->history)) {
                break;
            }
            if (own_parts(m) & (1U << part)) {
                apply_fetched_offset(m, part,
                                     response->topics.items[i].partitions.items[j].committed_offset,
                                     call->sent_us);
            }
        }
    }
    if (part != client_history_partition_count(m->actor.simulation->history)) {
        report_violation(&m->actor.simulation->status,
                         "OffsetFetch returned %d of the %d requested partitions", part,
                         client_history_partition_count(m->actor.simulation->history));
    }
    m->fetched_stage = fetch_state->stage;
    m->phase = MEMBER_STABLE;
}

/* Sends OffsetFetch for every partition of every topic, so that the results can be matched to
 * partitions by their position in the response. */
static void fetch_offsets(struct member *m)
{
    struct simulation *run = m->actor.simulation;
    int16_t version = m->other_version < 2 ? 2 : (m->other_version > 7 ? 7 : m->other_version);
    struct call *call = new_call(m, WIRE_OFFSET_FETCH, version, on_offsets);
    struct offset_fetch_request *body = call->body;
    body->require_stable = version == 7; /* As the Java consumer does. */
    struct fetch_state fetch_state = {stage(run)};
    call->extra = arena_dup(&call->arena, &fetch_state, sizeof fetch_state);
    body->group_id = wire_str(group_id);
    body->topics.items = arena_array(&call->arena, TOPICS_MAX, sizeof *body->topics.items);
    body->topics.count = run->topic_count;
    for (int i = 0; i < run->topic_count; i++) {
        int32_t count = run->topics[i].partitions;
        body->topics.items[i].name = wire_str(run->topics[i].name);
        body->topics.items[i].partition_indexes.items =
            arena_array(&call->arena, (size_t)count, sizeof(int32_t));
        body->topics.items[i].partition_indexes.count = count;
        for (int32_t p = 0; p < count; p++) {
            body->topics.items[i].partition_indexes.items[p] = p;
        }
    }
    send_call(m, call, TIMEOUT_MS);
}

static bool fenced(int16_t error)
{
    return error == KAFKA_ILLEGAL_GENERATION || error == KAFKA_UNKNOWN_MEMBER_ID;
}

static void end_commit(struct member *m, const struct commits *commits, int part,
                       enum commit_outcome outcome)
{
    struct simulation *run = m->actor.simulation;
    client_history_commit_ended(run->history, part, commits->attempts[part], outcome,
                                sim_now_us(run->sim));
    if (outcome == COMMIT_ACKED) {
        m->committed[part] = commits->offsets[part];
        run->stats->commits++;
    }
}

static void on_committed(struct call *call, const struct client_result *result)
{
    struct member *m = call->ctx;
    struct simulation *run = m->actor.simulation;
    const struct commits *commits = call->extra;
    const struct offset_commit_response *response = result->response;
    const struct offset_commit_request *body = call->body;
    int16_t worst = KAFKA_NONE;
    bool answered = result->error == ERR_NONE && response->topics.count == body->topics.count;
    for (int32_t i = 0; i < body->topics.count; i++) {
        for (int32_t j = 0; j < body->topics.items[i].partitions.count; j++) {
            int32_t index = body->topics.items[i].partitions.items[j].partition_index;
            int part = -1;
            for (int t = 0; t < run->topic_count; t++) {
                if (wire_str_is(body->topics.items[i].name, run->topics[t].name)) {
                    part = run->topics[t].first_part + index;
                }
            }
            int16_t error =
                answered ? response->topics.items[i].partitions.items[j].error_code : KAFKA_NONE;
            end_commit(m, commits, part,
                       !answered             ? COMMIT_UNKNOWN
                       : error == KAFKA_NONE ? COMMIT_ACKED
                       : fenced(error)       ? COMMIT_REJECTED
                                             : COMMIT_UNKNOWN);
            worst = error != KAFKA_NONE ? error : worst;
        }
    }
    if (result->error == ERR_NONE && !answered) {
        report_violation(&run->status, "OffsetCommit returned %d of the %d requested topics",
                         response->topics.count, body->topics.count);
    }
    handle_error(m, "OffsetCommit", result, worst);
}

static void add_commit(struct member *m, struct call *call, int part)
{
    struct simulation *run = m->actor.simulation;
    struct offset_commit_request *body = call->body;
    struct commits *commits = call->extra;
    int32_t partition = 0;
    const struct topic_plan *plan = simulation_topic_of(run, part, &partition);
    struct offset_commit_request_topic *topic = &body->topics.items[body->topics.count];
    if (body->topics.count > 0 && wire_str_is(topic[-1].name, plan->name)) {
        topic--;
    } else {
        body->topics.count++;
        topic->name = wire_str(plan->name);
        topic->partitions.items =
            arena_array(&call->arena, ROUTE_PARTITIONS_MAX, sizeof *topic->partitions.items);
    }
    struct offset_commit_request_partition *p = &topic->partitions.items[topic->partitions.count++];
    wire_struct_defaults(&wire_struct_offset_commit_request_partition, p);
    p->partition_index = partition;
    p->committed_offset = m->position[part];
    p->committed_metadata = wire_str("");
    commits->offsets[part] = m->position[part];
    commits->attempts[part] =
        client_history_commit_sent(run->history, part, m->position[part], sim_now_us(run->sim));
}

/* Advances the member's positions at random and commits them. Returns false if none changed. */
static bool commit(struct member *m)
{
    struct simulation *run = m->actor.simulation;
    uint32_t parts = 0;
    for (int part = 0; part < client_history_partition_count(run->history); part++) {
        int64_t high = client_history_end_offset(run->history, part);
        if (!(own_parts(m) & (1U << part))) {
            continue;
        }
        m->position[part] =
            run->producers_done
                ? high
                : m->position[part] + random_below(run, high - m->position[part] + 1);
        if (m->position[part] > 0 && m->position[part] != m->committed[part]) {
            parts |= 1U << part;
        }
    }
    if (parts == 0) {
        return false;
    }
    int16_t version = m->other_version < 2 ? 2 : m->other_version;
    struct call *call = new_call(m, WIRE_OFFSET_COMMIT, version, on_committed);
    struct offset_commit_request *body = call->body;
    call->extra = arena_alloc(&call->arena, sizeof(struct commits));
    body->group_id = wire_str(group_id);
    body->generation_id_or_member_epoch = m->generation;
    body->member_id = wire_str(arena_strdup(&call->arena, m->id));
    body->topics.items = arena_array(&call->arena, TOPICS_MAX, sizeof *body->topics.items);
    for (int part = 0; part < client_history_partition_count(run->history); part++) {
        if (parts & (1U << part)) {
            add_commit(m, call, part);
        }
    }
    restored_offsets_on_commit(run, WIRE_OFFSET_COMMIT, body);
    faults_on_request(run);
    send_call(m, call, TIMEOUT_MS);
    return true;
}

static void on_heartbeat(struct call *call, const struct client_result *result)
{
    struct member *m = call->ctx;
    const struct heartbeat_response *response = result->response;
    if (handle_error(m, "Heartbeat", result,
                     result->error == ERR_NONE ? response->error_code : KAFKA_NONE)) {
        m->heartbeat_us = call->sent_us;
    }
}

static void heartbeat(struct member *m)
{
    struct call *call = new_call(m, WIRE_HEARTBEAT, m->other_version, on_heartbeat);
    struct heartbeat_request *body = call->body;
    body->group_id = wire_str(group_id);
    body->generation_id = m->generation;
    body->member_id = wire_str(arena_strdup(&call->arena, m->id));
    send_call(m, call, TIMEOUT_MS);
}

static void on_left(struct call *call, const struct client_result *result)
{
    struct member *m = call->ctx;
    (void)result;
    m->in_flight = false;
    m->id[0] = '\0';
    actor_within(&m->actor, 1000);
}

static void leave_group(struct member *m)
{
    struct call *call = new_call(m, WIRE_LEAVE_GROUP, 2, on_left);
    struct leave_group_request *body = call->body;
    body->group_id = wire_str(group_id);
    body->member_id = wire_str(arena_strdup(&call->arena, m->id));
    leave_phase(m);
    send_call(m, call, TIMEOUT_MS);
}

static void step_stable(struct member *m)
{
    struct simulation *run = m->actor.simulation;
    if (!run->recovering && random_chance(run, 2)) {
        leave_group(m);
    } else if (!run->recovering && random_chance(run, 1)) {
        /* Simulate a hung consumer: send nothing until the group session has expired. */
        actor_after(&m->actor, SESSION_MS + random_below(run, SESSION_MS));
    } else if (m->fetched_stage != stage(run)) {
        fetch_offsets(m);
    } else if (random_chance(run, 50) || !commit(m)) {
        heartbeat(m);
    }
}

static void step(struct actor *actor)
{
    struct member *m = of_actor(actor);
    if (m->in_flight) {
        return;
    }
    switch (m->phase) {
    case MEMBER_OUT:
        join(m);
        break;
    case MEMBER_SYNCING:
        sync_group(m);
        break;
    case MEMBER_FETCHING_OFFSETS:
        fetch_offsets(m);
        break;
    case MEMBER_STABLE:
        step_stable(m);
        break;
    }
}

/* Returns true if all members are in the same generation and every partition is assigned. */
static bool stable(const struct simulation *run)
{
    uint32_t parts = 0;
    for (int i = 0; i < GROUP_MEMBERS; i++) {
        if (run->group[i].generation < 0 || run->group[i].generation != run->group[0].generation) {
            return false;
        }
        parts |= run->group[i].parts;
    }
    return parts == all_parts(run);
}

static bool finished(struct actor *actor)
{
    const struct member *m = of_actor(actor);
    const struct simulation *run = actor->simulation;
    if (m->phase != MEMBER_STABLE || m->fetched_stage != stage(run) || !stable(run)) {
        return false;
    }
    for (int part = 0; part < client_history_partition_count(run->history); part++) {
        int64_t high = client_history_end_offset(run->history, part);
        if ((own_parts(m) & (1U << part)) && high > 0 && m->committed[part] != high) {
            return false;
        }
    }
    return true;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    static const char *const phases[] = {"joining", "syncing", "fetching offsets", "active"};
    const struct member *m = of_actor(actor);
    const struct simulation *run = actor->simulation;
    snprintf(out, size,
             "the member is %s in generation %d, the group is %sstable, assignment masks %x and %x",
             phases[m->phase], m->generation, stable(run) ? "" : "not ", run->group[0].parts,
             run->group[1].parts);
}

static void member_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(of_actor(actor));
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = member_free};

struct actor *member_new(struct simulation *run, int index)
{
    struct member *m = mem_zalloc(sizeof *m);
    char name[16];
    m->index = index;
    m->join_version = (int16_t)random_below(run, 10);
    m->other_version = (int16_t)random_below(run, 10);
    m->generation = -1;
    run->group[index] = (struct group_view){.generation = -1};
    snprintf(name, sizeof name, "member%d", index);
    actor_init(&m->actor, &ops, run, name);
    return &m->actor;
}
