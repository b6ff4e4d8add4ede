/* Self-healing must never cause the incident. Every committed metadata batch is compared with the
 * image before it, which is the image that the controller decided on.
 *
 * A move does not start:
 * - while self-healing is paused, or unasked while too many brokers are down or the mode is not
 * auto;
 * - for a partition that has no leader or that someone else is moving;
 * - towards a broker that is down, drained, in maintenance or short of space, that has its limit of
 *   moves, or to which an operator has cancelled that move;
 * - to rebuild a working replica, or unasked before the delay or during maintenance;
 * - more often than MOVES_PER_REPLICA_MAX without a new reason.
 *
 * No move lowers the replication factor or the number of in-sync copies, or costs a partition its
 * leader. No optional move costs it a rack. A move keeps to the byte rate, and a rebuild is
 * withdrawn when its broker is back in sync. A drained broker gets no replica from any source. */
#include <stdio.h>
#include <string.h>

#include "broker/controller/controller_internal.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/owned_moves.h"
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/healing.h"
#include "tests/support/image_visitors.h"
#include "tests/support/metadata_inspect.h"

enum { MOVES_PER_REPLICA_MAX = 3, FULL_PERCENT = 95, POLL_US = 20000 };
enum { DRIFT_PERCENT = 15, BURST_US = 500000, STALLED_US = 50000000 };
/* How long an undisturbed controller may take to act on what it knows. */
enum { REACTION_US = 3000000 };

/* The circumstances in which a controller appended the batches up to `last_offset`. */
struct append {
    int32_t epoch;
    int64_t last_offset;
    int64_t time_us;
    int disk_percents[SERVERS_MAX]; /* As the brokers had reported them. */
};

struct partition_history {
    struct uuid topic_id;
    int32_t partition;
    int move_count; /* Since `counted_us`. */
    int64_t counted_us;
    unsigned cancelled_brokers; /* The destinations of the move cancelled at `cancelled_us`. */
    int64_t cancelled_us;
    enum healing_trigger cancelled_trigger;
    int32_t cancelled_source;
    int64_t started_us;
    int64_t needless_us; /* For how long the controller has kept a needless rebuild. */
    /* A lower bound of what the running move must copy at the cluster's rate; may be 0. */
    int64_t limited_bytes;
    int destination_incarnation;
};

/* A move that a broker completed sooner than the rate allows. */
struct rate_debt {
    int64_t completed_us;
    int64_t repaid_us;
    int incarnation;
};

struct healing_moves {
    struct simulation *run;
    struct image *before;
    const struct image *after;
    struct append *appends;
    size_t append_count;
    size_t append_capacity;
    struct append current; /* That of the batch being checked. */
    struct partition_history *partitions;
    size_t partition_count;
    size_t partition_capacity;
    int64_t
        failed_us[SERVERS_MAX]; /* Since when a broker or one of its replicas is offline, or 0. */
    /* Replicas that an empty broker is assigned while it is down do not count. */
    bool may_hold_data[SERVERS_MAX];
    struct rate_debt debts[SERVERS_MAX];
    int64_t polled_us;
    bool has_idle_controller; /* A controller is active, and all its records are committed. */
};

/* One partition in one batch. */
struct change {
    const struct image_topic *topic;
    const struct image_partition *before;
    const struct image_partition *after;
    struct partition_history *history;
    struct owned_move move;
    enum healing_trigger trigger;
};

/* What an image says about each broker. */
struct broker_census {
    const struct image *image;
    bool has_replicas[SERVERS_MAX];
    bool has_offline_replica[SERVERS_MAX];
};

static bool is_fenced(const struct image *image, int32_t id)
{
    return image_broker(image, id) == NULL || image_broker(image, id)->fenced;
}

static bool is_offline(const struct image *image, const struct image_partition *partition,
                       int32_t index)
{
    int32_t id = partition->replicas.ids[index];
    return is_fenced(image, id) ||
           !image_has_directory(image_broker(image, id), &partition->directories[index]);
}

static bool is_in_maintenance(const struct image *image, int32_t id)
{
    char key[12];
    snprintf(key, sizeof key, "%d", id);
    return stored_table_has(image, STORED_MAINTENANCE, key);
}

