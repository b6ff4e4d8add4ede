/* Starts, watches and cancels the reassignments of self-healing.
 *
 * A move replaces exactly one replica. The record that adds the new replica to the ISR also removes
 * the old one, so completing a move never leaves fewer in-sync copies. Until then the new replica
 * counts for nothing, so cancelling does not either. A new replica cannot fetch past a damaged
 * batch, so the old one stays for as long as it may have the only intact copy. A move of
 * HEALING_GROW is the same without an old replica.
 *
 * A fifth of each broker's moves are kept for rebuilds, and only a lost or a missing copy may
 * take a disk above the threshold. Throttles and cordons follow from the rows, so no config is
 * written or left behind (replica/state/move_throttle.h, brokers/cordons.h).
 *
 * Failure modes:
 * - The cluster has changed since the plan. Each move is checked again before it starts.
 * - The destination fails or fills, or a lost replica returns. The move is cancelled.
 * - An operator cancels or redirects the move. A row keeps it from being planned again.
 * - The controller fails. A move's row is in the batch that starts it, so the next one takes over.
 *
 * No move starts for a partition without a leader, to rebuild a working replica, or towards a
 * broker that is drained, in maintenance, short of space or at its limit of moves. Nor does one
 * start if its copy needs __remote_log_metadata, and the partition's leader has been unable to
 * read that topic for five seconds. */
#include "broker/controller/healing/healing_internal.h"
#include "broker/controller/topics/capacity.h"
#include "broker/controller/topics/default_replication.h"

enum {
    RUNNING_MAX = 2000,
    CANDIDATES_PER_STEP = 8192,
    REBUILD_RESERVE_DIVISOR = 5,
    STALL_MS = 60000,
    FETCH_BYTES = 1 << 20 /* A throttled move may wait for one fetch of each of the others. */
};

static struct move *add_move(struct healing *healing, const struct owned_move *row,
                             struct goal_id goal)
{
    struct move *move = mem_zalloc(sizeof *move);
    move->partition = (struct partition_id){row->topic_id, row->partition};
    move->row = *row;
    move->goal = goal;
    move->size_bytes = -1;
    list_push(&healing->moves, &move->node);
    return move;
}

static void remove_move(struct move *move)
{
    list_remove(&move->node);
    mem_free(move);
}

void moves_free(struct healing *healing)
{
    LIST_FOREACH(node, &healing->moves) {
        remove_move(CONTAINER_OF(node, struct move, node));
    }
}

void moves_load(struct healing *healing)
{
    ASSERT(list_empty(&healing->moves));
    FOR_EACH_ROW(stored, healing->controller->image, STORED_MOVES, "") {
        struct owned_move row;
        if (owned_move_parse(stored, &row)) {
            add_move(healing, &row, (struct goal_id){row.trigger, row.broker_id});
        }
    }
}

const struct image_partition *move_running_partition(const struct image *image,
                                                     const struct move *move)
{
    const struct image_partition *partition =
        image_partition_of(image, &move->row.topic_id, move->row.partition);
    bool is_running = partition != NULL && owned_move_is_running(&move->row, partition) &&
                      partition->adding.count == 1 &&
                      partition->removing.count == (move->goal.trigger != HEALING_GROW);
    return is_running ? partition : NULL;
}

static const struct broker_usage *usage_of(const struct healing *healing, int32_t broker_id)
{
    const struct image_broker *broker = image_broker(healing->controller->image, broker_id);
    return broker != NULL ? disk_usage_of(&healing->controller->disk_usage, broker) : NULL;
}

/* Returns what the broker has reported, which may be a REPLICA_SIZE value, or -1. */
static int64_t update_size(const struct healing *healing, const struct move *move,
                           int32_t broker_id, int64_t *size_bytes)
{
    const struct broker_usage *usage = usage_of(healing, broker_id);
    int64_t bytes = usage == NULL ? -1
                                  : replica_sizes_find(&usage->moving, &move->row.topic_id,
                                                       move->row.partition);
    *size_bytes =
        bytes >= 0 || bytes == REPLICA_SIZE_WAITING_LEADER ? countable_bytes(bytes) : *size_bytes;
    return bytes;
}

