/* Two faults can cost committed records whatever the brokers do.
 *
 * Damage may hit every usable copy of a batch. The other safety checks stay in force. After the
 * last fault, the brokers must list all damage and have repaired what any replica can supply, and
 * no replica may have given up a copy that it had.
 *
 * The other replicas may return to a restored leader after leader.recovery.timeout.ms. The leader
 * must have waited that long, must know of no better log, and must have had a reason other than
 * their silence to lead without them. The logs then diverge, and the faults end. A replica
 * that knows the missing records to be committed must keep them, and must report the conflict
 * unless the leader has copied them.
 *
 * The committed offsets of an untracked partition are unknown, so its faults go on. Its replicas
 * must keep such records too, until an unclean election or the operator accepts their loss. The
 * operator acts only on a reported conflict, so an unreported one keeps the ISR from filling.
 *
 * Limits of the fault model:
 * - The faults end once the replicas of a restored leader are too late, except in topics that
 *   are deleted or elected uncleanly. There, an unreported conflict shows only as an ISR that
 *   does not fill. The scrubber runs at its default rate after the last fault.
 *
 * A false alarm is possible if the healing scenario withholds the damaged disk beyond the
 * deadline, which counts from the last fault. */
#include "tests/sim/checkers/lost_records.h"

#include <stdio.h>
#include <string.h>

#include "broker/controller/controller_internal.h"
#include "broker/history/summary.h"
#include "broker/log/cleaner/removal.h"
#include "broker/log/dir/recency_file.h"
#include "broker/log/repair/damage.h"
#include "broker/replica/follower/follower.h"
#include "broker/replica/partition/leader_recovery.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/decisions.h"
#include "tests/sim/checkers/elections.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/remote_segments.h"
#include "tests/sim/checkers/replica_state_internal.h"
#include "tests/sim/faults/old_disks.h"
#include "tests/sim/faults/segment_backup.h"
#include "tests/support/image_visitors.h"
#include "tests/support/replica_access.h"

enum { POLL_US = 20000, REPAIR_US = 30000000, DEADLINE_US = 170000000, RETURN_US = 30000000 };

/* A partition whose restored leader lacks the committed offset `missing_offset`. */
struct late_replicas {
    int64_t since_us; /* 0 unless the replicas have yet to be judged. */
    int64_t missing_offset;
    int32_t missing_epochs[SERVERS_MAX]; /* Its epoch on the replicas that must keep it, or -1. */
    int32_t leader_epoch;
    struct err_text objection;
};

/* A restored leader of an untracked partition that has not waited for all replicas. */
struct early_leader {
    struct replica_key key;
    struct late_replicas late;
    char conflict_topic[256]; /* Empty until a replica reports a conflict. */
};

struct loss_checker {
    struct simulation *run;
    int64_t next_poll_us;
    /* The highest high watermark since the server last got an empty replica or lost a disk. */
    int64_t held_end[SERVERS_MAX][TRACKED_LOGS_MAX];
    uint64_t disk_failures[SERVERS_MAX];
    bool is_listed[TRACKED_LOGS_MAX];
    struct log_damage missing_start[SERVERS_MAX][TRACKED_LOGS_MAX]; /* as of the previous event */
    bool has_damage;           /* A leader or its source is damaged. */
    struct err_text objection; /* Why the damage is not acceptable yet, or empty. */
    struct late_replicas late[TRACKED_LOGS_MAX];
    int late_count; /* The logs whose replicas have yet to be judged. */
    struct run_status late_status;
    struct early_leader *early_leaders;
    size_t early_count;
    size_t early_capacity;
};

static const struct replica *find_online(const struct server *server, const char *topic,
                                         int32_t partition)
{
    const struct replica *replica = server_find_replica(server, topic, partition);
    return replica != NULL && replica_log(replica) != NULL ? replica : NULL;
}

