/* Restarts (KIP-745), pauses, stops (KIP-875) and resumes a connector. */
#include "console/actions/engine/journal_entry.h"
#include "console/actions/engine/undo.h"
#include "console/actions/kinds/connector_action.h"
#include "console/actions/kinds/kinds.h"
#include "console/model/advice.h"

static enum err parse_restart(struct action_spec *spec, struct err_text *text)
{
    struct connector_args *args = spec->data;
    args->only_failed = spec->arg_count > 0 && strcmp(spec->args[0], "failed") == 0;
    args->has_task = spec->arg_count > 0 && !args->only_failed;
    return args->has_task ? action_parse_number(spec->args[0], "a task number or \"failed\"", 0,
                                                INT32_MAX, &args->task, text)
                          : ERR_NONE;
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
    const char *path = args->has_task      ? TEXT_FORMAT("/tasks/%d/restart", (int)args->task)
                       : args->only_failed ? "/restart?includeTasks=true&onlyFailed=true"
                                           : "/restart?includeTasks=true";
    connector_plan_request(plan, c, "POST", path, NULL);
    return true;
}

/* A restart is certain only if the task's own worker has answered, or the states have changed. */
static void report_restart(const struct action *a, char headline[TEXT_MAX])
{
    const struct connector_args *args = a->spec.data;
    text_add(headline,
             args->has_task || args->only_failed
                 ? "Done: %s."
                 : "Requested: %s. Kafka Connect does not confirm a restart, and lists the tasks "
                   "of a dead worker as running for some minutes.",
             a->plan.title);
}

static enum err parse_state(struct action_spec *spec, UNUSED struct err_text *text)
{
    struct connector_args *args = spec->data;
    args->state = spec->ops == &action_connector_pause  ? "PAUSED"
                  : spec->ops == &action_connector_stop ? "STOPPED"
                                                        : "RUNNING";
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
    const char *verb = str_equal(state, "PAUSED")    ? "pause"
                       : str_equal(state, "STOPPED") ? "stop"
                                                     : "resume";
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

ACTION_KIND(action_connector_restart) = {
    CONNECTOR_OPS("restart"), .parse = parse_restart,
    .query = connector_query, .plan = plan_restart,
    .done = report_restart,   .irreversible = "a restart cannot be reversed"};

#define STATE_OPS                                                                                  \
    CONNECTOR_OPS("state"), .parse = parse_state, .query = connector_query, .plan = plan_state,    \
                            .undo = undo_state
ACTION_KIND(action_connector_pause) = {STATE_OPS};
const struct action_ops action_connector_stop = {STATE_OPS};
const struct action_ops action_connector_resume = {STATE_OPS};
