/* Invariants:
 *
 * - After a change that is reported as a handover, the successor begins to lead with every record
 *   that the old leader accepted, and the change fails no write that is in the log.
 * - A leader asks for the commit only when the logs of all ISR members have those records.
 * - A leader that has asked for the commit appends nothing until the metadata has fenced the
 *   request, or COMMIT_MAX_MS have passed.
 * - A pause keeps to its bounds, and takes no ISR below min.insync.replicas.
 * - Held writes are released in order when the pause ends, a coordinator's first. No later request
 *   of the same connection overtakes one. Another connection's may, while a released Produce
 *   request is being validated.
 * - A leader that stays through a new epoch fails no waiting or held write.
 * - An isolated leader accepts no write.
 * - The controller replaces a working leader without a handover only for a stated cause.
 *
 * The linker passes the calls through this file, which keeps its own offsets and times. */
#include "tests/sim/checkers/handover.h"

#include "broker/api/handlers.h"
#include "broker/controller/brokers/broker_failover.h"
#include "broker/controller/partitions/handover.h"
#include "broker/metrics/counters.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/elect_leaders.h"
#include "tests/sim/checkers/decisions.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/faults/handover.h"
#include "broker/metadata/restores.h"

/* The documented bounds, and the time that a running leader may take to notice their end. */
enum { DRAIN_MAX_MS = 2000, COMMIT_MAX_MS = 3000, REACTION_MS = 200 };
enum { SHUTDOWN_WAIT_MIN_US = 4500000 /* 5 s on the fastest clock. */ };

#define WRAPPED(name) __typeof__(name) __real_##name, __wrap_##name
WRAPPED(api_produce);
WRAPPED(elect_leaders_handle);
WRAPPED(failover_start);
WRAPPED(followers_rebuild);
WRAPPED(handover_advance);
WRAPPED(handover_report);
WRAPPED(isr_propose_removal);
WRAPPED(isr_propose_unchanged);
WRAPPED(partition_change_add);
WRAPPED(replica_append);
WRAPPED(replica_fail_appends);
WRAPPED(replica_defer_write);
WRAPPED(replica_reject_acks_all);
WRAPPED(replica_reject_unwritten);
WRAPPED(replica_watch_cancel);
WRAPPED(replicas_apply_partition);

/* The time for which one process leads a partition in one epoch. */
struct leadership {
    struct leadership *previous; /* That of the same partition which began last before it. */
    struct partition_history *partition;
    struct server *server;
    int32_t epoch;
    int64_t start_offset;
    int32_t start_epoch; /* That of the record before start_offset, or -1. */
    int64_t end_offset;  /* After the last record that it has inherited or accepted. */
    int32_t end_epoch;   /* That of the record before end_offset, or -1. */
    uint64_t disk_faults[SERVERS_MAX]; /* count_disk_faults() at its start. */
    bool has_lost_log;                 /* It began with an old or incomplete copy of the log. */
    int removals;                      /* The partition's, at its start. */
    int64_t failed_write_us;           /* When it last failed a write in its log, or -1. */
    enum handover_phase phase;
    enum handover_cause cause;
    struct list paused_node;
    int64_t paused_ms;      /* The times in ms are on the server's clock. */
    int64_t first_asked_ms; /* Of this pause's first request for the commit, or -1. */
    int32_t asked_epoch;    /* The partition epoch of the last such request, or -1. */
    int64_t may_resume_ms;  /* When that request no longer keeps the leader from appending. */
    bool was_stalled;
    int64_t stall_end_ms;
    bool is_handed_over;
};

/* A controller's change of leader. That of the latest controller is the one that can commit. */
struct decision {
    int32_t old_epoch;
    int32_t controller_epoch;
    int32_t successor;
    bool is_commit; /* It answers a request for the commit. */
};

struct partition_history {
    struct replica_key key;
    const char *topic;
    struct leadership *latest;
    int removals; /* How often an operator has removed the directories of all replicas. */
    struct decision *decisions;
    size_t decision_count;
    size_t decision_capacity;
    UT_hash_handle hh;
};

struct pending_write {
    struct list node;
    struct leadership *leadership;
    struct replica_watch *watch;
    void (*fire)(struct replica_watch *watch);
    const void *connection; /* That of a Produce request, if it is known. */
    bool goes_first;
};

