/* Invariants:
 *
 * - No running, unfenced replica has a more complete log than the winner of an unclean election.
 * - A leader lacks committed records only if a disk or unsynced writes were lost, and a controller
 *   has since reported an unclean election. No replica that the election or the leader could
 *   consult has more of those records.
 * - After such a loss, every partition gets a leader, and each replica rejoins the ISR or reports
 *   why it cannot.
 * - Before the winner of an unclean election leads, a broker's history reports a loss for an
 *   operator to acknowledge. No history reports a loss in a topic that had no such election,
 *   and no other excused loss.
 *
 * An offset and its leader epoch identify a record, so the logs are compared by their epochs. */
#include "tests/sim/checkers/elections.h"

#include <string.h>

#include "broker/history/node_history.h"
#include "broker/history/summary.h"
#include "broker/log/repair/damage.h"
#include "broker/metadata/restores.h"
#include "broker/metrics/counters.h"
#include "broker/replica/partition/leader_recovery.h"
#include "broker/replica/partition/log_position_query.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/lost_records.h"
#include "tests/sim/checkers/remote_segments.h"
#include "tests/sim/checkers/replica_state_internal.h"
#include "tests/sim/checkers/store_recovery.h"
#include "tests/support/image_visitors.h"
#include "tests/support/replica_access.h"
#include "broker/log/cleaner/removal.h"
#include "broker/replica/follower/compaction_copy.h"

enum { POLL_US = 20000, RECOVERY_TIMEOUT_MS = 180000 };

_Static_assert(TRACKED_LOGS_MAX <= 64, "simulation.destroyed_logs has a bit for each log");

struct committed_log {
    int32_t *epochs; /* By offset; -1 if the record was deleted before it was seen. */
    size_t count;
    size_t capacity;
    int32_t leader_epoch;      /* The latest one in which a replica extended `epochs`. */
    int32_t reported_epoch;    /* That of the last election that was reported as unclean. */
    int32_t history_epoch;     /* That of the leader with the latest excused loss. */
    int64_t held[SERVERS_MAX]; /* How many of the records each running replica last had. */
    /* By replica: a bit for each broker that was fenced in its metadata at that time. */
    uint32_t fenced[SERVERS_MAX];
};

struct reported_election {
    struct uuid topic_id;
    int32_t partition;
    int32_t epoch;
    char topic[256];
    bool needs_event;
};

struct election_checker {
    struct reported_election *reported; /* of all topics, also the untracked ones */
    size_t reported_count;
    size_t reported_capacity;
    struct simulation *run;
    struct run_status status;
    struct committed_log logs[TRACKED_LOGS_MAX];
    struct image *images[SERVERS_MAX]; /* Each active controller's image after the last event. */
    int64_t unclean_counts[SERVERS_MAX];
    const struct server *controller; /* The one whose image is being checked. */
    int64_t next_poll_us;
    uint64_t disk_failures[SERVERS_MAX];
    int64_t watch_until_us; /* Until then, the logs are checked after every event. */
    int64_t next_recovery_check_us;

    int64_t checked_sequences[SERVERS_MAX]; /* In each running server's history. */
    bool has_final_loss;                    /* An election has caused the loss that ends the run. */
    struct err_text pending;                /* What has not recovered from the loss yet. */
};

static int64_t unclean_count(const struct server *server)
{
    return server->broker->env->counters->totals[METRIC_UNCLEAN_ELECTIONS];
}

/* Returns the log of broker `id` if the controller could elect it, and it had stopped changing. */
static const struct log *candidate_log(const struct election_checker *self, const char *topic,
                                       const struct image_partition *before, int32_t id)
{
    const struct server *server = &self->run->servers[id - 1];
    const struct replica *replica = server_find_replica(server, topic, before->partition);
    const struct image_broker *broker =
        image_broker(controller_image(self->controller->broker->controller), id);
    bool is_candidate = replica != NULL && broker != NULL && !broker->fenced &&
                        !broker->in_controlled_shutdown &&
                        broker->epoch == server->broker->registration.broker_epoch &&
                        before->leader < 0 && replica->leader_epoch == before->leader_epoch;
    return is_candidate ? replica->log : NULL;
}

