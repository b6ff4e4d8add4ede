/* The operator reads the committed metadata directly, so that most requests start a handover. Any
 * request may fail; the checkers judge the effects.
 *
 * It also writes to a topic of its own, which may be deleted during a handover. Bursts of
 * pipelined writes accompany its moves, so that the followers have something to catch up with. */
#include "tests/sim/workloads/leader_moves.h"

#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/produce.h"
#include "tests/sim/checkers/replica_state_internal.h"

enum { TIMEOUT_MS = 6000, THINK_MS = 600, OWN_PERCENT = 25, BULK_PERCENT = 20 };
enum { BURST_WRITES = 24, BURST_GAP_MS = 12, IN_FLIGHT_MAX = 12 };

struct leader_moves {
    struct actor actor;
    int in_flight;
    int burst_left;
};

static struct leader_moves *of_actor(struct actor *actor)
{
    return CONTAINER_OF(actor, struct leader_moves, actor);
}

static const struct image_topic *find_topic(const struct actor *actor, const char *name)
{
    return image_topic_by_name(checker_committed_image(actor->simulation->checker), name);
}

static void on_response(struct call *call, const struct client_result *result)
{
    (void)result;
    of_actor(call->ctx)->in_flight--;
}

static struct call *new_call(struct actor *actor, int16_t api_key, int16_t version)
{
    return call_new(actor->client, api_key, version, on_response, actor);
}

static void send_call(struct call *call, struct cluster_target target)
{
    struct actor *actor = call->ctx;
    of_actor(actor)->in_flight++;
    call_send(call, target, TIMEOUT_MS, sim_now_us(actor->simulation->sim));
}

/* A connection's requests wait behind an election, so the requests are spread over the brokers. */
static void send_to_any(struct call *call)
{
    struct simulation *run = ((struct actor *)call->ctx)->simulation;
    const struct server *server = &run->servers[random_below(run, run->broker_count)];
    send_call(call, server->ready ? cluster_broker(server->id) : cluster_any());
}

static void elect(struct actor *actor, const char *topic, int32_t index, bool is_forced)
{
    struct call *call = new_call(actor, WIRE_ELECT_LEADERS, 2);
    struct elect_leaders_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    body->skips_handover = is_forced;
    ITEMS_NEW_EXACT(&call->arena, body->topic_partitions, 1);
    body->topic_partitions.items->topic = wire_str(arena_strdup(&call->arena, topic));
    ITEMS_NEW_EXACT(&call->arena, body->topic_partitions.items->partitions, 1);
    body->topic_partitions.items->partitions.items[0] = index;
    send_to_any(call);
}

static void on_reordered(struct call *call, const struct client_result *result)
{
    const struct alter_partition_reassignments_request *body = call->body;
    on_response(call, result);
    elect(call->ctx, call->extra, body->topics.items->partitions.items->partition_index, false);
}

/* A `count` of -1 cancels. */
static struct call *new_reassignment(struct actor *actor, const char *topic, int32_t index,
                                     const int32_t ids[SERVERS_MAX], int32_t count)
{
    struct call *call = new_call(actor, WIRE_ALTER_PARTITION_REASSIGNMENTS, 0);
    struct alter_partition_reassignments_request *body = call->body;
    call->extra = arena_strdup(&call->arena, topic);
    body->timeout_ms = TIMEOUT_MS;
    ITEMS_NEW_EXACT(&call->arena, body->topics, 1);
    body->topics.items->name = wire_str(call->extra);
    ITEMS_NEW_EXACT(&call->arena, body->topics.items->partitions, 1);
    struct alter_partition_reassignments_request_partition *part =
        body->topics.items->partitions.items;
    wire_struct_defaults(&wire_struct_alter_partition_reassignments_request_partition, part);
    part->partition_index = index;
    part->replicas.items = arena_dup(&call->arena, ids, SERVERS_MAX * sizeof *ids);
    part->replicas.count = count;
    return call;
}

