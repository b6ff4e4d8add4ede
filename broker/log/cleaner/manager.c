/* Chooses the log to compact (Kafka's LogCleanerManager) and drives the work from the event loop.
 *
 * Each log directory compacts up to log.cleaner.threads logs at once, the dirtiest first, and
 * pauses for log.cleaner.backoff.ms when there is none. The work (compact.c) runs in steps of a
 * megabyte, so it can be throttled, or cancelled when the log is truncated, closed, deleted or
 * fails. A segment swap cannot be cancelled, so truncation and deletion wait for it.
 *
 * The active segment, records at or above the last stable offset, and records younger than
 * min.compaction.lag.ms are never compacted. A coordinator replays its whole log at a failover, so
 * the cleaner rolls the active segment of such a log early, at most once per
 * log.cleaner.backoff.ms.
 *
 * Crash safety: recovery treats an offset gap above the checkpointed recovery point as lost data
 * (load/judge.c). The cleaner therefore has that offset checkpoint written before compacting past
 * it. */
#include "broker/log/cleaner/manager.h"

#include "broker/log/cleaner/compact.h"
#include "broker/log/cleaner/removal_internal.h"
#include "broker/log/cleaner/txn_tracker.h"
#include "broker/log/repair/damage_list.h"

/* A log that has waited for this many other compactions goes before dirtier logs. */
enum { OVERTAKEN_MAX = 8 };
enum { STEP_BYTES = 1 << 20, SWAP_RETRY_MS = 1000, MIN_BACKOFF_MS = 10, ROLLED_BACKOFF_MS = 1000 };

struct log_cleaner_config log_cleaner_config_default(void)
{
    return (struct log_cleaner_config){.enabled = true,
                                       .threads = 1,
                                       .dedupe_buffer_bytes = 128 << 20,
                                       .io_max_bytes_per_second = 1e300,
                                       .backoff_ms = 15000,
                                       .replica_timeout_ms = 604800000};
}

void log_dir_configure_cleaner(struct log_dir *dir, const struct log_cleaner_config *cleaner)
{
    ASSERT(cleaner->threads > 0);
    dir->cleaner.config = *cleaner;
    env_disk_set_threads(dir->env, ENV_WORKER_CLEANER, dir->path, cleaner->threads);
    if (dir->ready && !dir->failed && dir->close.state == DIR_CLOSE_NONE) {
        cleaner_start(dir);
    }
}

/* Measures the cleanable segments that end at or below `recovery_point`. */
static struct cleanable_range measure_cleanable(const struct log *log, int64_t recovery_point)
{
    struct log_view view = log_view_of(log);
    int64_t cleaned = log->entry->first_dirty_offset;
    int64_t stable = log_last_stable_offset(log, log->high_watermark);
    if (log_damage_count(log) > 0 && log_damage_at(log, 0)->first_offset < stable) {
        /* A damaged batch may hold keys that later tombstones and markers still have to cancel. */
        stable = log_damage_at(log, 0)->first_offset;
    }
    bool checkpoint_is_stale = cleaned < log->local_start || cleaned > log->assigned;
    return policy_cleanable(&view, checkpoint_is_stale ? log->local_start : cleaned,
                            stable < recovery_point ? stable : recovery_point);
}

static double dirty_ratio(const struct cleanable_range *d)
{
    return d->dirty_bytes == 0 ? 0
                               : (double)d->dirty_bytes / (double)(d->dirty_bytes + d->clean_bytes);
}

/* Before the clock is checked, the time for expiry lags. A wait for an absent replica that began at
 * that time would end too soon (removal.c). */
static bool may_be_cleaned(const struct log *log)
{
    return log->config->compacted && arbiter_admits(log, ACCESS_COMPACT, NULL) &&
           log_knows_transactions(log) && env_now_ms(log->env) >= log->removal.delayed_until_ms &&
           log->activity->retention.checkpoint == 0 && !env_clock_is_unchecked(log->env);
}

static bool is_swapping(const struct log *log)
{
    return log->activity->cleaning.swap_claim.access != ACCESS_NONE;
}

struct compaction_task {
    struct task task;
    /* The compaction that this job works on. It is borrowed from the log, except that the final
     * cleanup job owns and frees it. */
    struct compaction *clean;
};

