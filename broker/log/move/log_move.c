/* Drives the move of an open log to another log directory.
 *
 * Happy path: create the future directory -> copy the segments, with compaction suspended -> pause
 * the log's disk work and copy the rest -> checkpoint its offsets in the destination -> rename both
 * directories -> continue in the destination. The log writes nothing between the last copy and the
 * second rename, so after a crash every directory with the partition's name has all its records.
 *
 * Failure modes: segments that are truncated or deleted meanwhile are removed from the copy. The
 * copy waits for the repair of a damaged batch. If the destination fails or runs out of space, or
 * no replica has that batch, the copy is deleted and the log stays in the source. A log directory
 * in which a rename has an unknown outcome goes offline.
 *
 * Known limit: if the broker crashes at the end of a move, damage of more than one bit looks
 * like a torn write in the records above the high watermark. */
#include "broker/log/move/log_move.h"

#include "broker/log/dir/dir_account.h"
#include "broker/log/log_internal.h"
#include "broker/log/move/move_files.h"
#include "broker/log/set_aside/move_remnants.h"
#include "broker/log/state/volume.h"

enum { PAUSED_POLL_MS = 1, CREATION_POLL_MS = 100 };

enum move_phase {
    MOVE_CREATING,
    MOVE_COPYING,
    MOVE_DRAINING,      /* the log is paused, and the last batches are being copied */
    MOVE_CHECKPOINTING, /* the copy is complete; the destination's offset checkpoints are not */
};

struct log_move {
    struct log_claim claim;
    struct log_claim copy_claim;   /* granted once the move has its turn */
    struct log_claim switch_claim; /* granted from MOVE_DRAINING on */
    struct env_post wake;
    struct log *log;
    struct log_dir *destination;
    const struct log_move_events *events;
    void *ctx;
    enum move_phase phase;
    bool busy; /* a disk job is running */
    bool cancelled;
    bool caught_up;               /* the last job copied up to what was then the end of the log */
    size_t copy_index;            /* the element of files.copies that the running job works on */
    uint32_t set_aside_additions; /* that of the log, when those files were last copied */
    bool lacks_set_aside;
    struct disk_claim space;
    int64_t counted_bytes; /* its part of the destination's future_bytes */
    struct move_files files;
    struct dir_entry *entry; /* the partition's reserved entry in the destination, or NULL */
    uint64_t checkpoint;     /* the destination's checkpoint write that includes `entry` */
    struct env_queue *queue;
    struct env_timer timer;
};

struct move_task {
    struct task task;
    struct log_move *move;
    move_job *run;
    void (*succeeded)(struct log_move *move);
};

void log_move_free(struct log_move *move)
{
    struct move_files *files = &move->files;
    struct env *env = move->destination->env;
    dir_account_release(&move->space);
    move->destination->account.future_bytes -= move->counted_bytes;
    arbiter_release(move->log, &move->switch_claim);
    arbiter_release(move->log, &move->copy_claim);
    arbiter_release(move->log, &move->claim);
    env_timer_cancel(env, &move->timer);
    env_post_cancel(env, &move->wake);
    env_queue_close(env, move->queue);
    mem_free(files->source);
    mem_free(files->retired);
    mem_free(files->staging);
    mem_free(files->future);
    mem_free(files->target);
    mem_free(files->copies);
    bytes_free(&files->epochs);
    mem_free(move);
}

/* Undoes what pause_log() has cancelled. */
static void resume_syncs(struct log *log)
{
    group_commit_schedule(log);
    epoch_checkpoint_schedule(log);
    log_checkpoint_start_offset(log);
}

static void end_move(struct log_move *move, enum err error, const struct err_text *text)
{
    struct log *log = move->log;
    const struct log_move_events *events = move->events;
    void *ctx = move->ctx;
    log_move_free(move);
    events->ended(ctx, error, text);
    resume_syncs(log);
}

