/* Derives the goals from the rows and the observations, and decides what each may do.
 *
 * Happy path: a cause appears, or an operator stores a request. The goal waits for its delay, is
 * planned, and is proposed or run. It ends when a later plan finds nothing left to do. An automatic
 * goal has no row until there is something to remember, so a broker's restart writes none. */
#include "broker/controller/healing/healing_internal.h"
#include "common/base/quantity.h"

enum {
    DONE_RETENTION_MS = 3600 * 1000,
    ABSENCE_SAVES = 15, /* A failover prolongs the delay by at most one part in this many. */
    RATE_SAMPLE_MS = 4000,
    /* The bits of goal.announced. Those below are the obstacles. */
    ANNOUNCED_PROPOSAL = 1 << OBSTACLE_COUNT,
    ANNOUNCED_START = 2 << OBSTACLE_COUNT
};

struct goal *goal_find(const struct healing *healing, struct goal_id id)
{
    return HASH_GET(healing->goals, &id, sizeof id);
}

static int compare_goals(const struct goal *a, const struct goal *b)
{
    return a->id.trigger != b->id.trigger ? (int)a->id.trigger - (int)b->id.trigger
                                          : a->id.broker_id - b->id.broker_id;
}

struct goal *goal_of(struct healing *healing, struct goal_id id)
{
    ASSERT(healing_trigger_has_broker((int)id.trigger) == (id.broker_id >= 0));
    struct goal *goal = goal_find(healing, id);
    if (goal == NULL) {
        goal = mem_zalloc(sizeof *goal);
        goal->id = id;
        goal->first_seen_ms = env_timestamp_ms(healing->controller->env);
        goal->last_move_ms = goal->sampled_ms = healing->observed_ms;
        goal->bytes_per_second = goal->sampled_bytes = -1;
        HASH_ADD_INORDER(hh, healing->goals, id, sizeof id, goal, compare_goals);
    }
    return goal;
}

static void remove_goal(struct healing *healing, struct goal *goal)
{
    HASH_DEL(healing->goals, goal);
    mem_free(goal);
}

void goals_free(struct healing *healing)
{
    while (healing->goals != NULL) {
        remove_goal(healing, healing->goals);
    }
}

int64_t goal_rate_limit(const struct healing *healing, const struct goal *goal)
{
    return goal->row.bytes_per_second > 0 ? goal->row.bytes_per_second
                                          : healing->config.max_bytes_per_second;
}

static enum cause find_cause(struct healing *healing, struct goal_id id)
{
    const struct trigger *trigger = trigger_of(id.trigger);
    return trigger->find_cause == NULL
               ? CAUSE_NONE
               : trigger->find_cause(healing, healing_broker_of(healing, id.broker_id));
}

/* A goal with an unreadable row is added too, so that an operator can cancel or request it. */
static void add_stored_goals(struct healing *healing, enum stored_table table)
{
    FOR_EACH_ROW_OF_ANY_STATUS(row, healing->controller->image, table) {
        enum healing_trigger trigger =
            table == STORED_DRAINS ? HEALING_DRAIN : (enum healing_trigger)row->parts.index;
        if (row->status != STORED_MALFORMED_KEY) {
            goal_of(healing, (struct goal_id){trigger, row->parts.node_id});
        }
    }
}

static void add_caused_goal(struct healing *healing, struct goal_id id)
{
    if (HASH_COUNT(healing->goals) < GOALS_MAX && healing->state != HEALING_UNSUPPORTED &&
        find_cause(healing, id) != CAUSE_NONE) {
        goal_of(healing, id);
    }
}