static void submit_step(struct log *log);

static void step_due(struct env_timer *timer)
{
    submit_step(CONTAINER_OF(timer, struct log_cleaning, step_timer)->log);
}

static int64_t map_bytes(const struct log_cleaner_config *config)
{
    return config->dedupe_buffer_bytes / config->threads;
}

/* Compactions that began under other settings keep their maps, so the bytes are counted too. */
static bool can_start_compaction(const struct log_dir *dir)
{
    const struct log_cleaner_config *config = &dir->cleaner.config;
    int free_threads = config->threads;
    int64_t free_bytes = config->dedupe_buffer_bytes;
    LIST_FOREACH_ENTRY(cleaning, &dir->cleaner.compactions, struct log_cleaning, node) {
        free_threads--;
        free_bytes -= cleaning->map_bytes;
    }
    return free_threads > 0 && free_bytes >= map_bytes(config) && dir->cleaner.removals == 0 &&
           !dir->space.full;
}

/* Detaches the compaction from the log, so that the directory can start another. */
static struct compaction *detach_compaction(struct log *log)
{
    struct log_dir *dir = log->dir;
    struct compaction *c = log->activity->cleaning.compaction;
    ASSERT(c != NULL);
    env_timer_cancel(dir->env, &log_activate(log)->cleaning.step_timer);
    list_remove(&log_activate(log)->cleaning.node);
    log_activate(log)->cleaning.compaction = NULL;
    arbiter_release(log, &log_activate(log)->cleaning.swap_claim);
    arbiter_release(log, &log_activate(log)->cleaning.claim);
    return c;
}

static void remove_run(struct task *task, struct env_fs *fs)
{
    compaction_remove_files(CONTAINER_OF(task, struct compaction_task, task)->clean, fs);
}

static void remove_finished(struct task *task)
{
    /* Errors are ignored: leftover .cleaned files are removed when the log is next opened. */
    task->dir->cleaner.removals--;
}

static void remove_release(struct task *task)
{
    compaction_free(CONTAINER_OF(task, struct compaction_task, task)->clean);
}

/* Ends the compaction and schedules the removal of its temporary files. No compaction starts
 * until they are gone, because it might use the same names. */
static void end_compaction(struct log *log)
{
    static const struct task_ops task_ops = {remove_run, remove_finished, remove_release};
    struct log_dir *dir = log->dir;
    struct compaction *c = detach_compaction(log);
    if (c->to == NULL) {
        compaction_free(c);
        return;
    }
    struct compaction_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    /* Free the large offset map now, before the next compaction allocates its own. */
    offset_map_free(&c->map);
    task->clean = c;
    dir->cleaner.removals++;
    struct env_queue *queue = env_disk_queue_open(dir->env, ENV_WORKER_CLEANER, dir->path);
    task_submit(&task->task, queue);
    env_queue_close(dir->env, queue);
}

void cleaner_cancel(struct log *log)
{
    if (log->activity->cleaning.compaction == NULL) {
        return;
    }
    if (log->activity->cleaning.running || is_swapping(log)) {
        log_activate(log)->cleaning.cancelled = true;
    } else {
        end_compaction(log);
    }
}

static void on_cancel(struct log *log, UNUSED struct log_claim *claim)
{
    cleaner_cancel(log);
}

void cleaner_discard(struct log *log)
{
    if (log->activity->cleaning.compaction != NULL) {
        compaction_free(detach_compaction(log));
    }
}