static int64_t left_bytes(const struct move *move)
{
    return countable_bytes(move->size_bytes - move->copied_bytes);
}

static enum obstacle detect_stall(const struct healing *healing, struct move *move,
                                  const struct image_partition *partition, int64_t rate,
                                  bool lacks_remote_metadata)
{
    /* The distance means nothing until both replicas have reported their sizes. */
    int64_t left = move->size_bytes >= 0 && move->copied_bytes > 0 ? left_bytes(move) : INT64_MAX;
    if (left < move->closest.left_bytes || rate != move->closest.bytes_per_second) {
        move->closest =
            (struct closest_approach){healing->observed_ms, left, move->copied_bytes, rate};
    }
    int64_t overdue_ms = healing->observed_ms - move->closest.at_ms - STALL_MS;
    if (move->copied_bytes != move->closest.copied_bytes) {
        return overdue_ms > 0 ? OBSTACLE_RATE_TOO_LOW : OBSTACLE_NONE;
    }
    int64_t turn_ms = (int64_t)FETCH_BYTES * healing->config.max_moves_per_broker * 1000 / rate;
    if (overdue_ms > 0 && lacks_remote_metadata) {
        return OBSTACLE_REMOTE_METADATA;
    }
    if (overdue_ms > 0 && move->size_bytes == 0 && partition->recovery == IMAGE_RECOVERING) {
        return OBSTACLE_WAITING_LEADER;
    }
    return overdue_ms > turn_ms ? OBSTACLE_NO_PROGRESS : OBSTACLE_NONE;
}

static void occupy_brokers(struct healing *healing, const struct move *move, int32_t leader,
                           int32_t destination)
{
    /* A move that copies nothing may never end, and must not keep the others from starting. */
    if (move->stall == OBSTACLE_NONE || move->stall == OBSTACLE_RATE_TOO_LOW) {
        healing_broker_of(healing, leader)->move_count++;
        healing_broker_of(healing, destination)->move_count++;
    }
    healing_broker_of(healing, destination)->incoming_bytes += (double)left_bytes(move);
}

/* Returns the rebuild that has to replace the partition's replica at `index`, or NULL. */
static struct goal *rebuild_of(const struct healing *healing,
                               const struct image_partition *partition, int32_t index)
{
    int32_t id = partition->replicas.ids[index];
    const struct image_broker *broker = image_broker(healing->controller->image, id);
    bool is_lost = broker == NULL || broker->fenced ||
                   !image_has_directory(broker, &partition->directories[index]);
    return is_lost ? goal_find(healing, (struct goal_id){HEALING_REBUILD, id}) : NULL;
}

/* A partition has one move at a time, so a stalled one also blocks the goals that wait for it. */
static void report_stall(struct healing *healing, struct goal *owner, const struct move *move,
                         const struct image_partition *partition)
{
    owner->progress.stalled_count++;
    blocked_add(&owner->progress.blocked[move->stall], move->partition);
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        struct goal *waiting[] = {
            goal_find(healing, (struct goal_id){HEALING_DRAIN, partition->replicas.ids[i]}),
            rebuild_of(healing, partition, i)};
        for (size_t k = 0; k < ARRAY_LENGTH(waiting); k++) {
            struct goal *goal = waiting[k];
            if (goal != NULL && goal != owner) {
                blocked_add(&goal->progress.blocked[move->stall], move->partition);
            }
        }
    }
}

