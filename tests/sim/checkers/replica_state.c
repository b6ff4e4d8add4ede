#include "broker/quorum/quorum_internal.h"
#include "tests/sim/checkers/activity.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/replica_state.h"

#include <stdio.h>
#include <string.h>

#include "broker/log/log_internal.h"
#include "broker/log/repair/damage.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/restores.h"
#include "broker/replica/replica_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/disk_account.h"
#include "tests/sim/checkers/elections.h"
#include "tests/sim/checkers/replica_state_internal.h"
#include "tests/sim/checkers/statistics.h"
#include "tests/sim/checkers/strays.h"
#include "tests/sim/faults/metadata_damage.h"
#include "tests/sim/faults/store_scenario.h"
#include "tests/sim/workloads/disaster.h"
#include "tests/support/image_visitors.h"
#include "tests/support/replica_access.h"

enum { CHECK_INTERVAL_US = 20000 };

static const char offsets_topic[] = "__consumer_offsets";

struct checker {
    struct simulation *u;
    struct tracked_log logs[TRACKED_LOGS_MAX];
    int log_count;
    struct cursor cursors[SERVERS_MAX][TRACKED_LOGS_MAX];
    bool is_present[SERVERS_MAX][TRACKED_LOGS_MAX]; /* The replica existed at the last check. */
    struct isr_checker isr;
    struct statistics_checker statistics[SERVERS_MAX];
    struct activity_checker *activity;
    int64_t next_check_us; /* Time of the next check of partition replicas. */
    uint64_t elections;
    uint64_t leader_changes;
    uint64_t snapshots;
    uint64_t fetched_snapshots;
};

static struct cursor *cursor_of(struct checker *checker, const struct server *server, int tracked)
{
    return &checker->cursors[server - checker->u->servers][tracked];
}

int checker_find_log(const struct checker *checker, const char *topic, int32_t partition)
{
    for (int i = 1; i < checker->log_count; i++) {
        if (checker->logs[i].partition == partition && strcmp(checker->logs[i].topic, topic) == 0) {
            return i;
        }
    }
    return -1;
}

static void track_log(struct checker *checker, const char *topic, int32_t partition, bool compacted)
{
    ASSERT(checker->log_count < TRACKED_LOGS_MAX);
    struct tracked_log *tracked = &checker->logs[checker->log_count++];
    snprintf(tracked->name, sizeof tracked->name, "%s-%d", topic, partition);
    tracked->topic = topic;
    tracked->partition = partition;
    tracked->compacted = compacted;
}

static void track_tiered_logs(struct checker *checker)
{
    const struct disaster *disaster = checker->u->disaster;
    for (int i = 0; disaster != NULL && i < disaster->plan_count; i++) {
        const struct restore_plan *plan = &disaster->plans[i];
        for (int32_t k = 0; plan->sequel != SEQUEL_DELETE && k < plan->partition_count; k++) {
            track_log(checker, plan->topic->name, k, plan->topic->is_compacted);
        }
    }
    for (int32_t i = 0; i < EXPIRING_PARTITIONS; i++) {
        track_log(checker, EXPIRING_TOPIC, i, false);
    }
    for (int i = 1; i < checker->log_count; i++) {
        struct tracked_log *tracked = &checker->logs[i];
        tracked->tiered = !tracked->compacted && tracked->topic[0] != '_';
        tracked->pruned |= tracked->tiered;
    }
    for (int32_t i = 0; i < REMOTE_METADATA_PARTITIONS; i++) {
        track_log(checker, REMOTE_LOG_METADATA_TOPIC, i, false);
        checker->logs[checker->log_count - 1].on_commit = remote_history_on_metadata;
    }
    checker->logs[0].on_commit = retention_history_on_metadata;
}

