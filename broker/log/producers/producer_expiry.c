/* Expires idle producers. The logs of a directory that have many producers take turns, in steps
 * that keep the event loop for about a millisecond at most. */
#include "broker/log/log_internal.h"

enum { STEP_PAGES = 32, STEP_INTERVAL_MS = 1 };

static bool expire_pages(struct log *log, int64_t *next_id, size_t *pages)
{
    bool finished = producers_expire(log_edit_producers(log), env_now_ms(log->env),
                                     log->config->producer_id_expiration_ms, log->high_watermark,
                                     next_id, pages);
    producer_memory_recount(log);
    return finished;
}

static void run_step(struct env_timer *timer)
{
    struct dir_expiry *expiry = CONTAINER_OF(timer, struct dir_expiry, timer);
    size_t pages = STEP_PAGES;
    while (pages > 0 && !list_empty(&expiry->logs)) {
        struct log_activity *activity =
            CONTAINER_OF(list_pop(&expiry->logs), struct log_activity, expiry.node);
        if (!expire_pages(activity->log, &activity->expiry.next_id, &pages)) {
            list_push(&expiry->logs, &activity->expiry.node);
        }
    }
    if (!list_empty(&expiry->logs)) {
        env_timer_after(CONTAINER_OF(expiry, struct log_dir, expiry)->env, timer, STEP_INTERVAL_MS);
    }
}

void log_expire_producers(struct log *log)
{
    ASSERT(log->state == LOG_OPEN);
    if (!arbiter_admits(log, ACCESS_STATE, NULL)) {
        return;
    }
    struct dir_expiry *expiry = &log->dir->expiry;
    if (producers_count(log->producers) == 0) {
        producer_memory_recount(log);
    } else if (producers_count(log->producers) <= FEW_PRODUCERS) {
        (void)expire_pages(log, &(int64_t){0}, &(size_t){SIZE_MAX});
    } else if (list_empty(&log->activity->expiry.node)) {
        log_activate(log)->expiry.next_id = 0;
        list_push(&expiry->logs, &log_activate(log)->expiry.node);
        expiry->timer.fire = run_step;
        env_timer_after(log->env, &expiry->timer, STEP_INTERVAL_MS);
    }
}

void producer_expiry_cancel(struct log *log)
{
    list_remove(&log_activate(log)->expiry.node);
    if (list_empty(&log->dir->expiry.logs)) {
        env_timer_cancel(log->env, &log->dir->expiry.timer);
    }
}