static struct handover_checker {
    struct simulation *run;
    struct arena arena;
    struct partition_history *partitions;
    struct list paused;  /* struct leadership */
    struct list pending; /* struct pending_write, in the order of arrival. */
    /* The remaining fields describe the calls that are on the stack. */
    const struct pending_write *released;
    const void *connection;
    bool is_forced;
    bool is_shutdown;
    const struct leadership *reelected;
    bool has_refused_write; /* That leader has. */
} self;

void handover_checker_observe(struct simulation *run)
{
    HASH_FOREACH(partition, self.partitions) {
        mem_free(partition->decisions);
    }
    HASH_CLEAR(hh, self.partitions);
    arena_free(&self.arena);
    self = (struct handover_checker){.run = run};
    list_init(&self.paused);
    list_init(&self.pending);
}

void handover_checker_note_removal(const char *topic, int32_t index)
{
    HASH_FOREACH(partition, self.partitions) {
        partition->removals +=
            partition->key.partition == index && str_equal(partition->topic, topic);
    }
}

static void forbid(const struct leadership *leadership, bool is_violated, const char *what)
{
    if (is_violated) {
        report_violation(&self.run->status, "handover: broker %d, leader of %s-%d in epoch %d, %s",
                         leadership->server->id, leadership->partition->topic,
                         leadership->partition->key.partition, leadership->epoch, what);
    }
}

static struct partition_history *history_of(struct replica_key key, const char *topic)
{
    struct partition_history *partition = HASH_GET(self.partitions, &key, sizeof key);
    if (partition == NULL) {
        partition = arena_alloc(&self.arena, sizeof *partition);
        partition->key = key;
        partition->topic = arena_strdup(&self.arena, topic);
        HASH_ADD(hh, self.partitions, key, sizeof key, partition);
    }
    return partition;
}

/* Returns the broker's latest leadership of the partition, or NULL. */
static struct leadership *leadership_of(const struct replica *replica)
{
    if (!simulation_observes(self.run)) {
        return NULL;
    }
    const struct partition_history *partition =
        HASH_GET(self.partitions, &replica->key, sizeof replica->key);
    struct leadership *leadership = partition != NULL ? partition->latest : NULL;
    while (leadership != NULL && leadership->server->id != replica->manager->config.broker_id) {
        leadership = leadership->previous;
    }
    return leadership;
}

/* Returns NULL unless the broker leads the partition now. */
static const struct replica *replica_of(const struct leadership *leadership)
{
    const struct broker *broker = leadership->server->broker;
    const struct replica_key *key = &leadership->partition->key;
    const struct replica *replica =
        broker != NULL && broker->replicas != NULL
            ? replicas_find(broker->replicas, &key->topic_id, key->partition)
            : NULL;
    return replica != NULL && replica->role == REPLICA_LEADER ? replica : NULL;
}

static const struct decision *find_decision(const struct leadership *old)
{
    const struct decision *found = NULL;
    FOR_EACH(decision, old->partition->decisions, old->partition->decision_count) {
        if (decision->old_epoch == old->epoch &&
            (found == NULL || decision->controller_epoch >= found->controller_epoch)) {
            found = decision;
        }
    }
    return found;
}

/* Returns the first leadership of the lowest later epoch, or NULL. */
static const struct leadership *find_next(const struct leadership *old)
{
    const struct leadership *next = NULL;
    for (const struct leadership *at = old->partition->latest; at != NULL; at = at->previous) {
        if (at->epoch > old->epoch && (next == NULL || at->epoch <= next->epoch)) {
            next = at;
        }
    }
    return next;
}

/* Runs once the old leader has reported and the next one has begun, in either order. */
static void check_successor(const struct leadership *old, const struct leadership *next)
{
    int32_t id = next->server->id;
    if (exempt(EXEMPT_FAILED_SUCCESSOR, id != find_decision(old)->successor)) {
        return;
    }
    handover_count(HANDOVER_STAT_VERIFIED, true);
    bool has_diverged = next->start_epoch >= 0 && next->start_epoch < old->end_epoch;
    if ((next->start_offset < old->end_offset || has_diverged) &&
        !exempt(EXEMPT_SUCCESSOR_LOST_DATA,
                next->has_lost_log || next->removals != old->removals ||
                    next->disk_faults[id - 1] != old->disk_faults[id - 1])) {
        forbid(old, true,
               arena_printf(&self.arena,
                            "reported a handover at offset %" PRId64
                            ", but the log of broker %d ends at offset %" PRId64 " of epoch %d",
                            old->end_offset, id, next->start_offset, next->start_epoch));
    }
}