struct checker *checker_new(struct simulation *run)
{
    struct checker *checker = mem_zalloc(sizeof *checker);
    checker->u = run;
    checker->activity = activity_checker_new(run);
    track_log(checker, QUORUM_TOPIC, 0, false);
    checker->logs[0].history = image_history_new();
    for (int part = 0; part < client_history_partition_count(run->history); part++) {
        int32_t partition = 0;
        const struct topic_plan *plan = simulation_topic_of(run, part, &partition);
        track_log(checker, plan->name, partition, false);
    }
    for (int32_t i = 0; i < OFFSETS_PARTITIONS; i++) {
        track_log(checker, offsets_topic, i, run->transactions != NULL || run->disaster != NULL);
    }
    for (int32_t i = 0; run->transactions != NULL && i < TXN_STATE_PARTITIONS; i++) {
        track_log(checker, TXN_STATE_TOPIC, i, true);
    }
    for (int i = 0; run->transactions != NULL && i < TXN_PARTS; i++) {
        track_log(checker, txn_parts[i].topic, txn_parts[i].partition, txn_parts[i].compacted);
    }
    for (int32_t i = 0; run->shares != NULL && i < SHARE_STATE_PARTITIONS; i++) {
        track_log(checker, SHARE_STATE_TOPIC, i, false);
        checker->logs[checker->log_count - 1].pruned = true;
    }
    for (int i = 0; run->mirrors != NULL && i < MIRROR_TOPICS; i++) {
        const struct mirror_topic *topic = &run->mirrors->topics[i];
        /* The cleaner runs only beside transactions. */
        track_log(checker, topic->name, 0, topic->is_compacted && run->transactions != NULL);
        struct tracked_log *tracked = &checker->logs[checker->log_count - 1];
        tracked->pruned = true;
        tracked->tiered = !tracked->compacted;
    }
    if (run->tiering != NULL) {
        track_tiered_logs(checker);
    }
    return checker;
}

void checker_free(struct checker *checker)
{
    for (int i = 0; i < checker->log_count; i++) {
        mem_free(checker->logs[i].batches);
        mem_free(checker->logs[i].leaders);
        compaction_history_free(checker->logs[i].compaction);
        image_history_free(checker->logs[i].history);
    }
    for (int i = 0; i < SERVERS_MAX; i++) {
        statistics_checker_free(&checker->statistics[i]);
    }
    activity_checker_free(checker->activity);
    mem_free(checker);
}

struct visit {
    struct checker *checker;
    struct server *server;
};

static bool has_replicas(const struct server *server)
{
    return server->broker != NULL && server->broker->replicas != NULL && server->is_broker;
}

static int64_t stored_end(const struct checker *checker, const struct log *log)
{
    return exempt(EXEMPT_UNSYNCED_RECORDS, checker->u->is_unsynced) ? log_end(log)
                                                                    : log_durable_end(log);
}

static void note_durable(void *ctx, struct replica *replica)
{
    const struct visit *visit = ctx;
    struct checker *checker = visit->checker;
    int at = checker_find_log(checker, replica_topic(replica), replica_partition(replica));
    const struct log *log = replica_log(replica);
    if (at >= 0 && log != NULL && !log_failed(log)) {
        isr_record_durable_end(&checker->isr, visit->server, at, stored_end(checker, log));
        if (checker->logs[at].compacted) {
            compaction_note_replica(&checker->logs[at], visit->server, log);
        }
    }
}

static void note_all_durable(struct checker *checker, struct server *server)
{
    struct visit visit = {checker, server};
    if (has_replicas(server)) {
        replicas_each(server->broker->replicas, note_durable, &visit);
    }
}

static int64_t divergence_of(const struct checker *checker, const struct tracked_log *tracked)
{
    return excused_losses_divergence(checker->u, tracked->topic, tracked->partition);
}

/* A leader may commit records after the last periodic check, and then crash. */
static void note_high_watermark(void *ctx, struct replica *replica)
{
    struct checker *checker = ctx;
    int at = checker_find_log(checker, replica_topic(replica), replica_partition(replica));
    if (at >= 0 && replica_log(replica) != NULL && !log_failed(replica_log(replica)) &&
        !exempt(EXEMPT_PENDING_RESTORE,
                restores_is_pending(checker_committed_image(checker), replica_topic_id(replica)))) {
        struct tracked_log *tracked = &checker->logs[at];
        int64_t high = MIN(replica_high_watermark(replica), divergence_of(checker, tracked));
        tracked->high = MAX(tracked->high, high);
    }
}

void checker_on_server_exit(struct checker *checker, struct server *server)
{
    note_all_durable(checker, server);
    if (has_replicas(server)) {
        replicas_each(server->broker->replicas, note_high_watermark, checker);
    }
    for (int i = 0; i < checker->log_count; i++) {
        *cursor_of(checker, server, i) = (struct cursor){0};
    }
}

void checker_on_loss(struct checker *checker, int tracked)
{
    struct tracked_log *log = &checker->logs[tracked];
    log->high = MIN(log->high, divergence_of(checker, log));
    if (!excused_losses_end_run(checker->u)) {
        tracked_log_allow_gaps(log);
    }
}

