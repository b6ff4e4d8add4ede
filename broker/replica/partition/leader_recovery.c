/* Leader recovery: a broker that is elected straight after a restart compares its log with the
 * other replicas, and copies the records that it lacks, before it leads.
 *
 * No local file proves that a log is complete. A directory that was restored from a copy looks like
 * one after a power cut, and crash recovery cannot tell a damaged tail from a torn write. KIP-966
 * compares logs in the controller; doing it in the leader also works under Apache Kafka's
 * controller.
 *
 * Happy path: the metadata names this broker as leader and only ISR member -> it rejects clients
 * and followers, so no log changes -> each other replica reports its position
 * (log_position_query.c) -> the leader fetches from the best one, like a follower -> it begins its
 * epoch. A replica that has been in an ISR with others since its log was opened needs no recovery.
 *
 * Failure modes:
 * - A replica does not answer. The leader waits until an operator accepts the loss, unless it has
 *   evidence that it needs none of that replica's records; see needs_answer(). With such evidence
 *   it begins its epoch after leader.recovery.timeout.ms, but until it appends a record it keeps
 *   asking, and pauses again to copy. After that, the late replica keeps its committed records and
 *   reports them (follower.c).
 * - The source fails during the copy. The leader asks again, and waits without a timeout if it has
 *   learned that committed records are missing.
 * - The source is damaged. The leader waits until the range is repaired or skipped, because the
 *   source would otherwise have to truncate the intact records after it.
 * - The logs have diverged. See should_copy_from().
 * - An unclean election accepts the loss of records, so its leader waits for no stopped broker.
 *   It does load missing records from the object store (restore.c). A replica may return during
 *   that load, so the leader afterwards compares its log with the replicas that are running.
 *
 * tests/scenarios/replica/leader-recovery.txt shows the happy path.
 *
 * Known limits:
 * - The evidence for giving up on a silent replica misleads if the replica that answers is an
 *   old copy too, or if the copy was made while the silent broker was fenced and that broker has
 *   not restarted since. It also does for an undeleted topic. While eligible leader replicas are
 *   off, any replica's answer counts, and so does a copy of a cleanly stopped broker.
 * - A replica that returns too late misses its conflict if the logs diverge at or below the
 *   leader's log start offset.
 * - It can also miss a divergence among records that a Kafka broker has compacted away. For
 *   that, a Kafka broker must also have made the leader's copy, or the leader must have lost its
 *   leader-epoch-checkpoint. */
#include "broker/replica/partition/leader_recovery.h"

#include "broker/env/history_event.h"
#include "broker/metadata/release_level.h"
#include "broker/replica/follower/compaction_copy.h"
#include "broker/replica/follower/fetcher.h"
#include "broker/replica/leader/isr.h"
#include "broker/replica/partition/log_position_query.h"
#include "broker/replica/state/new_partition.h"

enum { CHECK_WAITING_MS = 50, CHECK_LEADING_MS = 500, COPY_STALL_MS = 5000 };
enum { REPORT_DELAY_MS = 2000, REPORT_INTERVAL_MS = 10000 };
/* A replica that is recovering its log will answer, so it gets this many timeouts. */
enum { OPENING_TIMEOUTS = 30 };

static const struct image_partition *partition_of(const struct replica *replica)
{
    const struct image_partition *partition = replica_metadata(replica);
    ASSERT(partition != NULL);
    return partition;
}

static int64_t timeout_ms(const struct replica *replica)
{
    return replica->manager->config.replication.leader_recovery_timeout_ms;
}

static bool was_elected_uncleanly(const struct replica *replica)
{
    const struct image_partition *partition = partition_of(replica);
    return partition->recovery == IMAGE_RECOVERING &&
           partition->clean_since_epoch == partition->leader_epoch;
}

static bool accepts_loss(const struct replica *replica)
{
    return replica->settings->log.unclean_election || was_elected_uncleanly(replica);
}

static bool is_unfenced(const struct replica *replica, int32_t id)
{
    const struct image_broker *broker = replicas_broker(replica->manager, id);
    return broker != NULL && !broker->fenced;
}

struct recovery_peer *leader_recovery_peer(const struct replica *replica, int32_t id)
{
    struct leader_recovery *recovery = replica->recovery;
    return recovery == NULL
               ? NULL
               : ARRAY_FIND(peer, recovery->peers, recovery->peer_count, peer->id == id);
}