/* Returns the first offset from `offset` on that the log can read, or its end offset. */
static int64_t next_intact_offset(const struct log *log, int64_t offset)
{
    offset = offset > log_local_start(log) ? offset : log_local_start(log);
    for (const struct log_damage *range = log_damage_from(log, offset);
         range != NULL && range->first_offset <= offset; range = log_damage_from(log, offset)) {
        offset = range->next_offset;
    }
    return offset;
}

static void check_range(struct loss_checker *self, const struct replica *replica, int tracked,
                        const struct log_damage *range)
{
    int64_t first = range->first_offset > log_local_start(replica->log)
                        ? range->first_offset
                        : log_local_start(replica->log);
    for (int i = 0; i < self->run->broker_count; i++) {
        const struct replica *other =
            find_online(&self->run->servers[i], replica->topic, replica->key.partition);
        if (other == NULL) {
            continue;
        }
        int64_t intact = next_intact_offset(other->log, first);
        const char *problem = NULL;
        if (other == replica && range->state == LOG_DAMAGE_REPAIRING) {
            problem = "does not report the loss";
        } else if (intact < range->next_offset && intact < other->high_watermark &&
                   !exempt(EXEMPT_DIFFERENT_COMPACTION,
                           !log_may_mix_batches(replica->log, intact,
                                                log_highest_clean_offset(other->log),
                                                log_removed_offset(other->log)))) {
            problem = "has an intact copy";
        } else if (log_end(other->log) <= first && self->held_end[i][tracked] > first) {
            problem = "has given up its copy";
        } else if (other->role == REPLICA_LEADER && intact == first &&
                   log_damage_count(other->log) == 0) {
            problem = "leads with a complete log";
        }
        if (problem != NULL) {
            err_set(&self->objection,
                    "offsets %lld to %lld of %s-%d are damaged on server %d, and server %d %s",
                    (long long)first, (long long)range->next_offset - 1, replica->topic,
                    replica->key.partition, replica->manager->config.broker_id, i + 1, problem);
        }
    }
}

static bool lists_loss(const struct replica *replica)
{
    for (size_t i = 0; replica != NULL && i < log_damage_count(replica->log); i++) {
        if (log_damage_at(replica->log, i)->state == LOG_DAMAGE_NO_COPY) {
            return true;
        }
    }
    return false;
}

bool lost_records_are_listed(struct simulation *run, const char *topic, int32_t partition)
{
    bool *is_listed = &run->losses->is_listed[checker_find_log(run->checker, topic, partition)];
    for (int i = 0; i < run->broker_count; i++) {
        *is_listed |= lists_loss(find_online(&run->servers[i], topic, partition));
    }
    return *is_listed;
}

bool lost_records_block_leader(const struct simulation *run, const struct replica *leader)
{
    if (leader == NULL || leader->recovery == NULL || leader->recovery->source == NULL) {
        return false;
    }
    const struct replica *source = find_online(&run->servers[leader->recovery->source->id - 1],
                                               leader->topic, leader->key.partition);
    const struct log_damage *range =
        source != NULL ? log_damage_from(source->log, log_end(leader->log)) : NULL;
    return range != NULL && range->state != LOG_DAMAGE_REPAIRING;
}

static bool is_repair_overdue(const struct simulation *run)
{
    return run->recovering && sim_now_us(run->sim) - run->flips_ended_us >= REPAIR_US;
}