static void abandon(struct log_move *move, enum err error, const struct err_text *text)
{
    struct log_dir *destination = move->destination;
    if (move->files.target_exists) {
        move->entry->moving_in = false; /* The next start chooses between the two directories. */
        end_move(move, error, text);
        return;
    }
    if (move->entry != NULL) {
        dir_entry_drop(destination, move->entry);
        dir_purge_offset_checkpoints(destination);
    }
    if (move->phase == MOVE_CREATING) {
        dir_remove_later(destination, move->files.staging, 0);
    }
    /* If the source has failed, the copy may be all that is left of the records. */
    if (move->log->dir->failed && !move->cancelled) {
        (void)remnants_add(&destination->remnants, strrchr(move->files.future, '/') + 1,
                           &move->files.topic_id);
    } else if (move->cancelled || move->log->state != LOG_CLOSING) {
        remnant_remove(destination, move->files.future, false);
    }
    end_move(move, error, text);
}

/* Returns the reason why the move cannot go on, or ERR_NONE. */
static enum err check_interrupted(const struct log_move *move, struct err_text *text)
{
    const struct log_dir *destination = move->destination;
    if (move->cancelled || move->log->state != LOG_OPEN) {
        return ERR_FAIL(text, ERR_CANCELLED, "the move was cancelled");
    }
    if (move->log->failed) {
        return ERR_FAIL(text, ERR_IO, "the replica is offline");
    }
    if (destination->failed || log_dir_full(destination)) {
        err_set(text, "%s is %s", destination->path, destination->failed ? "offline" : "full");
        return destination->failed ? ERR_IO : ERR_NO_SPACE;
    }
    /* A move does not wait for space, because it suspends compaction and some repairs. */
    if (move->space.is_waiting && move->phase == MOVE_COPYING) {
        return ERR_FAIL(text, ERR_NO_SPACE,
                        "%s lacks space for %lld more bytes; free some, and request the move again",
                        destination->path, (long long)move->space.bytes);
    }
    return ERR_NONE;
}

/* Returns true if truncation or retention explains why a segment could not be read. */
static bool source_has_changed(const struct log_move *move, enum err error)
{
    return move->phase == MOVE_COPYING && (error == ERR_NOT_FOUND || error == ERR_CORRUPT) &&
           (move->claim.changed_from != INT64_MAX ||
            (error == ERR_NOT_FOUND && move->files.segment_end_offset <= move->log->local_start));
}

static void resume_copying(struct log_move *move)
{
    move->phase = MOVE_COPYING;
    arbiter_release(move->log, &move->switch_claim);
    move->caught_up = false;
    resume_syncs(move->log);
}

/* Returns true if the segment that could not be copied is damaged or missing, and may yet be
 * repaired. */
static bool await_repair(struct log_move *move, const struct move_task *t)
{
    struct log *log = move->log;
    const struct future_segment *copy = &move->files.segment;
    bool is_missing = t->task.error == ERR_NOT_FOUND && t->run == move_copy_segment &&
                      move->files.segment_bytes > 0;
    if (t->task.error != ERR_CORRUPT && !is_missing) {
        return false;
    }
    const struct log_damage *range =
        log_damage_from(log, is_missing ? copy->base_offset : copy->end_offset);
    bool listed = range != NULL && range->segment_base_offset == copy->base_offset;
    if (log->owner.events->damaged == NULL ||
        (listed ? range->state == LOG_DAMAGE_NO_COPY : log_damage_count(log) >= LOG_DAMAGE_MAX)) {
        return false;
    }
    if (!listed) {
        log_check_segment(log, copy->base_offset);
    }
    resume_copying(move);
    return true;
}

static void job_run(struct task *task, struct env_fs *fs)
{
    struct move_task *t = CONTAINER_OF(task, struct move_task, task);
    task->error = t->run(&t->move->files, fs, &task->text);
}

