/* The linker passes the calls through this file.
 *
 * Invariants:
 * - A broker in maintenance replaces a leader only in a preferred election, or if no other ISR
 *   member is healthy.
 * - An evacuation moves only the leaders of an evacuated broker, and only to one that is not. No
 *   preferred election undoes it. After the last fault, it hands off every leader that can move.
 * - An I/O error takes a log directory offline, and never marks a replica as corrupt. A
 *   recovering leader waits its whole timeout, not counting the time before a majority of the
 *   voters has started. A heartbeat response waits for the commit, and every revocation has a
 *   deadline. */
#include "tests/sim/checkers/decisions.h"

#include "broker/controller/controller_internal.h"
#include "broker/coordinator/group/modern/modern_group.h"
#include "broker/metadata/stored_tables.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/replica/leader/follower_tracking.h"
#include "broker/replica/partition/leader_recovery.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"

__typeof__(replica_classify_failure) __real_replica_classify_failure,
    __wrap_replica_classify_failure;
__typeof__(replicas_send) __real_replicas_send, __wrap_replicas_send;
__typeof__(replica_begin_leading) __real_replica_begin_leading, __wrap_replica_begin_leading;
__typeof__(modern_heartbeat_respond) __real_modern_heartbeat_respond,
    __wrap_modern_heartbeat_respond;

static struct simulation *observed;
/* When a majority of the voters had first run beside a server's process, by that server's clock. */
static struct first_majority {
    int incarnation;
    unsigned seen_servers;
    int64_t time_ms;
} majorities[SERVERS_MAX];
/* When a full leader's last query for free space times out, by the leader and the follower. */
static int64_t space_query_deadlines_us[SERVERS_MAX][SERVERS_MAX];

void decisions_observe(struct simulation *run)
{
    observed = run;
    memset(space_query_deadlines_us, 0, sizeof space_query_deadlines_us);
    FOR_EACH_MUTABLE(majority, majorities, SERVERS_MAX) {
        majority->incarnation = -1;
    }
}

static void watch_majority(const struct server *server)
{
    struct first_majority *majority = &majorities[server->id - 1];
    if (majority->incarnation != server->incarnation) {
        *majority = (struct first_majority){server->incarnation, 0, INT64_MAX};
    }
    if (majority->time_ms < INT64_MAX || server->broker == NULL || server->broker->quorum == NULL) {
        return;
    }
    int margin = 0;
    FOR_EACH(other, server->simulation->servers, server->simulation->server_count) {
        if (other->broker != NULL || other->substitute != NULL) {
            majority->seen_servers |= 1U << other->id;
        }
        if (quorum_is_voter(server->broker->quorum, other->id)) {
            margin += (majority->seen_servers & (1U << other->id)) != 0 ? 1 : -1;
        }
    }
    if (margin > 0) {
        majority->time_ms = env_now_ms(server->broker->env);
    }
}

void decisions_step(const struct simulation *run)
{
    FOR_EACH(server, run->servers, run->broker_count) {
        watch_majority(server);
    }
}

int64_t decisions_waited_ms(const struct leader_recovery *recovery,
                            const struct recovery_peer *peer)
{
    const struct replica_manager *manager = recovery->replica->manager;
    const struct image_broker *broker = replicas_broker(manager, peer->id);
    int64_t since_ms = recovery->started_ms;
    if (peer->absent_since_ms >= 0 && broker != NULL && broker->epoch == peer->absent_epoch) {
        int64_t absent_ms =
            MAX(peer->absent_since_ms, majorities[manager->config.broker_id - 1].time_ms);
        since_ms = MIN(since_ms, absent_ms);
    }
    return env_now_ms(manager->env) - since_ms;
}

/* A replica that is taken for corrupt is reported as lost, and replaced. */
enum replica_failure __wrap_replica_classify_failure(const struct replica *replica, enum err error)
{
    enum replica_failure failure = __real_replica_classify_failure(replica, error);
    if (observed != NULL && error == ERR_IO && failure != FAILURE_DIRECTORY) {
        report_violation(
            &observed->status,
            "broker %d gives up %s-%d after an I/O error, but keeps its directory online",
            replica->manager->config.broker_id, replica->topic, replica->key.partition);
    }
    return failure;
}

static bool is_evacuated(const struct partition_change *change, int32_t id)
{
    int64_t state = stored_table_number(change->controller->image, STORED_EVACUATIONS,
                                        stored_key_of_broker(id).text);
    return state == EVACUATION_MAINTENANCE || state == EVACUATION_LEADERS_ONLY;
}

static bool is_marked(const struct partition_change *change, int32_t id)
{
    return is_evacuated(change, id) ||
           stored_table_has(change->controller->image, STORED_MAINTENANCE,
                            stored_key_of_broker(id).text);
}

/* Returns true if the controller knows of nothing that keeps an ISR member from taking over. */
static bool could_take_over(const struct partition_change *change, int32_t id)
{
    const struct image_partition *before = change->partition;
    return id != before->leader && ids_contain(before->isr, id) &&
           !ids_contain(before->removing, id) && !is_marked(change, id) &&
           election_has_directory(change, id) &&
           session_replica_faults(change->controller, before, id, NO_BROKER) == 0 &&
           !ARRAY_ANY(from, before->replicas.ids, before->replicas.count,
                      (session_replica_faults(change->controller, before, *from, id) &
                       FAULT_BROKEN_LINK) != 0);
}

