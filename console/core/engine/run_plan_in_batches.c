/* Applies a large election or reassignment plan to a few partitions (a batch) at a time.
 *
 * Happy path: each admin request is sent, succeeds and becomes visible in the cluster metadata
 * before the next request is sent.
 *
 * Failure modes, each of which stops the action: a request fails or gets no response; a change does
 * not take effect in time; cluster health degrades while batches remain; a partition in the next
 * batch has changed since the preview; the operator requests a stop. A plan that copies
 * data runs for long, so it first pauses to see whether health recovers. A refused election stops
 * nothing; see election_retry.h. */
#include "console/core/engine/action_ops.h"
#include "console/core/engine/copy_progress.h"
#include "console/core/engine/election_retry.h"
#include "console/core/engine/replica_dirs.h"
#include "console/core/engine/throttle_batches.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"

bool action_has_more(const struct action *a)
{
    return a->state == ACTION_READY || a->is_in_long_step ||
           (action_is_running(a) && (a->throttle.listed || !batch_is_last_request(a)));
}

static bool batch_needs(const struct action *a, int phase)
{
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        if (action_row_needs(&a->plan, row, (enum action_phase)phase)) {
            return true;
        }
    }
    return false;
}

/* Returns the next request type (enum action_phase), starting from `phase`, that the current batch
 * of partitions requires. Returns ACTION_PHASE_COUNT if no further request is required. */
static int phase_from(const struct action *a, int phase)
{
    while (phase < ACTION_PHASE_COUNT && !batch_needs(a, phase)) {
        phase++;
    }
    return phase;
}

bool batch_select_next(struct action *a)
{
    const struct action_plan *plan = &a->plan;
    /* Offset resets and topic, group or config changes are by default applied all at once. */
    bool whole = plan->batch_rows == 0 &&
                 (plan->phases & (1u << ACTION_PHASE_OFFSETS | 1u << ACTION_PHASE_RESOURCE)) != 0;
    int max_rows = plan->batch_rows > 0 ? plan->batch_rows : ACTION_BATCH_ROWS;
    int changes = 0;
    a->batch.from = a->batch.to;
    while (a->batch.to < plan->row_count &&
           (whole || changes < max_rows || plan->rows[a->batch.to].joins_previous)) {
        if (action_plan_is_mixed(plan)) {
            bool moves = plan->rows[a->batch.from].partition >= 0;
            if (moves != (plan->rows[a->batch.to].partition >= 0)) {
                break;
            }
            max_rows = moves ? ACTION_BATCH_COPIES : max_rows;
        }
        changes += action_row_changes(plan, &plan->rows[a->batch.to++]);
    }
    return changes > 0;
}

/* Returns the severity of the worst known problem. Unlike the cluster's health, it is never
 * unknown, so later snapshots can always be compared with it. */
static enum model_health known_severity(const struct model *m)
{
    struct model_reason reasons[MODEL_MAX_REASONS];
    /* The warnings that the action ignores come last. They must not hide a new one. */
    return model_reasons(m, reasons) > 0 && reasons[0].severity > MODEL_HEALTH_OK &&
                   health_precedes(reasons[0].id, MODEL_REASON_FEW_REPLICAS)
               ? reasons[0].severity
               : MODEL_HEALTH_OK;
}

void batch_begin(struct action *a, const struct model *m)
{
    a->health = model_count(m);
    a->health_status =
        MAX(known_severity(m), a->plan.may_shrink_isr ? MODEL_HEALTH_WARNING : MODEL_HEALTH_OK);
    a->batch = (struct action_batch){0};
    a->throttle.change_requested =
        a->plan.copies_data && !a->plan.is_intent && a->spec.copy.rate > 0;
    a->throttle.requested_rate = a->spec.copy.rate;
    a->throttle.requested_dir_rate = a->plan.exact_replicas ? a->spec.copy.dir_rate : 0;
    if (a->plan.healing != NULL) {
        a->intent.before = a->plan.is_intent ? model_ref(m) : NULL;
        a->intent.left = a->plan.change_count;
        a->batch.phase = ACTION_PHASE_HEALING;
        return;
    }
    bool any = batch_select_next(a);
    ASSERT(any);
    a->batch.phase = (enum action_phase)phase_from(a, 0);
    ASSERT(a->batch.phase < ACTION_PHASE_COUNT);
}

/* Returns true if a partition in the current batch needs two requests: one to cancel its ongoing
 * reassignment, and another to assign its new replicas. */
