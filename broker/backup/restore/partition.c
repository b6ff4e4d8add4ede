/* Runs the steps of one leader's restore, and reports them to the controller.
 *
 * Happy path: load the log (load.c) -> lead, but only for followers -> report the partition as done
 * once they have the log -> restore the offsets, if this is partition 0 (offsets.c) -> open to
 * clients -> count the borrowed segments until none is left.
 *
 * Failure modes: a failed attempt is reported, and repeated after a backoff. A report is repeated
 * until the metadata shows it. */
#include "broker/backup/restore/restore_internal.h"
#include "broker/config/memory_plan.h"
#include "broker/log/log.h"
#include "broker/metadata/stored_tables.h"
#include "broker/rpc/batch.h"
#include "common/wire/messages/update_restore.h"
#include "common/wire/restore.h"

enum { RESTORE_ATTEMPTS_MAX = 16 }; /* At a time, on one broker. */
enum { RESTORE_POLL_MIN_MS = 10, RESTORE_POLL_MAX_MS = 1000, RESTORE_REPORT_MS = 2000 };

struct restore_task {
    struct env_task task;
    struct partition_restore *restore;
    restore_job *job;
};

void restore_free_attempt(struct partition_restore *r)
{
    ASSERT(!r->has_job); /* The job uses the attempt. */
    for (int i = 0; r->attempt.writes != NULL && i < TIER_BATCH_SEGMENTS; i++) {
        remote_request_cancel(&r->attempt.writes[i].request);
    }
    log_remote_state_free(&r->attempt.state);
    rpc_cancel_entries(&r->offset_entries);
    if (r->attempt.slot_count != NULL) {
        ASSERT(*r->attempt.slot_count > 0);
        --*r->attempt.slot_count;
    }
    remote_log_close(r->attempt.remote);
    object_scan_free(&r->attempt.scan);
    arena_free(&r->attempt.arena);
    r->attempt = (struct restore_attempt){0};
}

bool restore_take_slot(struct partition_restore *restore, enum restore_slot slot)
{
    struct tier *tier = restore->tier;
    bool is_download = slot == RESTORE_SLOT_DOWNLOAD;
    int32_t *count = is_download                    ? &tier->backup->restore_counts.downloads
                     : slot == RESTORE_SLOT_ATTEMPT ? &tier->backup->restore_counts.attempts
                                                    : &tier->backup->restore_counts.comparisons;
    ASSERT(restore->attempt.slot_count == NULL);
    if (*count >= (is_download ? memory_plan_value(tier->config.settings, PLANNED_RESTORE_DOWNLOADS)
                               : RESTORE_ATTEMPTS_MAX)) {
        return false;
    }
    ++*count;
    restore->attempt.slot_count = count;
    return true;
}

void restore_continue(struct partition_restore *restore, restore_step *step)
{
    restore->step = step;
    restore->step_since_ms = env_now_ms(restore->tier->env);
    env_timer_after(restore->tier->env, &restore->timer, 0);
}

void restore_end_operation(struct partition_restore *restore, const char *failure)
{
    ASSERT(restore->pending_count > 0);
    if (failure != NULL) {
        restore->attempt.error = ERR_FAIL(&restore->attempt.text, ERR_IO, "%s", failure);
    }
    if (--restore->pending_count == 0) {
        restore_continue(restore, restore->step);
    }
}

static void run_restore_task(void *ctx, struct env_fs *fs)
{
    struct restore_task *task = ctx;
    struct partition_restore *r = task->restore;
    struct remote_call call = {{r->tier->store, fs, .cancelled = &r->is_stopped},
                               &r->tier->storage};
    r->attempt.error = task->job(r, &call);
}

static void finish_restore_task(void *ctx)
{
    restore_end_operation(((struct restore_task *)ctx)->restore, NULL);
}

static void release_restore_task(void *ctx)
{
    struct partition_restore *r = ((struct restore_task *)ctx)->restore;
    r->has_job = false;
    if (r->is_stopped) {
        partition_restore_stop(r);
    }
}

void restore_run_job(struct partition_restore *restore, restore_job *job, restore_step *then)
{
    static const struct env_task_ops ops = {run_restore_task, finish_restore_task,
                                            release_restore_task};
    struct restore_task *task = env_task_new(sizeof *task, &restore->tier->tasks, &ops);
    ASSERT(!restore->has_job && !restore->is_stopped && restore->attempt.slot_count != NULL);
    task->restore = restore;
    task->job = job;
    restore->has_job = true;
    restore->pending_count++;
    restore->step = then;
    tier_submit(restore->tier, ENV_WORKER_REMOTE_READ, &task->task);
}