static void check_quorum(struct checker *checker, struct server *server)
{
    const struct quorum *quorum = server->broker->quorum;
    struct cursor *cursor = cursor_of(checker, server, 0);
    struct tracked_log *tracked = &checker->logs[0];
    /* Check that each quorum epoch has one leader, counting only elections that are saved on disk.
     * A sole voter that crashes before saving its election may harmlessly win the same epoch
     * again. */
    if (quorum_role(quorum) == QUORUM_LEADER &&
        !exempt(EXEMPT_UNSAVED_ELECTION, !quorum_leadership_is_durable(quorum)) &&
        cursor->epoch != quorum_epoch(quorum)) {
        cursor->epoch = quorum_epoch(quorum);
        if (tracked_log_record_leader(tracked, server, cursor->epoch)) {
            checker->elections++;
            faults_on_new_leader(checker->u, server, 0);
        }
    }
    int64_t delivered = quorum_delivered_offset(quorum);
    if (delivered > cursor->high) {
        const struct log *log = quorum_log(quorum);
        if (log != NULL && log_start(log) > cursor->next) {
            checker->fetched_snapshots += cursor->high > 0;
            tracked_log_skip_to(tracked, cursor, server, log_start(log));
            image_history_check_image(tracked->history, server);
        }
        cursor->high = delivered;
        tracked->high = delivered > tracked->high ? delivered : tracked->high;
        metadata_damage_hide(server, true);
        tracked_log_verify(tracked, cursor, server, SERVER_METADATA_DIR, delivered);
        metadata_damage_hide(server, false);
    }
    if (quorum->download.active && !cursor->fetching) {
        faults_on_snapshot_fetch(checker->u);
    }
    cursor->fetching = quorum->download.active;
    int64_t snapshot = image_history_check_snapshot(tracked->history, server, cursor->snapshot);
    checker->snapshots += snapshot != cursor->snapshot;
    cursor->snapshot = snapshot;
}

/* A replica must know that earlier epochs end before a committed batch, even if compaction removed
 * that batch before the replica fetched it. */
static void check_epoch_cache(const struct tracked_log *tracked, const struct server *server,
                              const struct log *log, int64_t from, int64_t below)
{
    /* As in Kafka, the epochs begin at the log start offset. */
    for (int64_t offset = MAX(from, log_start(log));
         offset < below && (size_t)offset < tracked->count; offset++) {
        int32_t epoch = tracked->batches[offset].leader_epoch;
        int32_t earlier = -1;
        int64_t end = -1;
        log_end_of_epoch(log, epoch - 1, &earlier, &end);
        if (end > offset && !excused_losses_overlap(server->simulation, tracked->topic,
                                                    tracked->partition, offset, end)) {
            report_violation(&server->simulation->status,
                             "server %d ends epoch %d of %s at offset %lld, but offset %lld was "
                             "committed in epoch %d",
                             server->id, earlier, tracked->name, (long long)end, (long long)offset,
                             epoch);
        }
    }
}

/* A follower may truncate damage at the end of its log, in order to fetch those offsets again. */
static int64_t retained_high_watermark(const struct replica *replica)
{
    const struct log *log = replica_log(replica);
    int64_t high = replica_high_watermark(replica);
    const struct log_damage *tail = log_damage_from(log, log_assigned_end(log) - 1);
    bool may_truncate =
        tail != NULL && tail->first_offset < high && replica_check(replica, -1, true) != KAFKA_NONE;
    return exempt(EXEMPT_DAMAGED_TAIL, may_truncate) ? tail->first_offset : high;
}

struct batch_search {
    int64_t limit_offset;
    int64_t end_offset; /* That of the last batch up to the limit. */
};

static void find_last_batch(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct batch_search *search = ctx;
    struct batch batch;
    int64_t base_offset = 0;
    if (!segment_name_parse(strrchr(path, '/') + 1, ".log", &base_offset)) {
        return;
    }
    for (size_t at = 0; at < size && batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        if (batch_next_offset(&batch) <= search->limit_offset) {
            search->end_offset = MAX(search->end_offset, batch_next_offset(&batch));
        }
    }
}

/* A follower truncates to offset 5, where a loss begins, but compaction has removed its offsets 3
 * and 4. Its log ends at 5 at first, and at 3 once the files have been cut. Returns the latter. */
static int64_t find_end_before_gap(const struct server *server, const struct log *log)
{
    struct batch_search search = {log_end(log), log_start(log)};
    sim_disk_walk(server->node, log->path, find_last_batch, &search);
    return search.end_offset;
}