static bool is_paused(const struct image *image)
{
    return stored_table_has(image, STORED_CLUSTER, "self.healing.paused");
}

static bool count_topic(void *ctx, const struct image_topic *topic)
{
    struct broker_census *census = ctx;
    for (int32_t p = 0; p < topic->partition_count; p++) {
        const struct image_partition *partition = topic->partitions[p];
        for (int32_t i = 0; i < partition->replicas.count; i++) {
            int32_t id = partition->replicas.ids[i];
            census->has_replicas[id - 1] = true;
            census->has_offline_replica[id - 1] |= is_offline(census->image, partition, i);
        }
    }
    return true;
}

static struct broker_census take_census(const struct image *image)
{
    struct broker_census census = {.image = image};
    image_each_topic(image, count_topic, &census);
    return census;
}

static int count_failed_brokers(const struct healing_moves *self)
{
    const struct image *image = self->before;
    int count = 0;
    for (int32_t id = 1; id <= SERVERS_MAX; id++) {
        count +=
            self->may_hold_data[id - 1] && is_fenced(image, id) && !is_in_maintenance(image, id);
    }
    return count;
}

static struct partition_history *history_of(struct healing_moves *self, const struct uuid *topic_id,
                                            int32_t partition)
{
    for (size_t i = 0; i < self->partition_count; i++) {
        if (self->partitions[i].partition == partition &&
            uuid_equal(&self->partitions[i].topic_id, topic_id)) {
            return &self->partitions[i];
        }
    }
    struct partition_history *history =
        MEM_PUSH(self->partitions, self->partition_count, self->partition_capacity);
    *history = (struct partition_history){.topic_id = *topic_id, .partition = partition};
    return history;
}

static void forbid(const struct healing_moves *self, const struct change *change, bool is_violated,
                   const char *what)
{
    if (is_violated) {
        report_violation(
            &self->run->status,
            "self-healing: a move %s: %s-%d from %s (ISR %s) to %s (ISR %s), goal %s %d", what,
            change->topic->name, change->after->partition, ids_text(change->before->replicas).text,
            ids_text(change->before->isr).text, ids_text(change->after->replicas).text,
            ids_text(change->after->isr).text, healing_trigger_name((int)change->move.trigger),
            change->move.broker_id);
    }
}

/* Returns true, and sets the change's move and trigger, if `image` has a running move. */
static bool find_move(const struct image *image, struct change *change)
{
    if (!healing_owns_reassignment(image, &change->topic->id, change->after->partition) ||
        !owned_move_find(image, &change->topic->id, change->after->partition, &change->move)) {
        return false;
    }
    change->trigger = change->move.trigger;
    return true;
}

static struct image_ids target_of(const struct change *change)
{
    return (struct image_ids){change->move.target, change->move.target_count};
}

static void check_permission(const struct healing_moves *self, const struct change *change)
{
    const struct healing_scenario *healing = self->run->healing;
    int32_t broker_id = change->move.broker_id;
    bool was_requested = healing->was_requested[change->trigger][broker_id > 0 ? broker_id : 0];
    forbid(self, change, is_paused(self->before), "started during a pause");
    forbid(self, change, !was_requested && healing->modes[change->trigger] != HEALING_MODE_AUTO,
           "started unasked");
    forbid(self, change,
           (!was_requested || change->trigger > HEALING_DRAIN) &&
               count_failed_brokers(self) > healing->max_failed,
           "started while too many brokers were down");
    for (int32_t i = 0; change->trigger == HEALING_REBUILD && i < change->before->replicas.count;
         i++) {
        int32_t id = change->before->replicas.ids[i];
        if (ids_contain(target_of(change), id) || ids_contain(change->before->adding, id) ||
            stored_table_has_drain(self->before, id)) {
            continue;
        }
        forbid(self, change, !is_offline(self->before, change->before, i),
               "rebuilds a working replica");
        if (!healing->was_requested[HEALING_REBUILD][id]) {
            int64_t waited_ms = (self->current.time_us - self->failed_us[id - 1]) / 1000;
            forbid(self, change, is_in_maintenance(self->before, id),
                   "rebuilds a broker in maintenance");
            forbid(self, change,
                   waited_ms < healing->delay_ms &&
                       !exempt(EXEMPT_CLOCK_DRIFT,
                               waited_ms >= healing->delay_ms * (100 - DRIFT_PERCENT) / 100),
                   "started before the delay");
        }
    }
}