void moves_observe(struct healing *healing)
{
    LIST_FOREACH_ENTRY(move, &healing->moves, struct move, node) {
        struct goal *goal = goal_of(healing, move->goal);
        const struct image_partition *partition =
            move_running_partition(healing->controller->image, move);
        move->stall = OBSTACLE_NONE;
        if (partition != NULL) {
            int64_t reported = update_size(healing, move, partition->leader, &move->size_bytes);
            update_size(healing, move, partition->adding.ids[0], &move->copied_bytes);
            move->stall =
                partition->leader == NO_BROKER
                    ? (enum obstacle)PLACEMENT_CAUSE_OFFLINE
                    : detect_stall(healing, move, partition, goal_rate_limit(healing, goal),
                                   reported == REPLICA_SIZE_NO_REMOTE_METADATA);
            occupy_brokers(healing, move, partition->leader, partition->adding.ids[0]);
        }
        /* A move that has ended counts until moves_review() has added it to the goal's row. */
        goal->progress.running_count++;
        goal->progress.copied_bytes += move->copied_bytes;
        goal->progress.left_bytes += left_bytes(move);
        if (partition != NULL && move->stall != OBSTACLE_NONE) {
            report_stall(healing, goal, move, partition);
        }
    }
}

/* Returns true if `bytes` more would leave less than `percent` of a disk available. If `dir_id`
 * is NULL, that is any directory that the broker may choose. */
static bool lacks_space(const struct broker_usage *usage, const struct uuid *dir_id, double bytes,
                        int percent)
{
    return usage != NULL &&
           ARRAY_ANY(dir, usage->dirs, usage->dir_count,
                     (dir_id != NULL ? uuid_equal(dir_id, &dir->id) : !dir->is_cordoned) &&
                         disk_account_spare_bytes(&dir->account, DISK_WORK_REASSIGNMENT, percent) <
                             bytes);
}

/* Returns true if a move that restores no copy keeps a rebuild from restoring one. The rebuild is
 * planned first and may use the same destination, so the cancelled move does not simply start
 * again. */
static bool delays_rebuild(const struct healing *healing, const struct move *move,
                           const struct image_partition *partition)
{
    const struct image *image = healing->controller->image;
    bool is_awaited = false;
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        const struct goal *goal = rebuild_of(healing, partition, i);
        is_awaited |= goal != NULL && goal->action == ACTION_MOVE;
    }
    return is_awaited && partition->removing.count > 0 &&
           ids_contain(partition->isr, partition->removing.ids[0]) &&
           !row_pins_partition(image, move->partition, HEALING_REBUILD, NULL);
}

/* Returns why a running move no longer helps, or NULL. */
static const char *cancel_reason(struct healing *healing, const struct move *move,
                                 const struct image_partition *partition, bool is_rebuild_waiting)
{
    const struct image *image = healing->controller->image;
    const struct goal *goal = goal_of(healing, move->goal);
    int32_t id = partition->adding.ids[0];
    const struct healing_broker *destination = healing_broker_of(healing, id);
    const struct uuid *dir_id = &partition->directories[ids_index_of(partition->replicas, id)];
    bool is_rebuild = move->goal.trigger == HEALING_REBUILD;
    int64_t grace_ms = healing->config.rebuild_delay_ms;
    grace_ms = row_has_maintenance(image, id) ? grace_ms : MIN(grace_ms, RESTART_GRACE_MS);
    if (!goal->is_stored || goal->row.status == GOAL_DECLINED) {
        return "an operator cancelled the work";
    }
    if (is_rebuild && ids_contain(partition->isr, partition->removing.ids[0])) {
        return "the lost replica is in sync again";
    }
    if (image_broker(image, id) == NULL ||
        (destination->absence == CAUSE_BROKER_DOWN && destination->down_ms >= grace_ms)) {
        return "the destination is down";
    }
    if (!image_has_directory(image_broker(image, id), dir_id)) {
        return "the destination's log directory has failed";
    }
    if (stored_table_has_drain(image, id)) {
        return "the destination is being drained";
    }
    if (lacks_space(usage_of(healing, id), dir_id, (double)left_bytes(move), DISK_CANCEL_PERCENT)) {
        return "the destination's disk is almost full";
    }
    if (delays_rebuild(healing, move, partition)) {
        return "a lost replica of the partition must be rebuilt first";
    }
    return !is_rebuild && is_rebuild_waiting && move->stall != OBSTACLE_NONE
               ? "it makes no progress, and a rebuild is waiting"
               : NULL;
}