static void start_compaction(struct log *log, const struct cleanable_range *d)
{
    struct log_dir *dir = log->dir;
    struct compaction *c = mem_zalloc(sizeof *c);
    uint64_t secret[2];
    secret[0] = env_random(log->env);
    secret[1] = env_random(log->env);
    c->path = mem_strdup(log->path);
    c->start_offset = log->local_start;
    c->dirty_offset = d->dirty_offset;
    c->read_errors_are_damage = log->owner.events->damaged != NULL;
    c->map_end = d->dirty_offset;
    c->now_ms = env_expiry_ms(log->env);
    c->timestamp_ms = env_retention_start_ms(log->env);
    c->delete_retention_ms = log->config->delete_retention_ms;
    c->rule = removal_rule_for(log, d->dirty_offset);
    c->segment_bytes = log->config->segment_bytes;
    c->segment_index_bytes = log->config->segment_index_bytes;
    c->index_interval_bytes = log->config->index_interval_bytes;
    for (size_t i = 0; i < d->segments; i++) {
        const struct segment *segment = log->segments[i];
        *MEM_PUSH(c->sources, c->source_count, c->source_capacity) =
            (struct compaction_source){.base_offset = segment->base_offset,
                                       .end_offset = segment->end_offset,
                                       .next_base_offset = log->segments[i + 1]->base_offset,
                                       .size = segment->size};
    }
    c->producers = producer_table_share(&log->producers->table);
    c->snapshot_offset = snapshot_newest_if_sparse(log);
    for (size_t i = 0; i < log->epochs.count; i++) {
        *MEM_PUSH(c->epochs.entries, c->epochs.count, c->epochs.capacity) = log->epochs.entries[i];
    }
    const struct txns *aborted = &log->producers->aborted;
    if (aborted->count > 0) {
        c->aborted = (struct txns){mem_dup(aborted->items, aborted->count * sizeof *aborted->items),
                                   aborted->count, aborted->count};
    }
    offset_map_init(&c->map, (size_t)map_bytes(&dir->cleaner.config), secret);
    c->phase = COMPACTION_MAP;
    log_activate(log)->cleaning =
        (struct log_cleaning){.log = log,
                              .step_timer.fire = step_due,
                              .map_bytes = map_bytes(&dir->cleaner.config),
                              .claim.cancel = on_cancel,
                              .compaction = c};
    arbiter_claim(log, &log_activate(log)->cleaning.claim, ACCESS_COMPACT, NULL);
    list_push(&dir->cleaner.compactions, &log_activate(log)->cleaning.node);
    dir->cleaner.started++;
    log->entry->due_since = 0;
    submit_step(log);
}

/* Returns true if the segments that the compaction is about to replace are unchanged and not in use
 * by another job. Sets *first to the index of the first of them. */
static bool group_is_unchanged(struct log *log, const struct compaction *c, size_t *first)
{
    *first = log_segment_index(log, c->sources[c->group].base_offset);
    size_t count = c->group_end - c->group;
    if (*first + count >= log->segment_count) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        const struct segment *segment = log->segments[*first + i];
        if (segment->base_offset != c->sources[c->group + i].base_offset || !segment->flushed ||
            !arbiter_request(log, ACCESS_SWAP, segment)) {
            return false;
        }
    }
    return true;
}

static void begin_swap(struct log *log, size_t first)
{
    const struct compaction *c = log->activity->cleaning.compaction;
    /* An entry in cleaner-offset-checkpoint tells recovery that the log may have offset gaps. Add
     * the entry now, in case this compaction does not finish. */
    if (log->entry->first_dirty_offset < 0) {
        log->entry->first_dirty_offset = c->dirty_offset;
        dir_request_offset_checkpoint(log->dir, CHECKPOINT_CLEANER);
    }
    struct log_claim *claim = &log_activate(log)->cleaning.swap_claim;
    claim->segment_count = c->group_end - c->group;
    arbiter_claim(log, claim, ACCESS_SWAP, log->segments[first]);
    position_cache_drop_before(&log->positions, c->sources[c->group_end - 1].end_offset);
}

static void end_swap(struct log *log)
{
    struct compaction *c = log->activity->cleaning.compaction;
    size_t first = log_segment_index(log, c->sources[c->group].base_offset);
    size_t count = c->group_end - c->group;
    int64_t end_offset = c->sources[c->group_end - 1].end_offset;
    struct segment *old = log->segments[first];
    ASSERT(old->base_offset == c->summary.base_offset && c->summary.end_offset <= end_offset);
    arbiter_release(log, &log_activate(log)->cleaning.swap_claim);
    c->summary.flushed = true;
    struct segment *segment = segment_from_summary(&c->summary, old->created_ms);
    segment->modified_ms = log->segments[first + count - 1]->modified_ms;
    segment->snapshot = log->segments[first + count - 1]->snapshot;
    segment->end_offset = end_offset;
    for (size_t i = 0; i < count; i++) {
        struct segment *gone = log->segments[first + i];
        log_resize(log, -gone->size);
        segment_free(gone);
    }
    log->segments[first] = segment;
    ARRAY_REMOVE(log->segments, log->segment_count, first + 1, count - 1);
    log_resize(log, segment->size);
    damage_list_remove(log, segment->base_offset, end_offset);
    txn_tracker_prune(&c->txns, &log_edit_producers(log)->aborted);
    producer_memory_recount(log);
}