/* Counts the moves for which the broker sends or receives. An old one may copy nothing any more. */
static int count_moves_of(const struct healing_moves *self, int32_t id)
{
    int count = 0;
    for (size_t i = 0; i < self->partition_count; i++) {
        const struct partition_history *history = &self->partitions[i];
        const struct image_partition *partition =
            image_partition_of(self->after, &history->topic_id, history->partition);
        count +=
            healing_owns_reassignment(self->after, &history->topic_id, history->partition) &&
            partition->leader >= 0 &&
            (partition->leader == id || ids_contain(partition->adding, id)) &&
            !exempt(EXEMPT_STALLED_MOVE, self->current.time_us - history->started_us >= STALLED_US);
    }
    return count;
}

static void check_destinations(const struct healing_moves *self, const struct change *change)
{
    const struct healing_scenario *healing = self->run->healing;
    unsigned added = 0;
    for (int32_t i = 0; i < change->after->adding.count; i++) {
        int32_t id = change->after->adding.ids[i];
        int limit_percent =
            change->trigger <= HEALING_DRAIN ? FULL_PERCENT : DISK_THRESHOLD_PERCENT;
        added |= 1U << id;
        forbid(self, change, is_fenced(self->before, id), "goes to a broker that is down");
        forbid(self, change, is_in_maintenance(self->before, id),
               "goes to a broker in maintenance");
        forbid(self, change, self->current.disk_percents[id - 1] > limit_percent, "fills a disk");
        forbid(self, change, count_moves_of(self, id) > healing->max_moves,
               "exceeds the moves per broker");
    }
    forbid(self, change, count_moves_of(self, change->after->leader) > healing->max_moves,
           "exceeds the moves per leader");
    const struct partition_history *history = change->history;
    bool is_same = added == history->cancelled_brokers &&
                   change->trigger == history->cancelled_trigger &&
                   ids_contain(change->after->removing, history->cancelled_source);
    /* A new request, or a new failure of the broker, is a new reason. */
    forbid(self, change,
           is_same &&
               !exempt(EXEMPT_NEW_REASON_TO_MOVE,
                       history->cancelled_us <= healing->start_until_us ||
                           history->cancelled_us <= self->failed_us[history->cancelled_source - 1]),
           "was repeated after its cancellation");
}

/* Returns half the size of a producers' partition that is mostly committed and wholly local. */
static int64_t estimate_limited_bytes(const struct simulation *run, const struct change *change)
{
    if (run->tiering != NULL || change->move.bytes_per_second != 0 || change->before->leader < 0 ||
        strstr(change->topic->name, "numbers") == NULL) {
        return 0;
    }
    const struct replica *leader = server_find_replica(
        &run->servers[change->before->leader - 1], change->topic->name, change->before->partition);
    bool is_committed =
        leader != NULL && 10 * replica_high_watermark(leader) > 9 * log_end(replica_log(leader));
    return is_committed ? log_bytes(replica_log(leader)) / 2 : 0;
}

/* One fetch may return a whole partition, whatever the rate. The broker's later moves must then
 * wait until the rate covers it. */
static void check_rate(struct healing_moves *self, const struct change *change)
{
    const struct partition_history *history = change->history;
    const struct server *server = &self->run->servers[change->before->adding.ids[0] - 1];
    struct rate_debt *debt = &self->debts[server->id - 1];
    if (exempt(EXEMPT_UNMEASURED_MOVE,
               self->run->recovering || history->limited_bytes == 0 ||
                   history->destination_incarnation != server->incarnation)) {
        return;
    }
    forbid(self, change,
           debt->incarnation == server->incarnation && history->started_us > debt->completed_us &&
               self->current.time_us + BURST_US < debt->repaid_us,
           "exceeds the byte rate");
    int64_t needed_us = history->limited_bytes * 1000000 / self->run->healing->bytes_per_second;
    *debt = (struct rate_debt){self->current.time_us, history->started_us + needed_us,
                               server->incarnation};
}

