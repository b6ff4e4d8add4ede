/* Group commit: one round syncs all logs that have unsynced writes. Each log directory has one
 * group per kind of worker thread, so the metadata log never waits for data partitions.
 *
 * Happy path: each log's end offset is recorded before the round starts. Concurrent jobs sync the
 * dirty files and any directories with new files, or one calls syncfs if that replaces at least
 * SYNCFS_MIN_FILES syncs. The recorded offsets then become the durable end offsets, and the
 * commit points (format/commit_point.h).
 *
 * Under light load the same job first writes the queued batches (group_write.c), so an append
 * needs one job and one completion.
 *
 * Small commits have a group of their own, whose job writes to the journal instead of syncing the
 * files (journal/journal.h). Those that the journal cannot take have another, so that they do not
 * wait for large commits either.
 *
 * Failure modes: a failed sync cannot be retried safely, so the directory goes offline. If a log is
 * truncated during the job, its recorded offset is discarded and its files are marked dirty
 * again. */
#include "broker/log/files/dir_commits.h"
#include "broker/log/write/group_write.h"
#include "broker/log/log_internal.h"

enum {
    /* With more unwritten bytes in a directory, writing them takes about as long as a sync. They
     * then get their own round, which overlaps with the sync of earlier writes. */
    COMBINED_WRITE_MAX_BYTES = 256 << 10,
    SEPARATE_SYNCS_MAX = 4 * SYNC_ROUND_MAX_PARTS,
    UNSYNCED_ACTIVITY_MS = 1000
};

static void check_commit(const struct log *log)
{
    ASSERT(log->durable <= log->written);
    ASSERT(log->activity->commit.sync.state != SYNC_QUEUED || !log->failed);
}

static enum err sync_files(const struct sync_part *part, struct env_fs *fs, struct err_text *text)
{
    const struct sync_round *round = part->round;
    if (round->lock != NULL) {
        return sync_all(fs, round->lock, text);
    }
    FOR_EACH(item, part->items, part->item_count) {
        for (size_t i = item->first_file; i < item->end_file; i++) {
            RETURN_IF_ERROR(segment_sync(fs, round->files[i], text));
        }
        if (item->path != NULL) {
            RETURN_IF_ERROR(env_fs_sync_dir(fs, item->path, text));
        }
    }
    return ERR_NONE;
}

/* The points are synced before the records are acknowledged. Suppose that offsets 2 and 3 were
 * acknowledged while the point on disk was still 2. After a power loss, damage at offset 2 would
 * look like a torn write, so recovery would truncate both records and reuse their offsets. See
 * tests/scenarios/log/damage-is-not-a-torn-write.txt. */