static bool is_ahead(const struct log_position *a, int32_t last_epoch, int64_t end_offset)
{
    /* A log without records has no last epoch, but retention may have left it a high end offset. */
    bool by_epoch = a->last_epoch != last_epoch && a->last_epoch >= 0 && last_epoch >= 0;
    return by_epoch ? a->last_epoch > last_epoch : a->end_offset > end_offset;
}

static bool is_ahead_of_leader(const struct replica *replica, const struct recovery_peer *peer)
{
    return peer->state == PEER_KNOWN &&
           is_ahead(&peer->position, log_position_last_epoch(replica->log), log_end(replica->log));
}

/* Returns the offset from which the two logs differ. It is an upper bound if they have no epoch in
 * common at that point (KIP-279). */
static int64_t divergence_offset(const struct log *log, const struct log_position *position)
{
    int32_t epoch = -1;
    int64_t end = -1;
    log_end_of_epoch(log, position->shared_epoch, &epoch, &end);
    if (end < 0) {
        return log_end(log);
    }
    return position->shared_end_offset < end ? position->shared_end_offset : end;
}

/* Returns true if the leader should fetch from `peer`. Extending the leader's log is always safe.
 * Replacing its tail needs evidence, because a newer epoch does not prove that records were
 * committed (figure 8 of the Raft paper):
 *
 *     offset   0    1
 *     leader  a@0  b@0    (record@epoch)
 *     peer    a@0  x@1
 *
 * The peer may have appended x in epoch 1 and crashed. This broker may then have led epoch 2, and
 * committed b without appending anything. Copying x would erase the acknowledged b. The leader
 * gives b up only if its own high watermark does not cover b, and if the peer's high watermark
 * covers x, the peer is an eligible leader replica, or the controller doubts the leader's log. */
static bool should_copy_from(const struct replica *replica, const struct recovery_peer *peer)
{
    if (!is_ahead_of_leader(replica, peer)) {
        return false;
    }
    int64_t divergence = divergence_offset(replica->log, &peer->position);
    if (divergence >= log_end(replica->log)) {
        return peer->position.end_offset > log_end(replica->log);
    }
    const struct image_partition *partition = partition_of(replica);
    bool has_evidence = peer->position.high_watermark > divergence ||
                        ids_contain(partition->elr, peer->id) ||
                        partition->recovery == IMAGE_RECOVERING;
    return has_evidence && replica->high_watermark <= divergence;
}

/* Returns the replica to copy from, or NULL. Eligible leader replicas come first. */
static struct recovery_peer *choose_source(const struct leader_recovery *recovery)
{
    struct image_ids elr = partition_of(recovery->replica)->elr;
    struct recovery_peer *best = NULL;
    FOR_EACH_MUTABLE(peer, recovery->peers, recovery->peer_count) {
        if (!should_copy_from(recovery->replica, peer)) {
            continue;
        }
        int rank = best == NULL ? 1 : ids_contain(elr, peer->id) - ids_contain(elr, best->id);
        if (rank > 0 || (rank == 0 && is_ahead(&peer->position, best->position.last_epoch,
                                               best->position.end_offset))) {
            best = peer;
        }
    }
    return best;
}

static void begin_copy(struct leader_recovery *recovery, struct recovery_peer *source, int64_t now)
{
    struct replica *replica = recovery->replica;
    ASSERT(replica->role == REPLICA_COMPARING);
    bool lacks_committed = source->position.high_watermark > log_end(replica->log);
    replica_log_line(replica, lacks_committed ? LOGGER_WARN : LOGGER_INFO,
                     "%s-%d: the log ends at offset %lld (epoch %d), but on broker %d at offset "
                     "%lld (epoch %d); copying the missing records before leading",
                     replica->topic, replica->key.partition, (long long)log_end(replica->log),
                     log_position_last_epoch(replica->log), source->id,
                     (long long)source->position.end_offset, source->position.last_epoch);
    for (int32_t i = 0; i < recovery->peer_count; i++) {
        recovery->peers[i].query = 0; /* An answer would refer to the log before the copy. */
    }
    recovery->committed_end = MAX(source->position.high_watermark, recovery->committed_end);
    recovery->source = source;
    recovery->is_source_changed = false;
    recovery->divergence = divergence_offset(replica->log, &source->position);
    recovery->copied_end = log_end(replica->log);
    recovery->copied_ms = now;
    /* This removes no record, but drops the epochs in which this broker led without appending. The
     * source does not know them, and would answer a fetch that names one with an error or a
     * divergence. */
    log_truncate(replica->log, log_assigned_end(replica->log));
    replica_change_role(replica, ROLE_COPY);
}