static void load_goal(struct healing *healing, struct goal *goal)
{
    struct goal_row *row = &goal->row;
    struct healing_broker *broker = healing_broker_of(healing, goal->id.broker_id);
    *row = (struct goal_row){.cause = row->cause, .since_ms = goal->first_seen_ms};
    goal->is_stored = row_read_goal(healing->controller->image, goal->id, row);
    goal->progress = (struct goal_progress){0};
    /* The causes are unknown until the first plan has counted the replicas. */
    enum cause cause = healing->plan.exists ? find_cause(healing, goal->id) : row->cause;
    if (cause != CAUSE_NONE && cause != row->cause &&
        (goal->id.trigger == HEALING_REBUILD || row->status == GOAL_DONE)) {
        /* What an operator decided about one failure does not apply to the next. */
        goal->first_seen_ms = env_timestamp_ms(healing->controller->env);
        *row = (struct goal_row){.since_ms = goal->first_seen_ms};
    }
    row->cause = cause;
    if (goal->id.trigger == HEALING_REBUILD && cause != CAUSE_NONE && cause == broker->absence) {
        broker->absent_ms = MAX(broker->absent_ms, row->absent_ms);
        broker->down_ms = MAX(broker->down_ms, row->absent_ms);
    }
    if (goal->id.trigger == HEALING_DRAIN && goal->is_stored &&
        (row->status != GOAL_DONE || broker->replica_count > 0)) {
        row->status = GOAL_REQUESTED; /* Other software may have used the drained broker. */
    }
    if (row_is_goal_unreadable(healing->controller->image, goal->id)) {
        row->status = GOAL_DECLINED; /* An operator may have cancelled the goal. */
    }
    if (goal->plan != NULL &&
        (goal->plan->row.updated_ms != row->updated_ms ||
         (trigger_vacates(goal->id.trigger) && goal->plan->row.cause != cause))) {
        goal->plan = NULL;
    }
}

void goals_load(struct healing *healing)
{
    add_stored_goals(healing, STORED_DRAINS);
    add_stored_goals(healing, STORED_INTENTS);
    LIST_FOREACH(node, &healing->moves) {
        goal_of(healing, CONTAINER_OF(node, struct move, node)->goal);
    }
    for (enum healing_trigger trigger = 0; trigger < HEALING_TRIGGER_COUNT; trigger++) {
        if (!healing_trigger_has_broker((int)trigger)) {
            add_caused_goal(healing, (struct goal_id){trigger, NO_BROKER});
            continue;
        }
        for (struct healing_broker *broker = healing->brokers; broker != NULL;
             broker = broker->hh.next) {
            add_caused_goal(healing, (struct goal_id){trigger, broker->id});
        }
    }
    for (struct goal *goal = healing->goals; goal != NULL; goal = goal->hh.next) {
        load_goal(healing, goal);
    }
}

/* The next five functions are pure. */

static bool is_wanted(const struct healing *healing, const struct goal *goal)
{
    enum healing_mode mode = healing->config.modes[goal->id.trigger];
    if (goal->row.status == GOAL_REQUESTED || goal->row.status == GOAL_DONE) {
        return goal->row.status == GOAL_REQUESTED;
    }
    if (mode == HEALING_MODE_OFF || healing->state == HEALING_UNSUPPORTED ||
        stored_table_has_drain(healing->controller->image, goal->id.broker_id)) {
        return false;
    }
    /* A fill that has begun continues, although its broker no longer looks new. */
    return goal->row.cause != CAUSE_NONE ||
           (goal->is_stored && mode == HEALING_MODE_AUTO && !trigger_vacates(goal->id.trigger));
}

static bool is_approved(const struct healing *healing, const struct goal *goal)
{
    return goal->row.status == GOAL_REQUESTED ||
           (goal->row.status == GOAL_AUTOMATIC &&
            healing->config.modes[goal->id.trigger] == HEALING_MODE_AUTO);
}

static int64_t remaining_wait_ms(const struct healing *healing, const struct goal *goal,
                                 const struct healing_broker *broker)
{
    const struct trigger *trigger = trigger_of(goal->id.trigger);
    int64_t delay_ms = healing->config.rebuild_delay_ms;
    if (trigger->settle_ms > 0 && goal->row.moves_done > 0 && goal->plan == NULL) {
        return goal->last_move_ms + trigger->settle_ms - healing->observed_ms;
    }
    if (goal->row.status == GOAL_REQUESTED) {
        return 0;
    }
    if (trigger->awaits_stable_brokers && is_approved(healing, goal)) {
        return healing->brokers_changed_ms + MIN(delay_ms, RESTART_GRACE_MS) - healing->observed_ms;
    }
    return goal->id.trigger == HEALING_REBUILD ? delay_ms - broker->absent_ms : 0;
}