static enum err write_commit_points(struct sync_round *round, struct env_fs *fs,
                                    struct err_text *text)
{
    struct env_file *file = round->task.dir->commits.file;
    enum err e = ERR_NONE;
    bool needs_sync = false;
    for (size_t i = 0; e == ERR_NONE && i < round->item_count; i++) {
        struct sync_item *item = &round->items[i];
        if (item->write.segment != NULL && !item->write.succeeded) {
            item->point = item->point_before_write;
        }
        if (item->point.tag != 0) {
            e = commit_point_write(&item->point, fs, file, text);
            needs_sync = true;
        }
    }
    if (e == ERR_NONE && needs_sync) {
        int64_t start_us = env_stopwatch_us(round->task.dir->env);
        e = env_fs_sync_data(fs, file, text);
        round->measured.latency_us = env_stopwatch_us(round->task.dir->env) - start_us;
    }
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

static enum err write_and_sync(const struct sync_part *part, struct env_fs *fs,
                               struct err_text *text)
{
    RETURN_IF_ERROR(segment_writes_run(part, fs, text));
    FOR_EACH_MUTABLE(item, part->items, part->item_count) {
        if (item->journal_tag != 0) {
            RETURN_IF_ERROR(journal_create_tag(fs, item->path, &item->journal_tag, text));
        }
    }
    return sync_files(part, fs, text);
}

/* Syncs a few files one by one, instead of calling syncfs, while the directory has other unsynced
 * data. A syncfs would also write the segments of the journal's logs and of large commits, and this
 * round's producers would wait for all of that. */
static void choose_sync_method(struct sync_round *round)
{
    const struct log_dir *dir = round->group->dir;
    bool has_other_writes =
        (size_t)dir->journal.log_count > 2 * round->item_count ||
        (round->group == &dir->small_committer &&
         (dir->committers[ENV_WORKER_COMMIT].running || dir->committers[ENV_WORKER_BULK].running));
    if (has_other_writes && round->file_count + round->path_count <= SEPARATE_SYNCS_MAX) {
        RELEASE_AND_NULL(env_file_unref, round->lock);
    }
}

/* Without syncfs, each log can be synced on its own thread. Unlike a write round (group_write.c),
 * this round is split even if the free space is in doubt, because its writes are small. */
static size_t count_parts(const struct sync_round *round)
{
    return round->lock != NULL ? 1 : round->item_count;
}

/* Writes the queued batches, and then one commit to the journal. If either write finds the disk
 * full, the round syncs the segments instead, as a round without the journal does. */
static enum err run_journal_round(struct sync_round *round, struct env_fs *fs,
                                  struct err_text *text)
{
    struct sync_part whole = sync_round_as_part(round);
    enum err e = segment_writes_run(&whole, fs, text);
    if (e == ERR_NONE && round->commit.file != NULL && segment_writes_succeeded(&whole)) {
        e = journal_commit_write(round, fs, text);
    }
    if (e != ERR_NONE || round->commit.result == JOURNAL_WRITTEN) {
        return e;
    }
    RETURN_IF_ERROR(sync_files(&whole, fs, text));
    return write_commit_points(round, fs, text);
}

/* Returns true if a group commit may write the log's queued batches. They then become readable only
 * after the sync, so no producer or follower may be waiting for the write alone. The file must be
 * open, because the files to sync are listed before the job starts. */
static bool can_combine_write(const struct log *log)
{
    return log->config->flush_messages == 1 && !log->has_followers &&
           arbiter_admits(log, ACCESS_STATE, NULL) &&
           log->activity->writer.sync.state == SYNC_IDLE &&
           write_queue_first(log)->segment->file != NULL &&
           log->dir->appends.unwritten_bytes <= COMBINED_WRITE_MAX_BYTES &&
           list_empty(&log->dir->files.waiting_logs);
}

static bool has_batches_to_write(const struct log *log)
{
    return write_queue_is_ready(log) && list_empty(&log->activity->writer.file_wait_node);
}

/* Returns the size of the batches that a group commit would write for the log. */
static int64_t combined_write_bytes(const struct log *log)
{
    if (!has_batches_to_write(log) || !can_combine_write(log)) {
        return 0;
    }
    const struct pending_batch *first = write_queue_first(log);
    return first->segment->size - first->position;
}

/* Returns the group for a commit that syncs the log's segments. */
static struct sync_group *segment_committer_of(const struct log *log)
{
    struct log_dir *dir = log->dir;
    bool is_small = log->commit_worker == ENV_WORKER_COMMIT &&
                    log->activity->commit.pending_bytes + combined_write_bytes(log) <=
                        journal_policy_max_bytes(&dir->journal.policy, env_now_ms(log->env));
    return is_small ? &dir->small_committer : &dir->committers[log->commit_worker];
}

static void join_write_round(struct log *log)
{
    sync_group_join(&log->dir->writers[log->commit_worker], &log_activate(log)->writer.sync);
}

/* Adds the log's unsynced segment files to the round. If one of them is newly created, the
 * partition directory is synced too. */
static void add_log(struct log *log, struct sync_item *item)
{
    struct sync_round *round = item->round;
    if (has_batches_to_write(log)) {
        if (can_combine_write(log) && segment_write_prepare(log, item)) {
            item->write.segment->dirty = true;
        } else {
            join_write_round(log);
        }
    }
    item->end_offset = log->written;
    item->commit_bytes = log->activity->commit.pending_bytes + item->write.bytes;
    item->first_file = round->file_count;
    log_activate(log)->commit.pending_bytes = 0;
    log_activate(log)->commit.end_offset = log->written;
    log_activate(log)->commit.unsynced_since_ms = -1;
    for (size_t i = log_first_unflushed(log); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->dirty && segment->file != NULL) {
            *MEM_PUSH(round->files, round->file_count, round->file_capacity) =
                env_file_ref(segment->file);
            segment->dirty = false;
            if (segment->name_dirty) {
                segment->name_dirty = false;
                if (item->path == NULL) {
                    item->path = mem_strdup(log->path);
                }
            }
        }
        ASSERT(!segment->dirty);
    }
    item->end_file = round->file_count;
    ASSERT(item->write.segment == NULL || !item->write.segment->dirty);
}

/* If the item's write finds the disk full, the round still commits what was written earlier. */
static void prepare_points(struct log *log, struct sync_item *item)
{
    uint32_t tag = item->journal_tag != 0 ? item->journal_tag : log->journal_tag;
    bool writes = item->write.segment != NULL;
    enum commit_cell cell = log->is_next_commit_odd ? CELL_OF_ODD_COMMIT : CELL_OF_EVEN_COMMIT;
    item->point =
        dir_commits_prepare(log, cell, tag, writes ? item->write.end_offset : item->end_offset);
    if (writes && item->end_offset > log->durable) {
        item->point_before_write = dir_commits_prepare(log, cell, tag, item->end_offset);
    }
}

