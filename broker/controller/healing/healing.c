/* The loop of self-healing. A step observes the cluster, and appends its decisions as one batch.
 * Its cost depends on the numbers of brokers, goals and running moves, but not on that of
 * partitions.
 *
 * Every second, a step observes the brokers and decides what each goal may do (brokers.c,
 * goals.c). It then cancels the moves that no longer help, and checks and starts the planned
 * ones (moves.c). If something has changed, a worker plans again (plan.c). */
#include "broker/controller/healing/healing.h"

#include "broker/controller/healing/healing_internal.h"
#include "broker/controller/healing/planned_outages.h"
#include "common/base/quantity.h"

enum { STEP_SPACING_MS = 10, MOVES_PER_SPACING_MS = 10 };

void healing_observe(struct healing *healing)
{
    const struct image *image = healing->controller->image;
    healing->config = self_healing_config_resolve(
        healing->controller->config.settings,
        stored_table_has(image, STORED_CLUSTER, STORED_KEY_NEW_CLUSTER));
    healing->fingerprint = 1;
    fingerprint_add(healing, healing->config.disk_threshold_percent);
    fingerprint_add(healing, (int64_t)image_partition_count(image));
    fingerprint_add(healing, (int64_t)stored_table_count(image, STORED_CANCELLED_MOVES));
    healing_brokers_observe(healing);
    goals_load(healing);
    moves_observe(healing);
    goals_decide(healing);
}

static void announce_state(struct healing *healing)
{
    /* A cluster that is still forming has nothing to heal, and its voters may be unknown. */
    if (healing->state == healing->announced_state ||
        image_partition_count(healing->controller->image) == 0) {
        return;
    }
    healing->announced_state = healing->state;
    if (healing->state == HEALING_ACTIVE) {
        explain_decision(healing, "became active again");
    } else {
        explain_decision(healing, "stopped starting moves: %s; %s", healing->state_reason.text,
                         explain_remedy(healing, OBSTACLE_STATE));
    }
}

/* Returns false if the append failed. */
static bool append_step(struct healing *healing)
{
    struct controller *controller = healing->controller;
    if (healing->records.count == 0) {
        audit_write(controller->env, &healing->audit, true);
        return true;
    }
    if (controller_append(controller, &healing->records, true) != ERR_NONE) {
        return false;
    }
    CONTAINER_OF(controller->uncommitted.prev, struct uncommitted_batch, node)->audit =
        healing->audit;
    healing->audit = (struct audit_batch){0};
    record_list_truncate(&healing->records, 0);
    healing_observe(healing);
    return true;
}

static void run_step(struct env_timer *timer)
{
    struct healing *healing = CONTAINER_OF(timer, struct healing, timer);
    struct controller *controller = healing->controller;
    ASSERT(controller->healing == healing && controller->epoch != -1);
    step_schedule(healing, controller_is_busy(controller) ? STEP_SPACING_MS : STEP_INTERVAL_MS);
    if (controller_is_busy(controller) || controller->resigned) {
        return;
    }
    healing_observe(healing);
    if (healing->plan.exists) {
        announce_state(healing);
        rows_sweep(healing);
        planned_outages_sweep(healing);
        goals_conclude(healing);
        moves_review(healing);
        moves_start(healing);
        goals_store(healing);
    }
    if (append_step(healing)) {
        plan_advance(healing);
        return;
    }
    env_warn(controller->env,
             "controller: self-healing could not append %zu metadata record%s, and starts "
             "again from its stored state",
             QUANTITY(healing->records.count));
    healing_stop(controller);
    healing_start(controller);
}

void healing_start(struct controller *controller)
{
    ASSERT(controller->healing == NULL);
    if (controller->config.settings == NULL) {
        return;
    }
    struct healing *healing = mem_zalloc(sizeof *healing);
    controller->healing = healing;
    healing->controller = controller;
    healing->timer.fire = run_step;
    healing->started_ms = healing->observed_ms = env_now_ms(controller->env);
    list_init(&healing->moves);
    moves_load(healing);
    step_schedule(healing, STEP_INTERVAL_MS);
}

void healing_stop(struct controller *controller)
{
    struct healing *healing = controller->healing;
    if (healing == NULL) {
        return;
    }
    env_timer_cancel(controller->env, &healing->timer);
    plan_free(healing);
    moves_free(healing);
    goals_free(healing);
    healing_brokers_free(healing);
    record_list_free(&healing->records);
    audit_discard(&healing->audit);
    mem_free(healing->renewals.items);
    mem_free(healing);
    controller->healing = NULL;
}

void healing_on_commit(struct controller *controller)
{
    if (controller->healing != NULL) {
        size_t moves = stored_table_count(controller->image, STORED_MOVES);
        step_schedule(controller->healing, STEP_SPACING_MS + (int64_t)moves / MOVES_PER_SPACING_MS);
    }
}

void healing_request_plan(struct controller *controller)
{
    if (controller->healing != NULL) {
        controller->healing->plan.is_outdated = true;
    }
}

void healing_on_unfence(struct controller *controller, int32_t broker_id,
                        struct record_list *records)
{
    struct goal_id id = {HEALING_REBUILD, broker_id};
    struct goal_row row;
    if (controller->healing == NULL) {
        return;
    }
    healing_broker_of(controller->healing, broker_id)->absence = CAUSE_NONE;
    if (row_read_goal(controller->image, id, &row)) {
        row.absent_ms = MIN(row.absent_ms, 1); /* 0 would mean that it has never been absent. */
        row_write_goal(controller->image, id, &row, records);
    }
}

bool healing_read_metrics(const struct controller *controller, struct healing_metrics *out)
{
    const struct healing *healing = controller->healing;
    if (healing == NULL) {
        return false;
    }
    *out = healing->totals;
    out->state = healing->state;
    for (const struct goal *goal = healing->goals; goal != NULL; goal = goal->hh.next) {
        struct healing_trigger_metrics *metrics = &out->triggers[goal->id.trigger];
        metrics->goals[goal->state] += goal->is_listed;
        metrics->moves_running += goal->progress.running_count;
        metrics->bytes_left += goal->progress.left_bytes;
        if (goal->plan != NULL && goal->action == ACTION_MOVE) {
            metrics->moves_waiting += goal->plan->waiting_count;
            metrics->bytes_left += goal->plan->waiting_bytes;
        }
    }
    return true;
}
