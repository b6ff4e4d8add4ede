/* Submits the module's jobs, and delays the next attempt after a failure. */
#include "broker/tier/tier_internal.h"

void tier_submit(struct tier *tier, enum env_worker worker, struct env_task *task)
{
    struct env_queue *queue = env_queue_open(tier->env, worker);
    env_job_submit(tier->env, queue, &task->job);
    env_queue_close(tier->env, queue);
}

void tier_back_off(struct tier *tier, struct backoff *backoff, const char *message)
{
    const struct settings *values = tier->config.settings->values;
    int64_t now_ms = env_now_ms(tier->env);
    int64_t max_ms = settings_long(values, "remote.log.manager.task.retry.backoff.max.ms");
    int64_t delay_ms = env_deadline_ms(backoff->delay_ms, backoff->delay_ms);
    if (backoff->message == NULL) {
        backoff->since_ms = now_ms;
        delay_ms = settings_long(values, "remote.log.manager.task.retry.backoff.ms");
    }
    backoff->delay_ms = delay_ms < max_ms ? delay_ms : max_ms;
    double jitter = settings_double(values, "remote.log.manager.task.retry.jitter") *
                    (double)(env_random(tier->env) % 1000) / 1000;
    backoff->due_ms =
        env_deadline_ms(now_ms, backoff->delay_ms - (int64_t)(jitter * (double)backoff->delay_ms));
    mem_free(backoff->message);
    backoff->message = mem_strdup(message);
}

void tier_reset_backoff(struct backoff *backoff)
{
    mem_free(backoff->message);
    *backoff = (struct backoff){0};
}

struct tier_failure tier_failure_of(const struct backoff *backoff)
{
    return (struct tier_failure){backoff->message != NULL ? backoff->since_ms : -1,
                                 backoff->message};
}

void tier_note_store_error(struct tier *tier)
{
    if (!tier->is_stopping && !tier->check.is_running && !env_timer_armed(&tier->check.timer)) {
        env_timer_after(tier->env, &tier->check.timer,
                        settings_long(tier->config.settings->values,
                                      "remote.log.manager.task.retry.backoff.ms"));
    }
}