static int32_t epoch_before(struct log *log, int64_t offset)
{
    return offset > log_start(log) ? log_epoch_at(log, offset - 1) : -1;
}

static uint64_t count_disk_faults(const struct server *server)
{
    return server->data_losses + sim_disk_failed(server->node);
}

static bool has_lost_log(const struct server *server, const struct replica *replica)
{
    int tracked = checker_find_log(self.run->checker, replica->topic, replica->key.partition);
    return self.run->wiped == server || faults_has_lost_segment(server, tracked);
}

static void begin_leadership(const struct replica *replica)
{
    struct partition_history *partition = history_of(replica->key, replica->topic);
    struct server *server = &self.run->servers[replica->manager->config.broker_id - 1];
    int64_t end = log_full(replica->log) ? log_end(replica->log) : log_assigned_end(replica->log);
    struct leadership *next = arena_alloc(&self.arena, sizeof *next);
    *next = (struct leadership){.previous = partition->latest,
                                .partition = partition,
                                .server = server,
                                .epoch = replica->leader_epoch,
                                .start_offset = end,
                                .start_epoch = epoch_before(replica->log, end),
                                .end_offset = end,
                                .end_epoch = epoch_before(replica->log, end),
                                .has_lost_log = has_lost_log(server, replica),
                                .removals = partition->removals,
                                .failed_write_us = -1,
                                .phase = HANDOVER_PHASES,
                                .first_asked_ms = -1,
                                .asked_epoch = -1};
    list_init(&next->paused_node);
    FOR_EACH(other, self.run->servers, self.run->server_count) {
        next->disk_faults[other->id - 1] = count_disk_faults(other);
    }
    partition->latest = next;
    for (const struct leadership *old = next->previous; old != NULL; old = old->previous) {
        if (old->is_handed_over && find_next(old) == next) {
            check_successor(old, next);
        }
    }
}

void __wrap_followers_rebuild(struct replica *replica, bool is_same_epoch)
{
    if (simulation_observes(self.run) && !is_same_epoch) {
        begin_leadership(replica);
    }
    __real_followers_rebuild(replica, is_same_epoch);
}

void __wrap_handover_report(struct replica *replica, const struct image_partition *partition)
{
    if (replica->handover == NULL || !simulation_observes(self.run)) {
        __real_handover_report(replica, partition);
        return;
    }
    const int64_t *totals = replica->manager->env->counters->totals;
    int64_t handovers = totals[METRIC_HANDOVERS];
    int64_t elections = totals[METRIC_HANDOVER_ELECTIONS];
    __real_handover_report(replica, partition);
    struct leadership *old = leadership_of(replica);
    const struct decision *decision = find_decision(old);
    if (totals[METRIC_HANDOVER_ELECTIONS] > elections) {
        handover_count(HANDOVER_STAT_ELECTIONS, true);
        handover_count(HANDOVER_STAT_LATE_COMMITS,
                       decision != NULL && decision->is_commit && !replica_is_paused(replica));
    }
    if (totals[METRIC_HANDOVERS] == handovers) {
        return;
    }
    handover_count(HANDOVER_STAT_REASSIGNMENTS + (old->cause - HANDOVER_REASSIGNMENT), true);
    old->is_handed_over = decision != NULL && decision->successor != NO_BROKER;
    forbid(old, !old->is_handed_over, "reported a handover, but no successor was elected");
    forbid(old, !replica_is_paused(replica), "reported a handover while it accepted writes");
    if (old->is_handed_over && find_next(old) != NULL) {
        check_successor(old, find_next(old));
    }
}

/* Returns the oldest write that the leader holds, or NULL. */
static const struct pending_write *first_pending(const struct leadership *leadership)
{
    return LIST_FIND(pending, &self.pending, const struct pending_write, node,
                     pending->leadership == leadership);
}

static void count_resumed_write(const struct replica_append *append, const uint8_t *data,
                                size_t size)
{
    struct batch batch;
    enum err error = batch_parse_header(data, size, &batch, NULL);
    ASSERT(error == ERR_NONE);
    bool is_marker = (batch.attributes & BATCH_CONTROL) != 0;
    handover_count(HANDOVER_STAT_RESUMED_MARKERS, is_marker);
    handover_count(HANDOVER_STAT_RESUMED_COORDINATOR, append->from_coordinator && !is_marker);
}