static void job_finished(struct task *task)
{
    struct move_task *t = CONTAINER_OF(task, struct move_task, task);
    struct log_move *move = t->move;
    bool source_failed = move->files.source_failed;
    move->busy = false;
    env_post(task->dir->env, &move->wake);
    if (task->error == ERR_NONE) {
        t->succeeded(move);
    } else if (!source_failed ||
               !(source_has_changed(move, task->error) || await_repair(move, t))) {
        /* As for a fetch, an error in reading the source does not take it offline. */
        if (move->files.target_exists || (task->error == ERR_IO && !source_failed)) {
            dir_fail(source_failed ? move->log->dir : move->destination, ERR_IO, &task->text);
        }
        abandon(move, task->error, &task->text);
    }
}

static void submit(struct log_move *move, move_job *run, void (*succeeded)(struct log_move *move))
{
    static const struct task_ops task_ops = {job_run, job_finished, NULL};
    struct move_task *task = task_new(sizeof *task, move->destination, NULL, &task_ops);
    task->move = move;
    task->run = run;
    task->succeeded = succeeded;
    move->busy = true;
    move->files.source_failed = false;
    move->files.epochs.size = 0;
    epochs_format(&move->log->epochs, &move->files.epochs);
    /* The directory's own queue creates the future directory only after an earlier one is gone. */
    task_submit(&task->task,
                move->phase == MOVE_CREATING ? move->destination->bulk_queue : move->queue);
}

/* Updates the destination's account, and claims the space for the rest of the log. */
static void claim_space(struct log_move *move)
{
    struct log_dir *dir = move->destination;
    int64_t added_bytes = log_move_copied_bytes(move) - move->counted_bytes;
    move->counted_bytes += added_bytes;
    dir->account.future_bytes += added_bytes;
    volume_charge(dir, added_bytes);
    (void)dir_account_claim(&move->space, dir, DISK_WORK_MOVE, 0,
                            move->log->bytes - move->counted_bytes);
}

/* Unlike an append, a copy cannot repeat a failed write, so it reclaims the space beforehand. Each
 * log directory can have one step of a move in flight. */
static bool awaits_reclaim(const struct log_move *move)
{
    struct log_dir *dir = move->destination;
    struct disk_account account = dir_account_of(dir);
    int64_t bytes = MIN(account.promised_bytes,
                        (int64_t)LOG_MOVE_STEP_MAX_BYTES * dir->set_aside.reviewer.dir_count);
    if (account.reclaimable_bytes == 0 ||
        account.free_bytes >= bytes + 2 * account.reserved_bytes) {
        return false;
    }
    set_aside_reclaim(dir, bytes);
    disk_space_refresh(dir);
    return true;
}

static void on_created(struct log_move *move)
{
    claim_space(move);
    move->phase = MOVE_COPYING;
    move->events->copied(move->ctx, 0);
}

static void on_segment_removed(struct log_move *move)
{
    struct move_files *files = &move->files;
    struct future_segment *removed = &files->copies[move->copy_index];
    files->copy_count--;
    memmove(removed, removed + 1, (files->copy_count - move->copy_index) * sizeof *removed);
    move->events->copied(move->ctx, 0);
}

static void on_segment_copied(struct log_move *move)
{
    struct move_files *files = &move->files;
    if (move->copy_index == files->copy_count) {
        *MEM_PUSH(files->copies, files->copy_count, files->copy_capacity) =
            (struct future_segment){0};
    }
    int64_t bytes = files->segment.bytes - files->copies[move->copy_index].bytes;
    files->copies[move->copy_index] = files->segment;
    move->caught_up = !files->segment_flushed && files->segment.bytes == files->segment_bytes;
    claim_space(move);
    move->events->copied(move->ctx, bytes);
}

static void on_set_aside_copied(struct log_move *move)
{
    move->lacks_set_aside = move->files.max_bytes > 0;
    move->events->copied(move->ctx, move->files.max_bytes);
}