/* Fills `ids` with the new assignment, and returns its size. */
static int32_t choose_replicas(struct simulation *run, enum move_request request,
                               const struct image_partition *partition, int32_t *ids)
{
    struct image_ids old = partition->replicas;
    int32_t count = 0;
    int64_t first = request == MOVE_REMOVE_FOLLOWER ? 0 : random_below(run, old.count);
    for (int32_t i = 0; i < old.count; i++) {
        ids[count] = old.ids[(first + i) % old.count];
        count += ids[count] != partition->leader;
    }
    count -= request == MOVE_REMOVE_FOLLOWER && count > 0;
    if (request != MOVE_REMOVE_LEADER) {
        ids[count++] = partition->leader;
    }
    /* Later moves restore the replication factor. */
    for (int32_t id = 1; id <= run->broker_count && old.count < run->replicas; id++) {
        if (count < run->replicas && run->servers[id - 1].ready && !ids_contain(old, id)) {
            ids[count++] = id;
        }
    }
    return count;
}

static void delete_topic(struct actor *actor)
{
    struct call *call = new_call(actor, WIRE_DELETE_TOPICS, 5);
    struct delete_topics_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    ITEMS_NEW_EXACT(&call->arena, body->topic_names, 1);
    body->topic_names.items[0] = wire_str(LEADER_MOVES_TOPIC);
    send_to_any(call);
}

static bool reassign(struct actor *actor, enum move_request request, const char *topic,
                     const struct image_partition *partition)
{
    struct simulation *run = actor->simulation;
    int32_t ids[SERVERS_MAX] = {0};
    int32_t count = request == MOVE_CANCEL ? -1 : choose_replicas(run, request, partition, ids);
    /* As in reassignment.c, a damaged replica must not become the only one. */
    bool may_lose = run->has_old_disks || (run->fault_kinds & (1U << FAULT_FLIP)) != 0;
    bool is_reassigning = partition->adding.count + partition->removing.count > 0;
    if (request == MOVE_CANCEL ? may_lose || !is_reassigning : count < 2) {
        return false;
    }
    struct call *call = new_reassignment(actor, topic, partition->partition, ids, count);
    call->done = request == MOVE_PREFER ? on_reordered : on_response;
    send_to_any(call);
    return true;
}

bool leader_moves_request(struct actor *actor, enum move_request request,
                          const struct uuid *topic_id, int32_t index)
{
    const struct checker *checker = actor->simulation->checker;
    const struct image *image = checker_committed_image(checker);
    const struct image_partition *partition = image_partition_of(image, topic_id, index);
    if (partition == NULL || partition->leader < 0) {
        return false;
    }
    const char *topic = image_topic_by_id(image, topic_id)->name;
    bool is_own = strcmp(topic, LEADER_MOVES_TOPIC) == 0;
    if (request == MOVE_FORCE) {
        elect(actor, topic, index, true);
        return true;
    }
    if (request == MOVE_DELETE && is_own) {
        delete_topic(actor);
        return true;
    }
    return request != MOVE_DELETE && (is_own || checker_find_log(checker, topic, index) >= 0) &&
           reassign(actor, request, topic, partition);
}

static void create_topic(struct actor *actor)
{
    struct call *call = new_call(actor, WIRE_CREATE_TOPICS, 7);
    struct create_topics_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    ITEMS_NEW_EXACT(&call->arena, body->topics, 1);
    wire_struct_defaults(&wire_struct_create_topics_request_topic, body->topics.items);
    body->topics.items->name = wire_str(LEADER_MOVES_TOPIC);
    body->topics.items->num_partitions = 1;
    body->topics.items->replication_factor = (int16_t)actor->simulation->replicas;
    send_call(call, cluster_any());
}