/* Returns the offset after the last readable record below `end`. */
static int64_t intact_end(const struct log *log, int64_t end)
{
    for (const struct log_damage *range = log_damage_from(log, end - 1);
         range != NULL && range->first_offset < end; range = log_damage_from(log, end - 1)) {
        end = range->first_offset;
    }
    return end;
}

static void check_winner(struct election_checker *self, const char *topic,
                         const struct image_partition *before, const struct image_partition *after)
{
    const struct log *winner = candidate_log(self, topic, before, after->leader);
    for (int32_t i = 0; winner != NULL && i < after->replicas.count; i++) {
        const struct log *other = candidate_log(self, topic, before, after->replicas.ids[i]);
        int64_t end = other != NULL ? intact_end(other, log_end(other)) : 0;
        if (end > log_assigned_end(winner) &&
            (end > log_start(other) ? log_epoch_at(other, end - 1) : -1) >=
                log_position_last_epoch(winner)) {
            report_violation(&self->status,
                             "server %d won the unclean election of %s-%d with the end offset "
                             "%lld, but server %d has %lld",
                             after->leader, topic, after->partition, (long long)log_end(winner),
                             after->replicas.ids[i], (long long)log_end(other));
        }
    }
}

static void add_election(struct election_checker *self, const struct image_topic *topic,
                         const struct image_partition *partition, bool needs_event)
{
    struct reported_election election = {topic->id, partition->partition, partition->leader_epoch,
                                         "", needs_event};
    snprintf(election.topic, sizeof election.topic, "%s", topic->name);
    *MEM_PUSH(self->reported, self->reported_count, self->reported_capacity) = election;
}

/* Returns true if a partition has gained and lost a leader within one event. */
static bool had_transient_leader(const struct image_partition *before,
                                 const struct image_partition *after)
{
    return before != NULL && before->leader < 0 && after->leader < 0 &&
           after->leader_epoch >= before->leader_epoch + 2;
}

static bool check_elections(void *ctx, const struct image_topic *topic)
{
    struct election_checker *self = ctx;
    int at = self->controller->id - 1;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *after = topic->partitions[i];
        const struct image_partition *before = image_partition_of(self->images[at], &topic->id, i);
        bool is_counted = after->recovery == IMAGE_RECOVERING &&
                          unclean_count(self->controller) > self->unclean_counts[at];
        if (is_counted && had_transient_leader(before, after)) {
            add_election(self, topic, after, false);
        }
        if (before == NULL || after->leader < 0 || after->leader_epoch == before->leader_epoch) {
            continue;
        }
        int tracked = checker_find_log(self->run->checker, topic->name, i);
        if (tracked > 0 && is_counted && after->leader_epoch > self->logs[tracked].reported_epoch) {
            self->logs[tracked].reported_epoch = after->leader_epoch;
        }
        if (is_counted) {
            /* A partition stays RECOVERING through a clean election, which can share its batch with
             * the unclean elections that were counted. */
            bool is_clean = after->clean_since_epoch != after->leader_epoch &&
                            (ids_contain(before->isr, after->leader) ||
                             ids_contain(before->elr, after->leader));
            add_election(self, topic, after, !is_clean);
        }
        if (after->clean_since_epoch == after->leader_epoch) {
            check_winner(self, topic->name, before, after);
        }
    }
    return true;
}

bool election_checker_reported_after(const struct simulation *run, const struct uuid *topic_id,
                                     int32_t partition, int32_t epoch)
{
    const struct election_checker *self = run->elections;
    return ARRAY_FIND(item, self->reported, self->reported_count,
                      item->epoch > epoch && item->partition == partition &&
                          uuid_equal(&item->topic_id, topic_id)) != NULL;
}

/* A controller that has a successor can commit nothing, so its elections never take effect. That
 * stays true after the successor has resigned or crashed: a controller of epoch 6 that resumes from
 * a pause may repeat the election that was committed, and reported, in epoch 7. */