static bool needs_cancellation(const struct action *a)
{
    return a->batch.phase == ACTION_PHASE_REPLICAS &&
           ARRAY_ANY(row, a->plan.rows + a->batch.from, a->batch.to - a->batch.from,
                     row->cancel_first && action_row_needs(&a->plan, row, a->batch.phase));
}

bool batch_is_last_request(const struct action *a)
{
    if (a->plan.healing != NULL && (a->plan.healing->next != NULL || a->plan.is_intent)) {
        return a->plan.healing->next == NULL;
    }
    if (needs_cancellation(a) || phase_from(a, (int)a->batch.phase + 1) < ACTION_PHASE_COUNT) {
        return false;
    }
    return !ARRAY_ANY(later, a->plan.rows + a->batch.to, a->plan.row_count - a->batch.to,
                      action_row_changes(&a->plan, later));
}

void batch_mark_rows(struct action *a, enum action_row_state state)
{
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        if (row->state == ACTION_ROW_PENDING && action_row_changes(&a->plan, row)) {
            row->state = state;
        }
    }
}

void batch_apply_results(struct action *a, const bool *failed)
{
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        if (!action_row_needs(&a->plan, row, a->batch.phase)) {
            continue;
        }
        /* Determine whether this request completed the partition's change, or whether another
         * request (such as an election) must follow. */
        bool whole = !row->cancel_first;
        for (int phase = (int)a->batch.phase + 1; phase < ACTION_PHASE_COUNT; phase++) {
            whole = whole && !action_row_needs(&a->plan, row, (enum action_phase)phase);
        }
        if (failed[row - a->plan.rows]) {
            row->state = ACTION_ROW_FAILED;
        } else if (whole) {
            row->state = ACTION_ROW_DONE;
        }
    }
}

void batch_abort(struct action *a, bool touched)
{
    touched = touched || phase_from(a, 0) < (int)a->batch.phase;
    if (touched) {
        /* Partitions whose change was only partly applied are reported as failed. */
        batch_mark_rows(a, ACTION_ROW_FAILED);
    }
}

static bool order_is(const struct model_partition *p, struct action_brokers want)
{
    return !model_is_reassigning(p) && action_has_target_replicas(p, want);
}

/* Looks up the partition that the planned change `row` refers to. Returns NULL if its topic was
 * deleted, even if a new topic has the same name. */
static const struct model_partition *partition_of(const struct action_row *row,
                                                  const struct model *m)
{
    const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
    return p != NULL && uuid_equal(&p->topic->id, &row->topic_id) ? p : NULL;
}

/* Returns true if the partition has its planned replicas, and the new ones have caught up. */
static bool is_reassigned(const struct action_row *row, const struct model_partition *p,
                          enum action_phase phase)
{
    bool done = order_is(p, action_row_assignment(row, phase));
    for (int i = 0; done && !row->is_reverted && i < p->replica_count; i++) {
        done = p->replicas[i].in_sync || !action_row_adds(row, p->replicas[i].broker);
    }
    return done;
}

/* Counts the batch's partitions that are still being reassigned, and marks the finished ones. */
static void track_copies(struct action *a, const struct model *m)
{
    a->moves.moving = 0;
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        const struct model_partition *p = partition_of(row, m);
        if (row->partition < 0 || (!a->plan.copies_data && !row->sets_dirs)) {
            continue;
        }
        if (p == NULL) {
            row->state = ACTION_ROW_PENDING;
        } else if (row->state == ACTION_ROW_PENDING && action_row_changes(&a->plan, row)) {
            a->moves.moving += model_is_reassigning(p) || replica_dirs_copying(row, m);
            if (is_reassigned(row, p, ACTION_PHASE_ORDER) && replica_dirs_reached(row, m, true) &&
                (row->before == row->after || p->leader == row->after)) {
                row->state = ACTION_ROW_DONE;
            }
        }
    }
    a->progress_ms = a->moves.moving > 0 ? m->taken_ms : a->progress_ms;
}

/* Returns true if cluster state `m` shows the requested leader or replicas for every partition in
 * the last request. */
static bool is_applied(const struct action *a, const struct model *m)
{
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        const struct model_partition *p = partition_of(row, m);
        if (row->partition < 0 || !action_row_needs(&a->plan, row, a->batch.phase) ||
            (a->plan.copies_data && row->state == ACTION_ROW_DONE)) {
            continue;
        }
        if (a->plan.needs_verification &&
            !replica_dirs_reached(row, m, a->batch.phase != ACTION_PHASE_DIRS)) {
            return false;
        }
        if (a->batch.phase == ACTION_PHASE_DIRS) {
            continue;
        }
        if (p == NULL || (a->batch.phase == ACTION_PHASE_LEADERS && p->leader != row->after) ||
            (a->batch.phase != ACTION_PHASE_LEADERS && !is_reassigned(row, p, a->batch.phase))) {
            return false;
        }
    }
    return true;
}

