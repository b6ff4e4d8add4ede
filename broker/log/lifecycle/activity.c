/* Allocates the working state of a log on demand, and frees it once the log is idle.
 *
 * The state is freed only from a callback of its own, so pointers into it stay valid for the
 * duration of any other callback. */
#include "broker/log/write/segment_checkpointer.h"

/* A burst of work on many logs must not leave all of them active. Idle logs are therefore also
 * released whenever the number of active ones has doubled and grown by this much. */
enum { RELEASE_MIN_LOGS = 256 };

static void on_close_post(struct env_post *post)
{
    log_close_step(CONTAINER_OF(post, struct log_activity, closing.post)->log);
}

struct log_activity *log_activity_new(struct log *log)
{
    struct dir_active_logs *active = &log->dir->active;
    struct log_activity *activity =
        MEM_NEW(struct log_activity, .log = log, .commit.unsynced_since_ms = -1,
                .journal.first_offset = INT64_MAX, .journal.next_first_offset = INT64_MAX);
    list_init(&activity->journal.node);
    list_init(&activity->journal.waiting);
    list_init(&activity->tasks);
    arbiter_init(&activity->arbiter);
    list_init(&activity->writer.batches);
    list_init(&activity->writer.file_wait_node);
    list_init(&activity->expiry.node);
    sync_member_init(&activity->writer.sync, log);
    sync_member_init(&activity->commit.sync, log);
    sync_member_init(&activity->creation, log);
    sync_member_init(&activity->epoch_write, log);
    env_post_init(&activity->writer.post, write_queue_run);
    env_post_init(&activity->events.post, log_deliver_events);
    env_post_init(&activity->closing.post, on_close_post);
    log->activity = activity;
    list_push(&active->logs, &activity->node);
    if (++active->added == active->kept + RELEASE_MIN_LOGS) {
        env_post(log->env, &active->release_post);
    }
    return activity;
}

void log_activity_free(struct log *log)
{
    struct log_activity *activity = log_activate(log);
    log_close_queues(log);
    env_post_cancel(log->env, &activity->arbiter.post);
    producer_expiry_cancel(log);
    segment_checkpointer_cancel(log);
    journal_drop_batches(log);
    if (!list_empty(&activity->journal.node)) {
        log->dir->journal.has_abandoned_entries = true;
        journal_remove_log(log);
    }
    list_remove(&activity->node);
    mem_free(activity);
    log->activity = &log_no_activity;
}

static bool has_disk_work(const struct log_activity *a)
{
    return !list_empty(&a->tasks) || !list_empty(&a->writer.batches) || a->writer.busy ||
           a->writer.sync.state != SYNC_IDLE || a->commit.sync.state != SYNC_IDLE ||
           a->creation.state != SYNC_IDLE || a->epoch_write.state != SYNC_IDLE ||
           a->arbiter.granted != 0 || a->retention.checkpoint != 0 || !list_empty(&a->journal.node);
}

static bool awaits_callback(const struct log_activity *a)
{
    return !list_empty(&a->writer.post.node) || !list_empty(&a->events.post.node) ||
           !list_empty(&a->closing.post.node) || !list_empty(&a->writer.file_wait_node) ||
           !list_empty(&a->expiry.node) || env_timer_armed(&a->commit.flush_timer) ||
           env_timer_armed(&a->checkpointer.timer);
}

static bool is_idle(const struct log *log)
{
    return log->state == LOG_OPEN && log->durable == log->assigned &&
           !has_disk_work(log->activity) && !awaits_callback(log->activity);
}

static void release_idle_logs(struct env_post *post)
{
    struct dir_active_logs *active = CONTAINER_OF(post, struct dir_active_logs, release_post);
    active->added = 0;
    active->kept = 0;
    LIST_FOREACH(node, &active->logs) {
        struct log *log = active_log_of(node);
        if (is_idle(log)) {
            dir_entry_refresh(log->entry);
            log_activity_free(log);
        } else {
            active->kept++;
        }
    }
}

void dir_init_active_logs(struct log_dir *dir)
{
    list_init(&dir->active.logs);
    list_init(&dir->expiry.logs);
    env_post_init(&dir->active.release_post, release_idle_logs);
}