/* Returns the index of a copied segment that truncation or retention has invalidated, or
 * copy_count if there is none. Only the first or last one is returned, to avoid holes. */
static size_t find_stale_segment(struct log_move *move)
{
    const struct log *log = move->log;
    const struct move_files *files = &move->files;
    size_t count = files->copy_count;
    if (count > 0 && files->copies[count - 1].base_offset >= move->claim.changed_from) {
        return count - 1;
    }
    move->claim.changed_from = INT64_MAX;
    return count > 0 && files->copies[0].base_offset < log->segments[0]->base_offset ? 0 : count;
}

/* Starts the next job that makes the copy match the log's files. Returns false if it matches. */
static bool submit_copy(struct log_move *move, int64_t max_bytes)
{
    const struct log *log = move->log;
    struct move_files *files = &move->files;
    if (move->lacks_set_aside || move->set_aside_additions != log->discarded.additions) {
        move->set_aside_additions = log->discarded.additions;
        files->max_bytes = max_bytes > 0 ? max_bytes : 1;
        submit(move, move_copy_set_aside, on_set_aside_copied);
        return true;
    }
    move->copy_index = find_stale_segment(move);
    if (move->copy_index < files->copy_count) {
        files->segment = files->copies[move->copy_index];
        submit(move, move_remove_segment, on_segment_removed);
        return true;
    }
    for (size_t i = 0; i < log->segment_count && log->segments[i]->exists; i++) {
        const struct segment *segment = log->segments[i];
        struct future_segment copy = {segment->base_offset, segment->base_offset, 0, false};
        copy = i < files->copy_count ? files->copies[i] : copy;
        ASSERT(copy.base_offset == segment->base_offset && copy.bytes <= segment->written);
        if (i == files->copy_count || copy.bytes < segment->written ||
            (segment->flushed && !copy.complete)) {
            move->copy_index = i;
            files->segment = copy;
            files->segment_bytes = segment->written;
            files->segment_end_offset = segment->end_offset;
            files->log_start_offset = log->local_start;
            files->log_end_offset = log->written;
            files->read_errors_are_damage = log->owner.events->damaged != NULL;
            files->segment_flushed = segment->flushed;
            files->max_bytes = max_bytes;
            submit(move, move_copy_segment, on_segment_copied);
            return true;
        }
    }
    return false;
}

static int64_t size_of_batches(const struct list *batches)
{
    int64_t bytes = 0;
    LIST_FOREACH(node, batches) {
        bytes += (int64_t)CONTAINER_OF(node, struct pending_batch, node)->batch.size;
    }
    return bytes;
}

/* Makes the paused log use the destination's files, file cache and offset checkpoints. */
static void switch_directory(struct log_move *move)
{
    struct log *log = move->log;
    struct log_dir *source = log->dir;
    int64_t unwritten_bytes = size_of_batches(&log->activity->writer.batches) +
                              size_of_batches(&log->truncation->deferred);
    source->appends.unwritten_bytes -= unwritten_bytes;
    move->destination->appends.unwritten_bytes += unwritten_bytes;
    log_close_queues(log);
    list_remove(&log_activate(log)->writer.file_wait_node);
    for (size_t i = 0; i < log->segment_count; i++) {
        file_cache_evict(log->segments[i]);
        log->segments[i]->dirty = false;
        log->segments[i]->name_dirty = false;
        log->segments[i]->checkpoints = (struct segment_checkpoint_progress){0};
    }
    move->entry->first_dirty_offset = log->entry->first_dirty_offset;
    move->entry->moving_in = false;
    move->entry->log = log;
    discarded_forget(log, NULL);
    dir_entry_drop(source, log->entry);
    dir_purge_offset_checkpoints(source);
    log_change_dir(log, move->destination, move->entry);
    /* A pending truncation or deletion now has to wait for the destination's checkpoints. */
    log_edit_truncation(log)->checkpoint =
        log_is_truncating(log) ? dir_request_offset_checkpoint(log->dir, CHECKPOINT_ALL) : 0;
    if (log->activity->retention.checkpoint != 0) {
        struct log_activity *activity = log_activate(log);
        activity->retention.checkpoint = dir_request_offset_checkpoint(log->dir, CHECKPOINT_START);
    }
    discarded_list(log);
    log->journal_tag = 0;
    log->epoch_file.is_new = false;
    log->epoch_file.dirty = true;
    log->epoch_file.end_offset = 0;
    log->durable = log->written;
    log_notify_owner(log, LOG_EVENT_DURABLE);
}