static bool lacks_committed_records(const struct leader_recovery *recovery)
{
    const struct replica *replica = recovery->replica;
    return log_end(replica->log) < recovery->committed_end && !accepts_loss(replica);
}

static bool awaits_repair(const struct leader_recovery *recovery)
{
    const struct replica *replica = recovery->replica;
    return log_end(replica->log) < recovery->damage_end && !accepts_loss(replica);
}

/* Ends the copy once it is complete or has stalled. The replicas that are still ahead are then
 * asked again, because their answers referred to the leader's earlier log. */
static void check_copy(struct leader_recovery *recovery, int64_t now)
{
    struct replica *replica = recovery->replica;
    struct recovery_peer *source = recovery->source;
    if (log_end(replica->log) != recovery->copied_end || log_dir_full(replica->dir)) {
        recovery->copied_end = log_end(replica->log);
        recovery->copied_ms = now;
        recovery->deadline_ms = now + timeout_ms(replica);
    }
    bool complete = !is_ahead_of_leader(replica, source);
    bool stalled = recovery->is_source_changed || now - recovery->copied_ms >= COPY_STALL_MS;
    if ((!complete && !stalled) || log_assigned_end(replica->log) != replica_local_end(replica)) {
        return;
    }
    /* A silent source is asked again, like any late replica, because the link may recover. */
    bool responds =
        is_unfenced(replica, source->id) &&
        fetchers_activity(replica->manager, source->id).responded_ms > now - COPY_STALL_MS / 2;
    recovery->source = NULL;
    replica_change_role(replica, ROLE_COMPARE);
    replica_mark_changed(replica); /* Any conflict with the source has ended. */
    bool gives_up = !complete && now >= recovery->deadline_ms && responds &&
                    !lacks_committed_records(recovery) && !awaits_repair(recovery);
    if (awaits_repair(recovery)) {
        recovery->deadline_ms = now + COPY_STALL_MS + timeout_ms(replica);
    }
    recovery->damage_end = 0;
    if (gives_up) {
        replica_log_line(replica, LOGGER_WARN,
                         "%s-%d: cannot copy offsets %lld to %lld from broker %d; they are not "
                         "known to be committed, so this broker leads without them",
                         replica->topic, replica->key.partition, (long long)log_end(replica->log),
                         (long long)source->position.end_offset - 1, source->id);
        source->position = (struct log_position){.last_epoch = -1};
    }
    for (int32_t i = 0; i < recovery->peer_count; i++) {
        if (is_ahead_of_leader(replica, &recovery->peers[i])) {
            recovery->peers[i].state = PEER_UNKNOWN;
        }
    }
}

/* Returns true if the replica's log could still turn out to be needed. */
static bool is_unanswered(const struct replica *replica, const struct recovery_peer *peer)
{
    return peer->state != PEER_KNOWN && replicas_broker(replica->manager, peer->id) != NULL &&
           ids_contain((struct image_ids){replica->replica_ids, replica->replica_count}, peer->id);
}

static bool runs_kafka(const struct replica *replica, int32_t id)
{
    const struct image_broker *broker = replicas_broker(replica->manager, id);
    return broker != NULL && release_level_is_kafka(broker->features, broker->feature_count);
}

/* Returns true if the replica's log can show that the leader's is complete. The members of the ELR
 * have every committed record. With min.insync.replicas=1, the election itself clears the ELR, so
 * the one before it counts. If the feature is off, nothing tells the replicas apart.
 *
 * A replica is no witness if it left the ISR while the others could still commit records. That can
 * happen to the first of three brokers that are killed within a moment, if the controllers keep
 * running. */