bool __wrap_replica_append(struct replica *replica, struct buf *buf, size_t offset, size_t size,
                           int16_t acks, struct replica_append *append)
{
    bool is_final = __real_replica_append(replica, buf, offset, size, acks, append);
    struct leadership *leadership = leadership_of(replica);
    if (leadership == NULL || append->error != KAFKA_NONE) {
        return is_final;
    }
    forbid(leadership, replica_is_isolated(replica), "accepts a write although it is isolated");
    leadership->end_offset = MAX(leadership->end_offset, append->wait_offset);
    /* A retry may match a batch of an earlier epoch, which a full disk has written late. */
    leadership->end_epoch = epoch_before(replica->log, leadership->end_offset);
    if (env_now_ms(replica->manager->env) < leadership->may_resume_ms) {
        const struct image_partition *known = replica_metadata(replica);
        forbid(leadership, known != NULL && known->partition_epoch <= leadership->asked_epoch,
               "appends while its request for the commit can still succeed");
    }
    if (self.released != NULL && self.released->leadership == leadership) {
        count_resumed_write(append, buf->data + offset, size);
    } else {
        forbid(leadership, first_pending(leadership) != NULL, "lets a write overtake a held one");
    }
    return is_final;
}

/* The full disk, and not a change of leader, has refused these records. */
void __wrap_replica_reject_unwritten(struct replica *replica)
{
    struct leadership *leadership = leadership_of(replica);
    if (leadership != NULL && replica->role == REPLICA_LEADER) {
        leadership->end_offset = MIN(leadership->end_offset, log_end(replica->log));
        leadership->end_epoch = epoch_before(replica->log, leadership->end_offset);
    }
    __real_replica_reject_unwritten(replica);
}

static bool has_waiting_appends(const struct replica *replica)
{
    return !list_empty(&replica->replicating_appends) || !list_empty(&replica->local_appends);
}

/* A coordinator's read waits too, but has no offset. */
static bool has_logged_write(const struct list *appends)
{
    return LIST_FIND(append, appends, const struct replica_append, node,
                     append->base_offset >= 0) != NULL;
}

static void note_failed_writes(const struct replica *replica)
{
    struct leadership *leadership = leadership_of(replica);
    if (leadership != NULL && has_waiting_appends(replica)) {
        leadership->failed_write_us = sim_now_us(self.run->sim);
        self.has_refused_write |= self.reelected != NULL;
        forbid(leadership,
               leadership->is_handed_over && (has_logged_write(&replica->replicating_appends) ||
                                              has_logged_write(&replica->local_appends)),
               "reported a handover, and fails a write that is in the log");
    }
}

void __wrap_replica_fail_appends(struct replica *replica, enum kafka_error error)
{
    note_failed_writes(replica);
    __real_replica_fail_appends(replica, error);
}

void __wrap_replica_reject_acks_all(struct replica *replica)
{
    note_failed_writes(replica);
    __real_replica_reject_acks_all(replica);
}

bool handover_checker_has_failed_write(int32_t broker_id, const struct uuid *topic_id,
                                       int32_t partition, int64_t since_us)
{
    struct replica_key key = {*topic_id, partition};
    const struct partition_history *history = HASH_GET(self.partitions, &key, sizeof key);
    const struct leadership *at = history != NULL ? history->latest : NULL;
    while (at != NULL && (at->server->id != broker_id || at->failed_write_us < since_us)) {
        at = at->previous;
    }
    return at != NULL;
}

/* A leader compares its log only if it has not been in sync with another replica since it opened
 * the log. It loads from the object store only after an unclean election or for a restore. */
static bool needs_recovery(const struct replica *replica, const struct image_partition *partition,
                           bool was_confirmed)
{
    if (replica->role == REPLICA_COMPARING) {
        return !was_confirmed && partition->isr.count == 1 && partition->replicas.count > 1;
    }
    return replica->role == REPLICA_LOADING &&
           (partition->recovery == IMAGE_RECOVERING ||
            restores_is_pending(replica->manager->image, &replica->key.topic_id));
}