static void finish_compaction(struct log *log)
{
    const struct compaction *c = log->activity->cleaning.compaction;
    log_report(log, LOGGER_INFO,
               "compacted %s up to offset %lld: %lld bytes read, %lld written, %lld records kept, "
               "%lld dropped",
               log->name, (long long)c->map_end, (long long)c->read_bytes,
               (long long)c->written_bytes, (long long)c->kept_records,
               (long long)c->dropped_records);
    if (c->skipped_batches > 0) {
        log_report(log, LOGGER_WARN,
                   "compaction of %s kept %lld batches unchanged because their records are "
                   "malformed or have keys above 64 MiB. Consumers may fail to read these "
                   "batches. Tombstones that follow them were not removed",
                   log->name, (long long)c->skipped_batches);
    }
    if (c->retained_batches > 0) {
        log_report(log, LOGGER_INFO,
                   "compaction of %s kept the expired tombstones or transaction markers of %lld "
                   "batches for other replicas",
                   log->name, (long long)c->retained_batches);
    }
    if (c->rule.timed_out && c->removed_batches > 0) {
        log_report(log, LOGGER_WARN,
                   "compaction of %s removed tombstones or transaction markers below offset %lld "
                   "after log.cleaner.replica.timeout.ms, although some replica has not reported "
                   "that it has compacted that far. A replica whose log ends below that offset "
                   "must copy the partition again",
                   log->name, (long long)c->rule.removed_offset);
    }
    log->dir->cleaner.backlog.completed_ms = env_timestamp_ms(log->env);
    if (c->map_end > c->dirty_offset) {
        log->entry->stalls_at_ms = 0;
    }
    log_notify_owner(log, LOG_EVENT_COMPACTED);
    log->entry->first_dirty_offset = c->map_end;
    dir_request_offset_checkpoint(log->dir, CHECKPOINT_CLEANER);
    /* Look for the next log to compact without waiting for log.cleaner.backoff.ms, unless this
     * compaction made no progress and would just be repeated. */
    if (c->map_end > c->dirty_offset && env_timer_armed(&log->dir->cleaner.timer)) {
        env_timer_after(log->env, &log->dir->cleaner.timer, MIN_BACKOFF_MS);
    }
    end_compaction(log);
}

/* Schedules the next step, delayed as log.cleaner.io.max.bytes.per.second requires. */
static void schedule_step(struct log *log)
{
    struct log_dir *dir = log->dir;
    enum { BURST_MS = 10, WAIT_MAX_MS = 60000 };
    struct token_bucket *throttle = &dir->cleaner.throttle;
    double rate = dir->cleaner.config.io_max_bytes_per_second;
    token_bucket_set_rate(throttle, rate, rate / 1000 * BURST_MS, env_now_ms(dir->env));
    token_bucket_limit_debt(throttle, throttle->rate / 1000 * WAIT_MAX_MS);
    token_bucket_take(throttle, (double)log->activity->cleaning.compaction->step_bytes);
    int32_t wait_ms = token_bucket_wait_ms(throttle, 0);
    if (wait_ms == 0) {
        submit_step(log);
    } else {
        env_timer_after(dir->env, &log_activate(log)->cleaning.step_timer,
                        MIN(wait_ms, WAIT_MAX_MS));
    }
}