static void on_reported(void *ctx UNUSED, const void *response)
{
    (void)response; /* Only the metadata shows whether the report has to be repeated. */
}

/* Returns true if the metadata already shows the progress. */
static bool report_progress(struct partition_restore *r)
{
    const struct restore_target *target = &r->target;
    const struct image *image = r->tier->config.image;
    if (rpc_is_pending(&r->report.call) || env_now_ms(r->tier->env) < r->report_after_ms) {
        return false;
    }
    struct arena *arena = &r->report.arena;
    struct wire_str error = wire_str(r->backoff.message != NULL ? r->backoff.message : "");
    const restored_topic *stored = restores_get_topic(image, &target->topic_id, arena);
    bool has_offsets =
        r->retry_step == restore_commit_offsets && stored != NULL &&
        stored->state == RESTORE_OFFSETS &&
        (r->topic.state == RESTORE_DONE || !wire_str_equal(error, stored->error_message));
    r->status.error_message = r->topic.error_message = error;
    if (restores_is_pending(image, &target->topic_id)) {
        r->status.leader_epoch = target->leader_epoch;
    }
    const char *row = stored_row_encode(STORED_RESTORED_PARTITIONS, &r->status, arena);
    restored_partition old =
        restores_get_partition(image, &target->topic_id, target->partition, arena);
    if (!has_offsets &&
        strcmp(row, stored_row_encode(STORED_RESTORED_PARTITIONS, &old, arena)) == 0) {
        arena_free(arena);
        return true;
    }
    struct update_restore_request *request =
        controller_request_begin(&r->report, WIRE_UPDATE_RESTORE, NULL, r);
    *request = (struct update_restore_request){
        target->topic_id,
        target->partition,
        target->leader_epoch,
        wire_str(has_offsets ? stored_row_encode(STORED_RESTORES, &r->topic, arena) : ""),
        wire_str(row),
        .next_producer_id = r->next_producer_id};
    r->report_after_ms = env_now_ms(r->tier->env) + RESTORE_REPORT_MS;
    controller_request_send(&r->report, r->tier->config.rpc, on_reported);
    return false;
}

static void count_borrowed(struct partition_restore *r)
{
    const struct image *image = r->tier->config.image;
    const struct image_topic *topic = image_topic_by_id(image, &r->target.topic_id);
    struct tiered_partition *tiered =
        tier_find_partition(r->tier, &r->target.topic_id, r->target.partition);
    tier_reset_backoff(&r->backoff);
    if (topic != NULL &&
        !tier_stores_topic(r->tier, image_configs(image, IMAGE_RESOURCE_TOPIC, topic->name))) {
        r->status.borrowed_segment_count = 0;
    } else if (tiered != NULL && tiered_partition_leads(tiered)) {
        LOCAL_ARENA(arena);
        const restored_topic *row = restores_get_topic(image, &r->target.topic_id, &arena);
        const char *failure = take_over_update(tiered, row != NULL && row->is_taking_over,
                                               &r->status.borrowed_segment_count);
        r->backoff.message = failure != NULL ? mem_strdup(failure) : NULL;
    }
}

static void await_topic(struct partition_restore *r)
{
    int state = restores_state(r->tier->config.image, &r->target.topic_id);
    if (!r->status.is_done) {
        r->status.is_done = r->target.is_replicated(r->target.replica);
        r->report_after_ms = r->status.is_done ? 0 : r->report_after_ms;
    } else if (state == RESTORE_DONE) {
        r->target.opened(r->target.replica);
        restore_continue(r, count_borrowed);
        /* A step is polled less often as it ages. No client waits for this one, so it is dated
         * back, and gets the longest interval. */
        r->step_since_ms = INT32_MIN;
    } else if (state == RESTORE_OFFSETS && r->target.partition == 0 &&
               r->topic.state != RESTORE_DONE) {
        r->retry_step = restore_commit_offsets;
        restore_continue(r, restore_commit_offsets);
    }
}

void restore_finish_attempt(struct partition_restore *restore)
{
    ASSERT(restore->pending_count == 0 && restore->attempt.error == ERR_NONE);
    dir_account_release(&restore->space);
    restore_free_attempt(restore);
    tier_reset_backoff(&restore->backoff);
    restore_continue(restore, await_topic);
}

