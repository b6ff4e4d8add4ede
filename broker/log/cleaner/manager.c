/* Chooses the log to compact (Kafka's LogCleanerManager) and drives the work from the event loop.
 *
 * Each log directory compacts one log at a time, the dirtiest eligible one first, and pauses for
 * log.cleaner.backoff.ms when there is none. The work (compact.c) runs in steps of a megabyte, so it
 * can be throttled, or cancelled when the log is truncated, closed, deleted or fails. The swap of a
 * group cannot be cancelled; it counts as `working`, which truncation and deletion wait for.
 *
 * Never compacted: the active segment, records at or above the high watermark or last stable
 * offset, and records younger than min.compaction.lag.ms.
 *
 * Crash safety: recovery treats an offset gap above the checkpointed recovery point as lost data
 * (recover.c). The cleaner therefore has that checkpoint written before it compacts past it. */
#include <stdlib.h>
#include <string.h>

#include "broker/log/cleaner/compact.h"
#include "common/base/assert.h"

enum { STEP_BYTES = 1 << 20, AGAIN_MS = 1000, LEAST_PAUSE_MS = 10 };

struct log_cleaner log_cleaner_default(void)
{
    return (struct log_cleaner){.enabled = true,
                                .dedupe_buffer_bytes = 128 << 20,
                                .io_max_bytes_per_second = 1e300,
                                .backoff_ms = 15000};
}

void log_dir_configure_cleaner(struct log_dir *dir, const struct log_cleaner *cleaner)
{
    dir->cleaner = *cleaner;
    if (dir->ready && !dir->failed && !dir->closing) {
        cleaner_start(dir);
    }
}

/* ---- how dirty ----------------------------------------------------------------------------------
 */

struct dirt {
    int64_t dirty_offset; /* where the dirty part begins */
    size_t segments;      /* that may be touched, from the first on */
    int64_t clean_bytes;
    int64_t dirty_bytes;
};

/* Whether a dirty, rolled segment starts with a batch older than max.compaction.lag.ms (KIP-354).
 * As in Kafka, that segment need not be cleanable itself. */
static bool is_overdue(const struct log *log, int64_t dirty_offset)
{
    for (size_t i = 0; i + 1 < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        int64_t oldest =
            segment->first_timestamp >= 0 ? segment->first_timestamp : segment->created_ms;
        if (segment->end_offset > dirty_offset &&
            env_wall_ms(log->env) - oldest > log->config.max_compaction_lag_ms) {
            return true;
        }
    }
    return false;
}

/* Measures the cleanable segments that end at or below `recovery_point`. */
static struct dirt dirt_of(const struct log *log, int64_t recovery_point)
{
    struct dirt d = {.dirty_offset = log->entry->cleaned};
    int64_t limit = log_last_stable_offset(log, log->noted_high_watermark);
    int64_t now = env_wall_ms(log->env);
    int64_t min_lag_ms = log->config.min_compaction_lag_ms;
    if (d.dirty_offset < log->start || d.dirty_offset > log->assigned) {
        d.dirty_offset = log->start; /* the cleaner checkpoint is stale */
    }
    for (size_t i = 0; i + 1 < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        bool dirty = segment->end_offset > d.dirty_offset;
        if (!segment->settled || segment->working || segment->end_offset > limit ||
            segment->end_offset > recovery_point ||
            (dirty && min_lag_ms > 0 && now - segment_age_from(segment) < min_lag_ms)) {
            break;
        }
        d.segments++;
        if (dirty) {
            d.dirty_bytes += segment->size;
        } else {
            d.clean_bytes += segment->size;
        }
    }
    return d;
}

static double ratio_of(const struct dirt *d)
{
    return d->dirty_bytes == 0 ? 0
                               : (double)d->dirty_bytes / (double)(d->dirty_bytes + d->clean_bytes);
}