void __wrap_replicas_apply_partition(struct replica_manager *manager,
                                     const struct image_topic *topic,
                                     const struct image_partition *partition,
                                     struct config_cache *cache)
{
    const struct replica *replica = replicas_find(manager, &topic->id, partition->partition);
    bool was_confirmed = replica != NULL && replica->log_confirmed;
    if (replica != NULL && replica->role == REPLICA_LEADER &&
        partition->leader == replica->leader_id &&
        partition->leader_epoch > replica->leader_epoch) {
        self.reelected = leadership_of(replica);
        handover_count(HANDOVER_STAT_REELECTED_WAITING, has_waiting_appends(replica));
        handover_count(HANDOVER_STAT_REELECTED_PENDING, first_pending(self.reelected) != NULL);
    }
    __real_replicas_apply_partition(manager, topic, partition, cache);
    forbid(self.reelected,
           self.has_refused_write && !exempt(EXEMPT_REELECTED_TO_RECOVER,
                                             needs_recovery(replica, partition, was_confirmed)),
           "stays the leader in a new epoch, but fails a waiting or held write");
    self.reelected = NULL;
    self.has_refused_write = false;
}

static struct pending_write *find_pending(const struct replica_watch *watch)
{
    return LIST_FIND(pending, &self.pending, struct pending_write, node, pending->watch == watch);
}

static void on_released(struct replica_watch *watch)
{
    struct pending_write *pending = find_pending(watch);
    ASSERT(pending != NULL);
    const struct leadership *leadership = pending->leadership;
    forbid(leadership, !pending->goes_first && pending != first_pending(leadership),
           "releases its held writes out of order");
    handover_count(HANDOVER_STAT_RESUMED_PRODUCE,
                   pending->connection != NULL && replica_of(leadership) != NULL);
    handover_count(HANDOVER_STAT_REFUSED, leadership->is_handed_over);
    self.has_refused_write |= leadership == self.reelected && replica_of(leadership) == NULL;
    list_remove(&pending->node);
    const struct pending_write *outer = self.released;
    const void *outer_connection = self.connection;
    self.released = pending;
    self.connection = pending->connection;
    watch->fire = pending->fire;
    watch->fire(watch);
    self.released = outer;
    self.connection = outer_connection;
}

void __wrap_replica_defer_write(struct replica *replica, struct replica_watch *watch,
                                bool goes_first)
{
    if (!simulation_observes(self.run)) {
        __real_replica_defer_write(replica, watch, goes_first);
        return;
    }
    struct pending_write *pending = arena_alloc(&self.arena, sizeof *pending);
    *pending = (struct pending_write){.leadership = leadership_of(replica),
                                      .watch = watch,
                                      .fire = watch->fire,
                                      .connection = goes_first ? NULL : self.connection,
                                      .goes_first = goes_first};
    list_push(&self.pending, &pending->node);
    watch->fire = on_released;
    __real_replica_defer_write(replica, watch, goes_first);
}

void __wrap_replica_watch_cancel(struct replica_watch *watch)
{
    struct pending_write *pending = watch->fire == on_released ? find_pending(watch) : NULL;
    if (pending != NULL) {
        list_remove(&pending->node);
    }
    __real_replica_watch_cancel(watch);
}

void __wrap_api_produce(struct request *request)
{
    LIST_FOREACH_ENTRY(pending, &self.pending, const struct pending_write, node) {
        forbid(pending->leadership, request->conn != NULL && pending->connection == request->conn,
               "starts a Produce request while an earlier one of that connection is held");
    }
    const void *outer = self.connection;
    self.connection = request->conn;
    __real_api_produce(request);
    self.connection = outer;
}

/* Only a handover calls this from another file. */
void __wrap_isr_propose_removal(struct replica *replica, int32_t id)
{
    handover_count(HANDOVER_STAT_SHRINKS, true);
    const struct image_partition *partition = replica_metadata(replica);
    int32_t count = replica->isr.count;
    if (partition != NULL && partition->handover == HANDOVER_REASSIGNMENT &&
        !ids_contain(partition->removing, id)) {
        count = ARRAY_SUM(int32_t, member, replica->isr.ids, replica->isr.count,
                          !ids_contain(partition->removing, *member));
    }
    forbid(leadership_of(replica),
           simulation_observes(self.run) && count <= replica_min_isr(replica),
           "removes a slow follower that min.insync.replicas needs");
    __real_isr_propose_removal(replica, id);
}