static bool is_witness(const struct replica *replica, int32_t id)
{
    const struct image_partition *partition = partition_of(replica);
    int32_t index = FIND_INDEX(i, partition->replicas.count, partition->replicas.ids[i] == id);
    bool was_eligible = index >= 0 && index < UINT16_WIDTH && (replica->former_elr >> index & 1);
    return !runs_kafka(replica, id) &&
           (was_eligible || ids_contain(partition->elr, id) ||
            image_feature_level(replica->manager->image, "eligible.leader.replicas.version") == 0);
}

/* Returns true if the leader must wait for this replica without a timeout. If the leader has
 * offsets 0 to 4 and a stopped replica has 0 to 9, leading would assign the committed offsets 5 to
 * 9 again.
 *
 * The controller sets RECOVERING when it elects a replica that is in neither the ISR nor the ELR,
 * such as a last known leader that has lost files or unsynced writes (KIP-966). That leader needs
 * every answer. Any other one is complete unless its disk is an old copy, which the controller
 * cannot tell from a power cut. It needs the answer of one witness, so two of three replicas
 * suffice after a power cut. If there is no witness, it needs every answer too. It never needs a
 * broker that its disk is known to have outlived, or one that shows its log to no leader. */
static bool needs_answer(const struct leader_recovery *recovery, const struct recovery_peer *peer)
{
    const struct replica *replica = recovery->replica;
    const struct replicas_config *config = &replica->manager->config;
    if (!is_unanswered(replica, peer) || peer->state == PEER_OFFLINE || accepts_loss(replica)) {
        return false;
    }
    if (partition_of(replica)->recovery == IMAGE_RECOVERING) {
        return true;
    }
    bool has_witness = false;
    FOR_EACH(other, recovery->peers, recovery->peer_count) {
        if (other->state == PEER_KNOWN && is_witness(replica, other->id)) {
            return false;
        }
        has_witness = has_witness || is_witness(replica, other->id);
    }
    return (!has_witness || is_witness(replica, peer->id)) && !runs_kafka(replica, peer->id) &&
           !config->dir_covers_broker(config->ctx, replica->dir, peer->id);
}

static bool is_awaited(const struct leader_recovery *recovery, const struct recovery_peer *peer,
                       int64_t now)
{
    const struct replica *replica = recovery->replica;
    bool unfenced = is_unfenced(replica, peer->id);
    if (!is_unanswered(replica, peer) || (was_elected_uncleanly(replica) && !unfenced)) {
        return false;
    }
    if (needs_answer(recovery, peer)) {
        return true;
    }
    if (peer->state == PEER_OPENING && unfenced &&
        now < recovery->started_ms + OPENING_TIMEOUTS * timeout_ms(replica)) {
        return true;
    }
    /* The time for which the quorum has already waited for the peer counts towards the timeout
     * (new_peer). That does not apply if the peer has registered again since, because it is then
     * running. */
    bool is_absent = peer->absent_since_ms >= 0 &&
                     replicas_broker(replica->manager, peer->id)->epoch == peer->absent_epoch;
    return peer->state != PEER_OFFLINE && now < recovery->deadline_ms &&
           !(is_absent && now >= peer->absent_since_ms + timeout_ms(replica));
}

/* Returns the first replica that has not answered and, if `awaited`, is worth waiting for. */
static const struct recovery_peer *find_unanswered(const struct leader_recovery *recovery,
                                                   bool awaited, int64_t now)
{
    return ARRAY_FIND(peer, recovery->peers, recovery->peer_count,
                      awaited ? is_awaited(recovery, peer, now)
                              : is_unanswered(recovery->replica, peer));
}

/* Returns the first replica that needs_answer(), among the stopped ones if `is_stopped`, or -1. */
static int32_t find_needed_broker(const struct replica *replica, bool is_stopped)
{
    const struct leader_recovery *recovery = replica->recovery;
    if (recovery == NULL || replica->role == REPLICA_LEADER || replica_metadata(replica) == NULL) {
        return -1;
    }
    const struct recovery_peer *needed =
        ARRAY_FIND(peer, recovery->peers, recovery->peer_count,
                   needs_answer(recovery, peer) && !(is_stopped && is_unfenced(replica, peer->id)));
    return needed != NULL ? needed->id : -1;
}

