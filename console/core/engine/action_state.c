/* An action's legal transitions, and the questions about its state. */
#include "common/wire/kafka_error.h"
#include "console/core/engine/action_ops.h"

#define TO(state) (1u << ACTION_##state)

/* A snapshot that completes a draft leads back to its preview, or ends the action. */
enum { UNCONFIRMED = TO(PREVIEW) | TO(OUTCOME) };

/* The states that can follow each state, besides ACTION_CLOSED, which can follow any.
 *
 * Only ACTION_READY leads to a request. A plan's first request follows ACTION_CHECKING, and a
 * further one follows ACTION_VERIFYING, which only an accepted request or a postponed election
 * enters. An update of the throttle interrupts a state with a request of its own, and then returns
 * to that state. */
static const struct {
    unsigned by_plan;
    unsigned by_throttle;
} transitions[] = {
    [ACTION_CLOSED] = {.by_plan = TO(PREVIEW) | TO(RESUME_PROMPT)},
    [ACTION_RESUME_PROMPT] = {},
    [ACTION_PREVIEW] = {.by_plan = TO(TYPING) | TO(PASSWORD) | TO(CHECKING) | UNCONFIRMED},
    [ACTION_TYPING] = {.by_plan = TO(TYPING) | TO(PASSWORD) | TO(CHECKING) | UNCONFIRMED},
    [ACTION_PASSWORD] = {.by_plan = TO(PASSWORD) | TO(CHECKING) | UNCONFIRMED},
    [ACTION_CHECKING] = {.by_plan = TO(READY) | TO(PREVIEW) | TO(OUTCOME)},
    [ACTION_READY] = {.by_plan = TO(IN_FLIGHT) | TO(OUTCOME),
                      .by_throttle = TO(READY) | TO(VERIFYING)},
    [ACTION_IN_FLIGHT] = {.by_plan = TO(VERIFYING) | TO(OUTCOME), .by_throttle = TO(READY)},
    [ACTION_VERIFYING] = {.by_plan = TO(READY) | TO(OUTCOME)},
    [ACTION_OUTCOME] = {.by_throttle = TO(READY)},
};

void action_enter(struct action *a, enum action_state next)
{
    unsigned legal = TO(CLOSED) | transitions[a->state].by_plan |
                     (a->throttle.updating ? transitions[a->state].by_throttle : 0);
    ASSERT((legal >> next & 1) != 0);
    a->state = next;
}

bool action_reversible(const struct action *a)
{
    return a->spec.ops->replay.undo != NULL && a->plan.irreversible == NULL;
}

bool action_copies_locally(const struct action *a)
{
    return a->spec.ops != NULL && a->spec.ops->local_copy_rate != NULL;
}

bool action_has_sensitive_values(const struct action *a)
{
    return a->spec.ops->service != NULL && a->spec.ops->service->has_sensitive_values;
}

bool action_is_running(const struct action *a)
{
    return a->state == ACTION_READY || a->state == ACTION_IN_FLIGHT || a->state == ACTION_VERIFYING;
}

bool action_is_stalled(const struct action *a, const struct model *m)
{
    return m->taken_ms - MAX(a->progress_ms, a->response_ms) > ACTION_VERIFY_TIMEOUT_MS;
}

bool action_supports_resume(const struct action *a)
{
    return a->plan.needs_verification && a->plan.irreversible == NULL && !a->plan_completed &&
           a->spec.ops->replay.resume != NULL && a->spec.ops->service == NULL &&
           !action_plan_is_mixed(&a->plan);
}

bool action_resumable(const struct action *a)
{
    return a->entry_id[0] != '\0' && action_supports_resume(a) && !a->intent.is_stored &&
           (action_is_running(a) || a->result == ACTION_PARTIAL || a->result == ACTION_UNKNOWN);
}

bool action_wants_snapshot(const struct action *a, int64_t now_ms)
{
    /* Without further polls, the views would go on showing a throttle that has been removed. */
    if (a->state == ACTION_OUTCOME && now_ms < a->throttle.visible_ms) {
        return true;
    }
    if (a->state == ACTION_OUTCOME) {
        /* After a failure the whole plan never becomes visible, so only a short wait helps. */
        int64_t watch_ms = action_progress(a).failed > 0 ? ACTION_WATCH_MS / 5 : ACTION_WATCH_MS;
        watch_ms += a->result == ACTION_DONE ? a->spec.extra_timeout_ms : 0;
        return !a->verified && now_ms - a->response_ms < watch_ms &&
               (a->result == ACTION_DONE || a->result == ACTION_PARTIAL ||
                a->result == ACTION_UNKNOWN);
    }
    return a->state == ACTION_CHECKING || a->state == ACTION_VERIFYING ||
           (a->state == ACTION_PREVIEW && a->plan.pending && action_spec_query(&a->spec) != NULL);
}