/* Returns the offset below which the high watermark must not fall in this leader epoch. */
static int64_t lowest_next_high_watermark(const struct replica *replica,
                                          const struct server *server, int tracked)
{
    int64_t high = replica_high_watermark(replica);
    /* An empty follower moves its start back if DeleteRecords has put that inside a batch. After a
     * crash, a tiered log may have kept only its local start, and no leader epoch. */
    const struct log *log = replica_log(replica);
    int64_t first = log_last_epoch(log) < 0 ? log_local_start(log) : log_start(log);
    /* A follower that has lost the segment with its high watermark has no committed record left.
     * Its log restarts if the remaining ones diverge. So does that of an elected leader that still
     * copies. */
    bool may_restart = high < log_local_start(log) && replica->role != REPLICA_LEADER &&
                       faults_has_lost_segment(server, tracked);
    if (exempt(EXEMPT_REPLACED_LOG, replica->store_recovery == STORE_RECOVERY_STARTED &&
                                        replica->role != REPLICA_LEADER)) {
        return 0;
    }
    bool may_fall = high <= first || may_restart;
    if (may_fall && high > 0) {
        exemption_count(EXEMPT_RESTARTING_LOG);
    }
    return may_fall ? 0 : retained_high_watermark(replica);
}

/* A follower that truncates an excused loss may have to fall below the start of that loss. */
static void allow_truncation_of_loss(struct cursor *cursor, const struct tracked_log *tracked,
                                     const struct server *server, const struct log *log,
                                     int64_t divergence)
{
    if (tracked->compacted && cursor->high == divergence && log_end(log) == divergence) {
        int64_t end = find_end_before_gap(server, log);
        cursor->high = exempt(EXEMPT_TRUNCATION_INTO_GAP, end < divergence) ? end : divergence;
    }
}

/* An excused loss begins at offset 95, and a tiered follower's local log at 106. The follower has
 * no record to keep, so it restarts its log at the log start offset. Returns true only at the first
 * check after that truncation. */
static bool has_restarted_after_loss(const struct cursor *cursor, const struct replica *replica,
                                     int64_t divergence)
{
    const struct log *log = replica_log(replica);
    return replica->role != REPLICA_LEADER && cursor->local_start > divergence &&
           log_local_start(log) < divergence && replica_high_watermark(replica) >= log_start(log);
}

/* As in Kafka, a follower cannot find out where it diverged below its leader's start. */
static void skip_below_log_start(struct tracked_log *tracked, struct cursor *cursor,
                                 const struct log *log)
{
    int64_t start = log_start(log);
    tracked->start = start > tracked->start ? start : tracked->start;
    start = log_local_start(log);
    start = tracked->start > start ? tracked->start : start;
    cursor->next = exempt(EXEMPT_BELOW_LOG_START, start > cursor->next) ? start : cursor->next;
}

