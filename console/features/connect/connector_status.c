/* Summarizes the states of a connector and its tasks. */
#include "console/features/connect/facts.h"

const char *const connect_state_names[] = {"RUNNING", "PAUSED",     "STOPPED", "RESTARTING",
                                           "UNKNOWN", "UNASSIGNED", "FAILED"};

const struct connect_status *connector_worst_status(const struct model_connector *c)
{
    const struct connect_status *worst = &c->status;
    FOR_EACH(task, c->tasks, c->task_count) {
        worst = task->state > worst->state ? task : worst;
    }
    return worst;
}

int connector_count_tasks(const struct model_connector *c, enum connect_state state)
{
    return ARRAY_SUM(int, task, c->tasks, c->task_count, task->state == state);
}