static void check_partition(struct loss_checker *self, const char *topic,
                            const struct image_partition *partition)
{
    struct simulation *run = self->run;
    int tracked = checker_find_log(run->checker, topic, partition->partition);
    for (int i = 0; tracked > 0 && i < run->broker_count; i++) {
        const struct server *server = &run->servers[i];
        const struct replica *replica = find_online(server, topic, partition->partition);
        self->is_listed[tracked] |= lists_loss(replica);
        int64_t *held_end = &self->held_end[i][tracked];
        if (!ids_contain(partition->replicas, server->id) ||
            ids_contain(partition->adding, server->id) || run->wiped == server ||
            sim_disk_failed(server->node) + server->data_losses != self->disk_failures[i]) {
            *held_end = 0;
        } else if (replica != NULL && replica->high_watermark > *held_end &&
                   replica->high_watermark >= log_local_start(replica->log)) {
            *held_end = replica->high_watermark;
        }
        if (replica == NULL || !is_repair_overdue(run)) {
            continue;
        }
        self->has_damage |= lost_records_block_leader(run, replica);
        if (faults_has_unlisted_damage(server, tracked, replica->log)) {
            err_set(&self->objection, "server %d has not found the damage in %s-%d", server->id,
                    topic, partition->partition);
        }
        for (size_t k = 0; k < log_damage_count(replica->log); k++) {
            self->has_damage |= replica->leader_id == server->id;
            check_range(self, replica, tracked, log_damage_at(replica->log, k));
        }
    }
}

static bool check_topic(void *ctx, const struct image_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        check_partition(ctx, topic->name, topic->partitions[i]);
    }
    return true;
}

/* Returns true if only the replica's own damage keeps the partition from being read. */
static bool is_leader_or_source(const struct simulation *run, const struct replica *replica)
{
    const struct replica *leader = replica->leader_id > 0
                                       ? find_online(&run->servers[replica->leader_id - 1],
                                                     replica->topic, replica->key.partition)
                                       : NULL;
    return leader == replica ||
           (lost_records_block_leader(run, leader) &&
            leader->recovery->source->id == replica->manager->config.broker_id);
}

static void excuse_damage(void *ctx, struct replica *replica)
{
    struct simulation *run = ctx;
    int tracked = checker_find_log(run->checker, replica->topic, replica->key.partition);
    if (tracked <= 0 || replica_log(replica) == NULL || !is_leader_or_source(run, replica)) {
        return;
    }
    if (log_damage_count(replica->log) > 0 &&
        exempt(EXEMPT_RESTORED_SEGMENT, segment_backup_covers(run, replica))) {
        segment_backup_restore(&run->servers[replica->manager->config.broker_id - 1]);
        return;
    }
    for (size_t i = 0; i < log_damage_count(replica->log); i++) {
        const struct log_damage *range = log_damage_at(replica->log, i);
        if (exempt(EXEMPT_IRREPARABLE_DAMAGE, range->first_offset < range->next_offset &&
                                                  !lost_records_may_skip(run, replica, range))) {
            run->stats->reported_losses++;
            excused_losses_add(run, tracked, range->first_offset, range->next_offset);
        }
    }
}

bool lost_records_may_skip(const struct simulation *run, const struct replica *replica,
                           const struct log_damage *range)
{
    return range->state != LOG_DAMAGE_REPAIRING && run->losses->objection.text[0] == '\0' &&
           is_repair_overdue(run) && is_leader_or_source(run, replica) &&
           excused_losses_next_kept(run, replica->topic, replica->key.partition,
                                    range->first_offset) >= range->next_offset;
}

static void check_damage(struct loss_checker *self)
{
    struct simulation *run = self->run;
    self->has_damage = false;
    self->objection.text[0] = '\0';
    if (run->recovering) {
        (void)faults_flip_resolved(run);
    }
    image_each_topic(checker_committed_image(run->checker), check_topic, self);
    for (int i = 0; i < run->broker_count; i++) {
        self->disk_failures[i] =
            sim_disk_failed(run->servers[i].node) + run->servers[i].data_losses;
        self->has_damage &= run->servers[i].ready || server_is_absent(&run->servers[i]);
    }
    if (self->has_damage && self->objection.text[0] == '\0') {
        FOR_EACH(server, run->servers, run->broker_count) {
            if (server->ready) {
                replicas_each(server->broker->replicas, excuse_damage, run);
            }
        }
    } else if (self->has_damage && sim_now_us(run->sim) - run->flips_ended_us >= DEADLINE_US) {
        report_violation(&run->status, "avoidable loss: %s", self->objection.text);
    }
}

