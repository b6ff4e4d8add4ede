/* The producers' topics and __consumer_offsets are created without a factor, before most brokers
 * have joined. Beside them, an operator moves the topic CHOSEN_TOPIC between one replica and three;
 * it has a minimum ISR of two.
 *
 * - A leader accepts writes while all replicas that are not being added are in sync. No replica is
 *   eligible then, because it would miss those writes.
 * - The default minimum rises only when every partition has three replicas in sync.
 * - Self-healing adds no replica to a topic whose factor the operator chose.
 * - Finally, the other topics have three replicas and a minimum of two. */
#include "tests/sim/checkers/growth.h"

#include "broker/metadata/owned_moves.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/create_topics.h"

#define CHOSEN_TOPIC "chosen"
#define MIN_ISR      "min.insync.replicas"

enum { TIMEOUT_MS = 3000, THINK_MS = 4000, JOIN_MAX_MS = 12000, ROUNDS = 12, ROUND_MAX_MS = 4000 };

struct growth {
    struct actor actor;
    bool (*check_invariants)(void *run);
    struct image *before; /* as of the previous committed batch */
    bool in_flight;
};

static bool has_min_isr_of_two(const struct image *image, const struct image_topic *topic)
{
    return str_equal(image_config_value(image, IMAGE_RESOURCE_TOPIC, topic->name, MIN_ISR), "2");
}

static bool is_replicated(const struct image_topic *topic)
{
    return ARRAY_ALL(it, topic->partitions, topic->partition_count,
                     (*it)->replicas.count - (*it)->adding.count >= REPLICAS &&
                         (*it)->isr.count >= REPLICAS);
}

static bool are_old_replicas_in_sync(const struct image_partition *partition)
{
    return ARRAY_ALL(id, partition->replicas.ids, partition->replicas.count,
                     ids_contain(partition->adding, *id) || ids_contain(partition->isr, *id));
}

static void check_topic(struct simulation *run, const struct image *image,
                        const struct image_topic *topic)
{
    const struct image *before = run->growth->before;
    const struct image_topic *old = image_topic_by_id(before, &topic->id);
    if (old != NULL && !has_min_isr_of_two(before, old) && has_min_isr_of_two(image, topic) &&
        !is_replicated(old)) {
        report_violation(&run->status,
                         "growth: the minimum ISR of %s rose before it had three replicas in sync",
                         topic->name);
    }
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *partition = topic->partitions[i];
        struct owned_move move;
        if (partition->elr.count > 0 && are_old_replicas_in_sync(partition)) {
            report_violation(&run->status, "growth: %s-%d has the ELR %s, although it can commit",
                             topic->name, i, ids_text(partition->elr).text);
        }
        if (strcmp(topic->name, CHOSEN_TOPIC) == 0 &&
            owned_move_find(image, &topic->id, i, &move)) {
            report_violation(&run->status,
                             "growth: self-healing changes a factor that an operator chose");
        }
    }
}

void growth_on_commit(struct simulation *run)
{
    if (run->growth == NULL) {
        return;
    }
    const struct image *image = checker_committed_image(run->checker);
    FOR_EACH_TOPIC(topic, image) {
        check_topic(run, image, topic);
    }
    image_free(run->growth->before);
    run->growth->before = image_clone(image);
}

static void check_leader(struct simulation *run, const struct server *server, const char *topic)
{
    const struct replica *replica = server_find_replica(server, topic, 0);
    if (replica == NULL || replica->role != REPLICA_LEADER || replica->awaits_update) {
        return;
    }
    const struct image_partition *partition = replica_metadata(replica);
    if (partition != NULL && partition->partition_epoch == replica->partition_epoch &&
        are_old_replicas_in_sync(partition) && replica->isr.count < replica_min_isr(replica)) {
        report_violation(&run->status,
                         "growth: server %d refuses writes to %s-0 only because %s is being added",
                         server->id, topic, ids_text(partition->adding).text);
    }
}

static bool check_all(void *ctx)
{
    struct simulation *run = ctx;
    FOR_EACH(server, run->servers, run->broker_count) {
        check_leader(run, server, CHOSEN_TOPIC);
        check_leader(run, server, run->topics[0].name);
    }
    return run->growth->check_invariants(run);
}

void growth_run(struct simulation *run, bool (*check_invariants)(void *run))
{
    run->growth->check_invariants = check_invariants;
    for (int round = 0; round < ROUNDS; round++) {
        if (sim_run_until(run->sim, check_all, run, 1 + random_below(run, ROUND_MAX_MS), 0)) {
            return;
        }
        if (run->seed % 2 == 1) {
            bool cuts_power = random_chance(run, 50);
            count_fault(run, cuts_power ? FAULT_POWER : FAULT_KILL);
            server_crash(&run->servers[random_below(run, run->server_count)],
                         cuts_power ? SIM_POWER : SIM_KILL);
        }
    }
}

