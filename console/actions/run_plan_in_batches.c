/* Applies a large election or reassignment plan to a few partitions (a batch) at a time.
 *
 * Happy path: each admin request is sent, succeeds and becomes visible in the cluster metadata
 * before the next request is sent.
 *
 * Failure modes, each of which stops the action: a request fails or gets no response; a change does
 * not take effect in time; cluster health degrades while batches remain; a partition in the next
 * batch has changed since the preview; the operator requests a stop. */
#include <string.h>

#include "common/base/assert.h"
#include "common/wire/wire.h"
#include "console/actions/action_type_interface.h"

bool action_brokers_equal(struct action_brokers a, struct action_brokers b)
{
    bool same = a.count == b.count;
    for (int i = 0; same && i < a.count; i++) {
        same = a.ids[i] == b.ids[i];
    }
    return same;
}

bool action_row_needs(const struct action_plan *plan, const struct action_row *row,
                      enum action_phase phase)
{
    if (row->skip_reason != NULL || (plan->phases >> phase & 1) == 0) {
        return false;
    }
    if (phase == ACTION_PHASE_RESOURCE) {
        return true;
    }
    return phase == ACTION_PHASE_REPLICAS ? !action_brokers_equal(row->replicas, row->to_replicas)
                                          : row->before != row->after;
}

bool action_row_changes(const struct action_plan *plan, const struct action_row *row)
{
    bool any = false;
    for (int phase = 0; phase < ACTION_PHASE_COUNT; phase++) {
        any = any || action_row_needs(plan, row, (enum action_phase)phase);
    }
    return any;
}

int action_batch_find(const struct action_plan *plan, struct action_batch batch,
                      struct wire_str topic, int32_t partition)
{
    for (int i = batch.from; i < batch.to; i++) {
        const struct action_row *row = &plan->rows[i];
        if (row->partition == partition && wire_str_is(topic, row->topic) &&
            action_row_needs(plan, row, batch.phase)) {
            return i;
        }
    }
    return -1;
}

struct action_progress action_progress(const struct action *a)
{
    struct action_progress t = {0};
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        if (action_row_changes(&a->plan, row)) {
            t.done += row->state == ACTION_ROW_DONE;
            t.failed += row->state == ACTION_ROW_FAILED;
            t.left += row->state == ACTION_ROW_PENDING;
        }
    }
    return t;
}

bool action_has_more(const struct action *a)
{
    return a->state == ACTION_READY ||
           (a->state == ACTION_IN_FLIGHT && !batch_is_last_request(a)) ||
           (a->state == ACTION_VERIFYING && !batch_is_last_request(a));
}