bool lost_records_were_late_after(const struct simulation *run, const struct uuid *topic_id,
                                  int32_t partition, int32_t epoch)
{
    return ARRAY_ANY(item, run->losses->early_leaders, run->losses->early_count,
                     item->late.leader_epoch > epoch && item->key.partition == partition &&
                         uuid_equal(&item->key.topic_id, topic_id));
}

bool lost_records_explain_event(const struct simulation *run,
                                const struct history_stored_event *event)
{
    return ARRAY_ANY(item, run->losses->early_leaders, run->losses->early_count,
                     item->conflict_topic[0] != '\0' &&
                         event_summary_covers(event, wire_str(item->conflict_topic)) &&
                         (event->partition < 0 || event->partition == item->key.partition));
}

static struct late_replicas late_replicas_of(const struct simulation *run,
                                             const struct replica *leader)
{
    struct late_replicas late = {.since_us = sim_now_us(run->sim),
                                 .missing_offset = leader->epoch_start,
                                 .leader_epoch = leader->leader_epoch};
    memset(late.missing_epochs, -1, sizeof late.missing_epochs);
    return late;
}

/* Returns true if the replica has answered, and the metadata does not show it to be incomplete. An
 * election may have cleared the ELR. */
static bool has_vouched(const struct replica *leader, const struct recovery_peer *peer)
{
    struct image_ids elr = replica_metadata(leader)->elr;
    return (peer->state == PEER_KNOWN || peer->state == PEER_OFFLINE) &&
           (elr.count == 0 || ids_contain(elr, peer->id));
}

/* The copy may have been taken while a broker was fenced that has been in sync since. Without the
 * ELR, no controller checks the epoch of a clean shutdown. */
static bool has_reason_to_lead(const struct simulation *run, const struct leader_recovery *recovery)
{
    const struct replica *leader = recovery->replica;
    return leader->settings->log.unclean_election ||
           ARRAY_ANY(peer, recovery->peers, recovery->peer_count, has_vouched(leader, peer)) ||
           faults_old_disks_has_file(run, RECENCY_FILE) ||
           (faults_old_disks_has_file(run, ".kafka_cleanshutdown") &&
            !elr_enabled(leader->manager->image));
}

/* If the leader has no excuse for the missing records, the other checkers report them. */
static void check_restored_leader(struct loss_checker *self, const struct leader_recovery *recovery)
{
    const struct replica *replica = recovery->replica;
    int64_t timeout_ms = replica->manager->config.replication.leader_recovery_timeout_ms;
    if (replica->role != REPLICA_LEADER) {
        return;
    }
    int tracked = checker_find_log(self->run->checker, replica->topic, replica->key.partition);
    bool lacks_answer = false;
    for (int32_t i = 0; i < recovery->peer_count; i++) {
        const struct recovery_peer *peer = &recovery->peers[i];
        if (peer->state == PEER_KNOWN ? peer->position.high_watermark > replica->epoch_start
                                      : decisions_waited_ms(recovery, peer) < timeout_ms) {
            return;
        }
        lacks_answer |= peer->state != PEER_KNOWN;
    }
    if (lacks_answer && tracked < 0 &&
        !lost_records_were_late_after(self->run, &replica->key.topic_id, replica->key.partition,
                                      replica->leader_epoch - 1)) {
        *MEM_PUSH(self->early_leaders, self->early_count, self->early_capacity) =
            (struct early_leader){.key = replica->key,
                                  .late = late_replicas_of(self->run, replica)};
    }
    if (!lacks_answer || tracked < 0 || self->late[tracked].since_us > 0 ||
        (checker_high_watermark(self->run->checker, tracked) <= log_assigned_end(replica->log) &&
         !election_checker_lacks_new_records(self->run, tracked, replica->log))) {
        return;
    }
    if (!exempt(EXEMPT_LATE_REPLICAS, has_reason_to_lead(self->run, recovery))) {
        report_violation(&self->run->status,
                         "the restored leader of %s-%d lacks committed records, and has taken the "
                         "silence of the other replicas for evidence",
                         replica->topic, replica->key.partition);
        return;
    }
    sim_note(self->run->sim, "the replicas of %s-%d are too late for their restored leader",
             replica->topic, replica->key.partition);
    self->late[tracked] = late_replicas_of(self->run, replica);
    self->late_count++;
    int64_t shared_end = election_checker_shared_end(self->run, tracked, replica->log);
    excused_losses_diverge(self->run, tracked, MIN(shared_end, replica->epoch_start),
                           replica->leader_epoch);
}