static void step_failed(struct log *log, struct task *task)
{
    struct log_dir *dir = log->dir;
    err_wrap(&task->text, "cannot compact %s", log->name);
    if (task->error == ERR_NO_SPACE && is_swapping(log) &&
        log->activity->cleaning.compaction->swap_committed) {
        env_timer_after(dir->env, &log_activate(log)->cleaning.step_timer, SWAP_RETRY_MS);
        return;
    }
    const struct compaction *c = log->activity->cleaning.compaction;
    bool is_missing = task->error == ERR_NOT_FOUND && c->at < c->source_count;
    bool is_damaged =
        (task->error == ERR_CORRUPT || is_missing) && log->owner.events->damaged != NULL;
    if (is_damaged) {
        log_check_segment(log, c->sources[c->at].base_offset);
    }
    end_compaction(log);
    /* A concurrent truncation can make a valid segment look corrupt. */
    bool was_truncated = task->error == ERR_CORRUPT && log->activity->cleaning.cancelled;
    if (task->error == ERR_NO_SPACE || task->error == ERR_NOT_FOUND || was_truncated ||
        is_damaged) {
        env_warn(log->env, "compaction was aborted and will be retried: %s", task->text.text);
        return;
    }
    log_fail(log, task->error, &task->text);
}

static void step_finished(struct task *task)
{
    struct log *log = task->log;
    struct compaction *c = log->activity->cleaning.compaction;
    size_t first = 0;
    log_activate(log)->cleaning.running = false;
    if (task->error != ERR_NONE) {
        step_failed(log, task);
        return;
    }
    if (is_swapping(log)) {
        end_swap(log);
    }
    if (log->activity->cleaning.cancelled || log->state != LOG_OPEN || log->failed) {
        end_compaction(log);
        return;
    }
    removal_on_step(log, c);
    if (c->phase == COMPACTION_DONE) {
        finish_compaction(log);
    } else if (c->phase != COMPACTION_SWAP) {
        schedule_step(log);
    } else if (removal_is_saved(log) && group_is_unchanged(log, c, &first)) {
        begin_swap(log, first);
        submit_step(log);
    } else {
        end_compaction(log);
    }
}

static void step_run(struct task *task, struct env_fs *fs)
{
    struct compaction_task *t = CONTAINER_OF(task, struct compaction_task, task);
    task->error = compaction_step(t->clean, fs, STEP_BYTES, &task->text);
}

static void submit_step(struct log *log)
{
    static const struct task_ops task_ops = {step_run, step_finished, NULL};
    struct log_dir *dir = log->dir;
    struct compaction_task *task = task_new(sizeof *task, dir, log, &task_ops);
    task->clean = log->activity->cleaning.compaction;
    ASSERT(!log->activity->cleaning.running);
    log_activate(log)->cleaning.running = true;
    arbiter_continue(&task->task, &log->activity->cleaning.claim,
                     log_queue(log, LOG_QUEUE_CLEANER));
}

/* Returns log.cleaner.backoff.ms, but at least MIN_BACKOFF_MS, because each search for a log to
 * compact iterates over all logs. */
static int64_t pause_ms(const struct log_dir *dir)
{
    return MAX(dir->cleaner.config.backoff_ms, MIN_BACKOFF_MS);
}

/* Returns the number of compactions that a due log has waited for, or 0 if they are few. Without
 * this priority, logs that are always dirty or never get cleaner would starve all others. */
static uint64_t starvation(const struct log *log)
{
    uint64_t overtaken = log->dir->cleaner.started + 1 - log->entry->due_since;
    return overtaken >= OVERTAKEN_MAX ? overtaken : 0;
}

/* Returns the next log to compact, normally the dirtiest one that is due, or NULL. Only segments
 * below the recovery point are considered: the value in the offset checkpoint file if
 * `checkpointed` is true, and otherwise the current in-memory value. */
static struct log *select_log(struct log_dir *dir, bool checkpointed,
                              struct cleanable_range *best_range)
{
    struct log *best = NULL;
    if (!can_start_compaction(dir)) {
        return NULL;
    }
    for (size_t k = 0; k < dir->stored_count; k++) {
        struct dir_entry *entry = dir->stored[k];
        struct log *log = entry->log;
        if (log == NULL || !may_be_cleaned(log)) {
            continue;
        }
        dir_entry_refresh(entry);
        struct cleanable_range d = measure_cleanable(
            log, checkpointed ? entry->checkpointed_recovery_point : entry->recovery_point);
        struct log_view view = log_view_of(log);
        bool due = dirty_ratio(&d) > log->config->min_cleanable_dirty_ratio ||
                   policy_compaction_overdue(&view, d.dirty_offset);
        if (d.dirty_bytes == 0 || !due) {
            entry->due_since = checkpointed ? entry->due_since : 0;
            continue;
        }
        entry->due_since = entry->due_since == 0 ? dir->cleaner.started + 1 : entry->due_since;
        if (best == NULL || starvation(log) > starvation(best) ||
            (starvation(log) == starvation(best) && dirty_ratio(&d) > dirty_ratio(best_range))) {
            best = log;
            *best_range = d;
        }
    }
    return best;
}