static void check_start(struct healing_moves *self, const struct change *change, bool was_owned)
{
    struct simulation *run = self->run;
    const struct image_partition *before = change->before;
    struct partition_history *history = change->history;
    sim_note(run->sim, "healing checker: %s moves %s-%d from %s to %s",
             healing_trigger_name((int)change->move.trigger), change->topic->name,
             before->partition, ids_text(before->replicas).text, ids_text(target_of(change)).text);
    run->stats->healing[HEALING_STAT_REBUILD_MOVES + (int)change->trigger]++;
    forbid(self, change, before->leader < 0, "started without a leader");
    forbid(self, change, !was_owned && before->adding.count + before->removing.count > 0,
           "replaced someone else's reassignment");
    forbid(self, change, change->move.target_count != before->replicas.count - before->adding.count,
           "changes the replication factor");
    forbid(self, change,
           change->trigger > HEALING_DRAIN && healing_count_racks(run, target_of(change)) <
                                                  healing_count_racks(run, before->replicas),
           "gives up a rack");
    history->started_us = self->current.time_us;
    check_permission(self, change);
    check_destinations(self, change);
    if (history->counted_us != run->healing->disturbed_us) {
        history->counted_us = run->healing->disturbed_us;
        history->move_count = 0;
    }
    history->needless_us = 0;
    history->limited_bytes = estimate_limited_bytes(run, change);
    history->destination_incarnation = run->servers[change->after->adding.ids[0] - 1].incarnation;
    forbid(self, change, ++history->move_count > MOVES_PER_REPLICA_MAX * change->move.target_count,
           "oscillates");
}

/* In-sync copies may go only if their broker fails in the same batch, or they are surplus. */
static void check_availability(const struct healing_moves *self, const struct change *change)
{
    int32_t copies = 0;
    for (int32_t i = 0; i < change->before->replicas.count; i++) {
        int32_t id = change->before->replicas.ids[i];
        /* During a handover, the leader and the replica that replaces it are one copy. */
        bool is_replaced = change->before->handover != HANDOVER_NONE &&
                           ids_contain(change->before->removing, id) &&
                           ids_contain_all(change->before->isr, change->before->adding) &&
                           !ids_contain(change->after->replicas, id);
        copies += ids_contain(change->before->isr, id) && !is_replaced &&
                  !is_offline(self->after, change->before, i) &&
                  !image_broker(self->after, id)->in_controlled_shutdown;
    }
    forbid(self, change,
           change->after->isr.count < copies &&
               change->after->isr.count < change->move.target_count,
           "lowered the number of in-sync copies");
    forbid(self, change, copies > 0 && change->before->leader >= 0 && change->after->leader < 0,
           "left no leader");
}

static void check_end(struct healing_moves *self, const struct change *change)
{
    struct simulation *run = self->run;
    struct owned_move row;
    enum healing_stat outcome = HEALING_STAT_REDIRECTED;
    unsigned added = 0;
    bool is_reverted = change->after->replicas.count == change->move.target_count &&
                       change->after->adding.count == 0;
    for (int32_t i = 0; i < change->before->adding.count; i++) {
        added |= 1U << change->before->adding.ids[i];
        is_reverted &= !ids_contain(change->after->replicas, change->before->adding.ids[i]);
    }
    if (ids_equal(change->after->replicas, target_of(change))) {
        outcome = HEALING_STAT_COMPLETED;
        check_rate(self, change);
    } else if (is_reverted) {
        /* The controller deletes the row in the batch that withdraws its own move. */
        bool has_row =
            owned_move_find(self->after, &change->topic->id, change->after->partition, &row);
        outcome = has_row ? HEALING_STAT_CANCELLED : HEALING_STAT_WITHDRAWN;
    }
    run->stats->healing[outcome]++;
    forbid(self, change,
           outcome == HEALING_STAT_WITHDRAWN && change->before->recovery == IMAGE_RECOVERING,
           "was cancelled while its leader might need the destination's records");
    if (outcome == HEALING_STAT_COMPLETED || outcome == HEALING_STAT_WITHDRAWN) {
        check_availability(self, change);
        return;
    }
    run->healing->was_overruled = true;
    run->healing->disturbed_us = sim_now_us(run->sim);
    if (outcome == HEALING_STAT_CANCELLED) {
        change->history->cancelled_brokers = added;
        change->history->cancelled_trigger = change->trigger;
        change->history->cancelled_source = change->before->removing.ids[0];
        change->history->cancelled_us = self->current.time_us;
    }
}

