/* Moves a node to its next stage of startup or shutdown. Any part of the server may call these
 * functions, which therefore call none of it: broker.c runs the stage from the event loop. */
#include "broker/server/server_internal.h"

void server_schedule_step(struct broker *broker, void (*step)(struct broker *broker))
{
    broker->next_step = step;
    env_post(broker->env, &broker->step);
}

void server_request_stop(struct broker *broker)
{
    if (broker->phase < BROKER_STOPPING) {
        broker->phase = BROKER_STOPPING;
        server_schedule_step(broker, NULL);
    }
}

void server_fail(struct broker *broker, enum broker_exit code, const char *fmt, ...)
{
    if (broker->why[0] == '\0') {
        va_list args;
        va_start(args, fmt);
        vsnprintf(broker->why, sizeof broker->why, fmt, args);
        va_end(args);
        broker->exit_code = code;
    }
    server_request_stop(broker);
}

void server_report_stopped(struct broker *broker)
{
    broker->phase = BROKER_STOPPED;
    if (broker->exit_code == BROKER_EXIT_OK && !broker->format_only) {
        env_info(broker->env, "node %d has stopped", broker->node_id);
    }
    if (broker->callbacks.stopped != NULL) {
        broker->callbacks.stopped(broker->callbacks.ctx, broker, broker->exit_code, broker->why);
    }
}
