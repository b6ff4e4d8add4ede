/* The deferred steps of an open log, which start the jobs that are due. The lower layers request
 * them with write_queue_schedule() and damage_schedule(). */
#include "broker/log/producers/append_time_tracker.h"
#include "broker/log/repair/damage_list.h"
#include "broker/log/repair/local_start.h"
#include "broker/log/write/segment_checkpointer.h"

enum { REBUILD_INTERVAL_MS = 1000 };

static void submit_rolls(struct log *log)
{
    if (log->dir->space.full) {
        return;
    }
    const struct txns *aborted = &log->producers->aborted;
    for (size_t i = log_first_unflushed(log); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->sealed && segment->exists && segment->end_offset <= log->written &&
            arbiter_admits(log, ACCESS_INDEX, segment)) {
            roll_submit(log, segment);
        }
        /* Segment 8 has an abort marker, and its flush waits for another job or finds the disk
         * full. If the flush of segment 13 wrote its snapshot first, recovery after a crash would
         * replay from there, find no 8.txnindex, and take the aborted records for committed. */
        if (txns_count_below(aborted, segment->end_offset) >
            txns_count_below(aborted, segment->base_offset)) {
            break;
        }
    }
}

void write_queue_run(struct env_post *post)
{
    struct log *log = CONTAINER_OF(post, struct log_activity, writer.post)->log;
    segment_checkpointer_step(log);
    if (!write_queue_can_start_job(log)) {
        return;
    }
    bool has_work = !list_empty(&log->activity->writer.batches) || log_is_truncating(log);
    if (has_work && log->dir->space.full && log->state == LOG_CLOSING) {
        struct err_text text;
        err_set(&text, "cannot close log %s: log directory %s is full", log->name, log->dir->path);
        log_fail_alone(log, ERR_NO_SPACE, &text);
        log_schedule_close_step(log);
        return;
    }
    if (log->dir->space.full) {
        disk_space_notify_blocked(log);
    }
    if (has_work && !partition_ensure_created(log)) {
        return;
    }
    if (list_empty(&log->activity->writer.batches) && truncation_step(log)) {
        return;
    }
    if (write_queue_is_ready(log)) {
        group_commit_schedule_write(log);
    }
    submit_rolls(log);
    retention_step(log);
    append_time_tracker_save(log); /* A new replica had no directory when it learned the times. */
}

/* Rebuilds producer state that was replayed across damage, once that can give a better result.
 * Returns true if it has to be called again later. */
static bool rebuild_producers_step(struct log *log)
{
    struct damage_list *list = log->damage;
    int64_t offset = log->producers->damage.first_offset;
    bool is_damage_gone =
        log_damage_from(log, offset) == NULL || log_lacks_remote_transactions(log);
    bool due =
        log->producers->damage.found && !damage_is_repairing_above(log, offset) &&
        (list->producers_outdated ||
         (log->producers->damage.lacks_snapshot ? !log_lacks_first_snapshot(log) : is_damage_gone));
    if (!due) {
        return false;
    }
    if (list->check != NULL || list->check_count > 0 || list->repair != NULL ||
        !arbiter_admits(log, ACCESS_STATE, NULL) || env_now_ms(log->env) < list->rebuild_after_ms) {
        return true;
    }
    list->rebuild_after_ms = env_now_ms(log->env) + REBUILD_INTERVAL_MS;
    list->producers_outdated = false;
    damage_save_stable_offset(log);
    log_rebuild_producers(log);
    return false;
}

void log_repair_step(struct env_timer *timer)
{
    struct damage_list *list = CONTAINER_OF(timer, struct damage_list, timer);
    struct log *log = list->log;
    bool waits = repair_step(log);
    if (log->state == LOG_OPEN && !log->failed) {
        waits = segment_check_step(log) || waits;
        list->awaits_checks &= list->check != NULL || list->check_count > 0;
        waits = rebuild_producers_step(log) || waits;
    }
    if (waits) {
        env_timer_after(log->env, timer, DAMAGE_POLL_MS);
    }
    struct list tasks;
    list_init(&tasks);
    list_splice(&tasks, &list->delayed_tasks);
    for (struct list *node = list_pop(&tasks); node != NULL; node = list_pop(&tasks)) {
        task_cancel(CONTAINER_OF(node, struct task, delay_node));
    }
}