int32_t replica_awaited_broker(const struct replica *replica)
{
    return find_needed_broker(replica, false);
}

bool replica_awaits_stopped_broker(const struct replica *replica)
{
    return find_needed_broker(replica, true) >= 0;
}

bool replica_is_in_doubt(const struct replica *replica)
{
    const struct image_partition *partition = replica_metadata(replica);
    int32_t own_id = replica->manager->config.broker_id;
    return !replica->log_confirmed && replica->role != REPLICA_LEADER && partition != NULL &&
           partition->replicas.count > 1 &&
           (ids_contain(partition->isr, own_id) || ids_contain(partition->elr, own_id));
}

/* Logs why a partition is still unavailable. The rate is limited for the whole broker. */
static void report_delay(const struct leader_recovery *recovery, int32_t peer_id, int64_t now)
{
    const struct replica *replica = recovery->replica;
    if (now - recovery->started_ms < REPORT_DELAY_MS ||
        !logger_limit_is_first(&replica->manager->recoveries.report, now, REPORT_INTERVAL_MS)) {
        return;
    }
    if (awaits_repair(recovery)) {
        replica_log_line(
            replica, LOGGER_WARN,
            "%s-%d is unavailable because its leader must copy the offsets from %lld on, and "
            "broker %d has a damaged range there; see \"barnabas partition list --damage\"",
            replica->topic, replica->key.partition, (long long)log_end(replica->log), peer_id);
    } else if (lacks_committed_records(recovery)) {
        replica_log_line(
            replica, LOGGER_WARN,
            "%s-%d is unavailable until its leader has copied the committed offsets "
            "%lld to %lld from broker %d; keep that broker running, or set the topic's "
            "unclean.leader.election.enable=true to accept their loss",
            replica->topic, replica->key.partition, (long long)log_end(replica->log),
            (long long)recovery->committed_end - 1, peer_id);
    } else if (replica_awaited_broker(replica) >= 0) {
        replica_log_line(replica, LOGGER_WARN,
                         "%s-%d is unavailable while its leader, which may have lost records, "
                         "waits for the log of broker %d; start that broker, or set the topic's "
                         "unclean.leader.election.enable=true to accept the loss of its records",
                         replica->topic, replica->key.partition, replica_awaited_broker(replica));
    } else {
        replica_log_line(replica, LOGGER_WARN,
                         "%s-%d is unavailable while its restarted leader waits for the log of "
                         "broker %d; start that broker, or wait for leader.recovery.timeout.ms",
                         replica->topic, replica->key.partition, peer_id);
    }
}

static bool has_appended(const struct replica *replica)
{
    return replica->role == REPLICA_LEADER && log_assigned_end(replica->log) > replica->epoch_start;
}

static void finish(struct replica *replica)
{
    leader_recovery_end(replica);
    replica->log_confirmed = true;
    if (replica->role != REPLICA_LEADER) {
        replica_begin_leading(replica);
    }
}

/* Handles a replica that answers after the timeout
 * (tests/scenarios/replica/leader-recovery-late-replica.txt). The leader gives up its role to copy,
 * which discards any pending ISR change. That change may still be committed, so the leader first
 * waits for its outcome. */
static void check_leading(struct leader_recovery *recovery, int64_t now)
{
    struct replica *replica = recovery->replica;
    struct recovery_peer *source = has_appended(replica) ? NULL : choose_source(recovery);
    if (source != NULL && replica->isr.change == ISR_STEADY && !replica_is_paused(replica)) {
        recovery->started_ms = now;
        recovery->deadline_ms = now + timeout_ms(replica);
        ASSERT(log_assigned_end(replica->log) == replica->epoch_start);
        replica_change_role(replica, ROLE_PAUSE);
        begin_copy(recovery, source, now);
    } else if (source == NULL &&
               (has_appended(replica) || find_unanswered(recovery, false, now) == NULL)) {
        finish(replica);
    }
}

/* Adds a loss to the cluster's history if the leader begins without records that it knows to be
 * committed. The replica that has them would report the loss when it truncates, but it may never
 * return. */