static void on_renamed(struct log_move *move)
{
    struct log *log = move->log;
    struct log_dir *destination = move->destination;
    if (log->failed) {
        abandon(move, ERR_IO, log_error_text(log));
        return;
    }
    bool added = remnants_add(&log->dir->remnants, strrchr(move->files.retired, '/') + 1,
                              &move->files.topic_id);
    ASSERT(added);
    switch_directory(move);
    if (destination->failed) {
        log_fail(log, destination->error, &destination->text);
    }
    end_move(move, ERR_NONE, log_error_text(log));
    group_commit_renew_point(log);
}

/* Recovery needs the log start offset, and must know which offset gaps come from compaction, so the
 * destination checkpoints the partition before the rename. */
static void on_copy_complete(struct log_move *move)
{
    dir_entry_mark_stored(move->destination, move->entry);
    move->checkpoint = dir_request_offset_checkpoint(move->destination, CHECKPOINT_ALL);
}

static void complete_copy(struct log_move *move)
{
    struct dir_entry *current = move->log->entry;
    struct dir_entry *entry =
        dir_find_or_add_entry(move->destination, current->topic, current->partition);
    if (entry->on_disk || entry->log != NULL || entry->moving_in) {
        struct err_text text;
        err_set(&text, "%s already exists", move->files.target);
        abandon(move, ERR_EXISTS, &text);
        return;
    }
    dir_entry_refresh(current);
    dir_entry_reset(entry);
    entry->moving_in = true;
    entry->topic_id = move->files.topic_id;
    entry->recovery_point = current->recovery_point;
    entry->high_watermark = current->high_watermark;
    entry->start = current->start;
    entry->first_dirty_offset = current->first_dirty_offset;
    move->entry = entry;
    move->phase = MOVE_CHECKPOINTING;
    submit(move, move_copy_remaining_files, on_copy_complete);
}

static void pause_log(struct log_move *move)
{
    move->phase = MOVE_DRAINING;
    arbiter_claim(move->log, &move->switch_claim, ACCESS_SWITCH, NULL);
    group_commit_cancel(move->log);
    sync_group_leave(&log_activate(move->log)->writer.sync);
    sync_group_leave(&log_activate(move->log)->epoch_write);
    env_post(move->destination->env, &move->wake);
}

static void drain(struct log_move *move)
{
    struct log *log = move->log;
    if (!arbiter_admits(log, ACCESS_COPY, NULL)) {
        resume_copying(move);
    } else if (!arbiter_request(log, ACCESS_SWITCH, NULL)) {
        env_timer_after(log->dir->env, &move->timer, PAUSED_POLL_MS);
    } else if (!submit_copy(move, LOG_MOVE_STEP_MAX_BYTES)) {
        complete_copy(move);
    }
}

