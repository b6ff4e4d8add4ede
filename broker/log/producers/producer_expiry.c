/* Expires idle producers. The logs of a directory that have many producers take turns, in steps
 * that keep the event loop for about a millisecond at most.
 *
 * A running broker times each producer with the monotonic clock, which works whatever the wall
 * clock does. The log's append times carry the period across restarts and to other replicas. */
#include "broker/log/log_internal.h"
#include "broker/log/producers/append_time_tracker.h"

enum { STEP_PAGES = 32, STEP_INTERVAL_MS = 1 };

static bool expire_pages(struct log *log, int64_t *next_id, size_t *pages)
{
    struct producer_expiry expiry = {.now_ms = env_now_ms(log->env),
                                     .keep_ms = log->config->producer_id_expiration_ms,
                                     .high_watermark = MIN(log->high_watermark, log->assigned),
                                     .expired_offset = log_expired_producers_offset(log)};
    bool finished = producers_expire(log_edit_producers(log), &expiry, next_id, pages);
    producer_memory_recount(log);
    (void)append_time_tracker_expire_below(log, expiry.expired_offset);
    if (finished) {
        append_time_tracker_save(log);
    }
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
    append_time_tracker_advance(log);
    if (producers_count(log->producers) == 0) {
        producer_memory_recount(log);
        append_time_tracker_save(log);
    } else if (producers_count(log->producers) <= FEW_PRODUCERS) {
        (void)expire_pages(log, &(int64_t){0}, &(size_t){SIZE_MAX});
    } else if (list_empty(&log->activity->expiry.node)) {
        log_activate(log)->expiry.next_id = 0;
        list_push(&expiry->logs, &log_activate(log)->expiry.node);
        expiry->timer.fire = run_step;
        env_timer_after(log->env, &expiry->timer, STEP_INTERVAL_MS);
    }
}

void log_adopt_append_ages(struct log *log, int64_t expired_offset,
                           const struct log_append_age *ages, size_t count)
{
    if (append_time_tracker_adopt(log, expired_offset, ages, count)) {
        log_expire_producers(log);
    }
    append_time_tracker_save(log);
}

void producer_expiry_cancel(struct log *log)
{
    list_remove(&log_activate(log)->expiry.node);
    if (list_empty(&log->dir->expiry.logs)) {
        env_timer_cancel(log->env, &log->dir->expiry.timer);
    }
}