static bool may_be_cleaned(const struct log *log)
{
    return log->state == LOG_OPEN && !log->failed && !log->cut_wanted && log->config.compacted &&
           log->producers_known && log->delete_checkpoint == 0 && log->clean == NULL;
}

/* ---- readers ------------------------------------------------------------------------------------
 *
 * While a group is swapped its files are partly the old and partly the new ones.
 */

static bool is_swapped(const struct log *log)
{
    return log->clean_swapping && log->state == LOG_OPEN && !log->failed;
}

bool clean_parks(struct task *task, const struct segment *segment)
{
    bool parks = is_swapped(task->log) && segment->working && segment->settled;
    if (parks) {
        list_push(&task->dir->parked, &task->parked);
    }
    return parks;
}

static void unpark(struct env_post *post)
{
    struct log_dir *dir = CONTAINER_OF(post, struct log_dir, parked_post);
    bool waits = dir->cleaning != NULL && is_swapped(dir->cleaning);
    struct list *node = waits ? NULL : list_pop(&dir->parked);
    if (node != NULL) {
        env_post(dir->env, post);
        task_skip(CONTAINER_OF(node, struct task, parked));
    }
}

/* ---- one compaction -----------------------------------------------------------------------------
 */

struct clean_task {
    struct task task;
    struct clean *clean; /* the log's */
};

static void clean_submit(struct log *log);

/* The directory is free for another. */
static struct clean *clean_detach(struct log *log)
{
    struct log_dir *dir = log->dir;
    struct clean *c = log->clean;
    ASSERT(dir->cleaning == log && !log->clean_stepping);
    env_timer_cancel(dir->env, &dir->clean_step_timer);
    dir->cleaning = NULL;
    log->clean = NULL;
    return c;
}

static void remove_run(struct task *task, struct env_fs *fs)
{
    clean_remove(CONTAINER_OF(task, struct clean_task, task)->clean, fs);
}

static void remove_finished(struct task *task)
{
    (void)task; /* what is left goes at the next opening */
}

static void remove_release(struct task *task)
{
    clean_free(CONTAINER_OF(task, struct clean_task, task)->clean);
}

/* On the lane of all compactions, so that the next one finds nothing of this. */
static void clean_end(struct log *log)
{
    struct log_dir *dir = log->dir;
    struct clean *c = clean_detach(log);
    if (c->to == NULL) {
        clean_free(c);
        return;
    }
    struct clean_task *task = task_new(sizeof *task, dir, NULL);
    keymap_free(&c->map); /* the next one's is as large */
    task->clean = c;
    task->task.run = remove_run;
    task->task.finished = remove_finished;
    task->task.release = remove_release;
    task_submit(&task->task, dir->clean_lane);
}

void clean_cancel(struct log *log)
{
    if (log->clean == NULL) {
        return;
    }
    env_post(log->env, &log->dir->parked_post);
    if (log->clean_stepping || log->clean_swapping) {
        log->clean_cancelled = true;
    } else {
        clean_end(log);
    }
}

void clean_drop(struct log *log)
{
    if (log->clean != NULL) {
        log->clean_stepping = false;
        clean_free(clean_detach(log));
    }
}

static int by_id(const void *a, const void *b)
{
    int64_t x = ((const struct clean_producer *)a)->id;
    int64_t y = ((const struct clean_producer *)b)->id;
    return x < y ? -1 : x > y;
}

static void take_producers(struct clean *c, const struct log *log)
{
    const struct producer *producer = NULL;
    const struct producer *next = NULL;
    c->producers = mem_array(producers_count(&log->producers) + 1, sizeof *c->producers);
    HASH_ITER(hh, log->producers.by_id, producer, next)
    {
        if (producer->count > 0) {
            c->producers[c->producer_count++] = (struct clean_producer){
                .id = producer->id,
                .last_offset = producer->batches[producer->count - 1].last_offset};
        }
    }
    qsort(c->producers, c->producer_count, sizeof *c->producers, by_id);
}