/* Returns the leader epoch of the missing offset if the replica has that offset, or else -1. */
static int32_t epoch_of_missing(const struct late_replicas *late, const struct replica *replica)
{
    const struct log *log = replica->log;
    const struct epochs *epochs = log_leader_epochs(log);
    if (log_end(log) <= late->missing_offset) {
        return -1;
    }
    /* A new copy of a compacted log may lack the first batches of epoch 0, which nothing precedes.
     */
    int32_t epoch = log_epoch_at(log, late->missing_offset);
    return epoch < 0 && epochs->count > 0 && epochs->entries[0].epoch == 0 ? 0 : epoch;
}

/* `replica` is that of the server with index `at`, or NULL if that need not keep the offset. */
static void watch_late_replica(struct late_replicas *late, int at, const struct replica *replica)
{
    if (replica == NULL || log_start(replica->log) > late->missing_offset) {
        late->missing_epochs[at] = -1;
        return;
    }
    int32_t epoch = epoch_of_missing(late, replica);
    if (late->missing_epochs[at] >= 0 && epoch != late->missing_epochs[at]) {
        err_set(&late->objection, "server %d has truncated it", at + 1);
    } else if (replica->high_watermark > late->missing_offset && epoch < late->leader_epoch) {
        late->missing_epochs[at] = epoch;
    }
}

static void watch_late_replicas(const struct simulation *run, const struct tracked_log *log,
                                struct late_replicas *late)
{
    for (int i = 0; i < run->broker_count; i++) {
        watch_late_replica(late, i, find_online(&run->servers[i], log->topic, log->partition));
    }
}

static bool is_loss_accepted(const struct replica *replica, int32_t epoch)
{
    const struct image_partition *partition = replica_metadata(replica);
    return partition == NULL || replica->settings->log.unclean_election ||
           (epoch >= 0 && partition->clean_since_epoch > epoch);
}

/* A follower may truncate before its broker is ready. */
static void check_untracked_replicas(struct simulation *run, struct early_leader *leader)
{
    struct late_replicas *late = &leader->late;
    for (int i = 0; i < run->broker_count; i++) {
        const struct server *server = &run->servers[i];
        const struct replica *replica =
            server->broker != NULL && server->broker->replicas != NULL
                ? replicas_find(server->broker->replicas, &leader->key.topic_id,
                                leader->key.partition)
                : NULL;
        bool must_keep = replica != NULL && replica_log(replica) != NULL &&
                         !is_loss_accepted(replica, late->missing_epochs[i]);
        watch_late_replica(late, i, must_keep ? replica : NULL);
        if (must_keep && replica_statistics(replica).conflict_offset >= 0) {
            snprintf(leader->conflict_topic, sizeof leader->conflict_topic, "%s", replica->topic);
            excused_losses_start_operator(run);
        }
        if (must_keep && late->objection.text[0] != '\0') {
            report_violation(&run->status,
                             "the restored leader of %s-%d lacks the committed offset %lld, and %s",
                             replica->topic, leader->key.partition, (long long)late->missing_offset,
                             late->objection.text);
        }
    }
}