/* Returns what keeps all of the goal's moves from starting. */
static enum obstacle find_obstacle(const struct healing *healing, const struct goal *goal,
                                   const struct healing_broker *broker)
{
    bool is_given_up = goal->row.status == GOAL_REQUESTED && trigger_vacates(goal->id.trigger) &&
                       broker->absence != CAUSE_NONE;
    if (healing->state == HEALING_HALTED && !is_given_up) {
        return OBSTACLE_STATE;
    }
    if (goal->wait_ms > 0) {
        return OBSTACLE_NONE;
    }
    if (healing->state == HEALING_UNSUPPORTED ||
        (healing->state == HEALING_PAUSED && is_approved(healing, goal))) {
        return OBSTACLE_STATE;
    }
    if (goal->id.trigger != HEALING_DRAIN &&
        row_has_maintenance(healing->controller->image, goal->id.broker_id)) {
        return OBSTACLE_MAINTENANCE;
    }
    return goal->id.trigger == HEALING_FILL && !broker->is_usable ? OBSTACLE_UNUSABLE_BROKER
                                                                  : OBSTACLE_NONE;
}

static enum healing_goal_state state_of(const struct goal *goal, bool is_held, bool has_blocked)
{
    if (goal->row.status == GOAL_DONE) {
        return HEALING_GOAL_DONE;
    }
    if (goal->progress.running_count > goal->progress.stalled_count) {
        return HEALING_GOAL_RUNNING;
    }
    if (is_held || goal->progress.stalled_count > 0) {
        return HEALING_GOAL_BLOCKED;
    }
    if (goal->plan == NULL) {
        return goal->wait_ms > 0 ? HEALING_GOAL_WAITING : HEALING_GOAL_PLANNING;
    }
    if (goal->plan->waiting_count == 0 && has_blocked) {
        return HEALING_GOAL_BLOCKED;
    }
    return goal->action == ACTION_MOVE ? HEALING_GOAL_RUNNING : HEALING_GOAL_PROPOSED;
}

static void decide_goal(struct healing *healing, struct goal *goal)
{
    const struct healing_broker *broker = healing_broker_of(healing, goal->id.broker_id);
    goal->is_wanted = is_wanted(healing, goal);
    goal->wait_ms = goal->is_wanted ? remaining_wait_ms(healing, goal, broker) : 0;
    enum obstacle obstacle = goal->is_wanted ? find_obstacle(healing, goal, broker) : OBSTACLE_NONE;
    goal->progress.blocked[obstacle].is_present = obstacle != OBSTACLE_NONE;
    goal->action =
        is_approved(healing, goal) && obstacle == OBSTACLE_NONE ? ACTION_MOVE : ACTION_PREVIEW;
    if (!goal->is_wanted || goal->wait_ms > 0 || healing->state == HEALING_UNSUPPORTED) {
        goal->action = ACTION_NONE;
        goal->plan = NULL;
    }
    if (goal->id.trigger == HEALING_DISK && goal->plan != NULL) {
        healing->is_relief_unfinished = goal->plan->waiting_count > 0;
    }
    bool has_blocked = false;
    for (int i = 0; i < OBSTACLE_COUNT && goal->plan != NULL; i++) {
        if (goal->plan->blocked[i].is_present) {
            goal->progress.blocked[i] = goal->plan->blocked[i];
        }
        has_blocked |= goal->progress.blocked[i].is_present && i != (int)obstacle;
    }
    goal->state = state_of(goal, obstacle != OBSTACLE_NONE, has_blocked);
    /* Only a plan shows whether the placement can be improved at all. */
    bool has_work = goal->is_stored || trigger_vacates(goal->id.trigger) ||
                    (has_blocked && is_approved(healing, goal)) ||
                    (goal->plan != NULL && goal->plan->waiting_count > 0);
    goal->is_listed = (goal->is_wanted && has_work) || goal->row.status == GOAL_DONE ||
                      goal->progress.running_count > 0;
    if (goal->action != ACTION_NONE) {
        fingerprint_add(healing, goal->action);
        healing->plan.is_outdated |= goal->plan == NULL && healing->plan.job == NULL;
    }
}