/* When an action stops early, marks each unfinished partition in the current batch as done if
 * cluster state `m` shows its planned leader and replicas, and as failed unless it is still
 * copying. */
static void mark_from_snapshot(struct action *a, const struct model *m)
{
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        const struct model_partition *p = partition_of(row, m);
        bool copying = (a->plan.copies_data && p != NULL && model_is_reassigning(p)) ||
                       replica_dirs_copying(row, m);
        if (row->state == ACTION_ROW_PENDING && action_row_changes(&a->plan, row) && !copying) {
            bool led = row->before == row->after || (p != NULL && p->leader == row->after);
            bool applied = p != NULL && led && replica_dirs_reached(row, m, true) &&
                           (row->replicas.count == 0 || order_is(p, row->to_replicas));
            row->state = applied ? ACTION_ROW_DONE : ACTION_ROW_FAILED;
        }
    }
}

bool batch_removes_needed_replica(const struct action_row *row, const struct model_partition *p)
{
    bool removes_in_sync = false;
    bool removes_leader = false;
    bool keeps_lagging = false;
    FOR_EACH(r, p->replicas, p->replica_count) {
        bool stays = action_brokers_contain(row->to_replicas, r->broker);
        removes_in_sync = removes_in_sync || (!stays && r->in_sync);
        removes_leader = removes_leader || (!stays && r->broker == p->leader);
        keeps_lagging = keeps_lagging || (stays && !r->in_sync);
    }
    return row->to_replicas.count < row->replicas.count &&
           (removes_leader || (removes_in_sync && keeps_lagging));
}

/* Returns true if the row takes over a reassignment to the same target. */
static bool takes_over(const struct action_plan *plan, const struct action_row *row,
                       const struct model_partition *p)
{
    return (plan->exact_replicas || action_plan_is_mixed(plan)) && !row->cancel_first &&
           row->before == row->after && action_has_target_replicas(p, row->to_replicas);
}

/* Returns true if the partition is still in the state that the preview assumed. */
static bool matches_preview(const struct action_plan *plan, const struct action_row *row,
                            const struct model *m)
{
    const struct model_partition *p = partition_of(row, m);
    if (p == NULL) {
        return false;
    }
    if (takes_over(plan, row, p)) {
        return true;
    }
    int64_t leader = p->leader == MODEL_NO_BROKER ? MODEL_NONE : p->leader;
    /* Leaders may change during the hours that copying takes. */
    if ((row->before != row->after && leader != row->before && action_row_copies(row) == 0) ||
        (row->replicas.count > 0 && (row->cancel_first != model_is_reassigning(p) ||
                                     !action_has_target_replicas(p, row->replicas))) ||
        (!plan->exact_replicas && batch_removes_needed_replica(row, p))) {
        return false;
    }
    const struct model_replica *to = model_find_replica(p, (int32_t)row->after);
    return row->before == row->after || row->to_replicas.count == 0 ||
           (to != NULL && (to->in_sync || plan->unclean)) ||
           action_row_adds(row, (int32_t)row->after);
}

/* Returns the first row of the current batch whose partition has changed (leader, replicas or ISR)
 * in a way that invalidates the previewed plan, or NULL. */
static struct action_row *find_changed_row(const struct action *a, const struct model *m)
{
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        if (row->partition >= 0 && action_row_changes(&a->plan, row) && row->refusal_count == 0 &&
            !matches_preview(&a->plan, row, m)) {
            return row;
        }
    }
    return NULL;
}

static bool has_increased(int64_t now, int64_t before)
{
    return model_known(now) && model_known(before) && now > before;
}

/* Returns a copy of `m` without the lagging replicas that this action is adding. Their `adding`
 * flags do not suffice: the flags come from the controller and the replica lists from a broker,
 * and either can be ahead of the other. */
static const struct model *without_own_copies(const struct action *a, const struct model *m)
{
    struct model *copy = model_copy(m);
    FOR_EACH(row, a->plan.rows, a->batch.to) {
        struct model_partition *p = model_find_partition(copy, row->topic, row->partition);
        if (p == NULL ||
            (row->state == ACTION_ROW_DONE && p->replica_count == row->to_replicas.count) ||
            p->replica_count != row->replicas.count + action_row_copies(row)) {
            continue;
        }
        int kept = 0;
        for (int k = 0; k < p->replica_count; k++) {
            if (p->replicas[k].in_sync || !action_row_adds(row, p->replicas[k].broker)) {
                p->replicas[kept++] = p->replicas[k];
            }
        }
        p->replica_count = kept;
    }
    model_derive(copy);
    model_freeze(copy);
    return copy;
}

