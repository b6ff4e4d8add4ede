/* Restarts (KIP-745), pauses, stops (KIP-875) and resumes a connector. */
#include "console/base/advice.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/undo.h"
#include "console/features/connect/connector_action.h"
#include "console/features/connect/connector_set.h"
#include "console/features/connect/kinds.h"

/* Stores the first connector and the next `count` arguments as marks. */
static void mark_connectors(struct action_spec *spec, int count)
{
    const struct connector_args *args = spec->data;
    spec->mark_count = count + 1;
    spec->marks = arena_array(&spec->arena, (size_t)spec->mark_count, sizeof *spec->marks);
    for (int i = 0; i <= count; i++) {
        spec->marks[i] = (struct action_mark){i == 0 ? args->id : args->words.items[i - 1], -1};
    }
}

static enum err parse_restart(struct action_spec *spec, UNUSED struct err_text *text)
{
    struct connector_args *args = spec->data;
    const char *last = args->words.count > 0 ? args->words.items[args->words.count - 1] : "";
    args->only_failed = str_equal(last, "failed");
    args->has_task = action_parse_number(last, "", 0, INT32_MAX, &args->task, NULL) == ERR_NONE;
    mark_connectors(spec, args->words.count - (args->only_failed || args->has_task));
    return ERR_NONE;
}

static bool plan_restart(struct action_plan *plan, const struct action_spec *spec,
                         UNUSED const struct model *m, struct err_text *text)
{
    const struct connector_args *args = spec->data;
    const struct connector *c = spec->queried;
    if (!connector_plan_begin(plan, c, "Restart", (size_t)c->live.task_count + 1, text)) {
        return false;
    }
    if (str_equal(c->state, "STOPPED")) {
        return CONNECTOR_REFUSE(
            plan,
            "A restart does not start a stopped connector. Run `barnabas connector resume %s`.",
            ADVICE_NAME(c->id));
    }
    if (!args->has_task && (!args->only_failed || str_equal(c->state, "FAILED"))) {
        connector_plan_row(plan, c, "connector", c->state, "restart", NULL);
    }
    FOR_EACH(t, c->live.tasks, c->live.task_count) {
        if (args->has_task ? t->task == args->task
                           : !args->only_failed || t->state == CONNECT_FAILED) {
            connector_plan_row(plan, c, TEXT_FORMAT("task %d", (int)t->task),
                               connect_state_names[t->state], "restart", NULL);
        }
    }
    if (plan->row_count == 0) {
        plan->already_applied = args->only_failed;
        return args->only_failed
                   ? CONNECTOR_REFUSE(plan, "Nothing to do: nothing has failed.")
                   : CONNECTOR_REFUSE(plan, "The connector has no task %d.", (int)args->task);
    }
    const char *path = args->has_task ? TEXT_FORMAT("/tasks/%d/restart", (int)args->task)
                                      : TEXT_FORMAT("/restart%s", CONNECTOR_RESTART_QUERY(args));
    connector_plan_request(plan, c, "POST", path, NULL);
    return true;
}

static enum err parse_state(struct action_spec *spec, UNUSED struct err_text *text)
{
    struct connector_args *args = spec->data;
    args->state = spec->ops == &action_connector_pause  ? "PAUSED"
                  : spec->ops == &action_connector_stop ? "STOPPED"
                                                        : "RUNNING";
    mark_connectors(spec, args->words.count);
    return ERR_NONE;
}

static enum err undo_state(struct action_spec *spec, struct err_text *text)
{
    RETURN_IF_ERROR(connector_undo(spec, text));
    ((struct connector_args *)spec->data)->state = spec->entry->rows[0].from_text;
    return ERR_NONE;
}

static bool plan_state(struct action_plan *plan, const struct action_spec *spec,
                       UNUSED const struct model *m, struct err_text *text)
{
    const char *state = ((const struct connector_args *)spec->data)->state;
    const struct connector *c = spec->queried;
    const char *verb = connector_verb(state);
    if (!connector_plan_begin(plan, c, TEXT_FORMAT("%c%s", toupper(verb[0]), verb + 1), 1, text)) {
        return false;
    }
    if (spec->undo && !undo_restores_text(plan, &spec->entry->rows[0], c->state)) {
        return true;
    }
    if (str_equal(c->state, state)) {
        plan->already_applied = !str_equal(state, "RUNNING") || !CONNECTOR_HAS_FAILED(c);
        return plan->already_applied
                   ? CONNECTOR_REFUSE(plan, "Nothing to do: the connector is already %s.", c->state)
                   : CONNECTOR_REFUSE(plan,
                                      "Resuming does not start a failed task. Run `barnabas "
                                      "connector restart %s failed`.",
                                      ADVICE_NAME(c->id));
    }
    plan->irreversible =
        connector_is_target_state(c->state) ? NULL : "no request sets the current state";
    connector_plan_row(plan, c, CONNECTOR_STATE_ROW, c->state, state, NULL);
    connector_plan_request(plan, c, "PUT", TEXT_FORMAT("/%s", verb), NULL);
    return true;
}

const struct action_ops action_connector_restart = {
    CONNECTOR_OPS("restart"),
    .sharing = SHARES_TITLE,
    .parse = parse_restart,
    .reads.query = connector_query,
    .plan = plan_restart,
    .resolve = connector_set_resolve,
    .outcome.done = connector_report_restart,
    .replay.irreversible = "a restart cannot be reversed",
};

#define STATE_OPS                                                                                  \
    CONNECTOR_OPS("state"), .sharing = SHARES_PLAN, .parse = parse_state,                          \
        .reads.query = connector_query, .plan = plan_state, .resolve = connector_set_resolve,      \
        .replay.undo = undo_state
const struct action_ops action_connector_pause = {STATE_OPS};
const struct action_ops action_connector_stop = {STATE_OPS};
const struct action_ops action_connector_resume = {STATE_OPS};