static void record_accepted_loss(const struct leader_recovery *recovery)
{
    const struct replica *replica = recovery->replica;
    struct history_event event = {.kind = HISTORY_RECORDS_LOST,
                                  .object_type = HISTORY_OBJECT_TOPIC,
                                  .name = replica->topic,
                                  .partition = &replica->key.partition,
                                  .count = recovery->committed_end - log_end(replica->log)};
    if (event.count > 0) {
        history_record(replica->manager->env, &event,
                       "broker %d leads %s-%d without the committed offsets %lld to %lld, because "
                       "unclean.leader.election.enable is true",
                       replica->manager->config.broker_id, replica->topic, replica->key.partition,
                       (long long)log_end(replica->log), (long long)recovery->committed_end - 1);
    }
}

static void check_waiting(struct leader_recovery *recovery, int64_t now)
{
    struct replica *replica = recovery->replica;
    const struct recovery_peer *awaited = find_unanswered(recovery, true, now);
    const struct recovery_peer *unanswered = find_unanswered(recovery, false, now);
    struct recovery_peer *source = choose_source(recovery);
    if (log_end(replica->log) != log_assigned_end(replica->log)) {
        return; /* The last records that this broker fetched as a follower are being written. */
    }
    if (awaited != NULL) {
        report_delay(recovery, awaited->id, now);
    } else if (source != NULL) {
        begin_copy(recovery, source, now);
    } else if (unanswered == NULL || was_elected_uncleanly(replica)) {
        finish(replica);
    } else if (lacks_committed_records(recovery)) {
        report_delay(recovery, unanswered->id, now);
    } else {
        bool first = logger_limit_is_first(&replica->manager->recoveries.timeout_warning, now,
                                           REPORT_INTERVAL_MS);
        replica_log_line(replica, first ? LOGGER_WARN : LOGGER_INFO,
                         "%s-%d: leading from offset %lld without a comparison with the log of "
                         "broker %d, which is unavailable",
                         replica->topic, replica->key.partition, (long long)log_end(replica->log),
                         unanswered->id);
        record_accepted_loss(recovery);
        replica_begin_leading(replica);
    }
}

static void check_recovery(struct leader_recovery *recovery, int64_t now)
{
    if (recovery->replica->role == REPLICA_COPYING) {
        report_delay(recovery, recovery->source->id, now);
        check_copy(recovery, now);
    }
    if (recovery->replica->role == REPLICA_LEADER) {
        check_leading(recovery, now);
    } else if (recovery->replica->role == REPLICA_COMPARING) {
        check_waiting(recovery, now);
    }
}

static void on_timer(struct env_timer *timer)
{
    struct replica_manager *manager = CONTAINER_OF(timer, struct replica_manager, recoveries.timer);
    int64_t now = env_now_ms(manager->env);
    bool any_waiting = false;
    LIST_FOREACH_ENTRY(recovery, &manager->recoveries.active, struct leader_recovery, node) {
        const struct replica *replica = recovery->replica;
        check_recovery(recovery, now); /* This may free the recovery. */
        any_waiting = any_waiting || replica->role != REPLICA_LEADER;
    }
    if (!list_empty(&manager->recoveries.active)) {
        FOR_EACH_BROKER(broker, manager->image) {
            if (!broker->fenced && broker->id != manager->config.broker_id) {
                log_position_query_send(manager, broker->id);
            }
        }
        env_timer_after(manager->env, timer, any_waiting ? CHECK_WAITING_MS : CHECK_LEADING_MS);
    }
}

void leader_recoveries_wake(struct replica_manager *manager)
{
    env_timer_after(manager->env, &manager->recoveries.timer, 0);
}

bool leader_recovery_needs(const struct replica *replica, int32_t follower_id)
{
    const struct recovery_peer *peer = leader_recovery_peer(replica, follower_id);
    return peer != NULL && !has_appended(replica) &&
           (peer->state != PEER_KNOWN || should_copy_from(replica, peer));
}

void leader_recovery_on_log_loaded(struct replica *replica)
{
    struct leader_recovery *recovery = replica->recovery;
    if (recovery == NULL) {
        return;
    }
    FOR_EACH_MUTABLE(peer, recovery->peers, recovery->peer_count) {
        peer->query = 0;
        if (is_ahead_of_leader(replica, peer)) {
            peer->state = PEER_UNKNOWN;
            recovery->deadline_ms = env_now_ms(replica->manager->env) + timeout_ms(replica);
        }
    }
}