static void check_replica(void *ctx, struct replica *replica)
{
    const struct visit *visit = ctx;
    struct checker *checker = visit->checker;
    int at = checker_find_log(checker, replica_topic(replica), replica_partition(replica));
    if (at < 0) {
        return;
    }
    checker->is_present[visit->server->id - 1][at] = true;
    if (replica_log(replica) == NULL || log_failed(replica_log(replica))) {
        return;
    }
    struct cursor *cursor = cursor_of(checker, visit->server, at);
    struct tracked_log *tracked = &checker->logs[at];
    int32_t recreations = replica_recreate_count(replica);
    if (cursor->replica != replica || cursor->recreations != recreations) {
        /* The broker deleted and recreated the replica, so verify it from the start. */
        *cursor = (struct cursor){.replica = replica, .recreations = recreations};
    }
    int32_t epoch = replica_leader_epoch(replica);
    int64_t divergence = divergence_of(checker, tracked);
    int64_t high = MIN(replica_high_watermark(replica), divergence);
    if (epoch == cursor->epoch && high < MIN(cursor->high, divergence) &&
        !exempt(EXEMPT_TRUNCATION_BELOW_LOCAL_START,
                has_restarted_after_loss(cursor, replica, divergence))) {
        report_violation(
            &checker->u->status,
            "high watermark of %s on server %d decreased from %lld to %lld in epoch %d",
            tracked->name, visit->server->id, (long long)cursor->high, (long long)high, epoch);
    }
    if (replica_leader_id(replica) == visit->server->id &&
        tracked_log_record_leader(tracked, visit->server, epoch)) {
        checker->leader_changes++;
        faults_on_new_leader(checker->u, visit->server, at);
    }
    isr_record_durable_end(&checker->isr, visit->server, at,
                           stored_end(checker, replica_log(replica)));
    cursor->epoch = epoch;
    cursor->local_start = log_local_start(replica_log(replica));
    if (exempt(EXEMPT_PENDING_RESTORE,
               restores_is_pending(checker_committed_image(checker), replica_topic_id(replica)))) {
        return; /* Nothing is committed until the topic opens to clients. */
    }
    cursor->high = lowest_next_high_watermark(replica, visit->server, at);
    if (replica->role != REPLICA_LEADER) {
        allow_truncation_of_loss(cursor, tracked, visit->server, replica_log(replica), divergence);
    }
    tracked->high = high > tracked->high ? high : tracked->high;
    tracked->epoch = epoch > tracked->epoch ? epoch : tracked->epoch;
    if (tracked->compacted) {
        compaction_note_replica(tracked, visit->server, replica_log(replica));
    }
    if (exempt(EXEMPT_DAMAGED_REPLICA, faults_is_corrupted(checker->u, visit->server, at) ||
                                           log_damage_count(replica_log(replica)) > 0)) {
        return; /* The files are compared once they have been repaired. */
    }
    if (tracked->compacted) {
        check_epoch_cache(tracked, visit->server, replica_log(replica), cursor->next, high);
    }
    if (tracked->pruned && !tracked->has_only_excused_gaps) {
        skip_below_log_start(tracked, cursor, replica_log(replica));
    }
    if (cursor->next < high) {
        tracked_log_verify(tracked, cursor, visit->server,
                           server_replica_dir(visit->server, replica), high);
    }
}

/* Checks that a partition's current leader never exposes a lower high watermark than earlier
 * leaders did. */
static void check_leader(void *ctx, struct replica *replica)
{
    const struct visit *visit = ctx;
    struct checker *checker = visit->checker;
    int at = checker_find_log(checker, replica_topic(replica), replica_partition(replica));
    if (at < 0 || replica_log(replica) == NULL || replica_leader_id(replica) != visit->server->id ||
        replica_check(replica, -1, true) != KAFKA_NONE) { /* This broker is no longer the leader. */
        return;
    }
    const struct tracked_log *tracked = &checker->logs[at];
    if (replica_leader_epoch(replica) == tracked->epoch && replica_high_watermark_known(replica) &&
        replica_high_watermark(replica) < tracked->high) {
        report_violation(
            &checker->u->status,
            "server %d leads epoch %d of %s with high watermark %lld, below the earlier %lld",
            visit->server->id, replica_leader_epoch(replica), tracked->name,
            (long long)replica_high_watermark(replica), (long long)tracked->high);
    }
}

static void check_compaction(void *ctx, struct replica *replica)
{
    const struct visit *visit = ctx;
    struct checker *checker = visit->checker;
    int at = checker_find_log(checker, replica_topic(replica), replica_partition(replica));
    if (at >= 0 && checker->logs[at].compacted && replica_log(replica) != NULL &&
        !log_failed(replica_log(replica)) &&
        !exempt(EXEMPT_DAMAGED_REPLICA, faults_is_corrupted(checker->u, visit->server, at))) {
        compaction_check_replica(&checker->logs[at], visit->server, replica);
    }
}

static void each_replica(struct checker *checker, void (*each)(void *ctx, struct replica *replica))
{
    for (int i = 0; i < checker->u->server_count; i++) {
        struct visit visit = {checker, &checker->u->servers[i]};
        if (has_replicas(visit.server)) {
            replicas_each(visit.server->broker->replicas, each, &visit);
        }
    }
}

/* The cursors forget deleted replicas, because it depends on the allocator whether a new replica
 * gets the same address. */
static void check_replicas(struct checker *checker)
{
    memset(checker->is_present, 0, sizeof checker->is_present);
    each_replica(checker, check_replica);
    for (int i = 0; i < checker->u->server_count; i++) {
        for (int at = 1; at < checker->log_count; at++) {
            if (!checker->is_present[i][at]) {
                checker->cursors[i][at].replica = NULL;
            }
        }
    }
}

struct convergence {
    struct checker *checker;
    const struct server *server; /* The server whose state is examined. */
    int32_t only;                /* Check only partitions assigned to this broker; -1 checks all. */
    bool ok;
    char *why;
    size_t size;
};