static void judge_late_replicas(struct loss_checker *self, const struct tracked_log *log,
                                struct late_replicas *late)
{
    const struct simulation *run = self->run;
    for (int i = 0; i < run->broker_count; i++) {
        const struct replica *replica = find_online(&run->servers[i], log->topic, log->partition);
        if (late->missing_epochs[i] < 0 || replica->following == NULL) {
            continue;
        }
        const struct replica *leader =
            find_online(&run->servers[replica->leader_id - 1], log->topic, log->partition);
        if (leader != NULL && epoch_of_missing(late, leader) != late->missing_epochs[i] &&
            replica_statistics(replica).conflict_offset < 0) {
            err_set(&late->objection, "server %d reports no conflict", i + 1);
        }
    }
    if (late->objection.text[0] != '\0') {
        report_violation(&self->late_status,
                         "the restored leader of %s lacks the committed offset %lld, and %s",
                         log->name, (long long)late->missing_offset, late->objection.text);
    }
}

/* Returns true once all late replicas have been judged. */
static bool check_late_replicas(void *ctx)
{
    struct loss_checker *self = ctx;
    struct simulation *run = self->run;
    for (int i = 1; self->late_count > 0 && i < checker_log_count(run->checker); i++) {
        struct late_replicas *late = &self->late[i];
        if (late->since_us == 0) {
            continue;
        }
        watch_late_replicas(run, checker_log(run->checker, i), late);
        if (sim_now_us(run->sim) - late->since_us >= RETURN_US) {
            judge_late_replicas(self, checker_log(run->checker, i), late);
            late->since_us = 0;
            self->late_count--;
        }
    }
    return self->late_count == 0;
}

bool lost_records_await_replicas(const struct simulation *run)
{
    return run->losses->late_count > 0;
}

/* A follower may only have missed an advance of the log start offset. */
static bool lacks_remote_copy(struct simulation *run, const struct replica *replica)
{
    return remote_history_missing_offset(run, replica) >= 0 ||
           (replica->leader_id == replica->manager->config.broker_id &&
            remote_history_lacks_start(run, replica));
}

/* If no replica has a log's first segments, the broker warns and starts the local log after them.
 */
static bool has_lost_start(struct simulation *run, const struct replica *replica,
                           const struct log_damage *range)
{
    bool is_lost = range->missing && log_local_start(replica->log) == range->next_offset;
    for (int i = 0; is_lost && i < run->broker_count; i++) {
        const struct replica *other =
            find_online(&run->servers[i], replica->topic, replica->key.partition);
        int64_t intact =
            other != NULL ? next_intact_offset(other->log, range->first_offset) : INT64_MAX;
        is_lost = other == NULL || intact >= range->next_offset || intact >= other->high_watermark;
    }
    return is_lost && (log_start(replica->log) >= range->next_offset ||
                       (run->tiering != NULL && lacks_remote_copy(run, replica)));
}

/* A tiered log opens without the first segments that a fault has removed. Retention never moves the
 * local start past the high watermark. */
static bool starts_after(const struct replica *replica, int64_t held_end)
{
    int64_t start = log_local_start(replica->log);
    return replica->high_watermark < start && held_end <= start;
}

/* Any other log lists the removed segments as one damaged range, which has a placeholder header. */
static bool lists_all_as_missing(const struct replica *replica, const struct flipped_bytes *flip,
                                 int64_t held_end)
{
    int64_t start = log_local_start(replica->log);
    const struct log_damage *range = log_damage_from(replica->log, start);
    return flip->lost_offset <= start && range != NULL && range->size <= BATCH_HEADER_BYTES &&
           range->first_offset <= start && range->next_offset >= held_end;
}