static bool has_successor(const struct simulation *run, const struct server *server)
{
    if (image_epoch(checker_committed_image(run->checker)) > quorum_epoch(server->broker->quorum)) {
        return true;
    }
    return ARRAY_ANY(other, run->servers, run->server_count,
                     other->broker != NULL && other->broker->controller != NULL &&
                         controller_active(other->broker->controller) &&
                         quorum_epoch(other->broker->quorum) >
                             quorum_epoch(server->broker->quorum));
}

static void check_controller(struct election_checker *self, const struct server *server)
{
    struct image **previous = &self->images[server->id - 1];
    if (server->broker == NULL || server->broker->controller == NULL) {
        return;
    }
    const struct image *image = controller_image(server->broker->controller);
    if (*previous != NULL && image_offset(*previous) == image_offset(image)) {
        return;
    }
    if (*previous != NULL && controller_active(server->broker->controller) &&
        !has_successor(self->run, server)) {
        self->controller = server;
        image_each_topic(image, check_elections, self);
    }
    image_free(*previous);
    *previous = image_clone(image);
    self->unclean_counts[server->id - 1] = unclean_count(server);
}

static void check_loss_event(struct election_checker *self, const struct server *server,
                             const struct history_stored_event *event)
{
    bool has_cause = false;
    for (size_t i = 0; i < self->reported_count; i++) {
        struct reported_election *election = &self->reported[i];
        if (event_summary_covers(event, wire_str(election->topic)) &&
            (event->partition < 0 || event->partition == election->partition)) {
            has_cause = true;
            election->needs_event &= event->loss == 0;
        }
    }
    for (int i = 1; i < checker_log_count(self->run->checker); i++) {
        const struct tracked_log *log = checker_log(self->run->checker, i);
        has_cause |= event_summary_covers(event, wire_str(log->topic)) &&
                     (event->partition < 0 || event->partition == log->partition) &&
                     excused_losses_affect(self->run, log->topic, log->partition);
    }
    if (!has_cause && !exempt(EXEMPT_LATE_REPLICAS, lost_records_explain_event(self->run, event))) {
        report_violation(&self->status,
                         "server %d reports a loss without an unclean election: %.*s", server->id,
                         event->text.size, event->text.data);
    }
}

static void check_history(struct election_checker *self, const struct server *server)
{
    if (server->broker == NULL || server->broker->quorum == NULL) {
        return;
    }
    const struct event_store *store = server->broker->history->store;
    int64_t *checked = &self->checked_sequences[server->id - 1];
    for (const struct event_entry *entry = event_store_previous(store, NULL);
         entry != NULL && entry->event.sequence > *checked;
         entry = event_store_previous(store, entry)) {
        if (history_kind_info(entry->event.kind)->event_class == HISTORY_CLASS_LOSSES) {
            check_loss_event(self, server, &entry->event);
        }
    }
    *checked = store->last_sequence;
}

/* An election that a controller has counted may not have been committed, hence the state. */
static void check_loss_is_reported(void *ctx, struct replica *replica)
{
    struct election_checker *self = ctx;
    if (replica->role != REPLICA_LEADER) {
        return;
    }
    FOR_EACH(election, self->reported, self->reported_count) {
        const struct image_partition *partition =
            election->needs_event ? replica_metadata(replica) : NULL;
        if (partition != NULL && election->partition == replica->key.partition &&
            uuid_equal(&election->topic_id, &replica->key.topic_id) &&
            election->epoch == partition->leader_epoch &&
            (partition->clean_since_epoch == election->epoch ||
             partition->recovery == IMAGE_RECOVERING)) {
            report_violation(&self->status,
                             "no history reports the unclean election of %s-%d in epoch %d",
                             election->topic, election->partition, election->epoch);
        }
    }
}

/* A log that has lost its leader-epoch-checkpoint still has its remote records. The comparison
 * resumes when it has recovered their epochs, which remote_segments.c demands. */