static void remember_elr(struct replica *replica, const struct image_partition *partition)
{
    if (partition->leader == replica->manager->config.broker_id) {
        return;
    }
    replica->former_elr = 0;
    for (int32_t i = 0; i < MIN(partition->replicas.count, UINT16_WIDTH); i++) {
        if (partition->leader < 0 && ids_contain(partition->elr, partition->replicas.ids[i])) {
            replica->former_elr |= (uint16_t)(1U << i);
        }
    }
}

void leader_recovery_on_metadata(struct replica *replica, const struct image_partition *partition)
{
    remember_elr(replica, partition);
    /* A restart removes a broker from every ISR that has other members, and ends its leader epochs.
     * A replica that shares an ISR has therefore caught up with a leader since its broker started.
     * The first leader of a new partition has no records to miss. */
    if (replica->state != REPLICA_FAILED && isr_has(replica, replica->manager->config.broker_id) &&
        (replica->isr.count > 1 || new_partition_has_first_leader(replica))) {
        replica->log_confirmed = true;
    }
}

bool leader_recovery_on_elected(struct replica *replica)
{
    const struct replica_manager *manager = replica->manager;
    if (replica->log_confirmed || replica->replica_count == 1 || manager->image == NULL ||
        timeout_ms(replica) == 0) {
        return false;
    }
    if (was_elected_uncleanly(replica)) {
        replica->log_confirmed = true;
        return false;
    }
    return true;
}

bool leader_recovery_follows_load(const struct replica *replica)
{
    int32_t own_id = replica->manager->config.broker_id;
    return replica->recovery != NULL ||
           (replica->store_recovery == STORE_RECOVERY_STARTED && timeout_ms(replica) > 0 &&
            was_elected_uncleanly(replica) &&
            ARRAY_ANY(id, replica->replica_ids, replica->replica_count,
                      *id != own_id && is_unfenced(replica, *id)));
}

/* After a restart of all nodes, the metadata quorum may already have waited for a node that stays
 * down. That time counts towards leader.recovery.timeout.ms, so that partitions do not wait for the
 * same node twice. */
static struct recovery_peer new_peer(const struct replica_manager *manager, int32_t id)
{
    const struct replicas_config *config = &manager->config;
    const struct image_broker *broker = replicas_broker(manager, id);
    struct recovery_peer peer = {.id = id, .absent_since_ms = -1};
    if (broker != NULL && config->absent_since_ms != NULL) {
        peer.absent_epoch = broker->epoch;
        peer.absent_since_ms = config->absent_since_ms(config->ctx, id, broker->epoch);
    }
    return peer;
}

void leader_recovery_start(struct replica *replica)
{
    struct replica_manager *manager = replica->manager;
    ASSERT(replica->role == REPLICA_COMPARING && replica->recovery == NULL);
    struct leader_recovery *recovery = mem_zalloc(sizeof *recovery);
    recovery->replica = replica;
    recovery->committed_end = compaction_committed_offset(replica);
    recovery->started_ms = env_now_ms(manager->env);
    recovery->deadline_ms = recovery->started_ms + timeout_ms(replica);
    recovery->peers = mem_array((size_t)replica->replica_count, sizeof *recovery->peers);
    for (int32_t i = 0; i < replica->replica_count; i++) {
        if (replica->replica_ids[i] != manager->config.broker_id) {
            recovery->peers[recovery->peer_count++] = new_peer(manager, replica->replica_ids[i]);
        }
    }
    replica->recovery = recovery;
    list_push(&manager->recoveries.active, &recovery->node);
    leader_recoveries_wake(manager);
}

void leader_recovery_end(struct replica *replica)
{
    if (replica->recovery != NULL) {
        list_remove(&replica->recovery->node);
        mem_free(replica->recovery->peers);
        MEM_FREE_AND_NULL(replica->recovery);
    }
}

void leader_recoveries_init(struct replica_manager *manager)
{
    list_init(&manager->recoveries.active);
    list_init(&manager->recoveries.queries);
    manager->recoveries.timer.fire = on_timer;
}

void leader_recoveries_stop(struct replica_manager *manager)
{
    env_timer_cancel(manager->env, &manager->recoveries.timer);
    log_position_queries_stop(manager);
}