/* Returns true if every replica outside the ISR keeps records that a reported election has lost. On
 * a tracked log, the operator resolves the conflict instead (workloads/loss_operator.c). */
static bool lacks_only_conflicting_replicas(const struct convergence *converged,
                                            const struct image_topic *topic,
                                            const struct image_partition *partition)
{
    const struct simulation *run = converged->checker->u;
    bool is_explained = converged->only < 0 && run->is_unsynced &&
                        checker_find_log(run->checker, topic->name, partition->partition) < 0;
    for (int32_t i = 0; is_explained && i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        if (ids_contain(partition->isr, id)) {
            continue;
        }
        const struct replica *replica =
            server_find_replica(&run->servers[id - 1], topic->name, partition->partition);
        int64_t offset = replica != NULL ? replica_statistics(replica).conflict_offset : -1;
        is_explained =
            offset >= 0 && election_checker_reported_after(run, &topic->id, partition->partition,
                                                           log_epoch_at(replica->log, offset));
    }
    return exempt(EXEMPT_CONFLICTING_FOLLOWER, is_explained);
}

static bool topic_converged(void *ctx, const struct image_topic *topic)
{
    struct convergence *converged = ctx;
    for (int32_t i = 0; i < topic->partition_count && converged->ok; i++) {
        const struct image_partition *partition = topic->partitions[i];
        bool held = converged->only < 0;
        for (int32_t k = 0; k < partition->replicas.count; k++) {
            held = held || partition->replicas.ids[k] == converged->only;
        }
        bool alone = converged->only >= 0 && partition->replicas.count == 1;
        if (held && (alone || partition->leader < 0 ||
                     (partition->isr.count != partition->replicas.count &&
                      !full_disks_explain_isr(converged->checker->u, topic, partition) &&
                      !lacks_only_conflicting_replicas(converged, topic, partition)))) {
            converged->ok = false;
            snprintf(converged->why, converged->size,
                     "server %d sees %s-%d with leader %d and %d of %d replicas in sync",
                     converged->server->id, topic->name, i, partition->leader, partition->isr.count,
                     partition->replicas.count);
        } else if (converged->only < 0 && partition->handover != HANDOVER_NONE) {
            converged->ok = false;
            snprintf(converged->why, converged->size, "broker %d is still asked to hand over %s-%d",
                     partition->leader, topic->name, i);
        }
    }
    return converged->ok;
}

/* Returns the end offset that every replica must have; after a divergence, the leader's. */
static int64_t final_end_offset(const struct checker *checker, const struct tracked_log *tracked,
                                const struct replica *replica)
{
    if (divergence_of(checker, tracked) == INT64_MAX) {
        return tracked->high;
    }
    int32_t id = replica_leader_id(replica);
    const struct replica *leader = id > 0 ? server_find_replica(&checker->u->servers[id - 1],
                                                                tracked->topic, tracked->partition)
                                          : NULL;
    return leader != NULL ? MAX(replica_high_watermark(leader), tracked->high) : -1;
}

static void check_replica_converged(void *ctx, struct replica *replica)
{
    struct convergence *converged = ctx;
    int at =
        checker_find_log(converged->checker, replica_topic(replica), replica_partition(replica));
    if (at < 0 || !converged->ok) {
        return;
    }
    int64_t high = final_end_offset(converged->checker, &converged->checker->logs[at], replica);
    const struct log *log = replica_log(replica);
    if (log == NULL || log_end(log) != high || replica_high_watermark(replica) != high) {
        converged->ok = false;
        snprintf(converged->why, converged->size,
                 "server %d has %s with log end offset %lld and high watermark %lld; expected %lld",
                 converged->server->id, converged->checker->logs[at].name,
                 log == NULL ? -1LL : (long long)log_end(log),
                 (long long)replica_high_watermark(replica), (long long)high);
    } else if (log_damage_count(log) > 0 ||
               (converged->checker->logs[at].pruned
                    ? faults_has_unlisted_damage(converged->server, at, log)
                    : faults_is_corrupted(converged->checker->u, converged->server, at))) {
        converged->ok = false;
        snprintf(converged->why, converged->size, "server %d has not repaired %s (%zu ranges)",
                 converged->server->id, converged->checker->logs[at].name, log_damage_count(log));
    }
}