const char *action_required_name(const struct action *a)
{
    const char *names[2];
    int count = 0;
    if (a->protected_name != NULL) {
        names[count++] = a->protected_name;
    }
    if (a->plan.confirm_name[0] != '\0') {
        names[count++] = a->plan.confirm_name;
    }
    return a->typed_count < count ? names[a->typed_count] : NULL;
}

const char *action_awaited_node(const struct action *a)
{
    return text_or(a->spec.ops->reads.awaited_node, "all brokers");
}

/* The progress of a running action shows the rows by their index in the plan. */
static bool lists_all_rows(const struct action *a)
{
    return a->plan.listed == NULL || action_is_running(a);
}

int action_listed_count(const struct action *a)
{
    int rows = lists_all_rows(a) ? a->plan.row_count : a->plan.listed_count;
    return (a->spec.ops->preview.row != NULL ? rows : 0) + a->plan.omission_count;
}

bool action_lists_results(const struct action *a)
{
    return a->state == ACTION_OUTCOME && a->touched && a->spec.ops->preview.rows_have_results;
}

char *action_row_text(const struct action *a, int row, char out[TEXT_MAX])
{
    int rows = action_listed_count(a) - a->plan.omission_count;
    ASSERT(row >= 0 && row < rows + a->plan.omission_count);
    out[0] = '\0';
    if (row >= rows) {
        action_format_omission(&a->plan.omissions[row - rows], out);
        return out;
    }
    const struct action_row *r = &a->plan.rows[lists_all_rows(a) ? row : a->plan.listed[row]];
    if (r->group != NULL) {
        text_add(out, "%s  ", TEXT_SAFE(r->group));
    }
    text_add(out, "%s", TEXT_SAFE(r->topic));
    if (r->partition >= 0) {
        text_add(out, "-%d", (int)r->partition);
    }
    text_add(out, "  ");
    a->spec.ops->preview.row(r, out);
    if (r->consequence != NULL) {
        text_add(out, "  %s", r->consequence);
    }
    if (r->rate_milli > 0 && !action_is_running(a)) {
        text_add(out, "  %s rec/s", TEXT_RATE(r->rate_milli));
    }
    return out;
}

bool action_error_is_ambiguous(enum kafka_error code)
{
    return code == KAFKA_REQUEST_TIMED_OUT || code == KAFKA_UNKNOWN_SERVER_ERROR ||
           code == KAFKA_NETWORK_EXCEPTION;
}

enum action_result action_result_of(const struct action_response *response)
{
    bool has_response = response->error == ERR_NONE;
    if (has_response && response->code == KAFKA_NONE) {
        return ACTION_DONE;
    }
    if (has_response ? action_error_is_ambiguous(response->code) : !response->not_sent) {
        return ACTION_UNKNOWN;
    }
    return response->done > 0 ? ACTION_PARTIAL : has_response ? ACTION_REJECTED : ACTION_NOT_SENT;
}

bool action_error_takes_priority(enum kafka_error code, enum kafka_error so_far)
{
    return so_far == KAFKA_NONE
               ? code != KAFKA_NONE
               : action_error_is_ambiguous(code) && !action_error_is_ambiguous(so_far);
}

enum kafka_error action_map_coordinator_error(enum kafka_error code)
{
    return code == KAFKA_COORDINATOR_NOT_AVAILABLE ? KAFKA_REQUEST_TIMED_OUT : code;
}

struct action_progress action_progress(const struct action *a)
{
    struct action_progress t = {0};
    if (a->intent.is_stored) {
        return (struct action_progress){.done = a->intent.done, .left = a->intent.left};
    }
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        if (action_row_changes(&a->plan, row)) {
            t.done += row->state == ACTION_ROW_DONE && !row->is_reverted;
            t.left += row->state == ACTION_ROW_DONE && row->is_reverted;
            t.failed += row->state == ACTION_ROW_FAILED;
            t.left += row->state == ACTION_ROW_PENDING;
        }
    }
    return t;
}
