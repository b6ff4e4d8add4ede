/* After the last fault, the operator does what the guides advise, but only for excused losses:
 *
 * - It skips a range that no replica can repair ("Skipping a range" in common/docs/repair.md).
 * - It deletes the lost first records of a tiered log, as the broker's warning advises.
 * - It lets a follower with a conflict truncate, and then removes that permission ("A follower has
 *   records that its leader lacks" in common/docs/repair.md).
 * - It aborts a transaction that hangs, because its marker or its coordinator's state was lost.
 *
 * It ignores the responses, and repeats a request while the brokers' state calls for it. */
#include "tests/sim/workloads/loss_operator.h"

#include <stdio.h>
#include <string.h>

#include "broker/log/format/format.h"
#include "broker/log/repair/damage.h"
#include "common/base/mem.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/skip_damage.h"
#include "common/wire/messages/write_txn_markers.h"
#include "tests/sim/checkers/elections.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/lost_records.h"
#include "tests/sim/checkers/replica_state_internal.h"
#include "tests/sim/checkers/tiered_retention.h"
#include "tests/support/image_visitors.h"
#include "tests/support/replica_access.h"

enum { TIMEOUT_MS = 3000, THINK_MS = 200, OPERATION_SET = 0, OPERATION_DELETE = 1 };
/* This is longer than the timeout of any workload's transactions. */
enum { HANGING_US = 15000000 };

static const char unclean_config[] = "unclean.leader.election.enable";

struct open_txn {
    struct replica_key key;
    int64_t first_offset;
    int64_t seen_us;
};

struct loss_operator {
    struct actor actor;
    int in_flight;
    struct uuid *altered; /* The topics whose config the operator has set. */
    size_t altered_count;
    size_t altered_capacity;
    struct open_txn *txns; /* Those seen since the cluster was last unhealthy. */
    size_t txn_count;
    size_t txn_capacity;
    bool has_damage; /* A replica listed damage in the last step. */
};

static void on_response(struct call *call, UNUSED const struct client_result *result)
{
    ((struct loss_operator *)call->ctx)->in_flight--;
}

static void send_to(struct loss_operator *self, struct call *call, struct cluster_target target)
{
    self->in_flight++;
    call_send(call, target, TIMEOUT_MS, sim_now_us(self->actor.simulation->sim));
}

static void skip_damage(void *ctx, struct replica *replica)
{
    struct loss_operator *self = ctx;
    struct simulation *run = self->actor.simulation;
    const struct log *log = replica_log(replica);
    const struct log_damage *range = log != NULL ? log_damage_from(log, 0) : NULL;
    self->has_damage |= range != NULL;
    if (range == NULL || !lost_records_may_skip(run, replica, range)) {
        return;
    }
    sim_note(run->sim, "the operator skips the offsets [%lld, %lld) of %s-%d",
             (long long)range->first_offset, (long long)range->next_offset, replica->topic,
             replica->key.partition);
    /* Beyond a divergence, the range needs no excuse of its own, so the history does not know it.
     */
    char name[LOG_NAME_MAX];
    snprintf(name, sizeof name, "%s-%d", replica->topic, replica->key.partition);
    client_history_lost(run->history, name, range->first_offset, range->next_offset);
    struct call *call = call_new(self->actor.client, WIRE_SKIP_DAMAGE, 0, on_response, self);
    *(struct skip_damage_request *)call->body =
        (struct skip_damage_request){.topic = wire_str(arena_strdup(&call->arena, replica->topic)),
                                     .topic_id = replica->key.topic_id,
                                     .partition = replica->key.partition,
                                     .first_offset = range->first_offset,
                                     .next_offset = range->next_offset,
                                     .accept_unavailable_source = true};
    send_to(self, call, cluster_broker(replica->manager->config.broker_id));
}