static bool lacks_remote_epoch(const struct log *log, int64_t offset)
{
    return exempt(EXEMPT_UNKNOWN_REMOTE_EPOCH,
                  offset < log_local_start(log) && log_epoch_at(log, offset) < 0);
}

/* Returns the length of the prefix that `log` shares with the committed log. */
static int64_t held_end(const struct committed_log *committed, const struct log *log)
{
    int64_t end = log_assigned_end(log);
    end = end < (int64_t)committed->count ? end : (int64_t)committed->count;
    while (end > log_start(log) && committed->epochs[end - 1] >= 0 &&
           log_epoch_at(log, end - 1) != committed->epochs[end - 1] &&
           !lacks_remote_epoch(log, end - 1)) {
        end--;
    }
    return end;
}

static struct committed_log *committed_log_of(struct election_checker *self,
                                              const struct replica *replica)
{
    int tracked = checker_find_log(self->run->checker, replica->topic, replica->key.partition);
    bool is_pending =
        restores_is_pending(checker_committed_image(self->run->checker), &replica->key.topic_id);
    return tracked > 0 && !exempt(EXEMPT_PENDING_RESTORE, is_pending) ? &self->logs[tracked] : NULL;
}

/* The simulated operator elects only while all replicas run. The last known leader asks the others
 * itself, and forgets which have answered once it appends. */
static bool was_consulted(const struct replica *leader, int32_t id)
{
    const struct image_partition *partition = replica_metadata(leader);
    const struct recovery_peer *peer = leader_recovery_peer(leader, id);
    return ids_contain(partition->replicas, id) &&
           (partition->clean_since_epoch == partition->leader_epoch ||
            (peer != NULL ? peer->state == PEER_KNOWN
                          : log_assigned_end(leader->log) == leader->epoch_start));
}

/* Returns true if the record at `offset` is damaged, and its repair may show that it has `epoch`.
 * If a bit flips in the header of the only batch and no commit point survives, recovery keeps
 * offset 0 with the epoch -1. That leader has not lost the offset: it copies the batch from another
 * replica, and the comparison then resumes. lost_records.c demands the repair. */
static bool damage_hides_epoch(const struct log *log, int64_t offset, int32_t epoch)
{
    const struct log_damage *range = log_damage_from(log, offset);
    return exempt(EXEMPT_UNKNOWN_DAMAGED_EPOCH, range != NULL &&
                                                    log_damage_hides_epochs(log, offset + 1) &&
                                                    !log_damage_refutes_epoch(log, offset, epoch) &&
                                                    log_epoch_at(log, offset) < epoch &&
                                                    epoch <= log_epoch_at(log, range->next_offset));
}

/* Returns a bit for each replica whose broker is fenced in the metadata of this one. */
static uint32_t fenced_replicas(const struct replica *replica)
{
    uint32_t fenced = 0;
    FOR_EACH(id, replica->replica_ids, replica->replica_count) {
        const struct image_broker *broker = replicas_broker(replica->manager, *id);
        fenced |= broker != NULL && broker->fenced ? 1U << *id : 0;
    }
    return fenced;
}

/* If a topic permits unclean elections, the controller holds them while brokers are fenced, and the
 * winner does not wait for those brokers. A restarted broker may have opened this log, and stay
 * fenced until it has recovered its others. The leader may have begun at any time since the last
 * poll, so the metadata of that poll counts too. */
static bool was_fenced_in_election(const struct committed_log *committed,
                                   const struct replica *leader, int32_t id)
{
    const struct image_partition *partition = replica_metadata(leader);
    uint32_t fenced = committed->fenced[leader->leader_id - 1] | fenced_replicas(leader);
    return leader->settings->log.unclean_election &&
           partition->clean_since_epoch == partition->leader_epoch && (fenced >> id & 1) != 0;
}