/* Adds the log to the round, or returns false after moving it to another group. A log that joined
 * the group for small commits may have received so many bytes since that it would delay them. */
static bool prepare_item(struct log *log, struct sync_item *item)
{
    struct sync_group *group = item->round->group;
    if (group == &log->dir->small_committer && segment_committer_of(log) != group) {
        sync_group_join(segment_committer_of(log), item->member);
        return false;
    }
    add_log(log, item);
    journal_prepare_log(log, item);
    prepare_points(log, item);
    return true;
}

/* A log that does not fit into this round of the journal waits for the next one, which ends sooner
 * than a sync of its segments would. */
static bool journal_has_room(const struct sync_round *round, const struct log *log)
{
    return journal_round_has_room(round, log, combined_write_bytes(log));
}

static bool prepare_journal_item(struct log *log, struct sync_item *item)
{
    int64_t bytes = combined_write_bytes(log);
    if (!journal_accepts(log, bytes) || !journal_round_has_room(item->round, log, bytes)) {
        sync_group_join(segment_committer_of(log), item->member);
        return false;
    }
    add_log(log, item);
    journal_add_item(log, item);
    prepare_points(log, item);
    return true;
}

static void mark_dirty_again(struct log *log)
{
    for (size_t i = log_first_unflushed(log); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->end_offset > log->durable && segment->exists) {
            segment->dirty = segment->file != NULL;
            segment->name_dirty = segment->file != NULL;
        }
    }
}

static void finish_item(struct log *log, struct sync_item *item, enum err error)
{
    (void)error; /* A failed sync has already taken the log offline (log->failed). */
    log_schedule_close_step(log);
    if (item->write.segment != NULL && segment_write_finish(log, item, true)) {
        item->end_offset = item->write.end_offset;
    }
    if (log->failed) {
        return;
    }
    if (item->journal_tag != 0) {
        ASSERT(log->journal_tag == 0);
        log->journal_tag = item->journal_tag;
    }
    if (item->point.is_written) {
        log->is_next_commit_odd = !log->is_next_commit_odd;
    }
    if (item->round->group->ops == &group_commit_ops &&
        (!item->point.is_written || log->journal_tag == 0)) {
        log_write_deferred_files(log);
    }
    if (log_is_truncating(log)) {
        write_queue_schedule(log); /* The truncation may be waiting for the tag. */
    }
    if (item->generation != log->generation) {
        mark_dirty_again(log);
    } else if (item->end_offset > log->durable) {
        ASSERT(item->end_offset <= log->written);
        log->durable = item->end_offset;
        if (item->round->group->ops == &group_commit_ops) {
            log_active_segment(log)->synced_end_offset = item->end_offset;
        }
        file_cache_on_sync(log);
        log_notify_owner(log, LOG_EVENT_DURABLE);
    }
    group_commit_schedule(log);
}

static struct sync_group *committer_of(const struct log *log)
{
    bool is_journaled = journal_accepts(log, combined_write_bytes(log));
    return is_journaled ? &log->dir->committers[ENV_WORKER_JOURNAL] : segment_committer_of(log);
}

static void join_round(struct log *log)
{
    env_timer_cancel(log->env, &log_activate(log)->commit.flush_timer);
    sync_group_join(committer_of(log), &log_activate(log)->commit.sync);
}

void group_commit_schedule_write(struct log *log)
{
    struct log_dir *dir = log->dir;
    if (log->config->flush_messages > 1) {
        dir->appends.last_unsynced_ms = env_now_ms(log->env);
    }
    if (can_combine_write(log) && log->activity->commit.sync.state != SYNC_RUNNING &&
        !committer_of(log)->running) {
        join_round(log);
    } else {
        join_write_round(log);
    }
}

void log_set_has_followers(struct log *log, bool has_followers)
{
    log->has_followers = has_followers;
}

void log_set_separate_commit(struct log *log, bool separate)
{
    bool queued = log->activity->commit.sync.state == SYNC_QUEUED;
    ASSERT(log->commit_worker != ENV_WORKER_META);
    sync_group_leave(&log_activate(log)->commit.sync);
    log->commit_worker = separate ? ENV_WORKER_BULK : ENV_WORKER_COMMIT;
    if (queued) {
        join_round(log);
    }
}

static void flush_due(struct env_timer *timer)
{
    struct log *log = CONTAINER_OF(timer, struct log_activity, commit.flush_timer)->log;
    if (log->state == LOG_OPEN && !log->failed &&
        log->activity->commit.sync.state != SYNC_RUNNING && log->written > log->durable) {
        join_round(log);
    }
}