/* Returns true if the partition may need the data of its new replica. */
static bool needs_new_replica(const struct image_partition *partition)
{
    int32_t id = partition->adding.ids[0];
    return ids_contain(partition->isr, id) || ids_contain(partition->elr, id);
}

/* Starts a reassignment, or cancels it if `target` is NULL. Returns false, and adds no record, if
 * the partition has no healthy leader.
 *
 * It does not cancel while the leader is recovering either. Suppose that the destination has copied
 * the offsets 0 to 5 and stopped, and that the only other replica has then lost its log. That
 * leader waits for the destination. After a cancellation it would no longer wait, and
 * would assign offset 0 again although no operator has accepted the loss. */
static bool reassign(struct healing *healing, const struct image_topic *topic,
                     const struct image_partition *partition, const struct image_ids *target)
{
    LOCAL_ARENA(arena);
    struct partition_change change = partition_change_of(
        healing->controller, topic, partition, &arena,
        target != NULL ? "self-healing started a move" : "self-healing cancelled a move");
    bool has_leader = partition_change_may_elect(&change, partition->leader) &&
                      (target != NULL || partition->recovery != IMAGE_RECOVERING);
    if (has_leader) {
        if (target != NULL) {
            reassign_to(&change, *target);
        } else {
            bool is_clean = reassign_revert(&change);
            ASSERT(is_clean);
        }
        struct image_partition after;
        bool is_changed = partition_change_add(&change, &healing->records, &after);
        ASSERT(is_changed && after.leader == partition->leader &&
               ids_equal(after.isr, ids_without(&arena, partition->isr, partition->adding)));
        ASSERT(after.adding.count == (target != NULL) &&
               after.removing.count <= after.adding.count);
    }
    return has_leader;
}

/* Accounts for a move that is no longer running. `pin_room` counts the free rows for cancellations.
 */
static void account_for_end(struct healing *healing, const struct move *move,
                            const struct image_topic *topic, size_t *pin_room)
{
    const struct image_partition *partition =
        image_partition_of(healing->controller->image, &topic->id, move->row.partition);
    struct goal *goal = goal_of(healing, move->goal);
    struct healing_trigger_metrics *totals = &healing->totals.triggers[move->goal.trigger];
    if (partition != NULL && !is_reassigning(partition) &&
        ids_contain_all(partition->replicas,
                        (struct image_ids){move->row.target, move->row.target_count})) {
        goal->row.moves_done++;
        goal->row.bytes_done += countable_bytes(move->size_bytes);
        goal->last_move_ms = healing->observed_ms;
        totals->moves_completed_total++;
        totals->bytes_moved_total += countable_bytes(move->size_bytes);
        if (trigger_balances(move->goal.trigger)) {
            struct replica_sizes *moved = &healing->balanced;
            *MEM_PUSH(moved->items, moved->count, moved->capacity) =
                (struct replica_size){topic->id, partition->partition, move->size_bytes};
        }
        /* A rebuild leaves this to the periodic election, so that it interrupts no producer. */
        if (move->goal.trigger != HEALING_REBUILD && move->goal.trigger != HEALING_GROW &&
            healing_broker_of(healing, partition->replicas.ids[0])->is_usable) {
            leader_rebalance_elect(healing->controller, topic, partition, &healing->records);
        }
        return;
    }
    totals->moves_cancelled_total++;
    explain_decision(healing,
                     "left %s-%" PRId32
                     " out of %s, because an operator cancelled or redirected its move",
                     topic->name, move->row.partition, explain_goal(move->goal).text);
    if (*pin_room > 0) {
        --*pin_room;
        row_add_cancellation(healing->controller->image,
                             (struct partition_id){topic->id, move->row.partition}, move->goal,
                             &healing->records);
    } else {
        stored_table_put_number(&healing->records, STORED_CLUSTER, STORED_KEY_PAUSED,
                                env_timestamp_ms(healing->controller->env));
        explain_decision(healing, "paused itself, because it cannot remember more cancelled moves");
    }
}