static void advance(struct env_post *post)
{
    struct log_move *move = CONTAINER_OF(post, struct log_move, wake);
    struct env *env = move->destination->env;
    struct err_text text;
    if (move->busy) {
        return;
    }
    enum err error = check_interrupted(move, &text);
    if (error != ERR_NONE) {
        abandon(move, error, &text);
        return;
    }
    switch (move->phase) {
    case MOVE_CREATING:
        /* A future directory without a source would look like a lost log at the next start. */
        if (partition_ensure_created(move->log)) {
            submit(move, move_create_future, on_created);
        } else {
            env_timer_after(env, &move->timer, CREATION_POLL_MS);
        }
        break;
    case MOVE_COPYING:
        if (move->caught_up &&
            log_bytes(move->log) - log_move_copied_bytes(move) <= LOG_MOVE_STEP_MAX_BYTES) {
            pause_log(move);
        }
        break;
    case MOVE_DRAINING:
        drain(move);
        break;
    case MOVE_CHECKPOINTING:
        if (move->destination->checkpoints.completed >= move->checkpoint) {
            submit(move, move_rename_directories, on_renamed);
        } else {
            env_timer_after(env, &move->timer, PAUSED_POLL_MS);
        }
        break;
    }
}

static void on_cancel(struct log *log, struct log_claim *claim)
{
    env_post(log->env, &CONTAINER_OF(claim, struct log_move, claim)->wake);
}

static void on_timer(struct env_timer *timer)
{
    advance(&CONTAINER_OF(timer, struct log_move, timer)->wake);
}

bool log_move_continue(struct log_move *move, int64_t max_bytes)
{
    struct log *log = move->log;
    struct err_text text;
    if (move->busy || move->phase != MOVE_COPYING) {
        return move->phase != MOVE_CREATING;
    }
    claim_space(move);
    if (check_interrupted(move, &text) != ERR_NONE) {
        env_post(log->dir->env, &move->wake);
        return false;
    }
    if (awaits_reclaim(move)) {
        return false;
    }
    if (move->copy_claim.access == ACCESS_NONE) {
        arbiter_claim(log, &move->copy_claim, ACCESS_COPY, NULL);
    }
    if (!arbiter_request(log, ACCESS_COPY, NULL)) {
        return false;
    }
    move->caught_up = false;
    if (!submit_copy(move, max_bytes)) {
        pause_log(move);
    }
    return true;
}

struct log_move *log_move_start(struct log *log, struct log_dir *destination,
                                const struct log_move_events *events, void *ctx)
{
    const char *topic = log->entry->topic;
    int32_t partition = log->entry->partition;
    ASSERT(log->state == LOG_OPEN && arbiter_admits(log, ACCESS_MOVE, NULL) &&
           destination != log->dir);
    struct log_move *move = MEM_NEW(struct log_move, .log = log, .destination = destination,
                                    .events = events, .ctx = ctx);
    move->files = (struct move_files){.source_dir = log->dir->path,
                                      .destination_dir = destination->path,
                                      .source = path_join(log->dir->path, log->entry->name),
                                      .target = path_join(destination->path, log->entry->name),
                                      .topic_id = log->entry->topic_id};
    move->files.retired = remnant_source_path(log->dir, topic, partition);
    move->files.staging = dir_unique_path(destination, topic, partition, "-delete");
    move->files.future = dir_unique_path(destination, topic, partition, "-future");
    move->queue = env_disk_queue_open(destination->env, ENV_WORKER_BULK, destination->path);
    move->timer.fire = on_timer;
    env_post_init(&move->wake, advance);
    env_post(destination->env, &move->wake);
    move->claim.cancel = on_cancel;
    arbiter_claim(log, &move->claim, ACCESS_MOVE, NULL);
    return move;
}

void log_move_cancel(struct log_move *move)
{
    move->cancelled = true;
    env_post(move->destination->env, &move->wake);
}

int64_t log_move_copied_bytes(const struct log_move *move)
{
    return ARRAY_SUM(int64_t, copy, move->files.copies, move->files.copy_count, copy->bytes);
}

int64_t log_move_end_offset(const struct log_move *move)
{
    const struct move_files *files = &move->files;
    return files->copy_count > 0 ? files->copies[files->copy_count - 1].end_offset : 0;
}

bool log_move_is_durable(const struct log_move *move)
{
    return move->phase != MOVE_CREATING && !move->cancelled;
}