static void produce(struct actor *actor, int32_t leader)
{
    struct batch_builder builder;
    LOCAL_BYTES(bytes);
    batch_builder_init(&builder);
    batch_builder_add(&builder, env_wall_ms(actor->env), (struct wire_bytes){NULL, -1},
                      (struct wire_bytes){NULL, -1}, NULL, 0);
    enum err error = batch_build(&builder, &bytes, NULL);
    ASSERT(error == ERR_NONE);
    batch_builder_free(&builder);

    struct call *call = new_call(actor, WIRE_PRODUCE, 11);
    struct produce_request *body = call->body;
    body->acks = random_chance(actor->simulation, 70) ? 1 : -1;
    body->timeout_ms = TIMEOUT_MS;
    ITEMS_NEW_EXACT(&call->arena, body->topic_data, 1);
    body->topic_data.items->name = wire_str(LEADER_MOVES_TOPIC);
    ITEMS_NEW_EXACT(&call->arena, body->topic_data.items->partition_data, 1);
    struct wire_records *records = &body->topic_data.items->partition_data.items->records;
    records->data = arena_dup(&call->arena, bytes.data, bytes.size);
    records->size = (int32_t)bytes.size;
    send_call(call, cluster_broker(leader));
}

/* Returns true if it has sent a request. */
static bool move_leader(struct actor *actor, const char *name, int32_t index)
{
    struct simulation *run = actor->simulation;
    const struct image_topic *topic = find_topic(actor, name);
    if (topic == NULL || index >= topic->partition_count) {
        return false;
    }
    const struct image_partition *partition = topic->partitions[index];
    /* Self-healing removes leaders itself, and is checked less once an operator interferes. */
    bool removes = run->healing == NULL && random_chance(run, 50);
    return partition->isr.count > 1 && partition->adding.count + partition->removing.count == 0 &&
           leader_moves_request(actor, removes ? MOVE_REMOVE_LEADER : MOVE_PREFER, &topic->id,
                                index);
}

/* Moves all leaders of one broker, so that its handovers queue and share their requests. */
static void evacuate(struct actor *actor)
{
    struct simulation *run = actor->simulation;
    const struct server *server = &run->servers[random_below(run, run->broker_count)];
    for (int tracked = 1; tracked < checker_log_count(run->checker); tracked++) {
        const struct tracked_log *log = checker_log(run->checker, tracked);
        if (checker_leader(run->checker, tracked) == server) {
            (void)move_leader(actor, log->topic, log->partition);
        }
    }
}

static void act(struct leader_moves *self, const struct image_topic *own)
{
    struct actor *actor = &self->actor;
    struct simulation *run = actor->simulation;
    if (self->burst_left > 0) {
        if (own != NULL && own->partitions[0]->leader >= 0) {
            produce(actor, own->partitions[0]->leader);
        }
    } else if (own == NULL && self->in_flight == 0) {
        create_topic(actor);
    } else if (random_chance(run, OWN_PERCENT)) {
        self->burst_left = move_leader(actor, LEADER_MOVES_TOPIC, 0) ? BURST_WRITES : 0;
    } else if (random_chance(run, BULK_PERCENT)) {
        evacuate(actor);
    } else {
        int tracked = 1 + (int)random_below(run, checker_log_count(run->checker) - 1);
        const struct tracked_log *log = checker_log(run->checker, tracked);
        (void)move_leader(actor, log->topic, log->partition);
    }
}

static void step(struct actor *actor)
{
    struct leader_moves *self = of_actor(actor);
    const struct image_topic *own = find_topic(actor, LEADER_MOVES_TOPIC);
    self->burst_left -= self->burst_left > 0;
    if (!actor->simulation->recovering && self->in_flight < IN_FLIGHT_MAX) {
        act(self, own);
    } else if (own != NULL && self->in_flight == 0) {
        delete_topic(actor); /* No operator resolves a conflict in a log that is not tracked. */
    }
    bool is_busy = actor->simulation->favors_handovers && !actor->simulation->recovering;
    actor_within(actor, self->burst_left > 0 ? BURST_GAP_MS : THINK_MS / (is_busy ? 4 : 1));
}

static bool finished(struct actor *actor)
{
    return of_actor(actor)->in_flight == 0 && find_topic(actor, LEADER_MOVES_TOPIC) == NULL;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "deleting topic " LEADER_MOVES_TOPIC ", with %d requests in flight",
             of_actor(actor)->in_flight);
}

static void leader_moves_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(of_actor(actor));
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = leader_moves_free};

struct actor *leader_moves_new(struct simulation *run)
{
    struct leader_moves *self = mem_zalloc(sizeof *self);
    actor_init(&self->actor, &ops, run, "leader-moves");
    return &self->actor;
}