static bool batch_needs(const struct action *a, int phase)
{
    for (int i = a->batch.from; i < a->batch.to; i++) {
        if (action_row_needs(&a->plan, &a->plan.rows[i], (enum action_phase)phase)) {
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

/* Selects the next batch of partitions to change. Returns false if the plan has no changes left. */
static bool next_batch(struct action *a)
{
    const struct action_plan *plan = &a->plan;
    /* Offset resets and topic, group or config changes are always applied all at once. */
    bool whole = (plan->phases & (1u << ACTION_PHASE_OFFSETS | 1u << ACTION_PHASE_RESOURCE)) != 0;
    int max_rows = plan->batch_rows > 0 ? plan->batch_rows : ACTION_BATCH_ROWS;
    int changes = 0;
    a->batch.from = a->batch.to;
    while (a->batch.to < plan->row_count && (whole || changes < max_rows)) {
        changes += action_row_changes(plan, &plan->rows[a->batch.to++]);
    }
    return changes > 0;
}

void batch_begin(struct action *a, const struct model *m)
{
    a->health = model_count(m);
    a->health_status = model_evaluate_health(m);
    a->batch = (struct action_batch){0};
    bool any = next_batch(a);
    ASSERT(any);
    a->batch.phase = (enum action_phase)phase_from(a, 0);
    ASSERT(a->batch.phase < ACTION_PHASE_COUNT);
    a->state = ACTION_READY;
}

/* Returns true if a partition in the current batch needs two requests: one to cancel its ongoing
 * reassignment, and another to assign its new replicas. */
static bool needs_cancellation(const struct action *a)
{
    bool any = false;
    for (int i = a->batch.from; i < a->batch.to && a->batch.phase == ACTION_PHASE_REPLICAS; i++) {
        const struct action_row *row = &a->plan.rows[i];
        any = any || (row->cancel_first && action_row_needs(&a->plan, row, a->batch.phase));
    }
    return any;
}

bool batch_is_last_request(const struct action *a)
{
    if (needs_cancellation(a) || phase_from(a, (int)a->batch.phase + 1) < ACTION_PHASE_COUNT) {
        return false;
    }
    for (int i = a->batch.to; i < a->plan.row_count; i++) {
        if (action_row_changes(&a->plan, &a->plan.rows[i])) {
            return false;
        }
    }
    return true;
}

void batch_mark_rows(struct action *a, enum action_row_state state)
{
    for (int i = a->batch.from; i < a->batch.to; i++) {
        struct action_row *row = &a->plan.rows[i];
        if (row->state == ACTION_ROW_PENDING && action_row_changes(&a->plan, row)) {
            row->state = state;
        }
    }
}

void batch_apply_results(struct action *a, const bool *failed)
{
    for (int i = a->batch.from; i < a->batch.to; i++) {
        struct action_row *row = &a->plan.rows[i];
        if (!action_row_needs(&a->plan, row, a->batch.phase)) {
            continue;
        }
        /* Determine whether this request completed the partition's change, or whether another
         * request (such as an election) must follow. */
        bool whole = !row->cancel_first;
        for (int phase = (int)a->batch.phase + 1; phase < ACTION_PHASE_COUNT; phase++) {
            whole = whole && !action_row_needs(&a->plan, row, (enum action_phase)phase);
        }
        if (failed[i]) {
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

/* Returns true if a partition in the batch is still being reassigned. */
static bool is_copying(const struct action *a, const struct model *m)
{
    for (int i = a->batch.from; i < a->batch.to; i++) {
        const struct model_partition *p = partition_of(&a->plan.rows[i], m);
        if (p != NULL && model_is_reassigning(p)) {
            return true;
        }
    }
    return false;
}

/* Returns true if cluster state `m` shows the requested leader or replicas for every partition in
 * the last request. */
static bool is_applied(const struct action *a, const struct model *m)
{
    for (int i = a->batch.from; i < a->batch.to; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct model_partition *p = partition_of(row, m);
        if (!action_row_needs(&a->plan, row, a->batch.phase)) {
            continue;
        }
        if (p == NULL || (a->batch.phase == ACTION_PHASE_LEADERS && p->leader != row->after) ||
            (a->batch.phase == ACTION_PHASE_REPLICAS && !order_is(p, row->to_replicas))) {
            return false;
        }
    }
    return true;
}

/* When an action stops early, marks each unfinished partition in the current batch as done if
 * cluster state `m` shows its planned leader and replicas, and as failed otherwise. */
static void mark_from_snapshot(struct action *a, const struct model *m)
{
    for (int i = a->batch.from; i < a->batch.to; i++) {
        struct action_row *row = &a->plan.rows[i];
        const struct model_partition *p = partition_of(row, m);
        if (row->state == ACTION_ROW_PENDING && action_row_changes(&a->plan, row)) {
            bool led = row->before == row->after || (p != NULL && p->leader == row->after);
            bool applied =
                p != NULL && led && (row->replicas.count == 0 || order_is(p, row->to_replicas));
            row->state = applied ? ACTION_ROW_DONE : ACTION_ROW_FAILED;
        }
    }
}

bool batch_removes_needed_replica(const struct action_row *row, const struct model_partition *p)
{
    bool removes_in_sync = false;
    bool removes_leader = false;
    bool keeps_lagging = false;
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_replica *r = &p->replicas[i];
        bool stays = false;
        for (int k = 0; k < row->to_replicas.count; k++) {
            stays = stays || row->to_replicas.ids[k] == r->broker;
        }
        removes_in_sync = removes_in_sync || (!stays && r->in_sync);
        removes_leader = removes_leader || (!stays && r->broker == p->leader);
        keeps_lagging = keeps_lagging || (stays && !r->in_sync);
    }
    return row->to_replicas.count < row->replicas.count &&
           (removes_leader || (removes_in_sync && keeps_lagging));
}

/* Returns true if the partition is still in the state that the preview assumed. */
static bool matches_preview(const struct action_row *row, const struct model *m)
{
    const struct model_partition *p = partition_of(row, m);
    if (p == NULL) {
        return false;
    }
    int64_t leader = p->leader == MODEL_NO_BROKER ? MODEL_NONE : p->leader;
    if ((row->before != row->after && leader != row->before) ||
        (row->replicas.count > 0 && (row->cancel_first != model_is_reassigning(p) ||
                                     !action_has_target_replicas(p, row->replicas))) ||
        batch_removes_needed_replica(row, p)) {
        return false;
    }
    const struct model_replica *to = model_find_replica(p, (int32_t)row->after);
    return row->before == row->after || row->to_replicas.count == 0 || (to != NULL && to->in_sync);
}

/* Checks whether any partition in the current batch has changed (leader, replicas or ISR) in a way
 * that invalidates the previewed plan. Returns the first such partition's index in the plan, or
 * -1. */
static int find_changed_row(const struct action *a, const struct model *m)
{
    for (int i = a->batch.from; i < a->batch.to; i++) {
        if (action_row_changes(&a->plan, &a->plan.rows[i]) &&
            !matches_preview(&a->plan.rows[i], m)) {
            return i;
        }
    }
    return -1;
}

static bool has_increased(int64_t now, int64_t before)
{
    return model_known(now) && model_known(before) && now > before;
}

/* Counts the batch's partitions that are under min ISR only because a new replica is catching
 * up. */
static int64_t blocked_by_copies(const struct action *a, const struct model *m)
{
    int64_t count = 0;
    for (int i = a->batch.from; i < a->batch.to && a->plan.copies_data; i++) {
        const struct model_partition *p = partition_of(&a->plan.rows[i], m);
        int adding = 0;
        for (int k = 0; p != NULL && k < p->replica_count; k++) {
            adding += p->replicas[k].adding && !p->replicas[k].in_sync;
        }
        count += adding > 0 && model_partition_fault(p) == MODEL_UNDER_MIN_ISR &&
                 model_in_sync_count(p) + adding == p->replica_count;
    }
    return count;
}

static bool health_degraded(const struct action *a, const struct model *m, char why[TEXT_MAX])
{
    struct model_counts now = model_count(m);
    /* Partitions that are under min ISR only while a new replica catches up do not count as
     * degraded health. The operator was warned about them before confirming. */
    int64_t blocked = blocked_by_copies(a, m);
    enum model_health status = model_evaluate_health(m);
    if (has_increased(now.offline, a->health.offline)) {
        text_add(why, "%lld more partition%s went offline",
                 (long long)(now.offline - a->health.offline),
                 action_plural(now.offline - a->health.offline));
    } else if (has_increased(now.under_min_isr - blocked, a->health.under_min_isr)) {
        text_add(why, "%lld more partition%s fell under min ISR",
                 (long long)(now.under_min_isr - blocked - a->health.under_min_isr),
                 action_plural(now.under_min_isr - blocked - a->health.under_min_isr));
    } else if (status > a->health_status && a->health_status != MODEL_HEALTH_UNKNOWN &&
               blocked == 0) {
        struct model_reason reasons[MODEL_MAX_REASONS];
        char text[TEXT_MAX];
        /* model_reasons() lists health problems by severity, so reasons[0] is the worst. */
        int count = model_reasons(m, reasons);
        text_add(why, "cluster health degraded to %s (was %s)%s%s", model_health_name(status),
                 model_health_name(a->health_status), count == 0 ? "" : ": ",
                 count == 0 ? "" : model_reason_text(&reasons[0], text, sizeof text));
    }
    return why[0] != '\0';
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
    for (int i = a->batch.from; i < a->batch.to; i++) {
        struct action_row *row = &a->plan.rows[i];
        const struct model_partition *p = partition_of(row, m);
        if (row->cancel_first && p != NULL && !model_is_reassigning(p)) {
            row->cancel_first = false;
            any = true;
        }
    }
    return any;
}

/* Detects that another client started a new reassignment of a partition whose reassignment this
 * action was cancelling. Returns that partition's index in the plan, or -1 if there is none. */
static int find_conflicting_row(const struct action *a, const struct model *m)
{
    for (int i = a->batch.from; i < a->batch.to; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct model_partition *p = partition_of(row, m);
        if (row->cancel_first && action_row_needs(&a->plan, row, a->batch.phase) && p != NULL &&
            model_is_reassigning(p) && !action_has_target_replicas(p, row->replicas)) {
            return i;
        }
    }
    return -1;
}

static enum batch_step stop_at(struct action *a, int index, char why[TEXT_MAX])
{
    char safe[TEXT_MAX];
    struct action_row *row = &a->plan.rows[index];
    row->state = ACTION_ROW_FAILED;
    text_add(why, "partition %s-%d changed after it was previewed", text_sanitize(row->topic, safe),
             (int)row->partition);
    return BATCH_STEP_STOP;
}

enum batch_step batch_advance(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    ASSERT(a->state == ACTION_VERIFYING);
    bool cancelled = collect_cancellations(a, m);
    bool applied = is_applied(a, m);
    if (applied && batch_is_last_request(a)) {
        batch_mark_rows(a, ACTION_ROW_DONE);
        (void)next_batch(a);
        return BATCH_STEP_END;
    }
    if (!batch_is_last_request(a) && health_degraded(a, m, why)) {
        mark_from_snapshot(a, m);
        return BATCH_STEP_STOP;
    }
    int conflict = find_conflicting_row(a, m);
    if (conflict >= 0) {
        mark_from_snapshot(a, m);
        return stop_at(a, conflict, why);
    }
    if (!applied && cancelled) {
        return BATCH_STEP_SEND;
    }
    if (!applied) {
        if (a->plan.copies_data && is_copying(a, m)) {
            a->copied_ms = m->taken_ms;
        }
        int64_t since_ms = a->copied_ms > a->response_ms ? a->copied_ms : a->response_ms;
        if (m->taken_ms - since_ms > ACTION_VERIFY_TIMEOUT_MS) {
            text_add(why, "cluster metadata still does not show the change %d s after %s",
                     ACTION_VERIFY_TIMEOUT_MS / 1000,
                     since_ms == a->response_ms ? "the request was accepted"
                                                : "the reassignment ended");
            mark_from_snapshot(a, m);
            return BATCH_STEP_STOP;
        }
        return BATCH_STEP_WAIT;
    }
    int phase = phase_from(a, (int)a->batch.phase + 1);
    if (phase < ACTION_PHASE_COUNT) {
        a->batch.phase = (enum action_phase)phase;
        return BATCH_STEP_SEND;
    }
    batch_mark_rows(a, ACTION_ROW_DONE);
    bool any = next_batch(a);
    ASSERT(any);
    if (a->stop) {
        text_add(why, "requested by the operator");
        return BATCH_STEP_STOP;
    }
    int row = find_changed_row(a, m);
    if (row >= 0) {
        return stop_at(a, row, why);
    }
    a->batch.phase = (enum action_phase)phase_from(a, 0);
    ASSERT(a->batch.phase < ACTION_PHASE_COUNT);
    return BATCH_STEP_SEND;
}