void goals_decide(struct healing *healing)
{
    for (struct goal *goal = healing->goals; goal != NULL; goal = goal->hh.next) {
        decide_goal(healing, goal);
    }
}

/* Returns true only for the goal's first call with `bit`, so that the log says each thing once. */
static bool is_news(struct goal *goal, uint32_t bit)
{
    bool is_first = (goal->announced & bit) == 0;
    goal->announced |= bit;
    return is_first;
}

static void announce(struct healing *healing, struct goal *goal)
{
    const struct goal_plan *plan = goal->plan;
    bool starts = goal->action == ACTION_MOVE;
    const char *start_verb = goal->row.moves_done > 0 ? "continued" : "started";
    if (plan != NULL && plan->waiting_count > 0 &&
        (starts || goal->state == HEALING_GOAL_PROPOSED) &&
        is_news(goal, starts ? ANNOUNCED_START : ANNOUNCED_PROPOSAL)) {
        explain_decision(healing, "%s %s, with %" PRId32 " move%s of %s, because %s",
                         starts ? start_verb : "proposed", explain_goal(goal->id).text,
                         QUANTITY(plan->waiting_count), quantity_size(plan->waiting_bytes).text,
                         explain_reason(goal).text);
    }
    for (enum obstacle i = 0; i < OBSTACLE_COUNT; i++) {
        if (goal->progress.blocked[i].is_present && i != OBSTACLE_STATE && is_news(goal, 1U << i)) {
            explain_decision(healing, "cannot complete %s: %s; %s", explain_goal(goal->id).text,
                             explain_obstacle(healing, i), explain_remedy(healing, i));
        }
    }
}

static void sample_rate(struct goal *goal, int64_t now_ms)
{
    int64_t bytes = goal->row.bytes_done + goal->progress.copied_bytes;
    if (goal->state != HEALING_GOAL_RUNNING) {
        goal->bytes_per_second = -1;
    } else if (now_ms - goal->sampled_ms < RATE_SAMPLE_MS) {
        return;
    } else if (goal->sampled_bytes >= 0) {
        int64_t rate =
            countable_bytes(bytes - goal->sampled_bytes) * 1000 / (now_ms - goal->sampled_ms);
        goal->bytes_per_second =
            goal->bytes_per_second < 0 ? rate : (2 * goal->bytes_per_second + rate) / 3;
    }
    goal->sampled_ms = now_ms;
    goal->sampled_bytes = bytes;
}

static bool is_reached(const struct goal *goal, const struct healing_broker *broker)
{
    if (goal->id.trigger == HEALING_REBUILD) {
        return goal->row.cause == CAUSE_NONE;
    }
    /* A drain needs a plan too, because an earlier count may predate the cordon. */
    if (goal->plan == NULL || goal->id.trigger == HEALING_DRAIN) {
        return goal->plan != NULL && broker->replica_count == 0;
    }
    if (goal->state == HEALING_GOAL_BLOCKED) {
        return goal->plan->is_final && goal->id.trigger == HEALING_DISK &&
               goal->row.cause == CAUSE_NONE;
    }
    return goal->plan->is_final && goal->plan->action == goal->action;
}