bool growth_withhold(struct server *server)
{
    struct simulation *run = server->simulation;
    bool is_in_first_majority = server->is_controller && server->id <= run->server_count / 2 + 1;
    if (run->growth == NULL || !server->is_broker || server->id == 1 || is_in_first_majority) {
        return false;
    }
    sim_node_crash(server->node, SIM_POWER);
    server_keep_down(server, sim_now_us(run->sim) + 1000 * random_below(run, JOIN_MAX_MS));
    return true;
}

/* The next step reads the outcome from the metadata. */
static void on_response(struct call *call, const struct client_result *result UNUSED)
{
    ((struct growth *)call->ctx)->in_flight = false;
}

static struct call *create_chosen_topic(struct growth *self)
{
    struct call *call = call_new(self->actor.client, WIRE_CREATE_TOPICS, 7, on_response, self);
    struct create_topics_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    struct create_topics_request_topic *topic = ITEMS_NEW(&call->arena, body->topics, 1);
    *topic = (struct create_topics_request_topic){
        .name = wire_str(CHOSEN_TOPIC), .num_partitions = 1, .replication_factor = 1};
    *ITEMS_NEW(&call->arena, topic->configs, 1) =
        (struct create_topics_request_config){wire_str(MIN_ISR), wire_str("2")};
    return call;
}

/* Asks for all of the first three brokers if the partition has one replica, and else for one. */
static struct call *reassign_chosen_topic(struct growth *self, const struct image_partition *now)
{
    struct call *call =
        call_new(self->actor.client, WIRE_ALTER_PARTITION_REASSIGNMENTS, 0, on_response, self);
    struct alter_partition_reassignments_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    struct alter_partition_reassignments_request_topic *topic =
        ITEMS_NEW(&call->arena, body->topics, 1);
    topic->name = wire_str(CHOSEN_TOPIC);
    struct alter_partition_reassignments_request_partition *entry =
        ITEMS_NEW(&call->arena, topic->partitions, 1);
    ITEMS_NEW(&call->arena, entry->replicas, now->replicas.count == 1 ? REPLICAS : 1);
    for (int32_t i = 0; i < entry->replicas.count; i++) {
        entry->replicas.items[i] = 1 + (now->replicas.ids[0] - 1 + i) % REPLICAS;
    }
    return call;
}

static void step(struct actor *actor)
{
    struct growth *self = CONTAINER_OF(actor, struct growth, actor);
    const struct image_topic *topic = image_topic_by_name(self->before, CHOSEN_TOPIC);
    actor_within(actor, topic != NULL ? THINK_MS : THINK_MS / 10);
    if (self->in_flight || actor->simulation->recovering ||
        (topic != NULL && topic->partitions[0]->adding.count > 0)) {
        return;
    }
    self->in_flight = true;
    call_send(topic == NULL ? create_chosen_topic(self)
                            : reassign_chosen_topic(self, topic->partitions[0]),
              cluster_any(), TIMEOUT_MS, sim_now_us(actor->simulation->sim));
}

/* Returns a topic that lacks its defaults, or NULL. */
static const char *find_unfinished_topic(const struct growth *self)
{
    const struct simulation *run = self->actor.simulation;
    for (int i = 0; i <= run->topic_count; i++) {
        const char *name = i < run->topic_count ? run->topics[i].name : "__consumer_offsets";
        const struct image_topic *topic = image_topic_by_name(self->before, name);
        if (topic == NULL || !is_replicated(topic) || !has_min_isr_of_two(self->before, topic) ||
            topic->partitions[0]->replicas.count != REPLICAS) {
            return name;
        }
    }
    return NULL;
}

static bool finished(struct actor *actor)
{
    const struct growth *self = CONTAINER_OF(actor, struct growth, actor);
    return !self->in_flight && find_unfinished_topic(self) == NULL;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const char *topic = find_unfinished_topic(CONTAINER_OF(actor, struct growth, actor));
    snprintf(out, size, "%s lacks three replicas in sync or a minimum of two",
             topic != NULL ? topic : "no topic");
}

static void growth_free(struct actor *actor)
{
    struct growth *self = CONTAINER_OF(actor, struct growth, actor);
    actor->simulation->growth = NULL;
    actor_fini(actor);
    image_free(self->before);
    mem_free(self);
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = growth_free};

struct actor *growth_operator_new(struct simulation *run)
{
    run->growth = MEM_NEW(struct growth, .before = image_new());
    actor_init(&run->growth->actor, &ops, run, "growth");
    return &run->growth->actor;
}