static void delete_lost_start(void *ctx, struct replica *replica)
{
    struct loss_operator *self = ctx;
    const struct log *log = replica_log(replica);
    int64_t offset = excused_losses_missing_start(self->actor.simulation, replica->topic,
                                                  replica->key.partition);
    if (replica->role != REPLICA_LEADER || log == NULL || offset <= log_start(log) ||
        offset > log_local_start(log)) {
        return;
    }
    retention_history_release(self->actor.simulation, replica->topic, replica->key.partition,
                              offset);
    struct call *call = call_new(self->actor.client, WIRE_DELETE_RECORDS, 2, on_response, self);
    struct delete_records_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS / 2;
    ITEMS_NEW(&call->arena, body->topics, 1)->name =
        wire_str(arena_strdup(&call->arena, replica->topic));
    *ITEMS_NEW(&call->arena, body->topics.items->partitions, 1) =
        (struct delete_records_request_partition){.partition_index = replica->key.partition,
                                                  .offset = offset};
    send_to(self, call, cluster_broker(replica->leader_id));
}

static bool has_config(const struct simulation *run, const char *topic)
{
    const char *value = image_config_value(checker_committed_image(run->checker),
                                           IMAGE_RESOURCE_TOPIC, topic, unclean_config);
    return value != NULL && strcmp(value, "true") == 0;
}

static void alter_config(struct loss_operator *self, const char *topic, int8_t operation)
{
    sim_note(self->actor.simulation->sim, "the operator %s %s of %s",
             operation == OPERATION_SET ? "sets" : "removes", unclean_config, topic);
    struct call *call =
        call_new(self->actor.client, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, on_response, self);
    struct incremental_alter_configs_request *body = call->body;
    struct incremental_alter_configs_request_resource *resource =
        ITEMS_NEW(&call->arena, body->resources, 1);
    resource->resource_type = IMAGE_RESOURCE_TOPIC;
    resource->resource_name = wire_str(arena_strdup(&call->arena, topic));
    ITEMS_NEW(&call->arena, resource->configs, 1)->name = wire_str(unclean_config);
    resource->configs.items->config_operation = operation;
    resource->configs.items->value = wire_str("true");
    send_to(self, call, cluster_any());
}

static bool has_excused_conflict(const struct simulation *run, const char *topic, int32_t partition)
{
    for (int i = 0; i < run->broker_count; i++) {
        const struct replica *replica = server_find_replica(&run->servers[i], topic, partition);
        if (replica != NULL && replica_statistics(replica).conflict_offset >= 0) {
            return excused_losses_divergence(run, topic, partition) < INT64_MAX ||
                   lost_records_were_late_after(run, &replica->key.topic_id, partition, -1);
        }
    }
    return false;
}

/* The setting would also elect a leader for any offline partition of the topic. */
static bool resolve_conflicts(void *ctx, const struct image_topic *topic)
{
    struct loss_operator *self = ctx;
    struct simulation *run = self->actor.simulation;
    bool is_altered = ARRAY_ANY(id, self->altered, self->altered_count, uuid_equal(id, &topic->id));
    bool has_conflict = false;
    bool is_online = true;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        has_conflict |= has_excused_conflict(run, topic->name, i);
        is_online &= topic->partitions[i]->leader >= 0;
    }
    if (has_conflict && is_online && !has_config(run, topic->name)) {
        exemption_count(EXEMPT_CONFLICTING_FOLLOWER);
        *MEM_PUSH(self->altered, self->altered_count, self->altered_capacity) = topic->id;
        alter_config(self, topic->name, OPERATION_SET);
    } else if (!has_conflict && is_altered && has_config(run, topic->name)) {
        alter_config(self, topic->name, OPERATION_DELETE);
    }
    return true;
}

static bool is_hanging(struct loss_operator *self, const struct replica *leader,
                       int64_t first_offset)
{
    int64_t now_us = sim_now_us(self->actor.simulation->sim);
    FOR_EACH(txn, self->txns, self->txn_count) {
        if (txn->first_offset == first_offset && txn->key.partition == leader->key.partition &&
            uuid_equal(&txn->key.topic_id, &leader->key.topic_id)) {
            return now_us - txn->seen_us >= HANGING_US;
        }
    }
    *MEM_PUSH(self->txns, self->txn_count, self->txn_capacity) =
        (struct open_txn){leader->key, first_offset, now_us};
    return false;
}