static void clean_begin(struct log *log, const struct dirt *d)
{
    struct log_dir *dir = log->dir;
    struct clean *c = mem_zalloc(sizeof *c);
    const uint64_t secret[2] = {env_random(log->env), env_random(log->env)};
    c->path = mem_strdup(log->path);
    c->dirty_offset = d->dirty_offset;
    c->map_end = d->dirty_offset;
    c->now_ms = env_wall_ms(log->env);
    c->delete_retention_ms = log->config.delete_retention_ms;
    c->segment_bytes = log->config.segment_bytes;
    c->segment_index_bytes = log->config.segment_index_bytes;
    c->index_interval_bytes = log->config.index_interval_bytes;
    for (size_t i = 0; i < d->segments; i++) {
        const struct segment *segment = log->segments[i];
        *MEM_PUSH(c->sources, c->source_count, c->source_capacity) =
            (struct clean_source){.base_offset = segment->base_offset,
                                  .end_offset = segment->end_offset,
                                  .size = segment->size};
    }
    take_producers(c, log);
    txns_encode(&log->producers.aborted, 0, INT64_MAX, &c->txns);
    keymap_init(&c->map, (size_t)dir->cleaner.dedupe_buffer_bytes, secret);
    c->phase = CLEAN_MAP;
    log->clean = c;
    log->clean_cancelled = false;
    log->clean_swapping = false;
    dir->cleaning = log;
    clean_submit(log);
}

/* Are the segments of the group as they were when the work began? */
static bool group_stands(const struct log *log, const struct clean *c, size_t *first)
{
    *first = log_segment_index(log, c->sources[c->group].base_offset);
    size_t count = c->group_end - c->group;
    if (*first + count >= log->segment_count || log->cut_wanted) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        const struct segment *segment = log->segments[*first + i];
        if (segment->base_offset != c->sources[c->group + i].base_offset || segment->working ||
            !segment->settled) {
            return false;
        }
    }
    return true;
}

/* From here on readers look at what the files hold by then (read.c, offset_for_time.c). */
static void begin_swap(struct log *log, size_t first)
{
    const struct clean *c = log->clean;
    if (log->entry->cleaned < 0) { /* gaps are no damage from now on, should this be given up */
        log->entry->cleaned = c->dirty_offset;
        dir_checkpoint(log->dir, CHECKPOINT_CLEANER);
    }
    for (size_t i = c->group; i < c->group_end; i++) {
        log->segments[first + i - c->group]->working = true;
    }
    log->layout++;
    recents_forget(&log->recents, c->sources[c->group_end - 1].end_offset);
    log->working++;
    log->clean_swapping = true;
}

/* Nothing was replaced yet: all is as it was. */
static void call_off_swap(struct log *log)
{
    const struct clean *c = log->clean;
    size_t first = log_segment_index(log, c->sources[c->group].base_offset);
    for (size_t i = c->group; i < c->group_end; i++) {
        log->segments[first + i - c->group]->working = false;
    }
    log->working--;
    log->clean_swapping = false;
    env_post(log->env, &log->dir->parked_post);
    queue_flush_soon(log); /* a cut or a deletion may have waited */
}

static void end_swap(struct log *log)
{
    struct clean *c = log->clean;
    size_t first = log_segment_index(log, c->sources[c->group].base_offset);
    size_t count = c->group_end - c->group;
    int64_t end_offset = c->sources[c->group_end - 1].end_offset;
    struct segment *old = log->segments[first];
    ASSERT(old->base_offset == c->facts.base_offset && c->facts.end_offset <= end_offset);
    c->facts.settled = true;
    struct segment *segment = segment_of_facts(&c->facts, old->created_ms);
    segment->modified_ms = log->segments[first + count - 1]->modified_ms;
    segment->end_offset = end_offset;
    for (size_t i = 0; i < count; i++) {
        struct segment *gone = log->segments[first + i];
        log->bytes -= gone->size;
        segment_free(gone);
    }
    log->segments[first] = segment;
    memmove(log->segments + first + 1, log->segments + first + count,
            (log->segment_count - first - count) * sizeof *log->segments);
    log->segment_count -= count - 1;
    log->bytes += segment->size;
    log->layout++;
    log->working--;
    log->clean_swapping = false;
    env_post(log->env, &log->dir->parked_post);
    queue_flush_soon(log); /* a cut or a deletion may have waited */
}