static void check_change(struct healing_moves *self, struct change *ended)
{
    struct change started = *ended;
    bool was_owned = find_move(self->before, ended);
    bool is_owned = find_move(self->after, &started);
    if (was_owned && !is_owned) {
        check_end(self, ended);
    } else if (is_owned && (!was_owned || !ids_equal(target_of(ended), target_of(&started)))) {
        /* An operator may choose the target of a row that the controller has yet to delete. */
        struct owned_move row;
        if (!owned_move_find(self->before, &started.topic->id, started.after->partition, &row) ||
            row.started_ms != started.move.started_ms) {
            check_start(self, &started, was_owned);
            check_availability(self, &started);
        }
    } else if (!is_owned && ended->before->replicas.count != ended->after->replicas.count) {
        /* Until it has deleted the row of a completed move, the controller sees a redirection. */
        struct owned_move row;
        self->run->healing->was_overruled |=
            owned_move_find(self->before, &ended->topic->id, ended->after->partition, &row);

        self->run->healing->disturbed_us = sim_now_us(self->run->sim);
    }
}

static bool check_topic(void *ctx, const struct image_topic *topic)
{
    struct healing_moves *self = ctx;
    struct healing_scenario *healing = self->run->healing;
    for (int32_t p = 0; p < topic->partition_count; p++) {
        struct change change = {.topic = topic,
                                .before = image_partition_of(self->before, &topic->id, p),
                                .after = topic->partitions[p]};
        if (change.before == change.after) {
            continue;
        }
        for (int32_t i = 0; i < change.after->replicas.count; i++) {
            int32_t id = change.after->replicas.ids[i];
            healing->unfilled_id = id == healing->unfilled_id ? 0 : healing->unfilled_id;
            /* An undeleted replica returns where its files are, and must be drained again. */
            if (stored_table_has_drain(self->before, id) &&
                (change.before == NULL || !ids_contain(change.before->replicas, id)) &&
                !exempt(EXEMPT_UNDELETE_ON_DRAINED_BROKER,
                        held_topic_exists(self->before, &topic->id))) {
                report_violation(&self->run->status,
                                 "self-healing: the drained broker %d got a replica of %s-%d", id,
                                 topic->name, p);
            }
        }
        if (change.before == NULL) {
            healing->disturbed_us = sim_now_us(self->run->sim);
        } else {
            change.history = history_of(self, &topic->id, p);
            check_change(self, &change);
        }
    }
    return true;
}

/* A controller that crashed in the event of its append left no entry, and no records either. The
 * quorum's own batches have none, and keep the previous one. */
static void find_append(struct healing_moves *self)
{
    int32_t previous_epoch = self->current.epoch;
    for (size_t i = self->append_count; i-- > 0;) {
        const struct append *append = &self->appends[i];
        if (append->epoch == image_epoch(self->after)) {
            if (append->last_offset < image_offset(self->after)) {
                break;
            }
            self->current = *append;
        }
    }
    self->run->stats->healing[HEALING_STAT_FAILOVERS] +=
        self->current.epoch != previous_epoch && stored_table_count(self->before, STORED_MOVES) > 0;
}