/* Returns true if it has cancelled the move. */
static bool review_running(struct healing *healing, struct move *move,
                           const struct image_topic *topic, const struct image_partition *partition,
                           bool is_rebuild_waiting)
{
    const char *reason = cancel_reason(healing, move, partition, is_rebuild_waiting);
    if (reason != NULL && !needs_new_replica(partition) &&
        reassign(healing, topic, partition, NULL)) {
        explain_decision(healing,
                         "cancelled the move of %s-%" PRId32 " to broker %" PRId32 " for %s: %s",
                         topic->name, partition->partition, partition->adding.ids[0],
                         explain_goal(move->goal).text, reason);
        healing->totals.triggers[move->goal.trigger].moves_cancelled_total++;
        healing->plan.is_outdated = true;
        return true;
    }
    int64_t rate = goal_of(healing, move->goal)->row.bytes_per_second;
    if (reason == NULL && move->row.bytes_per_second != rate) {
        move->row.bytes_per_second = rate;
        owned_move_put(&healing->records, &move->row);
    }
    return false;
}

void moves_review(struct healing *healing)
{
    const struct image *image = healing->controller->image;
    size_t pin_room = stored_table_room(image, STORED_CANCELLED_MOVES);
    bool is_rebuild_waiting = false;
    for (const struct goal *goal = healing->goals; goal != NULL; goal = goal->hh.next) {
        is_rebuild_waiting |= goal->id.trigger == HEALING_REBUILD && goal->action == ACTION_MOVE &&
                              goal->state == HEALING_GOAL_RUNNING &&
                              goal->progress.running_count == 0;
    }
    LIST_FOREACH(node, &healing->moves) {
        if (healing->records.count >= STEP_RECORDS_MAX) {
            return;
        }
        struct move *move = CONTAINER_OF(node, struct move, node);
        const struct image_topic *topic = image_topic_by_id(image, &move->row.topic_id);
        const struct image_partition *partition = move_running_partition(image, move);
        if (topic != NULL && partition == NULL) {
            account_for_end(healing, move, topic, &pin_room);
        } else if (topic != NULL &&
                   !review_running(healing, move, topic, partition, is_rebuild_waiting)) {
            continue;
        }
        struct goal *goal = goal_of(healing, move->goal);
        ASSERT(goal->progress.running_count > 0);
        goal->progress.running_count--;
        healing->plan.is_outdated |= goal->progress.running_count == 0 &&
                                     (goal->plan == NULL || list_empty(&goal->plan->moves));
        stored_table_delete(&healing->records, STORED_MOVES,
                            stored_key_of_partition(&move->row.topic_id, move->row.partition).text);
        remove_move(move);
    }
}

enum verdict { VERDICT_START, VERDICT_WAIT, VERDICT_DISCARD };

static bool can_take_part(struct healing *healing, const struct goal *goal, int32_t broker_id)
{
    /* A slow drain must not occupy the whole limit when a rebuild becomes necessary. */
    int32_t limit = healing->config.max_moves_per_broker;
    limit -= goal->id.trigger == HEALING_REBUILD ? 0 : limit / REBUILD_RESERVE_DIVISOR;
    return healing_broker_of(healing, broker_id)->move_count < limit &&
           session_faults(healing->controller, broker_id,
                          (struct evidence_scope){.leader = NO_BROKER}) == 0;
}

