/* The operator of "Offline partitions" in common/docs/repair.md. Once the faults have ended and
 * all brokers run, it requests an unclean election for any partition, internal ones included, whose
 * candidates have all lost their log directory. It also accepts the loss of records that a leader
 * cannot load, because their remote log metadata is lost. Every other partition must recover by
 * itself.
 *
 * Limits of the fault model:
 * - If a log directory is unreadable at startup, a new, empty partition whose directory
 *   assignment never reached the controller looks like a lost replica. If that was the last ISR
 *   member, the partition needs an unclean election. The simulated operator requests it, as
 *   after the loss of the last eligible replica's disk. */
#include <stdio.h>

#include "broker/metadata/held_topics.h"
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/healing.h"
#include "tests/sim/checkers/remote_segments.h"
#include "tests/support/replica_access.h"
#include "tests/sim/workloads/tiering.h"
#include "tests/support/image_visitors.h"

enum { TIMEOUT_MS = 3000, THINK_MS = 200, PATIENCE_US = 5000000, UNCLEAN = 1 };

struct operator_workload {
    struct actor actor;
    int64_t unhealthy_us; /* When a broker or a log directory was last seen offline. */
    int in_flight;
};

static void on_elected(struct call *call, const struct client_result *result)
{
    struct operator_workload *self = call->ctx;
    self->in_flight--;
    self->actor.simulation->stats->unclean += result->error == ERR_NONE;
}

static bool has_candidate(const struct image *image, const struct image_partition *partition)
{
    struct image_ids ids = partition->elr.count > 0 ? partition->elr : partition->last_known_elr;
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        if (ids_contain(ids, id) &&
            image_has_directory(image_broker(image, id), &partition->directories[i])) {
            return true;
        }
    }
    return false;
}

/* The loss of a log's only segment and of its leader epochs amounts to that of its directory. */
static bool has_destroyed_logs(const struct simulation *run, struct image_ids ids, int tracked)
{
    for (int32_t i = 0; i < ids.count; i++) {
        const struct server *server = &run->servers[ids.ids[i] - 1];
        if (!faults_has_lost_segment(server, tracked) ||
            (server->disk.damaged_epochs >> tracked & 1) == 0) {
            return false;
        }
    }
    return ids.count > 0;
}

static bool elect_if_stuck(void *ctx, const struct image_topic *topic,
                           const struct image_partition *partition)
{
    struct operator_workload *self = ctx;
    struct simulation *run = self->actor.simulation;
    int tracked = checker_find_log(run->checker, topic->name, partition->partition);
    if (tracked >= 0 && !has_candidate(checker_committed_image(run->checker), partition) &&
        has_destroyed_logs(run, partition->elr, tracked)) {
        run->destroyed_logs |= UINT64_C(1) << tracked;
    }
    /* Without a loss, only a new replica can seem lost; see the README. */
    bool is_explained = tracked < 0 || faults_explain_loss(run, tracked) ||
                        checker_high_watermark(run->checker, tracked) == 0;
    /* Self-healing must replace a lost replica without an operator. But a topic can be undeleted
     * after its held copies were erased, and the controller then asks for this election. */
    bool must_heal = healing_has_lost_replica(run, partition) &&
                     !held_topic_was_undeleted(checker_committed_image(run->checker), &topic->id);
    if (!is_explained || must_heal ||
        has_candidate(checker_committed_image(run->checker), partition)) {
        return true;
    }
    exemption_count(EXEMPT_OPERATOR_ELECTION);
    sim_note(run->sim, "the operator elects a leader of %s-%d", topic->name, partition->partition);
    struct call *call = call_new(self->actor.client, WIRE_ELECT_LEADERS, 2, on_elected, self);
    struct elect_leaders_request *body = call->body;
    body->election_type = UNCLEAN;
    body->timeout_ms = TIMEOUT_MS;
    ALLOC_ITEMS(&call->arena, body->topic_partitions, 1);
    body->topic_partitions.items[0].topic = wire_str(arena_strdup(&call->arena, topic->name));
    ALLOC_ITEMS(&call->arena, body->topic_partitions.items[0].partitions, 1);
    body->topic_partitions.items[0].partitions.items[0] = partition->partition;
    self->in_flight++;
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(run->sim));
    return true;
}

static void accept_loss_if_blocked(void *ctx, struct replica *replica)
{
    struct operator_workload *self = ctx;
    struct simulation *run = self->actor.simulation;
    if (!exempt(EXEMPT_BLOCKED_RESTORE, remote_history_blocks_leader(run, replica))) {
        return;
    }
    sim_note(run->sim, "the operator accepts a loss in %s", replica_topic(replica));
    struct call *call =
        call_new(self->actor.client, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, on_elected, self);
    struct incremental_alter_configs_request *body = call->body;
    struct incremental_alter_configs_request_resource *resource =
        ITEMS_NEW(&call->arena, body->resources, 1);
    resource->resource_type = IMAGE_RESOURCE_TOPIC;
    resource->resource_name = wire_str(arena_strdup(&call->arena, replica_topic(replica)));
    ITEMS_NEW(&call->arena, resource->configs, 1)->name =
        wire_str("unclean.leader.election.enable");
    resource->configs.items->value = wire_str("true");
    self->in_flight++;
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(run->sim));
}

static bool are_all_brokers_online(const struct simulation *run)
{
    for (int i = 0; i < run->broker_count; i++) {
        const struct server *server = &run->servers[i];
        const struct image_broker *broker =
            image_broker(checker_committed_image(run->checker), server->id);
        if (server_is_absent(server)) {
            continue;
        }
        if (!server->ready || server->stopping || broker == NULL || broker->fenced ||
            broker->log_dir_count + server->disk.has_lost_dir < server->broker->dir_count) {
            return false;
        }
    }
    return true;
}

static void step(struct actor *actor)
{
    struct operator_workload *self = CONTAINER_OF(actor, struct operator_workload, actor);
    struct simulation *run = actor->simulation;
    actor_after(actor, THINK_MS);
    if (!run->recovering || !are_all_brokers_online(run)) {
        self->unhealthy_us = sim_now_us(run->sim);
    } else if (self->in_flight == 0 && sim_now_us(run->sim) - self->unhealthy_us >= PATIENCE_US) {
        image_each_leaderless(checker_committed_image(run->checker), elect_if_stuck, self);
        FOR_EACH(server, run->servers, run->broker_count) {
            if (!server_is_absent(server)) {
                replicas_each(server->broker->replicas, accept_loss_if_blocked, self);
            }
        }
    }
}

static bool finished(struct actor *actor)
{
    return CONTAINER_OF(actor, struct operator_workload, actor)->in_flight == 0;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "%d unclean election(s) are pending",
             CONTAINER_OF(actor, struct operator_workload, actor)->in_flight);
}

static void operator_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct operator_workload, actor));
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = operator_free};

struct actor *offline_partitions_new(struct simulation *run)
{
    struct operator_workload *self = mem_zalloc(sizeof *self);
    actor_init(&self->actor, &ops, run, "operator");
    return &self->actor;
}