static void abort_txn(struct loss_operator *self, const struct replica *leader,
                      const struct log_producer *producer)
{
    sim_note(self->actor.simulation->sim, "the operator aborts the transaction at %lld of %s-%d",
             (long long)producer->txn_first_offset, leader->topic, leader->key.partition);
    struct call *call = call_new(self->actor.client, WIRE_WRITE_TXN_MARKERS, 1, on_response, self);
    struct write_txn_markers_request *body = call->body;
    struct write_txn_markers_request_marker *marker = ITEMS_NEW(&call->arena, body->markers, 1);
    marker->producer_id = producer->id;
    marker->producer_epoch = producer->epoch;
    marker->coordinator_epoch = MAX(producer->coordinator_epoch, 0);
    ITEMS_NEW(&call->arena, marker->topics, 1)->name =
        wire_str(arena_strdup(&call->arena, leader->topic));
    *ITEMS_NEW(&call->arena, marker->topics.items->partition_indexes, 1) = leader->key.partition;
    send_to(self, call, cluster_broker(leader->leader_id));
}

/* Without fsync, a power cut can take a marker from every replica. The losses of the undelete
 * workload's topics are not among the excused ranges, but the controller reports the election. */
static bool may_have_lost_marker(const struct simulation *run, const struct replica *leader)
{
    return excused_losses_affect(run, leader->topic, leader->key.partition) ||
           (run->is_unsynced &&
            election_checker_reported_after(run, &leader->key.topic_id, leader->key.partition, 0));
}

static void abort_hanging_txns(void *ctx, struct replica *replica)
{
    struct loss_operator *self = ctx;
    const struct simulation *run = self->actor.simulation;
    if (replica->role != REPLICA_LEADER || replica_log(replica) == NULL) {
        return;
    }
    size_t count = log_producers(replica->log, NULL);
    AUTO_FREE struct log_producer *producers = mem_zalloc((count + 1) * sizeof *producers);
    count = log_producers(replica->log, producers);
    FOR_EACH(producer, producers, count) {
        if (producer->txn_first_offset >= 0 &&
            (may_have_lost_marker(run, replica) ||
             excused_losses_affect_producer(run, producer->id)) &&
            exempt(EXEMPT_HANGING_TRANSACTION,
                   is_hanging(self, replica, producer->txn_first_offset))) {
            abort_txn(self, replica, producer);
        }
    }
}

static void visit_replicas(struct loss_operator *self,
                           void (*visit)(void *ctx, struct replica *replica))
{
    FOR_EACH(server, self->actor.simulation->servers, self->actor.simulation->broker_count) {
        if (server->ready && !server->stopping) {
            replicas_each(server->broker->replicas, visit, self);
        }
    }
}

static void step(struct actor *actor)
{
    struct loss_operator *self = CONTAINER_OF(actor, struct loss_operator, actor);
    struct simulation *run = actor->simulation;
    actor_after(actor, THINK_MS);
    if (!run->recovering || self->in_flight > 0 || lost_records_await_replicas(run)) {
        return;
    }
    self->has_damage = false;
    visit_replicas(self, skip_damage);
    visit_replicas(self, delete_lost_start);
    image_each_topic(checker_committed_image(run->checker), resolve_conflicts, self);
    /* In an unhealthy cluster, a coordinator may still have to send its markers. */
    struct checker_partition_health health = checker_partition_health(run->checker);
    if (self->has_damage || health.leaderless || health.under_replicated) {
        self->txn_count = 0;
    } else {
        visit_replicas(self, abort_hanging_txns);
    }
}

static bool finished(struct actor *actor)
{
    const struct loss_operator *self = CONTAINER_OF(actor, struct loss_operator, actor);
    const struct simulation *run = actor->simulation;
    FOR_EACH(id, self->altered, self->altered_count) {
        const struct image_topic *topic =
            image_topic_by_id(checker_committed_image(run->checker), id);
        if (topic != NULL && has_config(run, topic->name)) {
            return false;
        }
    }
    return self->in_flight == 0 && !lost_records_await_replicas(run);
}

static void describe(UNUSED struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "a range cannot be skipped, or a conflict or a transaction does not end");
}

static void operator_free(struct actor *actor)
{
    struct loss_operator *self = CONTAINER_OF(actor, struct loss_operator, actor);
    actor_fini(actor);
    mem_free(self->altered);
    mem_free(self->txns);
    mem_free(self);
}

struct actor *loss_operator_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = operator_free};
    struct loss_operator *self = mem_zalloc(sizeof *self);
    actor_init(&self->actor, &ops, run, "loss-operator");
    return &self->actor;
}