/* Checks that the topic's factor is still the controller's to raise. An operator may have set one
 * since the plan, or on a broker that has yet to report to this controller. */
static enum verdict check_growth(struct healing *healing, const struct planned_move *move)
{
    struct controller *controller = healing->controller;
    const struct image *image = controller->image;
    const struct image_topic *topic = image_topic_by_id(image, &move->partition.topic_id);
    struct replication_choices choices = default_replication_find_choices(controller);
    struct replication_defaults defaults;
    if (!choices.is_complete) {
        return VERDICT_WAIT;
    }
    bool is_wanted =
        healing->previous_node_id < 0 && replication_defaults_find(image, topic, &defaults) &&
        defaults.replication_factor > 0 &&
        move->target.count <= default_replication_find_factor(controller, &choices, topic->name);
    return is_wanted && capacity_spare_replicas(controller, image_broker(image, move->destination),
                                                1, DEFAULT_REPLICATION_FACTOR) > 0
               ? VERDICT_START
               : VERDICT_DISCARD;
}

/* Only a copy that is lost or missing is worth taking a disk above the threshold. */
static int find_free_percent(const struct healing *healing, const struct goal *goal,
                             const struct planned_move *move,
                             const struct image_partition *partition)
{
    bool adds_copy =
        goal->id.trigger == HEALING_GROW ||
        (trigger_vacates(goal->id.trigger) && !ids_contain(partition->isr, move->source));
    return adds_copy ? 0 : 100 - healing->config.disk_threshold_percent;
}

/* Checks a planned move against the current state of the cluster. */
static enum verdict check_planned(struct healing *healing, const struct goal *goal,
                                  const struct planned_move *move,
                                  const struct image_partition *partition)
{
    const struct image *image = healing->controller->image;
    const struct healing_broker *destination = healing_broker_of(healing, move->destination);
    if (partition == NULL || partition->leader == NO_BROKER || !destination->is_usable) {
        return VERDICT_DISCARD;
    }
    const struct broker_usage *usage = usage_of(healing, move->destination);
    /* An unreadable row does not count: it must not prevent the partition's repair for ever. */
    struct owned_move running;
    if (!can_take_part(healing, goal, move->destination) ||
        !can_take_part(healing, goal, partition->leader) || usage == NULL ||
        owned_move_find(image, &move->partition.topic_id, move->partition.index, &running)) {
        return VERDICT_WAIT;
    }
    if (is_reassigning(partition) || !ids_equal(partition->replicas, move->original)) {
        /* The second move of a partition follows the first. Otherwise the next plan replaces it. */
        return VERDICT_WAIT;
    }
    bool is_source_back =
        goal->id.trigger == HEALING_REBUILD &&
        (ids_contain(partition->isr, move->source) ||
         rebuild_of(healing, partition, ids_index_of(partition->replicas, move->source)) == NULL);
    double bytes = destination->incoming_bytes + (double)countable_bytes(move->size_bytes);
    if (is_source_back || row_pins_partition(image, move->partition, goal->id.trigger, NULL) ||
        lacks_space(usage, NULL, bytes, DISK_START_PERCENT) ||
        lacks_space(usage, NULL, 0, find_free_percent(healing, goal, move, partition))) {
        return VERDICT_DISCARD;
    }
    return goal->id.trigger == HEALING_GROW ? check_growth(healing, move) : VERDICT_START;
}