/* Compares the cluster's health with that at the start of the action. Returns MODEL_HEALTH_OK if it
 * is no worse, and otherwise the severity of the change, which `why` describes. */
static enum model_health compare_health(const struct action *a, const struct model *m,
                                        char why[TEXT_MAX])
{
    struct model_counts now = model_count(m);
    enum model_health status = model_evaluate_health_without(m, MODEL_REASON_FEW_REPLICAS);
    why[0] = '\0';
    if (has_increased(now.offline, a->health.offline)) {
        text_add(why, "%lld more partition%s went offline",
                 (long long)(now.offline - a->health.offline),
                 text_plural(now.offline - a->health.offline));
        return MODEL_HEALTH_CRITICAL;
    }
    if (has_increased(now.under_min_isr, a->health.under_min_isr)) {
        text_add(why, "%lld more partition%s fell under min ISR",
                 (long long)(now.under_min_isr - a->health.under_min_isr),
                 text_plural(now.under_min_isr - a->health.under_min_isr));
        return MODEL_HEALTH_CRITICAL;
    }
    if (status > a->health_status) {
        struct model_reason reasons[MODEL_MAX_REASONS];
        char text[TEXT_MAX];
        /* model_reasons() lists health problems by severity, so reasons[0] is the worst. */
        int count = model_reasons(m, reasons);
        text_add(why, "cluster health degraded to %s (was %s)%s%s", model_health_name(status),
                 model_health_name(a->health_status), count == 0 ? "" : ": ",
                 count == 0 ? "" : model_reason_text(&reasons[0], text, sizeof text));
        return status;
    }
    return MODEL_HEALTH_OK;
}

/* Decides whether the cluster's health allows the action to go on. `between_batches` is true if the
 * next request would start a new batch. */
static enum batch_step check_health(struct action *a, const struct model *m, bool between_batches,
                                    char why[TEXT_MAX])
{
    struct action_moves *c = &a->moves;
    enum model_health change = compare_health(a, m, c->pause_reason);
    if (change != MODEL_HEALTH_OK && a->plan.copies_data) {
        const struct model *others = without_own_copies(a, m);
        change = compare_health(a, others, c->pause_reason);
        model_unref(others);
    }
    bool is_warning = change == MODEL_HEALTH_WARNING && a->plan.copies_data;
    if (change == MODEL_HEALTH_OK || (is_warning && (!between_batches || a->stop))) {
        c->paused_ms = 0;
        return BATCH_STEP_SEND;
    }
    c->paused_ms = c->paused_ms == 0 ? m->taken_ms : c->paused_ms;
    if (a->plan.copies_data &&
        m->taken_ms - c->paused_ms <= (is_warning ? ACTION_PAUSE_MS : ACTION_CRITICAL_PAUSE_MS)) {
        return BATCH_STEP_WAIT;
    }
    c->paused_ms = 0;
    text_add(why, "%s", c->pause_reason);
    mark_from_snapshot(a, m);
    return BATCH_STEP_STOP;
}

/* Some partitions need their ongoing reassignment cancelled before they get a new assignment.
 * Returns true if any such cancellation has now completed, and clears cancel_first on those
 * partitions.
 *
 * The caller then sends the new assignments. Even an undo needs this step, because a cancellation
 * may leave the replicas in a different order. */
static bool collect_cancellations(const struct action *a, const struct model *m)
{
    bool any = false;
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        const struct model_partition *p = partition_of(row, m);
        if (row->cancel_first && p != NULL && !model_is_reassigning(p)) {
            row->cancel_first = false;
            any = true;
        }
    }
    return any;
}

/* Detects that another client started a new reassignment of a partition whose reassignment this
 * action was cancelling. Returns that partition's row, or NULL. */
static struct action_row *find_conflicting_row(const struct action *a, const struct model *m)
{
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        const struct model_partition *p = partition_of(row, m);
        if (row->cancel_first && action_row_needs(&a->plan, row, a->batch.phase) && p != NULL &&
            model_is_reassigning(p) && !action_has_target_replicas(p, row->replicas)) {
            return row;
        }
    }
    return NULL;
}

static enum batch_step stop_at(struct action *a, struct action_row *row, char why[TEXT_MAX])
{
    a->moves.moving -= a->moves.moving > 0;
    row->state = ACTION_ROW_FAILED;
    text_add(why, "partition %s-%d changed after it was previewed", TEXT_SAFE(row->topic),
             (int)row->partition);
    return BATCH_STEP_STOP;
}