static void check_leader(struct election_checker *self, const struct replica *replica)
{
    struct committed_log *committed = committed_log_of(self, replica);
    if (committed == NULL || replica->role != REPLICA_LEADER || replica_log(replica) == NULL ||
        replica->leader_epoch < committed->leader_epoch ||
        !faults_explain_loss(self->run, (int)(committed - self->logs))) {
        return;
    }
    int64_t end = held_end(committed, replica->log);
    while (end < (int64_t)committed->count &&
           damage_hides_epoch(replica->log, end, committed->epochs[end])) {
        end++;
    }
    /* The other checkers fail on a loss that no controller has reported. */
    if (end == (int64_t)committed->count || committed->reported_epoch <= committed->epochs[end]) {
        return;
    }
    sim_note(self->run->sim, "%s-%d has lost the committed offsets %lld to %zu", replica->topic,
             replica->key.partition, (long long)end, committed->count - 1);
    exemption_count(EXEMPT_UNCLEAN_ELECTION_LOSS);
    self->run->stats->lossy_elections++;
    excused_losses_diverge(self->run, (int)(committed - self->logs), end, replica->leader_epoch);
    self->has_final_loss |= excused_losses_end_run(self->run);
    for (int i = 0; i < self->run->broker_count; i++) {
        if (committed->held[i] > end &&
            !exempt(EXEMPT_UNCONSULTED_REPLICA, !was_consulted(replica, i + 1)) &&
            !exempt(EXEMPT_FENCED_REPLICA, was_fenced_in_election(committed, replica, i + 1))) {
            report_violation(&self->status,
                             "avoidable loss: server %d leads %s-%d without the committed offsets "
                             "%lld to %lld, which server %d had",
                             replica->leader_id, replica->topic, replica->key.partition,
                             (long long)end, (long long)committed->held[i] - 1, i + 1);
        }
    }
}

static void poll_replica(void *ctx, struct replica *replica)
{
    struct election_checker *self = ctx;
    store_recovery_check(self->run, replica, &self->status);
    check_leader(self, replica);
}

/* Returns false if the replica's high watermark may still cover the records of an excused loss. */
static bool has_latest_history(const struct committed_log *committed, const struct replica *replica)
{
    int64_t last = replica->high_watermark - 1;
    return (replica->role == REPLICA_LEADER && replica->leader_epoch >= committed->history_epoch) ||
           (last >= log_start(replica->log) &&
            log_epoch_at(replica->log, last) >= committed->history_epoch);
}

static void note_replica(void *ctx, struct replica *replica)
{
    struct committed_log *committed = committed_log_of(ctx, replica);
    const struct log *log = replica_log(replica);
    if (committed == NULL) {
        return;
    }
    /* A leader can commit records and begin to close its log in the same event. */
    const struct log *source = replica->state == REPLICA_CLOSING ? replica->log : log;
    const struct election_checker *self = ctx;
    int64_t end = replica->high_watermark;
    if (source != NULL && !has_latest_history(committed, replica)) {
        end =
            MIN(end, excused_losses_divergence(self->run, replica->topic, replica->key.partition));
    }
    while (source != NULL && (int64_t)committed->count < end) {
        int64_t offset = (int64_t)committed->count;
        *MEM_PUSH(committed->epochs, committed->count, committed->capacity) =
            offset >= log_start(source) ? log_epoch_at(source, offset) : -1;
        committed->leader_epoch = replica->leader_epoch;
    }
    committed->held[replica->manager->config.broker_id - 1] =
        log != NULL ? intact_end(log, held_end(committed, log)) : 0;
    committed->fenced[replica->manager->config.broker_id - 1] = fenced_replicas(replica);
}

static void visit_replicas(struct election_checker *self,
                           void (*visit)(void *ctx, struct replica *replica))
{
    for (int i = 0; i < self->run->broker_count; i++) {
        const struct broker *broker = self->run->servers[i].broker;
        if (broker != NULL && broker->replicas != NULL) {
            replicas_each(broker->replicas, visit, self);
        }
    }
}