static bool server_converged(struct checker *checker, const struct server *server, char *why,
                             size_t size)
{
    struct convergence converged = {checker, server, -1, server->ready, why, size};
    if (!converged.ok) {
        snprintf(why, size, "server %d is not ready", server->id);
        return false;
    }
    if (checker_delivered(checker, server) != checker_committed(checker)) {
        converged.ok = false;
        snprintf(why, size, "server %d has applied metadata up to offset %lld of %lld", server->id,
                 (long long)checker_delivered(checker, server),
                 (long long)checker_committed(checker));
        return false;
    }
    const char *damaged = metadata_damage_remaining(server);
    if (damaged != NULL) {
        snprintf(why, size, "server %d has not repaired %s", server->id, damaged);
        return false;
    }
    image_each_topic(server->broker->image, topic_converged, &converged);
    if (converged.ok && has_replicas(server)) {
        replicas_each(server->broker->replicas, check_replica_converged, &converged);
    }
    if (converged.ok && strays_find_pending(server) != NULL) {
        snprintf(why, size, "server %d still has %s", server->id, strays_find_pending(server));
        return false;
    }
    return converged.ok;
}

bool checker_converged(struct checker *checker, char *why, size_t size)
{
    char ignored[200];
    bool converged = true;
    for (int i = 0; i < checker->u->server_count && converged; i++) {
        converged = exempt(EXEMPT_ABSENT_SERVER, server_is_absent(&checker->u->servers[i])) ||
                    server_converged(checker, &checker->u->servers[i], why != NULL ? why : ignored,
                                     why != NULL ? size : sizeof ignored);
    }
    return converged;
}

void checker_step_metadata(struct checker *checker)
{
    struct simulation *run = checker->u;
    for (int i = 0; i < run->server_count; i++) {
        if (run->servers[i].broker != NULL && run->servers[i].broker->quorum != NULL) {
            check_quorum(checker, &run->servers[i]);
        }
    }
}

void checker_step(struct checker *checker)
{
    struct simulation *run = checker->u;
    checker_step_metadata(checker);
    for (int i = 0; i < run->server_count; i++) {
        disk_account_check_refusals(&run->servers[i]);
        if (run->servers[i].stopping) {
            /* Record the durable end offsets of a stopping server now, before it closes its
             * logs. */
            note_all_durable(checker, &run->servers[i]);
        }
    }
    if (sim_now_us(run->sim) >= checker->next_check_us) {
        checker->next_check_us = sim_now_us(run->sim) + CHECK_INTERVAL_US;
        check_replicas(checker);
        each_replica(checker, check_leader);
        for (int i = 0; i < run->server_count; i++) {
            strays_check(checker, &run->servers[i]);
            disk_account_check_held(&run->servers[i]);
            statistics_check(&checker->statistics[i], &run->servers[i]);
            activity_check(checker->activity, &run->servers[i]);
        }
        if (run->transactions != NULL) {
            each_replica(checker, check_compaction);
        }
        isr_check_durability(&checker->isr, run, image_history_latest(checker->logs[0].history),
                             checker->logs, checker->log_count);
        if (run->tiering != NULL) {
            retention_history_check(run);
            remote_history_check(run);
        }
    }
}

/* Returns the running server with the newest metadata image, or NULL. */
static const struct server *server_with_newest_metadata(const struct checker *checker)
{
    const struct server *best = NULL;
    int64_t offset = -1;
    for (int i = 0; i < checker->u->server_count; i++) {
        const struct server *server = &checker->u->servers[i];
        if (server->broker != NULL && image_offset(server->broker->image) > offset) {
            best = server;
            offset = image_offset(server->broker->image);
        }
    }
    return best;
}

static bool note_partitions(void *ctx, const struct image_topic *topic)
{
    struct checker_partition_health *found = ctx;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *partition = topic->partitions[i];
        found->leaderless |= partition->leader < 0;
        found->under_replicated |= partition->isr.count < partition->replicas.count;
        found->reassigning |= partition->adding.count > 0 || partition->removing.count > 0;
    }
    return true;
}

struct checker_partition_health checker_partition_health(const struct checker *checker)
{
    struct checker_partition_health found = {0};
    const struct server *best = server_with_newest_metadata(checker);
    if (best != NULL) {
        image_each_topic(best->broker->image, note_partitions, &found);
    }
    return found;
}