static void conclude_goal(struct healing *healing, struct goal *goal)
{
    const struct healing_broker *broker = healing_broker_of(healing, goal->id.broker_id);
    struct goal_row *row = &goal->row;
    const struct env *env = healing->controller->env;
    bool is_unregistered = goal->id.broker_id != NO_BROKER &&
                           image_broker(healing->controller->image, goal->id.broker_id) == NULL;
    if (row->status == GOAL_DONE) {
        goal->is_stored = goal->id.trigger == HEALING_DRAIN
                              ? !is_unregistered
                              : env_expiry_ms(env) - row->updated_ms < DONE_RETENTION_MS;
    } else if (goal->is_stored && is_reached(goal, broker)) {
        if (row->status == GOAL_REQUESTED || row->moves_done > 0 || goal->announced != 0) {
            bool is_back = goal->id.trigger == HEALING_REBUILD && broker->replica_count > 0;
            explain_decision(healing, "finished %s after %" PRId64 " move%s of %s%s",
                             explain_goal(goal->id).text, QUANTITY(row->moves_done),
                             quantity_size(row->bytes_done).text,
                             is_back ? "; the broker's remaining replicas are online" : "");
        }
        goal->is_stored = row->status == GOAL_REQUESTED;
        goal->announced = 0;
        row->status = GOAL_DONE;
        row->updated_ms = env_timestamp_ms(env);
    } else if (!goal->is_wanted || (is_unregistered && !trigger_vacates(goal->id.trigger))) {
        goal->is_stored = false;
    }
}

static void save_absence(struct healing *healing, struct goal *goal)
{
    int64_t delay_ms = healing->config.rebuild_delay_ms;
    int64_t absent_ms = healing_broker_of(healing, goal->id.broker_id)->absent_ms;
    if (goal->row.absent_ms < delay_ms &&
        (absent_ms >= delay_ms ||
         absent_ms - goal->row.absent_ms >= MAX(delay_ms / ABSENCE_SAVES, STEP_INTERVAL_MS))) {
        goal->row.absent_ms = absent_ms;
        goal->is_stored = true;
    }
}

/* A broker that fails during its drain has no rebuild, so the drain must not be slower than one. */
static void lift_drain_throttle(struct healing *healing, struct goal *goal)
{
    const struct healing_broker *broker = healing_broker_of(healing, goal->id.broker_id);
    if (broker->absent_ms > healing->config.rebuild_delay_ms && goal->row.absent_ms == 0 &&
        healing->config.modes[HEALING_REBUILD] == HEALING_MODE_AUTO &&
        !row_has_maintenance(healing->controller->image, broker->id) &&
        goal_rate_limit(healing, goal) < healing->config.max_bytes_per_second) {
        goal->row.bytes_per_second = 0;
        explain_decision(healing, "raised the rate of %s, because it now replaces lost replicas",
                         explain_goal(goal->id).text);
    }
}

void goals_conclude(struct healing *healing)
{
    ASSERT(healing->plan.exists);
    for (struct goal *goal = healing->goals; goal != NULL; goal = goal->hh.next) {
        sample_rate(goal, healing->observed_ms);
        if (goal->is_listed) {
            announce(healing, goal);
        }
        if (goal->id.trigger == HEALING_REBUILD && goal->is_wanted) {
            save_absence(healing, goal);
        } else if (goal->id.trigger == HEALING_DRAIN && goal->is_wanted) {
            lift_drain_throttle(healing, goal);
        }
        if (goal->progress.running_count == 0) {
            conclude_goal(healing, goal);
        }
    }
}

void goals_store(struct healing *healing)
{
    bool is_balancing = false;

    HASH_FOREACH(goal, healing->goals) {
        if (!row_is_goal_unreadable(healing->controller->image, goal->id)) {
            row_write_goal(healing->controller->image, goal->id,
                           goal->is_stored ? &goal->row : NULL, &healing->records);
        }
        is_balancing |= trigger_balances(goal->id.trigger) && goal->is_stored && goal->is_wanted;
        if (!goal->is_stored && goal->row.cause == CAUSE_NONE) {
            remove_goal(healing, goal);
        }
    }
    if (!is_balancing) {
        replica_sizes_free(&healing->balanced);
    }
}