static void check_logs(struct election_checker *self)
{
    FOR_EACH(server, self->run->servers, self->run->server_count) {
        check_history(self, server);
    }
    visit_replicas(self, check_loss_is_reported);
    visit_replicas(self, poll_replica);
    for (int i = 0; i < TRACKED_LOGS_MAX; i++) {
        memset(self->logs[i].held, 0, sizeof self->logs[i].held);
        memset(self->logs[i].fenced, 0, sizeof self->logs[i].fenced);
    }
    visit_replicas(self, note_replica);
}

void election_checker_begin(struct simulation *run)
{
    run->elections = mem_zalloc(sizeof *run->elections);
    run->elections->run = run;
    for (int i = 0; i < TRACKED_LOGS_MAX; i++) {
        run->elections->logs[i].reported_epoch = -1;
    }
}

static void publish_violation(const struct election_checker *self)
{
    if (self->status.failed && !self->run->status.failed) {
        self->run->status = self->status;
    }
}

void election_checker_find_losses(struct simulation *run)
{
    struct election_checker *self = run->elections;
    for (int i = 1; i < checker_log_count(run->checker); i++) {
        const struct tracked_log *log = checker_log(run->checker, i);
        const struct image_topic *topic =
            self->logs[i].reported_epoch >= 0
                ? image_topic_by_name(checker_committed_image(run->checker), log->topic)
                : NULL;
        for (int k = 0; topic != NULL && k < run->broker_count; k++) {
            const struct broker *broker = run->servers[k].broker;
            const struct replica *replica =
                broker != NULL && broker->replicas != NULL
                    ? replicas_find(broker->replicas, &topic->id, log->partition)
                    : NULL;
            if (replica != NULL && replica->role == REPLICA_LEADER) {
                check_leader(self, replica);
            }
        }
    }
    publish_violation(self);
}

void election_checker_step(struct simulation *run)
{
    struct election_checker *self = run->elections;
    for (int i = 0; i < run->server_count; i++) {
        check_controller(self, &run->servers[i]);
        /* A stopping broker closes its logs before it exits, and so does one whose disk fails. */
        uint64_t failures = sim_disk_failed(run->servers[i].node);
        if (failures != self->disk_failures[i]) {
            self->disk_failures[i] = failures;
            self->watch_until_us = sim_now_us(run->sim) + POLL_US;
        }
        if (run->servers[i].stopping || sim_now_us(run->sim) < self->watch_until_us) {
            self->next_poll_us = 0;
        }
    }
    if (sim_now_us(run->sim) >= self->next_poll_us) {
        self->next_poll_us = sim_now_us(run->sim) + POLL_US;
        check_logs(self);
    }
    publish_violation(self);
}

void election_checker_on_server_exit(struct simulation *run, const struct server *server)
{
    check_logs(run->elections);
    for (int i = 0; i < TRACKED_LOGS_MAX; i++) {
        run->elections->logs[i].held[server->id - 1] = 0;
    }
    run->elections->checked_sequences[server->id - 1] = 0;
    image_free(run->elections->images[server->id - 1]);
    run->elections->images[server->id - 1] = NULL;
}

int64_t election_checker_shared_end(const struct simulation *run, int tracked,
                                    const struct log *log)
{
    return held_end(&run->elections->logs[tracked], log);
}

bool election_checker_lacks_new_records(const struct simulation *run, int tracked,
                                        const struct log *log)
{
    const struct committed_log *committed = &run->elections->logs[tracked];
    const struct tracked_log *name = checker_log(run->checker, tracked);
    return (int64_t)committed->count >
           MAX(held_end(committed, log),
               excused_losses_divergence(run, name->topic, name->partition));
}

void election_checker_diverge(struct simulation *run, int tracked, int64_t first,
                              int32_t leader_epoch)
{
    struct committed_log *committed = &run->elections->logs[tracked];
    committed->count = MIN(committed->count, (size_t)first);
    committed->history_epoch = MAX(committed->history_epoch, leader_epoch);
}

/* Returns true if the leader's damage keeps this follower from catching up. With the offsets 40 to
 * 49 damaged, a follower whose log ends at 40 is blocked. One at 30 must still fetch up to 40, and
 * one at 50 must rejoin the ISR. */
