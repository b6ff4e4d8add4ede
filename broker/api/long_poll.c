#include "broker/api/long_poll.h"
#include "common/base/cpu_cache.h"

void long_poll_resume(struct long_poll *poll)
{
    scheduler_request_turn(poll->request->api->env, poll->request->client, &poll->turn);
}

void long_poll_run(struct long_poll *poll)
{
    ASSERT(!poll->in_pass);
    poll->in_pass = true;
    poll->changed = false;
    poll->late = false;
    poll->ops->begin_pass(poll);
    poll->ops->continue_pass(poll);
}

static void on_turn(struct turn *turn)
{
    struct long_poll *poll = CONTAINER_OF(turn, struct long_poll, turn);
    cpu_cache_load(poll->request, sizeof *poll->request);
    if (poll->in_pass) {
        poll->ops->continue_pass(poll);
    } else {
        long_poll_run(poll);
    }
}

static void on_timer(struct env_timer *timer)
{
    struct long_poll *poll = CONTAINER_OF(timer, struct long_poll, timer);
    poll->wait_expired = true;
    poll->late = poll->wait_until_ms >= poll->deadline_ms;
    if (!poll->late) { /* Disk reads may still take until the deadline. */
        poll->wait_until_ms = poll->deadline_ms;
        env_timer_set(poll->request->api->env, timer, poll->deadline_ms);
    }
    if (!poll->in_pass) {
        long_poll_resume(poll);
    }
}

void long_poll_init(struct long_poll *poll, struct request *request,
                    const struct long_poll_ops *ops, int32_t max_wait_ms)
{
    *poll = (struct long_poll){.request = request,
                               .ops = ops,
                               .timer.fire = on_timer,
                               .turn = {.run = on_turn, .activity = ops->activity},
                               .wait_expired = max_wait_ms <= 0};
    if (!poll->wait_expired) {
        poll->deadline_ms = request->arrived_ms + max_wait_ms;
        poll->deadline_ms = MIN(poll->deadline_ms, request->session_end_ms);
        poll->wait_until_ms = poll->deadline_ms;
        env_timer_set(request->api->env, &poll->timer, poll->wait_until_ms);
    }
}

void long_poll_wake(struct long_poll *poll)
{
    poll->changed = true;
    if (!poll->in_pass) {
        long_poll_resume(poll);
    }
}

void long_poll_wait(struct long_poll *poll)
{
    ASSERT(poll->in_pass);
    poll->in_pass = false;
    if (poll->changed) {
        long_poll_resume(poll);
    }
}

void long_poll_shorten(struct long_poll *poll, int32_t delay_ms)
{
    struct env *env = poll->request->api->env;
    if (!poll->wait_expired && env_now_ms(env) + delay_ms < poll->wait_until_ms) {
        poll->wait_until_ms = env_now_ms(env) + delay_ms;
        env_timer_set(env, &poll->timer, poll->wait_until_ms);
    }
}

void long_poll_expire(struct long_poll *poll)
{
    poll->wait_expired = true;
    long_poll_wake(poll);
}

void long_poll_stop(struct long_poll *poll)
{
    env_timer_cancel(poll->request->api->env, &poll->timer);
    scheduler_cancel_turn(&poll->turn);
}