static void note_pause(struct leadership *leadership, const struct replica *replica)
{
    if (!replica_is_paused(replica) || leadership->cause != replica->handover->cause) {
        list_remove(&leadership->paused_node);
    }
    if (replica_is_paused(replica) && list_empty(&leadership->paused_node)) {
        list_push(&self.paused, &leadership->paused_node);
        leadership->cause = replica->handover->cause;
        leadership->paused_ms = env_now_ms(replica->manager->env);
        leadership->first_asked_ms = -1;
    }
}

/* A follower usually catches up during the commit, which would hide a request that is too early. */
static void check_followers(const struct leadership *leadership, const struct replica *leader)
{
    FOR_EACH(id, leader->isr.ids, leader->isr.count) {
        const struct server *server = &self.run->servers[*id - 1];
        const struct replica *replica =
            server_find_replica(server, leader->topic, leader->key.partition);
        forbid(leadership,
               replica != NULL && replica->leader_epoch == leadership->epoch &&
                   uuid_equal(&replica->key.topic_id, &leader->key.topic_id) &&
                   log_end(replica->log) < leadership->end_offset &&
                   !exempt(EXEMPT_SUCCESSOR_LOST_DATA,
                           has_lost_log(server, replica) ||
                               count_disk_faults(server) != leadership->disk_faults[*id - 1]),
               "asks for the commit while an ISR member lacks records");
    }
}

void __wrap_isr_propose_unchanged(struct replica *replica, enum isr_change change)
{
    if (simulation_observes(self.run) && change == ISR_ENDING_HANDOVER &&
        replica->handover->outcome == HANDOVER_READY) {
        struct leadership *leadership = leadership_of(replica);
        note_pause(leadership, replica);
        if (leadership->first_asked_ms < 0) {
            leadership->first_asked_ms = env_now_ms(replica->manager->env);
        } else {
            handover_count(HANDOVER_STAT_FENCED,
                           replica->partition_epoch > leadership->asked_epoch);
        }
        if (replica->partition_epoch > leadership->asked_epoch) {
            check_followers(leadership, replica);
        }
        leadership->asked_epoch = replica->partition_epoch;
        leadership->may_resume_ms = leadership->first_asked_ms + COMMIT_MAX_MS;
    }
    __real_isr_propose_unchanged(replica, change);
}

void __wrap_handover_advance(struct replica *replica)
{
    __real_handover_advance(replica);
    struct leadership *leadership = leadership_of(replica);
    if (leadership == NULL) {
        return;
    }
    note_pause(leadership, replica);
    enum handover_phase phase = handover_phase_of(replica->handover);
    if (phase != leadership->phase && phase != HANDOVER_PHASES) {
        handover_count(HANDOVER_STAT_ABORTS, phase == HANDOVER_PHASE_ABORTING);
        handover_faults_on_phase(self.run, phase, &replica->key.topic_id,
                                 replica_metadata(replica));
    }
    leadership->phase = phase;
}

static void check_pause(struct leadership *leadership)
{
    int64_t now_ms = sim_node_now_ms(leadership->server->node);
    bool is_stalled = sim_node_stalled(leadership->server->node);
    if (is_stalled || leadership->was_stalled) {
        leadership->stall_end_ms = now_ms;
    }
    leadership->was_stalled = is_stalled;
    bool has_asked = leadership->first_asked_ms >= 0;
    int64_t end_ms = has_asked ? leadership->may_resume_ms : leadership->paused_ms + DRAIN_MAX_MS;
    forbid(leadership, now_ms > MAX(end_ms, leadership->stall_end_ms) + REACTION_MS,
           has_asked ? "stays paused for too long after its request for the commit"
                     : "stays paused for too long while it waits for the ISR");
}

void handover_checker_step(struct simulation *run)
{
    ASSERT(run == self.run);
    LIST_FOREACH_ENTRY(leadership, &self.paused, struct leadership, paused_node) {
        const struct replica *replica = replica_of(leadership);
        if (replica != NULL && replica->leader_epoch == leadership->epoch &&
            replica_is_paused(replica)) {
            check_pause(leadership);
        } else {
            list_remove(&leadership->paused_node);
        }
    }
    LIST_FOREACH_ENTRY(pending, &self.pending, const struct pending_write, node) {
        forbid(pending->leadership, list_empty(&pending->leadership->paused_node),
               "still holds a write after its pause");
    }
}