/* A rolled segment becomes cleanable once it is flushed, committed and released by the journal. */
static void schedule_search(struct log_dir *dir)
{
    int64_t delay_ms =
        dir->cleaner.has_rolled ? MIN(pause_ms(dir), ROLLED_BACKOFF_MS) : pause_ms(dir);
    env_timer_after(dir->env, &dir->cleaner.timer,
                    dir->cleaner.removals > 0 ? MIN_BACKOFF_MS : delay_ms);
}

static void cleaner_due(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, cleaner.timer);
    struct cleanable_range d = {0};
    dir->cleaner.backlog.searched_ms = env_now_ms(dir->env);
    schedule_search(dir);
    struct log *log = select_log(dir, false, &d);
    while (log != NULL &&
           log->segments[d.segments - 1]->end_offset <= log->entry->checkpointed_recovery_point) {
        start_compaction(log, &d);
        log = select_log(dir, false, &d);
    }
    if (log != NULL && dir->cleaner.checkpoint == 0) {
        dir->cleaner.checkpoint =
            dir_request_offset_checkpoint(dir, CHECKPOINT_RECOVERY_POINT | CHECKPOINT_START);
    }
}

static void roll_early(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, cleaner.roll_timer);
    env_timer_after(dir->env, timer, pause_ms(dir));
    size_t rolled_count = 0;
    for (size_t k = 0; k < dir->stored_count && !dir->space.full; k++) {
        struct log *log = dir->stored[k]->log;
        if (log == NULL || !may_be_cleaned(log)) {
            continue;
        }
        struct log_view view = log_view_of(log);
        if (policy_should_roll_early(&view, rolled_count)) {
            log_report(log, LOGGER_DEBUG, "rolling %s early for compaction", log->name);
            log_roll(log);
            rolled_count++;
        }
    }
    dir->cleaner.has_rolled = rolled_count > 0;
    if (dir->cleaner.has_rolled) {
        journal_request_checkpoint(dir);
        env_timer_after(dir->env, &dir->cleaner.timer, 0);
    }
}

void cleaner_on_offset_checkpoint(struct log_dir *dir)
{
    if (dir->cleaner.checkpoint == 0 || dir->checkpoints.completed < dir->cleaner.checkpoint) {
        return;
    }
    dir->cleaner.checkpoint = 0;
    /* The cleaner may compact only below the checkpointed recovery point, which has just been
     * written. Start now, even if newer segments exist. A busy log always has newer segments, so
     * waiting for another checkpoint could postpone its compaction forever. */
    struct cleanable_range d = {0};
    struct log *log = env_timer_armed(&dir->cleaner.timer) ? select_log(dir, true, &d) : NULL;
    for (; log != NULL; log = select_log(dir, true, &d)) {
        start_compaction(log, &d);
    }
}

void cleaner_start(struct log_dir *dir)
{
    if (dir->cleaner.timer.fire == NULL) {
        dir->cleaner.backlog.searched_ms = env_now_ms(dir->env);
    }
    dir->cleaner.timer.fire = cleaner_due;
    dir->cleaner.roll_timer.fire = roll_early;
    if (dir->cleaner.config.enabled) {
        env_timer_after(dir->env, &dir->cleaner.timer, pause_ms(dir));
        env_timer_after(dir->env, &dir->cleaner.roll_timer, pause_ms(dir));
    } else {
        env_timer_cancel(dir->env, &dir->cleaner.roll_timer);
        env_timer_cancel(dir->env, &dir->cleaner.timer);
    }
}

void cleaner_stop(struct log_dir *dir)
{
    env_timer_cancel(dir->env, &dir->cleaner.roll_timer);
    env_timer_cancel(dir->env, &dir->cleaner.timer);
    LIST_FOREACH_ENTRY(cleaning, &dir->cleaner.compactions, struct log_cleaning, node) {
        env_timer_cancel(dir->env, &cleaning->step_timer);
        cleaner_cancel(cleaning->log);
    }
}