static bool damage_blocks_follower(const struct log *leader_log, const struct replica *follower)
{
    const struct log *log = replica_log(follower);
    if (log == NULL || log_damage_count(leader_log) == 0) {
        return false;
    }
    const struct log_damage *range = log_damage_from(leader_log, log_end(log));
    if (range != NULL && range->first_offset <= log_end(log)) {
        return range->state != LOG_DAMAGE_REPAIRING;
    }
    /* The leader cannot compare the logs if the damage hides where the follower's epoch ends. */
    int32_t last_epoch = log_position_last_epoch(log);
    int32_t epoch = -1;
    int64_t epoch_end = -1;
    if (last_epoch >= 0) {
        log_end_of_epoch(leader_log, last_epoch, &epoch, &epoch_end);
    }
    if (epoch_end >= 0 && epoch < last_epoch && log_damage_hides_epochs(leader_log, epoch_end)) {
        return true;
    }
    /* A follower that has missed a compaction needs a copy of the whole log. */
    return log_end(log) < log_removed_offset(leader_log) || compaction_needs_copy(follower);
}

static void check_recovered(void *ctx, struct replica *replica)
{
    struct election_checker *self = ctx;
    int32_t id = replica->manager->config.broker_id;
    const struct replica *leader =
        replica->leader_id < 0 ? NULL
                               : server_find_replica(&self->run->servers[replica->leader_id - 1],
                                                     replica->topic, replica->key.partition);
    if (exempt(EXEMPT_DAMAGED_RECOVERY_SOURCE, lost_records_block_leader(self->run, leader)) ||
        exempt(EXEMPT_BLOCKED_RESTORE, remote_history_blocks_restore(self->run, replica))) {
        return;
    }
    if (leader == NULL || leader->role != REPLICA_LEADER ||
        (!isr_has(leader, id) &&
         !exempt(EXEMPT_CONFLICTING_FOLLOWER, replica_statistics(replica).conflict_offset >= 0) &&
         !exempt(EXEMPT_DAMAGED_LEADER, damage_blocks_follower(leader->log, replica)) &&
         !exempt(EXEMPT_LOST_REMOTE_STATE,
                 remote_history_blocks_follower(self->run, replica, leader)))) {
        err_set(&self->pending, "server %d is not in sync with the leader %d of %s-%d", id,
                replica->leader_id, replica->topic, replica->key.partition);
    }
}

static bool has_recovered(void *ctx)
{
    struct election_checker *self = ctx;
    struct simulation *run = self->run;
    checker_step_metadata(run->checker);
    faults_disk_watch(run);
    election_checker_step(run);
    run->status = self->status; /* The other checks ended with the loss, and had passed. */
    if (sim_now_us(run->sim) < self->next_recovery_check_us) {
        return false;
    }
    self->next_recovery_check_us = sim_now_us(run->sim) + POLL_US;
    self->pending.text[0] = '\0';
    visit_replicas(self, check_recovered);
    for (int i = 0; i < run->server_count; i++) {
        if (!run->servers[i].ready) {
            err_set(&self->pending, "server %d is not ready", i + 1);
        }
    }
    return run->status.failed || self->pending.text[0] == '\0';
}

void election_checker_finish(struct simulation *run)
{
    struct election_checker *self = run->elections;
    self->has_final_loss |= run->ends_at_loss && excused_losses_end_run(run);
    if (self->has_final_loss && !run->status.failed) {
        if (!run->recovering) {
            run->recovering = true;
            faults_end(run);
        }
        if (!sim_run_until(run->sim, has_recovered, self, RECOVERY_TIMEOUT_MS, 0)) {
            report_violation(&run->status, "liveness violation: after an unavoidable loss, %s",
                             self->pending.text);
        }
    }
    for (int i = 0; i < TRACKED_LOGS_MAX; i++) {
        mem_free(self->logs[i].epochs);
    }
    for (int i = 0; i < SERVERS_MAX; i++) {
        image_free(self->images[i]);
    }
    mem_free(self->reported);
    mem_free(self);
}