static void clean_finish(struct log *log)
{
    const struct clean *c = log->clean;
    trace_info(env_trace(log->env),
               "compacted %s up to offset %lld: %lld bytes read, %lld written, %lld records kept, "
               "%lld dropped",
               log->name, (long long)c->map_end, (long long)c->read_bytes,
               (long long)c->written_bytes, (long long)c->kept_records,
               (long long)c->dropped_records);
    if (c->skipped_batches > 0) {
        trace_warn(
            env_trace(log->env),
            "compaction of %s kept %lld batches unchanged, and all later tombstones, because "
            "their records are malformed or have keys above 64 MiB; consumers may fail to read "
            "them too",
            log->name, (long long)c->skipped_batches);
    }
    log->entry->cleaned = c->map_end;
    dir_checkpoint(log->dir, CHECKPOINT_CLEANER);
    /* Other logs may be due, so skip the backoff, unless this pass would only be repeated. */
    if (c->map_end > c->dirty_offset && env_timer_armed(&log->dir->cleaner_timer)) {
        env_timer_after(log->env, &log->dir->cleaner_timer, LEAST_PAUSE_MS);
    }
    clean_end(log);
}

/* By log.cleaner.io.max.bytes.per.second: what the last step read and wrote is paid for first. */
static void clean_go_on(struct log *log)
{
    struct log_dir *dir = log->dir;
    double wait_ms = (double)log->clean->step_bytes * 1000.0 / dir->cleaner.io_max_bytes_per_second;
    if (wait_ms < 1) {
        clean_submit(log);
    } else {
        env_timer_after(dir->env, &dir->clean_step_timer,
                        (int64_t)(wait_ms > 60000 ? 60000 : wait_ms));
    }
}

static void step_failed(struct log *log, struct task *task)
{
    struct log_dir *dir = log->dir;
    err_wrap(&task->text, "compact %s", log->name);
    if (task->error == ERR_NO_SPACE && log->clean_swapping && log->clean->bound) {
        env_timer_after(dir->env, &dir->clean_step_timer, AGAIN_MS);
        return;
    }
    if (log->clean_swapping) {
        call_off_swap(log);
    }
    clean_end(log);
    bool was_cut = task->error == ERR_CORRUPT && log->clean_cancelled; /* while it was read */
    if (task->error == ERR_NO_SPACE || task->error == ERR_NOT_FOUND || was_cut) {
        trace_warn(env_trace(log->env), "given up, to be tried again: %s", task->text.text);
        return;
    }
    log_fail(log, task->error, &task->text);
}

static void step_finished(struct task *task)
{
    struct log *log = task->log;
    struct clean *c = log->clean;
    size_t first = 0;
    log->clean_stepping = false;
    if (task->error != ERR_NONE) {
        step_failed(log, task);
        return;
    }
    if (log->clean_swapping) {
        end_swap(log);
    }
    if (log->clean_cancelled || log->state != LOG_OPEN || log->failed) {
        clean_end(log);
    } else if (c->phase == CLEAN_DONE) {
        clean_finish(log);
    } else if (c->phase != CLEAN_SWAP) {
        clean_go_on(log);
    } else if (group_stands(log, c, &first)) {
        begin_swap(log, first);
        clean_submit(log);
    } else {
        clean_end(log);
    }
}

static void step_run(struct task *task, struct env_fs *fs)
{
    struct clean_task *t = CONTAINER_OF(task, struct clean_task, task);
    task->error = clean_step(t->clean, fs, STEP_BYTES, &task->text);
}