bool checker_coordinators_agreed(const struct checker *checker)
{
    /* The servers that knew the newest metadata may all have restarted. */
    const struct image *committed = image_history_latest(checker->logs[0].history);
    const struct image_topic *newest = image_topic_by_name(committed, offsets_topic);
    for (int i = 0; newest != NULL && i < checker->u->server_count; i++) {
        const struct server *server = &checker->u->servers[i];
        if (server->broker == NULL) {
            continue;
        }
        const struct image_topic *topic = image_topic_by_name(server->broker->image, offsets_topic);
        for (int32_t p = 0; p < newest->partition_count; p++) {
            if (topic == NULL || p >= topic->partition_count ||
                topic->partitions[p]->leader_epoch != newest->partitions[p]->leader_epoch) {
                return false;
            }
        }
    }
    return true;
}

bool checker_can_wipe(struct checker *checker, const struct server *server)
{
    const struct server *best = server_with_newest_metadata(checker);
    char why[200];
    struct convergence converged = {checker, best, server->id, best != NULL, why, sizeof why};
    if (best != NULL) {
        image_each_topic(best->broker->image, topic_converged, &converged);
    }
    /* Do not wipe a disk while any metadata record is uncommitted, including records that are still
     * queued for writing, because such a record may be about to change an ISR. */
    for (int i = 0; i < checker->u->server_count && converged.ok; i++) {
        const struct broker *broker = checker->u->servers[i].broker;
        const struct log *log =
            broker == NULL || broker->quorum == NULL ? NULL : quorum_log(broker->quorum);
        converged.ok = log == NULL || log_assigned_end(log) <= checker_committed(checker);
        /* Do not wipe a disk while any log directory is offline: its replicas may still be listed
         * in the ISR although their data is unavailable. */
        for (int k = 0; broker != NULL && k < broker->dir_count; k++) {
            converged.ok =
                converged.ok && (broker->dirs[k] == NULL || !log_dir_failed(broker->dirs[k]));
        }
    }
    return converged.ok;
}

bool checker_voters_have_state(const struct checker *checker)
{
    for (int i = 0; i < checker->u->server_count; i++) {
        const struct server *server = &checker->u->servers[i];
        if (server->is_controller && !sim_disk_exists(server->node, QUORUM_STATE_PATH)) {
            return false;
        }
    }
    return true;
}

int64_t checker_delivered(const struct checker *checker, const struct server *server)
{
    (void)checker;
    return server->broker != NULL && server->broker->quorum != NULL
               ? quorum_delivered_offset(server->broker->quorum)
               : -1;
}

int64_t checker_committed(const struct checker *checker)
{
    return checker->logs[0].high;
}

int64_t checker_high_watermark(const struct checker *checker, int tracked)
{
    return checker->logs[tracked].high;
}

const struct tracked_log *checker_log(const struct checker *checker, int tracked)
{
    return &checker->logs[tracked];
}

bool checker_is_compacted(const struct checker *checker, int tracked)
{
    return checker->logs[tracked].compacted;
}

int32_t checker_committed_leader_epoch(const struct checker *checker, const char *topic,
                                       int32_t partition)
{
    const struct image *committed = image_history_latest(checker->logs[0].history);
    return image_topic_by_name(committed, topic)->partitions[partition]->leader_epoch;
}

const struct image *checker_committed_image(const struct checker *checker)
{
    return image_history_latest(checker->logs[0].history);
}

int64_t checker_verified_offset(const struct checker *checker, int tracked)
{
    const struct tracked_log *log = &checker->logs[tracked];
    return log->count > 0 ? log->batches[log->count - 1].next_offset : 0;
}

void checker_compare_batches(struct checker *checker, int tracked, const struct server *server,
                             const uint8_t *data, size_t size)
{
    struct tracked_log *log = &checker->logs[tracked];
    tracked_log_verify_segment(log, server, data, size, log->start, INT64_MAX);
}

int checker_log_count(const struct checker *checker)
{
    return checker->log_count;
}

struct server *checker_leader(const struct checker *checker, int tracked)
{
    const struct tracked_log *t = &checker->logs[tracked];
    for (int i = 0; t->epoch_count > 0 && i < checker->u->server_count; i++) {
        struct server *server = &checker->u->servers[i];
        if (server->broker != NULL && t->leaders[t->epoch_count - 1] == process_key(server)) {
            return server;
        }
    }
    return NULL;
}

uint64_t checker_elections(const struct checker *checker)
{
    return checker->elections;
}

uint64_t checker_snapshots(const struct checker *checker)
{
    return checker->snapshots;
}

uint64_t checker_fetched_snapshots(const struct checker *checker)
{
    return checker->fetched_snapshots;
}

uint64_t checker_leader_changes(const struct checker *checker)
{
    return checker->leader_changes;
}