void __wrap_elect_leaders_handle(struct controller *controller, struct api_call *call,
                                 struct record_list *records)
{
    self.is_forced = ((const struct elect_leaders_request *)call->request)->skips_handover;
    __real_elect_leaders_handle(controller, call, records);
    self.is_forced = false;
}

/* The first slice runs before the failover is pending. */
bool __wrap_failover_start(struct controller *controller, struct failover_request request,
                           struct record_list *records)
{
    self.is_shutdown = request.kind == FAILOVER_SHUTDOWN;
    bool is_complete = __real_failover_start(controller, request, records);
    self.is_shutdown = false;
    return is_complete;
}

/* A shutdown goes on if the leader is alone, sick or gone, or has used up its time. */
static bool may_end_shutdown(const struct partition_change *change)
{
    const struct image_partition *before = change->partition;
    const struct server *server = &self.run->servers[before->leader - 1];
    unsigned faults = session_replica_faults(change->controller, before, server->id, NO_BROKER);
    return before->isr.count == 1 || (faults & ~(unsigned)(FAULT_INACTIVE | FAULT_SILENT)) != 0 ||
           !server->stopping ||
           server->broker->registration.broker_epoch !=
               image_broker(change->controller->image, server->id)->epoch ||
           sim_now_us(self.run->sim) - server->stop_us >= SHUTDOWN_WAIT_MIN_US;
}

/* `change` is as its caller has proposed it. */
static bool may_replace_leader(const struct partition_change *change)
{
    struct controller *controller = change->controller;
    const struct image_partition *before = change->partition;
    int32_t id = before->leader;
    if (change->outcome != HANDOVER_UNDECIDED) {
        return change->outcome == HANDOVER_READY || before->handover == HANDOVER_SHUTDOWN;
    }
    if (self.is_forced || failover_is_pending(controller, id, FAILOVER_DIRECTORIES)) {
        return true;
    }
    if (change->leaving == id) {
        bool is_planned =
            self.is_shutdown || failover_is_pending(controller, id, FAILOVER_SHUTDOWN);
        return !is_planned || may_end_shutdown(change);
    }
    if (!ids_contain(change->replicas, id)) {
        return exempt(EXEMPT_CANCELLED_LEADER, ids_contain(before->adding, id) &&
                                                   !ids_contain_all(before->isr, change->replicas));
    }
    /* The leader is unresponsive or unreachable, or its disk is full, hung or offline. */
    return !ids_contain(change->isr, id) || change->successor != NO_BROKER ||
           !election_has_directory(change, id);
}

static void check_election(const struct partition_change *change, int32_t successor)
{
    const struct image_partition *before = change->partition;
    struct partition_history *history =
        history_of((struct replica_key){change->topic->id, before->partition}, change->topic->name);
    *MEM_PUSH(history->decisions, history->decision_count, history->decision_capacity) =
        (struct decision){before->leader_epoch, change->controller->epoch, successor,
                          change->outcome == HANDOVER_READY};
    handover_count(HANDOVER_STAT_FORCED, self.is_forced && before->handover != HANDOVER_NONE);
    if (!may_replace_leader(change) &&
        !exempt(EXEMPT_UNREGISTERED_BROKERS, !handover_is_supported(change->controller))) {
        report_violation(
            &self.run->status,
            "handover: the controller moves %s-%d from broker %d to %d without one: %s",
            history->topic, before->partition, before->leader, successor,
            change->reason != NULL ? change->reason : "no reason is logged");
    }
}

bool __wrap_partition_change_add(struct partition_change *change, struct record_list *records,
                                 struct image_partition *after)
{
    const struct partition_change proposed = *change;
    const struct image_partition *before = change->partition;
    bool is_changed = __real_partition_change_add(change, records, after);
    decisions_check_election(change, after);
    if (!simulation_observes(self.run) || before->leader == NO_BROKER) {
        return is_changed;
    }
    if (after->leader != before->leader) {
        check_election(&proposed, after->leader);
    }
    if (change->outcome == HANDOVER_READY) {
        handover_faults_on_phase(self.run, HANDOVER_PHASE_DECIDED, &change->topic->id, before);
    } else if (after->handover > before->handover) {
        handover_faults_on_phase(self.run, HANDOVER_PHASE_MARKED, &change->topic->id, after);
    }
    return is_changed;
}