/* A stop cannot wait for moves to a broker that is down, so their rows now cancel them and restore
 * the old assignment. Returns true if there were any. */
static bool revert_blocked_rows(struct action *a, const struct model *m)
{
    bool any = false;
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        const struct model_partition *p = partition_of(row, m);
        struct action_brokers target = action_row_assignment(row, a->batch.phase);
        if (p != NULL && model_is_reassigning(p) && action_has_target_replicas(p, target) &&
            copy_progress_find_dead_destination(row, m) != MODEL_NO_BROKER) {
            row->to_replicas = row->replicas;
            row->replicas = target;
            row->interim.count = 0;
            row->sets_dirs = false;
            row->after = row->before;
            any = row->is_reverted = row->cancel_first = true;
        }
    }
    return any;
}

static enum batch_step start_next_batch(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    batch_mark_rows(a, ACTION_ROW_DONE);
    bool any = batch_select_next(a);
    ASSERT(any);
    if (a->stop) {
        text_add(why, "requested by the operator");
        return BATCH_STEP_STOP;
    }
    struct action_row *changed = find_changed_row(a, m);
    if (changed != NULL) {
        return stop_at(a, changed, why);
    }
    a->batch.phase = (enum action_phase)phase_from(a, 0);
    ASSERT(a->batch.phase < ACTION_PHASE_COUNT);
    return BATCH_STEP_SEND;
}

/* `applied` is true if the snapshot shows the last request, and `cancelled` if it shows one of its
 * cancellations. */
static enum batch_step choose_step(struct action *a, const struct model *m, bool applied,
                                   bool cancelled, char why[TEXT_MAX])
{
    int phase = phase_from(a, (int)a->batch.phase + 1);
    if (applied && batch_is_last_request(a)) {
        batch_mark_rows(a, ACTION_ROW_DONE);
        (void)batch_select_next(a);
        return BATCH_STEP_END;
    }
    enum batch_step step = batch_is_last_request(a)
                               ? BATCH_STEP_SEND
                               : check_health(a, m, applied && phase == ACTION_PHASE_COUNT, why);
    if (step != BATCH_STEP_SEND) {
        return step;
    }
    struct action_row *conflict = find_conflicting_row(a, m);
    if (conflict != NULL) {
        mark_from_snapshot(a, m);
        return stop_at(a, conflict, why);
    }
    if (!applied && cancelled) {
        return BATCH_STEP_SEND;
    }
    if (!applied) {
        if (action_is_stalled(a, m)) {
            text_add(why, "cluster metadata still does not show the change %d s after %s",
                     ACTION_VERIFY_TIMEOUT_MS / 1000,
                     a->progress_ms <= a->response_ms ? "the request was accepted"
                                                      : "the reassignment ended");
            mark_from_snapshot(a, m);
            return BATCH_STEP_STOP;
        }
        return BATCH_STEP_WAIT;
    }
    if (phase < ACTION_PHASE_COUNT) {
        a->batch.phase = (enum action_phase)phase;
        return BATCH_STEP_SEND;
    }
    return start_next_batch(a, m, why);
}

enum batch_step batch_advance(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    ASSERT(a->state == ACTION_VERIFYING);
    track_copies(a, m);
    if (a->stop && a->batch.phase == ACTION_PHASE_REPLICAS && revert_blocked_rows(a, m)) {
        return BATCH_STEP_SEND;
    }
    /* Another console may have set a throttle while the batch was copying. */
    if (is_applied(a, m) && throttle_awaits_rates(a, m, a->progress_ms)) {
        return BATCH_STEP_WAIT;
    }
    bool cancelled = collect_cancellations(a, m);
    bool applied = is_applied(a, m);
    int phase = phase_from(a, (int)a->batch.phase + 1);
    int reverted = ARRAY_SUM(int, row, a->plan.rows + a->batch.from, a->batch.to - a->batch.from,
                             row->is_reverted);
    if (applied && phase == ACTION_PHASE_COUNT && reverted > 0) {
        batch_mark_rows(a, ACTION_ROW_DONE);
        text_add(why, "cancelled %d move%s to a broker that is down", reverted,
                 text_plural(reverted));
        return BATCH_STEP_STOP;
    }
    if (applied && phase == ACTION_PHASE_COUNT && !election_retry_replan(a, m)) {
        batch_mark_rows(a, ACTION_ROW_DONE);
        a->batch.from = a->batch.to;
        return BATCH_STEP_WAIT;
    }
    return choose_step(a, m, applied, cancelled, why);
}