void healing_moves_on_commit(struct simulation *run)
{
    if (run->healing == NULL || run->healing->has_ended) {
        return;
    }
    struct healing_moves *self = run->healing->moves;
    self->after = checker_committed_image(run->checker);
    find_append(self);
    image_each_topic(self->after, check_topic, self);
    struct broker_census census = take_census(self->after);
    for (int i = 0; i < run->broker_count; i++) {
        self->may_hold_data[i] =
            census.has_replicas[i] && (self->may_hold_data[i] || !is_fenced(self->after, i + 1));
        bool has_failed = is_fenced(self->after, i + 1) || census.has_offline_replica[i];
        if (has_failed != (self->failed_us[i] != 0)) {
            self->failed_us[i] = has_failed ? self->current.time_us : 0;
            run->healing->disturbed_us = sim_now_us(run->sim);
        }
    }
    image_free(self->before);
    self->before = image_clone(self->after);
}

/* Returns the usage of the broker's emptiest directory as the controller knows it, or 0. */
static int reported_percent(const struct controller *controller, int32_t id)
{
    const struct image_broker *broker = image_broker(controller->image, id);
    const struct broker_usage *usage =
        broker != NULL ? disk_usage_of(&controller->disk_usage, broker) : NULL;
    int least = 0;
    for (int32_t i = 0; usage != NULL && i < usage->dir_count; i++) {
        const struct disk_account *dir = &usage->dirs[i].account;
        double available = (double)dir->free_bytes + (double)dir->reclaimable_bytes;
        int percent =
            dir->total_bytes > 0 ? (int)(100 - 100 * available / (double)dir->total_bytes) : 0;
        least = i == 0 || percent < least ? percent : least;
    }
    return least;
}

static void note_append(struct healing_moves *self, const struct controller *controller)
{
    size_t count = self->append_count;
    while (count > 0 && self->appends[count - 1].epoch != controller->epoch) {
        count--;
    }
    if (count > 0 && self->appends[count - 1].last_offset == controller->appended_offset) {
        return;
    }
    struct append *append = MEM_PUSH(self->appends, self->append_count, self->append_capacity);
    *append = (struct append){.epoch = controller->epoch,
                              .last_offset = controller->appended_offset,
                              .time_us = sim_now_us(self->run->sim)};
    for (int i = 0; i < self->run->broker_count; i++) {
        append->disk_percents[i] = reported_percent(controller, i + 1);
    }
}

static bool poll_move(void *ctx, const struct image_topic *topic,
                      const struct image_partition *partition)
{
    struct healing_moves *self = ctx;
    struct change change = {.topic = topic, .before = partition, .after = partition};
    if (!find_move(self->before, &change)) {
        return true;
    }
    change.history = history_of(self, &topic->id, partition->partition);
    if (change.move.bytes_per_second != 0) {
        change.history->limited_bytes = 0;
    }
    bool is_needless = change.trigger == HEALING_REBUILD && self->has_idle_controller &&
                       self->run->faults_until_us < sim_now_us(self->run->sim);
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        if (!ids_contain(partition->adding, id)) {
            is_needless &=
                ids_contain(partition->isr, id) && !stored_table_has_drain(self->before, id);
        }
    }
    change.history->needless_us = is_needless ? change.history->needless_us + POLL_US : 0;
    forbid(self, &change, change.history->needless_us > REACTION_US,
           "continues although its broker has returned");
    return true;
}

void healing_moves_step(struct simulation *run)
{
    if (run->healing == NULL) {
        return;
    }
    struct healing_moves *self = run->healing->moves;
    self->has_idle_controller = false;
    for (int i = 0; i < run->server_count; i++) {
        const struct broker *broker = run->servers[i].broker;
        if (broker != NULL && broker->controller != NULL && broker->controller->epoch != -1) {
            note_append(self, broker->controller);
            self->has_idle_controller |=
                controller_active(broker->controller) &&
                broker->controller->appended_offset <= image_offset(self->before);
        }
    }
    int64_t elapsed_us = sim_now_us(run->sim) - self->polled_us;
    if (elapsed_us < POLL_US) {
        return;
    }
    self->polled_us += elapsed_us;
    image_each_reassigning(self->before, poll_move, self);
}

struct healing_moves *healing_moves_new(struct simulation *run)
{
    struct healing_moves *self = mem_zalloc(sizeof *self);
    self->run = run;
    self->before = image_new();
    return self;
}

void healing_moves_free(struct healing_moves *self)
{
    image_free(self->before);
    mem_free(self->appends);
    mem_free(self->partitions);
    mem_free(self);
}
