#include "console/core/engine/election_retry.h"

#include "console/core/engine/action_ops.h"
#include "console/core/engine/undo.h"

static bool is_temporary(enum kafka_error code)
{
    return code == KAFKA_PREFERRED_LEADER_NOT_AVAILABLE || code == KAFKA_LEADER_NOT_AVAILABLE ||
           code == KAFKA_REQUEST_TIMED_OUT;
}

/* A single election, or a single request for several, has nothing else that it could hold up. */
static bool may_retry(const struct action *a)
{
    const struct action_plan *plan = &a->plan;
    return a->batch.phase == ACTION_PHASE_LEADERS && a->spec.ops->advance == nullptr &&
           !plan->unclean && !plan->copies_data &&
           plan->change_count > (plan->needs_verification ? 1 : ACTION_BATCH_ROWS);
}

static struct action_row_error error_of(const struct action *a,
                                        const struct action_response *response, int index)
{
    if (!action_row_needs(&a->plan, &a->plan.rows[index], ACTION_PHASE_LEADERS)) {
        return (struct action_row_error){};
    }
    bool has_own = response->row_errors != nullptr &&
                   (!response->failed[index] || response->row_errors[index].code != KAFKA_NONE);
    return has_own ? response->row_errors[index]
                   : (struct action_row_error){response->code, response->message};
}

/* Moves the flagged rows of plan->rows[from, end) to the front or to the back of that range, and
 * keeps the order otherwise. `flags` starts at row `from`. Returns their number. */
static int gather_rows(struct action_plan *plan, int from, const bool *flags, bool to_front)
{
    int count = plan->row_count - from;
    int flagged = ARRAY_SUM(int, flag, flags, count, *flag);
    if (flagged == 0) {
        return 0;
    }
    AUTO_FREE struct action_row *old = mem_array((size_t)count, sizeof *old);
    memcpy(old, plan->rows + from, (size_t)count * sizeof *old);
    int next[] = {[false] = to_front ? flagged : 0, [true] = to_front ? 0 : count - flagged};
    for (int i = 0; i < count; i++) {
        plan->rows[from + next[flags[i]]++] = old[i];
    }
    plan->listed = nullptr; /* It has the former indexes. */
    return flagged;
}

bool election_retry_postpone(struct action *a, const struct action_response *response)
{
    struct action_plan *plan = &a->plan;
    if (!may_retry(a) || !is_temporary(response->code)) {
        return false;
    }
    AUTO_FREE bool *is_refused = mem_array((size_t)(plan->row_count - a->batch.from), sizeof(bool));
    for (int i = a->batch.from; i < a->batch.to; i++) {
        enum kafka_error code = error_of(a, response, i).code;
        if (code != KAFKA_NONE && !is_temporary(code)) {
            return false;
        }
        is_refused[i - a->batch.from] = code != KAFKA_NONE;
    }
    for (int i = a->batch.from; i < a->batch.to; i++) {
        struct action_row_error error = error_of(a, response, i);
        struct action_row *row = &plan->rows[i];
        if (error.code != KAFKA_NONE) {
            bool has_message = error.message != nullptr && error.message[0] != '\0';
            row->refusal_count++;
            row->refused_ms = a->response_ms;
            row->refusal = arena_strdup(&plan->arena, has_message ? TEXT_SAFE(error.message)
                                                                  : kafka_error_name(error.code));
        }
    }
    a->batch.to -= gather_rows(plan, a->batch.from, is_refused, false);
    return true;
}

/* Returns true if the partition has the replicas with which the election was tried. */
static bool has_planned_replicas(const struct action_row *row, const struct model_partition *p)
{
    struct action_brokers planned = action_row_assignment(row, ACTION_PHASE_LEADERS);
    return uuid_equal(&p->topic->id, &row->topic_id) && p->replica_count > 0 &&
           p->replicas[0].broker == row->after &&
           (planned.count == 0 || action_has_target_replicas(p, planned));
}

/* Returns true if the row needs no further request. */
static bool replan_row(struct action_plan *plan, struct action_row *row, const struct model *m)
{
    const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
    if (p == nullptr || !has_planned_replicas(row, p)) {
        action_leave_out(plan, row->topic, row->partition, "%s",
                         p == nullptr ? "the partition was deleted"
                                      : "its replicas changed after a refused election");
        row->state = ACTION_ROW_FAILED;
        return true;
    }
    bool is_elected = p->leader == row->after;
    if (!is_elected && row->refusal_count < ELECTION_MAX_ATTEMPTS) {
        return false;
    }
    if (!is_elected) {
        action_leave_out(plan, row->topic, row->partition,
                         "broker %d was not elected in %d attempts%s: %s", (int)row->after,
                         row->refusal_count, row->interim.count > 0 ? "" : ", but stays preferred",
                         row->refusal);
    }
    if (row->interim.count > 0) { /* Only the final order of its replicas remains to be sent. */
        row->after = row->before;
        return false;
    }
    row->state = is_elected ? ACTION_ROW_DONE : ACTION_ROW_FAILED;
    return true;
}

bool election_retry_replan(struct action *a, const struct model *m)
{
    struct action_plan *plan = &a->plan;
    if (plan->row_count == a->batch.to || plan->rows[plan->row_count - 1].refusal_count == 0) {
        return true;
    }
    AUTO_FREE bool *has_ended = mem_array((size_t)(plan->row_count - a->batch.from), sizeof(bool));
    for (int i = a->batch.to; i < plan->row_count; i++) {
        struct action_row *row = &plan->rows[i];
        has_ended[i - a->batch.from] =
            row->refusal_count > 0 && row->before != row->after && replan_row(plan, row, m);
    }
    int ended_count = gather_rows(plan, a->batch.from, has_ended, true);
    a->batch.from += ended_count;
    a->batch.to += ended_count;
    const struct action_row *next =
        ARRAY_FIND(row, plan->rows + a->batch.to, plan->row_count - a->batch.to,
                   action_row_changes(plan, row));
    bool waits = next != nullptr && next->refusal_count > 0 && !a->stop &&
                 m->taken_ms - next->refused_ms < ELECTION_RETRY_PAUSE_MS;
    a->moves.wait_reason[0] = '\0';
    if (waits) {
        text_add(a->moves.wait_reason, "the election of %s-%d will be tried again: %s",
                 TEXT_SAFE(next->topic), (int)next->partition, next->refusal);
    }
    return !waits;
}