void __wrap_replicas_send(struct replica_manager *manager, struct rpc_call *call)
{
    __real_replicas_send(manager, call);
    if (simulation_observes(observed) && call == &manager->handoff.call) {
        space_query_deadlines_us[manager->config.broker_id - 1][call->broker_id - 1] =
            sim_now_us(observed->sim) + (int64_t)call->timeout_ms * 1000;
    }
}

/* A leader with a full disk offers its possible successors. It must first ask each better follower
 * for its free space, unless that follower lacks records or has a fault. */
static bool is_rejected_by_full_leader(const struct partition_change *change, int32_t id)
{
    const struct image_partition *before = change->partition;
    if (!change->is_from_leader || change->successor == NO_BROKER) {
        return false;
    }
    const struct replica *leader = server_find_replica(&observed->servers[before->leader - 1],
                                                       change->topic->name, before->partition);
    if (leader == NULL || leader->role != REPLICA_LEADER || !leader->needs_handoff ||
        ids_contain((struct image_ids){leader->isr.proposed, leader->isr.successor_count}, id)) {
        return false;
    }
    const struct follower *follower = followers_find(leader, id);
    return sim_now_us(observed->sim) < space_query_deadlines_us[before->leader - 1][id - 1] ||
           follower == NULL || follower->end < log_end(leader->log) ||
           !follower_is_eligible(leader, follower);
}

/* A handover that only an evacuation has asked for must serve that evacuation. Nor may a preferred
 * election undo one. */
static void check_evacuation(const struct partition_change *change,
                             const struct image_partition *after)
{
    const struct image_partition *before = change->partition;
    if (after->leader == before->leader || !ids_contain(after->isr, before->leader) ||
        !election_has_directory(change, before->leader)) {
        return;
    }
    bool is_wrong = change->outcome == HANDOVER_READY && before->handover == HANDOVER_EVACUATION
                        ? !is_evacuated(change, before->leader) || is_marked(change, after->leader)
                        : change->election == ELECT_PREFERRED &&
                              is_evacuated(change, after->leader) &&
                              election_rank(change->controller, before, before->isr,
                                            before->leader) < LEADER_EVACUATED;
    if (is_wrong) {
        report_violation(&observed->status,
                         "evacuation: %s-%d moves from broker %d to %d, against their marks: %s",
                         change->topic->name, after->partition, before->leader, after->leader,
                         change->reason);
    }
}

/* Only a preferred election, which an operator can request, names its winner. */
void decisions_check_election(const struct partition_change *change,
                              const struct image_partition *after)
{
    if (simulation_observes(observed)) {
        check_evacuation(change, after);
    }
    if (!simulation_observes(observed) || after->leader == NO_BROKER ||
        after->leader == change->partition->leader || !is_marked(change, after->leader) ||
        (change->election == ELECT_PREFERRED && after->leader == after->replicas.ids[0])) {
        return;
    }
    FOR_EACH(id, after->isr.ids, after->isr.count) {
        if (could_take_over(change, *id) && !is_rejected_by_full_leader(change, *id)) {
            report_violation(
                &observed->status,
                "broker %d is in maintenance, but is elected for %s-%d instead of broker %d",
                after->leader, change->topic->name, after->partition, *id);
        }
    }
}

static bool lacks_proof_and_consent(const struct replica *leader)
{
    const struct image_partition *partition = replica_metadata(leader);
    return partition->recovery == IMAGE_RECOVERING &&
           partition->clean_since_epoch != partition->leader_epoch &&
           !leader->settings->log.unclean_election;
}

/* A recovery that still exists has not heard from every replica. */
void __wrap_replica_begin_leading(struct replica *replica)
{
    const struct leader_recovery *recovery = replica->recovery;
    const struct replica_manager *manager = replica->manager;
    bool gives_up =
        simulation_observes(observed) && recovery != NULL && replica->role == REPLICA_COMPARING;
    for (int32_t i = 0; gives_up && i < recovery->peer_count; i++) {
        const struct recovery_peer *peer = &recovery->peers[i];
        int64_t waited_ms = decisions_waited_ms(recovery, peer);
        if (peer->state == PEER_UNKNOWN && replicas_broker(manager, peer->id) != NULL &&
            ids_contain(replica_metadata(replica)->replicas, peer->id) &&
            (waited_ms < manager->config.replication.leader_recovery_timeout_ms ||
             lacks_proof_and_consent(replica))) {
            report_violation(
                &observed->status,
                "broker %d leads %s-%d after waiting only %lld ms for the log of broker %d",
                manager->config.broker_id, replica->topic, replica->key.partition,
                (long long)waited_ms, peer->id);
        }
    }
    __real_replica_begin_leading(replica);
}

void __wrap_modern_heartbeat_respond(const struct modern_heartbeat *h, enum kafka_error error)
{
    if (observed == NULL || error != KAFKA_NONE || h->shard == NULL || h->member_epoch < 0) {
        __real_modern_heartbeat_respond(h, error);
        return;
    }
    if (h->member->current.revoking.count > 0 && h->member->rebalance.shard == NULL) {
        report_violation(&observed->status, "a group member has no deadline for its revocation");
    }
    const struct coordinator_shard *shard = &h->shard->base;
    bool is_uncommitted = replica_check(shard->replica, -1, true) == KAFKA_NONE &&
                          shard->replica->high_watermark < log_assigned_end(shard->replica->log);
    int64_t wait_count = shard->coordinator->wait_count;
    __real_modern_heartbeat_respond(h, error);
    if (is_uncommitted && shard->coordinator->wait_count == wait_count) {
        report_violation(
            &observed->status,
            "a group member gets a heartbeat response before the group's records are committed");
    }
}