static void watch_damaged_replica(struct loss_checker *self, const struct flipped_bytes *flip)
{
    const struct tracked_log *tracked = checker_log(self->run->checker, flip->tracked);
    const struct broker *broker = flip->server->broker;
    const struct image_topic *topic =
        image_topic_by_name(checker_committed_image(self->run->checker), tracked->topic);
    /* A broker repairs its logs before it is ready. */
    const struct replica *replica =
        broker != NULL && broker->replicas != NULL && topic != NULL
            ? replicas_find(broker->replicas, &topic->id, tracked->partition)
            : NULL;
    if (flip->is_lost && replica != NULL && replica->failure == FAILURE_UNREADABLE) {
        exemption_count(EXEMPT_UNREADABLE_REPLICA);
        self->held_end[flip->server->id - 1][flip->tracked] = 0; /* All its segments are gone. */
    }
    replica = replica != NULL && replica_log(replica) != NULL ? replica : NULL;
    int64_t *held_end = &self->held_end[flip->server->id - 1][flip->tracked];
    if (flip->is_lost && replica != NULL && *held_end > 0 &&
        exempt(EXEMPT_LOST_COMMITTED_SEGMENTS,
               starts_after(replica, *held_end) ||
                   lists_all_as_missing(replica, flip, *held_end))) {
        *held_end = 0;
    }
    struct log_damage *start = &self->missing_start[flip->server->id - 1][flip->tracked];
    if (replica != NULL &&
        exempt(EXEMPT_LOST_LOG_START, has_lost_start(self->run, replica, start))) {
        self->run->stats->reported_losses++;
        excused_losses_add(self->run, flip->tracked, 0, start->next_offset);
    }
    *start = (struct log_damage){0};
    for (size_t i = 0; replica != NULL && i < log_damage_count(replica->log); i++) {
        const struct log_damage *range = log_damage_at(replica->log, i);
        *start = range->first_offset <= log_local_start(replica->log) ? *range : *start;
        if (range->state == LOG_DAMAGE_NO_COPY && replica->role == REPLICA_LEADER &&
            log_assigned_end(replica->log) > replica->high_watermark) {
            client_history_lost(self->run->history, tracked->name, range->first_offset,
                                range->next_offset);
        }
    }
}

void lost_records_begin(struct simulation *run)
{
    run->losses = mem_zalloc(sizeof *run->losses);
    run->losses->run = run;
}

void lost_records_step(struct simulation *run)
{
    struct loss_checker *self = run->losses;
    const struct broker *restored =
        run->has_old_disks && run->wiped != NULL ? run->wiped->broker : NULL;
    if (restored != NULL && restored->replicas != NULL) {
        LIST_FOREACH(node, &restored->replicas->recoveries.active) {
            check_restored_leader(self, CONTAINER_OF(node, struct leader_recovery, node));
        }
    }
    for (int i = 0; i < run->flip_count; i++) {
        watch_damaged_replica(self, &run->flips[i]);
    }
    FOR_EACH_MUTABLE(leader, self->early_leaders, self->early_count) {
        check_untracked_replicas(run, leader);
    }
    if (check_late_replicas(self) && self->late_status.failed) {
        run->status = self->late_status;
    }
    /* A journal that is newer than the restored segments leaves damage too, and so can the loss of
     * unsynced writes. */
    if ((run->has_old_disks || run->is_unsynced || (run->fault_kinds & (1U << FAULT_FLIP))) &&
        sim_now_us(run->sim) >= self->next_poll_us) {
        self->next_poll_us = sim_now_us(run->sim) + POLL_US;
        check_damage(self);
    }
}

void lost_records_finish(struct simulation *run)
{
    if (!lost_records_await_replicas(run) || run->status.failed) {
        return;
    }
    if (!run->recovering) {
        run->recovering = true;
        faults_end(run);
    }
    sim_run_until(run->sim, check_late_replicas, run->losses, 2 * RETURN_US / 1000, 0);
    run->status = run->losses->late_status; /* The other checks have ended. */
}

void lost_records_free(struct simulation *run)
{
    mem_free(run->losses->early_leaders);
    mem_free(run->losses);
}