static void clean_submit(struct log *log)
{
    struct log_dir *dir = log->dir;
    struct clean_task *task = task_new(sizeof *task, dir, log);
    task->clean = log->clean;
    task->task.run = step_run;
    task->task.finished = step_finished;
    log->clean_stepping = true;
    if (dir->clean_lane == NULL) {
        dir->clean_lane = env_lane_open(dir->env, ENV_WORKER_BULK);
    }
    task_submit(&task->task, dir->clean_lane);
}

/* ---- the directory's timer ----------------------------------------------------------------------
 */

static void step_due(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, clean_step_timer);
    ASSERT(dir->cleaning != NULL && !dir->cleaning->clean_stepping);
    clean_submit(dir->cleaning);
}

/* Never none: it looks at every log. */
static int64_t pause_ms(const struct log_dir *dir)
{
    return dir->cleaner.backoff_ms > LEAST_PAUSE_MS ? dir->cleaner.backoff_ms : LEAST_PAUSE_MS;
}

/* Returns the dirtiest log that is due, or NULL. Segments count up to the recovery point on disk if
 * `checkpointed`, otherwise up to the one that a checkpoint would record now. */
static struct log *select_log(struct log_dir *dir, bool checkpointed, struct dirt *best_dirt)
{
    struct log *best = NULL;
    if (dir->cleaning != NULL || dir->full) {
        return NULL;
    }
    for (struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        struct log *log = entry->log;
        if (log == NULL || !may_be_cleaned(log)) {
            continue;
        }
        dir_refresh(entry);
        struct dirt d =
            dirt_of(log, checkpointed ? entry->kept_recovery_point : entry->recovery_point);
        bool due =
            ratio_of(&d) > log->config.min_cleanable_dirty_ratio || is_overdue(log, d.dirty_offset);
        if (d.dirty_bytes > 0 && due && (best == NULL || ratio_of(&d) > ratio_of(best_dirt))) {
            best = log;
            *best_dirt = d;
        }
    }
    return best;
}

static void cleaner_due(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, cleaner_timer);
    struct dirt d = {0};
    env_timer_after(dir->env, timer, pause_ms(dir));
    struct log *log = select_log(dir, false, &d);
    if (log == NULL) {
        return;
    }
    if (log->segments[d.segments - 1]->end_offset <= log->entry->kept_recovery_point) {
        clean_begin(log, &d);
    } else if (dir->cleaner_checkpoint == 0) {
        dir->cleaner_checkpoint = dir_checkpoint(dir, CHECKPOINT_RECOVERY_POINT | CHECKPOINT_START);
    }
}

void cleaner_on_checkpoint(struct log_dir *dir)
{
    if (dir->cleaner_checkpoint == 0 || dir->checkpoint_done < dir->cleaner_checkpoint) {
        return;
    }
    dir->cleaner_checkpoint = 0;
    /* Segments rolled meanwhile are left for the next pass, or a busy log would never start. */
    struct dirt d = {0};
    struct log *log = env_timer_armed(&dir->cleaner_timer) ? select_log(dir, true, &d) : NULL;
    if (log != NULL) {
        clean_begin(log, &d);
    }
}

void cleaner_init(struct log_dir *dir)
{
    dir->cleaner = log_cleaner_default();
    list_init(&dir->parked);
    env_post_init(&dir->parked_post, unpark);
}

void cleaner_start(struct log_dir *dir)
{
    dir->cleaner_timer.fire = cleaner_due;
    dir->clean_step_timer.fire = step_due;
    if (dir->cleaner.enabled) {
        env_timer_after(dir->env, &dir->cleaner_timer, pause_ms(dir));
    } else {
        env_timer_cancel(dir->env, &dir->cleaner_timer);
    }
}

void cleaner_stop(struct log_dir *dir)
{
    env_timer_cancel(dir->env, &dir->cleaner_timer);
    env_timer_cancel(dir->env, &dir->clean_step_timer);
    if (dir->cleaning != NULL) {
        clean_cancel(dir->cleaning);
    }
}