static void run_restore_step(struct env_timer *timer)
{
    struct partition_restore *r = CONTAINER_OF(timer, struct partition_restore, timer);
    struct tier *tier = r->tier;
    int64_t now_ms = env_now_ms(tier->env);
    if (tier->is_stopping) {
        return;
    }
    /* Polling lengthens a wait by an eighth at most. Without the random part, all partitions would
     * ask for a slot at the same moment, and the slots would be idle in between. */
    int64_t poll_ms =
        MIN(RESTORE_POLL_MIN_MS + (now_ms - r->step_since_ms) / 8, RESTORE_POLL_MAX_MS);
    env_timer_after(tier->env, timer, poll_ms - (uint32_t)env_random(tier->env) % poll_ms / 2);
    if (r->pending_count == 0 && r->attempt.error != ERR_NONE) {
        bool warns =
            logger_limit_is_first(&tier->failure_warning, now_ms, TIER_WARNING_INTERVAL_MS);
        env_log(tier->env, warns ? LOGGER_WARN : LOGGER_DEBUG,
                "cannot restore %.*s-%d: %s; retrying", r->topic.name.size, r->topic.name.data,
                r->target.partition, r->attempt.text.text);
        tier_back_off(tier, &r->backoff, r->attempt.text.text);
        restore_free_attempt(r);
        r->step = r->retry_step;
    } else if (r->pending_count == 0 && now_ms >= r->backoff.due_ms) {
        r->step(r);
    }
    r->ops->supervise(r);
}

struct partition_restore *restore_new(struct tier *tier, const struct restore_target *target,
                                      const struct restore_ops *ops, restore_step *first_step)
{
    struct partition_restore *r =
        MEM_NEW(struct partition_restore, .tier = tier, .target = *target, .ops = ops,
                .retry_step = first_step, .timer.fire = run_restore_step);
    list_init(&r->offset_entries);
    restore_continue(r, first_step);
    return r;
}

static void supervise_restore(struct partition_restore *r)
{
    if (report_progress(r) && r->step == count_borrowed && r->status.borrowed_segment_count == 0) {
        env_timer_cancel(r->tier->env, &r->timer);
    }
}

/* Returns true if the log lacks a marker that ends a transaction or resets the producer state. */
static bool lacks_markers(const struct log *log)
{
    size_t count = log_producers(log, NULL);
    AUTO_FREE struct log_producer *producers = mem_array(count + 1, sizeof *producers);
    (void)log_producers(log, producers);
    return log_last_stable_offset(log, log_end(log)) < log_end(log) ||
           ARRAY_ANY(p, producers, count, p->id != PRODUCER_RESET_ID);
}

struct partition_restore *
partition_restore_start(struct tier *tier, const struct restore_target *target, bool *must_load)
{
    const struct image *image = tier->config.image;
    struct arena arena = {0};
    const restored_topic *topic = restores_get_topic(image, &target->topic_id, &arena);
    if (topic == NULL || target->partition >= topic->partition_count) {
        arena_free(&arena);
        return NULL;
    }
    static const struct restore_ops ops = {restore_append_markers, supervise_restore,
                                           .is_in_place = false};
    struct partition_restore *r = restore_new(tier, target, &ops, restore_load_log);
    r->arena = arena;
    r->topic = *topic;
    r->status = restores_get_partition(image, &target->topic_id, target->partition, &r->arena);
    /* An unclean election can undo a partition while the others are being restored. */
    *must_load = topic->state != RESTORE_DONE &&
                 (!r->status.is_done || log_end(target->log) < r->status.end_offset ||
                  lacks_markers(target->log));
    r->status.is_done = !*must_load;
    r->report_after_ms = env_now_ms(tier->env) + RESTORE_REPORT_MS;
    restore_continue(r, *must_load ? restore_load_log : await_topic);
    return r;
}

void partition_restore_stop(struct partition_restore *restore)
{
    if (restore == NULL) {
        return;
    }
    restore->is_stopped = true;
    dir_account_release(&restore->space);
    env_timer_cancel(restore->tier->env, &restore->timer);
    controller_request_cancel(&restore->report, restore->tier->env);
    if (!restore->has_job) { /* Otherwise release_restore_task() calls this again. */
        restore_free_attempt(restore);
        tier_reset_backoff(&restore->backoff);
        arena_free(&restore->arena);
        mem_free(restore);
    }
}