static bool start_move(struct healing *healing, struct goal *goal,
                       const struct planned_move *planned, const struct image_partition *partition)
{
    const struct image_topic *topic =
        image_topic_by_id(healing->controller->image, &planned->partition.topic_id);
    ASSERT(planned->target.count == partition->replicas.count + (goal->id.trigger == HEALING_GROW));
    ASSERT(healing->state == HEALING_ACTIVE || goal->row.status == GOAL_REQUESTED);
    if (!reassign(healing, topic, partition, &planned->target)) {
        return false;
    }
    struct owned_move row = {.topic_id = topic->id,
                             .partition = partition->partition,
                             .trigger = goal->id.trigger,
                             .broker_id = goal->id.broker_id,
                             .bytes_per_second = goal->row.bytes_per_second,
                             .started_ms = env_timestamp_ms(healing->controller->env),
                             .target_count = planned->target.count};

    memcpy(row.target, planned->target.ids, (size_t)row.target_count * sizeof *row.target);
    owned_move_put(&healing->records, &row);
    struct move *move = add_move(healing, &row, goal->id);
    move->size_bytes = planned->size_bytes;
    occupy_brokers(healing, move, partition->leader, planned->destination);
    goal->is_stored = true;
    goal->progress.running_count++;
    explain_audit(healing, topic->name,
                  "reassigned %s-%" PRId32 " from brokers %s to %s for %s, %s (%" PRId32
                  " in sync)",
                  topic->name, partition->partition, ids_text(planned->original).text,
                  ids_text(planned->target).text, explain_goal(goal->id).text,
                  trigger_of(goal->id.trigger)->rule, partition->isr.count);
    return true;
}

/* Cancels an operator's reassignment to a drained broker, unless the partition has changed since
 * the planner found that safe. Either way, the next plan decides what remains to be done. */
static void cancel_for_drain(struct healing *healing, const struct planned_move *move,
                             const struct image_partition *partition)
{
    const struct image_topic *topic =
        image_topic_by_id(healing->controller->image, &move->partition.topic_id);
    if (partition != NULL && partition->partition_epoch == move->partition_epoch &&
        reassign(healing, topic, partition, NULL)) {
        explain_decision(healing,
                         "cancelled an operator's reassignment of %s-%" PRId32
                         ", because its destination, broker %" PRId32 ", is being drained",
                         topic->name, partition->partition, move->source);
    }
}

static void start_moves_of(struct healing *healing, struct goal *goal, unsigned candidates)
{
    struct goal_plan *plan = goal->plan;
    LIST_FOREACH(node, &plan->moves) {
        if (candidates-- == 0 || healing->records.count >= STEP_RECORDS_MAX) {
            return;
        }
        const struct planned_move *move = CONTAINER_OF(node, struct planned_move, node);
        const struct image_partition *partition = image_partition_of(
            healing->controller->image, &move->partition.topic_id, move->partition.index);
        enum verdict verdict = VERDICT_DISCARD;
        if (move->destination == NO_BROKER) {
            cancel_for_drain(healing, move, partition);
        } else {
            verdict = check_planned(healing, goal, move, partition);
        }
        if (verdict == VERDICT_DISCARD ||
            (verdict == VERDICT_START && start_move(healing, goal, move, partition))) {
            ASSERT(plan->waiting_count > 0);
            list_remove(node);
            plan->waiting_count--;
            plan->waiting_bytes = MAX(plan->waiting_bytes - countable_bytes(move->size_bytes), 0);
            healing->plan.is_outdated |= verdict == VERDICT_DISCARD;
        }
    }
}

void moves_start(struct healing *healing)
{
    /* The plan on the worker would not know of the move, and would give its space away again. */
    if (healing->plan.job != NULL || audit_is_backlogged(true) ||
        stored_table_count(healing->controller->image, STORED_MOVES) >= RUNNING_MAX) {
        return;
    }
    if (healing->awaits_count) {
        return; /* The next plan may show that too many brokers have failed. */
    }
    for (struct goal *goal = healing->goals; goal != NULL; goal = goal->hh.next) {
        if (goal->action == ACTION_MOVE && goal->row.status != GOAL_DONE && goal->plan != NULL &&
            goal->plan->action == ACTION_MOVE) {
            start_moves_of(healing, goal, 1 + CANDIDATES_PER_STEP / HASH_COUNT(healing->goals));
        }
    }
}