/* Arms the flush.ms timer. The interval counts from the oldest write that has not been fsynced. */
static void arm_flush_timer(struct log *log)
{
    int64_t since = log->activity->commit.unsynced_since_ms;
    if (log->config->flush_ms == INT64_MAX) {
        env_timer_cancel(log->env, &log_activate(log)->commit.flush_timer);
        return;
    }
    log_activate(log)->commit.flush_timer.fire = flush_due;
    env_timer_set(log->env, &log_activate(log)->commit.flush_timer,
                  env_deadline_ms(since, log->config->flush_ms));
}

/* Returns true if the log may take part in the next batched fsync (group commit). A log that is
 * truncating or closing normally does its own fsync. It takes part only while it has queued writes,
 * which may be waiting for a synced file to be closed. */
static bool may_be_synced(const struct log *log)
{
    bool steady = arbiter_admits(log, ACCESS_STATE, NULL);
    bool writable = log->state == LOG_OPEN || log->state == LOG_CLOSING;
    return !log->failed && arbiter_admits(log, ACCESS_APPEND, NULL) &&
           (steady || (writable && !list_empty(&log->activity->writer.batches)));
}

void group_commit_schedule(struct log *log)
{
    check_commit(log);
    if (log->written <= log->durable) {
        log_activate(log)->commit.pending_bytes = 0;
        log_activate(log)->commit.unsynced_since_ms = -1;
        env_timer_cancel(log->env, &log_activate(log)->commit.flush_timer);
        return;
    }
    if (!may_be_synced(log)) {
        return;
    }
    if (log->activity->commit.unsynced_since_ms < 0 &&
        (log->activity->commit.sync.state != SYNC_RUNNING ||
         log->written > log->activity->commit.end_offset)) {
        log_activate(log)->commit.unsynced_since_ms = env_now_ms(log->env);
    }
    if (log->activity->commit.sync.state == SYNC_RUNNING) {
        return;
    }
    if (log->written - log->durable >= log->config->flush_messages ||
        !list_empty(&log->dir->files.waiting_logs)) {
        join_round(log);
    } else {
        arm_flush_timer(log);
    }
}

void group_commit_renew_point(struct log *log)
{
    if (may_be_synced(log) && log->activity->commit.sync.state == SYNC_IDLE &&
        log->written > log->local_start) {
        sync_group_join(segment_committer_of(log), &log_activate(log)->commit.sync);
    }
}

void group_commit_cancel(struct log *log)
{
    sync_group_leave(&log_activate(log)->commit.sync);
    journal_drop_batches(log);
    log_activate(log)->commit.unsynced_since_ms = -1;
    env_timer_cancel(log->env, &log_activate(log)->commit.flush_timer);
}

/* The event loop may pause to wait for a short job (env_job_submit_short). That would delay the
 * logs with flush.messages above 1, whose producers wait for no sync, so a commit counts as short
 * only if no such log was written in the last second. */
static bool is_short(const struct log_dir *dir)
{
    return env_now_ms(dir->env) - dir->appends.last_unsynced_ms >= UNSYNCED_ACTIVITY_MS;
}

static void record_round(struct sync_round *round)
{
    struct log_dir *dir = round->group->dir;
    int64_t duration_us = dir->env->callback_start_us - round->group->started_us;
    histogram_record(&dir->sync_durations, duration_us);
    /* The commits that a full journal turns away are part of its cost. */
    bool is_overflow = round->group == &dir->small_committer && dir->journal.checkpoint_running;
    struct commit_totals totals = {.latency_us = round->measured.latency_us};
    FOR_EACH(item, round->items, round->item_count) {
        if (item->commit_bytes > JOURNAL_TINY_BYTES) {
            totals.rounds = 1;
            totals.commits++;
            totals.bytes += item->commit_bytes;
            totals.journal_us = is_overflow ? duration_us : round->measured.journal_us;
        }
    }
    dir->journal.policy = journal_policy_next(dir->journal.policy, totals, env_now_ms(dir->env));
}

static void finish_round(struct sync_round *round)
{
    record_round(round);
    dir_commits_ensure_file(round->group->dir);
}

static void finish_journal_round(struct sync_round *round)
{
    record_round(round);
    journal_round_finish(round);
}

const struct sync_group_ops group_commit_ops = {.error_prefix = "group commit",
                                                .max_items = SIZE_MAX,
                                                .is_short = is_short,
                                                .prepare = prepare_item,
                                                .on_start = choose_sync_method,
                                                .count_parts = count_parts,
                                                .run_part = write_and_sync,
                                                .run = write_commit_points,
                                                .on_finish = finish_round,
                                                .finish = finish_item};

const struct sync_group_ops journal_commit_ops = {.error_prefix = "journal commit",
                                                  .max_items = SIZE_MAX,
                                                  .is_short = is_short,
                                                  .has_room = journal_has_room,
                                                  .prepare = prepare_journal_item,
                                                  .on_start = journal_round_start,
                                                  .run = run_journal_round,
                                                  .on_finish = finish_journal_round,
                                                  .finish = finish_item};
