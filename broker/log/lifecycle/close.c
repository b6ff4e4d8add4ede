/* Closes or deletes a log after its jobs have finished. Closing writes everything that the next
 * open needs in order to skip recovery. */
#include "broker/log/cleaner/manager.h"
#include "broker/log/files/delayed_delete.h"
#include "broker/log/format/checked_file.h"
#include "broker/log/lifecycle/segment_manifest.h"
#include "broker/log/producers/append_time_tracker.h"

struct flush_file {
    int64_t base_offset;
    struct env_file *file;
    struct segment_index index; /* borrowed from the segment, which outlives the job */
    struct bytes txns;
};

struct flush_task {
    struct task task;
    int64_t end_offset;
    struct flush_file *files; /* the segments that are not flushed yet */
    size_t file_count;
    size_t file_capacity;
    bool writes_snapshot;
    struct producer_table producers;
    struct bytes append_times; /* empty if their file is up to date */
    struct bytes epochs; /* new content of leader-epoch-checkpoint; empty if it is up to date */
    /* True to fsync each file. If false, one syncfs covers all logs when the log directory
     * closes. */
    bool sync;
    /* True if files were created in the partition directory since its last fsync. The directory is
     * then fsynced at once, so that the checkpointed recovery point never covers a file that a
     * crash could lose. */
    bool names;
};

static void flush_release(struct task *task)
{
    struct flush_task *t = CONTAINER_OF(task, struct flush_task, task);
    for (size_t i = 0; i < t->file_count; i++) {
        env_file_unref(t->files[i].file);
        bytes_free(&t->files[i].txns);
    }
    mem_free(t->files);
    producer_table_free(&t->producers);
    bytes_free(&t->append_times);
    bytes_free(&t->epochs);
}

static enum err flush_files(struct flush_task *t, struct env_fs *fs)
{
    for (size_t i = 0; i < t->file_count; i++) {
        struct flush_file *file = &t->files[i];
        if (file->file != NULL) {
            RETURN_IF_ERROR(segment_sync(fs, file->file, &t->task.text));
        }
        RETURN_IF_ERROR(segment_write_indexes(fs, t->task.path, file->base_offset, &file->index,
                                              t->sync, &t->task.text));
        RETURN_IF_ERROR(
            txns_write(fs, t->task.path, file->base_offset, &file->txns, &t->task.text));
    }
    if (t->writes_snapshot) {
        RETURN_IF_ERROR(producer_table_write(&t->producers, fs, t->task.path, t->end_offset,
                                             t->sync, &t->task.text));
    }
    if (t->epochs.size > 0) {
        RETURN_IF_ERROR(checked_file_replace(fs, t->task.path, EPOCH_CHECKPOINT_FILE, &t->epochs,
                                             &t->task.text));
    }
    enum err e = t->append_times.size > 0 ? append_times_write(fs, t->task.path, &t->append_times,
                                                               t->sync, &t->task.text)
                                          : ERR_NONE;
    return e == ERR_NO_SPACE ? ERR_NONE : e; /* Producers then only expire later. */
}

static void flush_run(struct task *task, struct env_fs *fs)
{
    struct flush_task *t = CONTAINER_OF(task, struct flush_task, task);
    enum err e = flush_files(t, fs);
    task->error =
        e == ERR_NONE && (t->sync || t->names) ? env_fs_sync_dir(fs, t->task.path, &task->text) : e;
}

static void flush_finished(struct task *task)
{
    struct log *log = task->log;
    if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot close log %s", log->name);
        if (task->error == ERR_NO_SPACE) {
            log_fail_alone(log, task->error, &task->text);
        } else {
            log_fail(log, task->error, &task->text);
        }
        return;
    }
    log->durable = log->written;
    log->entry->clean = true;
    log_activate(log)->closing.state = CLOSING_FLUSHED;
    for (size_t i = 0; i < log->segment_count; i++) {
        /* Mark the segment as flushed, so that the recovery point can advance past it. */
        log->segments[i]->flushed = true;
    }
}

static void submit_final_flush(struct log *log)
{
    static const struct task_ops task_ops = {flush_run, flush_finished, flush_release};
    ASSERT(log->written == log->assigned && log->activity->closing.state == CLOSING_IDLE);
    log_activate(log)->closing.state = CLOSING_FLUSHING;
    group_commit_cancel(log);
    struct flush_task *task = task_new(sizeof *task, log->dir, log, &task_ops);
    task->end_offset = log->assigned;
    for (size_t i = log_first_unflushed(log); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (!segment->exists) {
            continue;
        }
        segment_finish_time_index(segment);
        task->names = task->names || segment->name_dirty;
        bool needs_sync = segment->dirty || log->durable < log->written;
        struct flush_file *file = MEM_PUSH(task->files, task->file_count, task->file_capacity);
        *file = (struct flush_file){
            .base_offset = segment->base_offset,
            .file = needs_sync && segment->file != NULL ? env_file_ref(segment->file) : NULL,
            .index = segment->index};
        txns_encode(&log->producers->aborted, segment->base_offset, segment->end_offset,
                    &file->txns);
    }
    task->writes_snapshot = !log->producers->damage.found;
    task->producers = producer_table_share(&log->producers->table);
    append_time_tracker_advance(log);
    append_time_tracker_take_changes(log, &task->append_times);
    /* Rewrite leader-epoch-checkpoint only if it lacks an epoch. Extra entries outside the log's
     * offset range are harmless, because they are dropped when the log is opened. */
    if (log_has_unsaved_epoch(log, log->assigned)) {
        epochs_format(&log->epochs, &task->epochs);
    }
    task->sync = !dir_prefers_sync_all(log->dir, HASH_COUNT(log->dir->entries));
    log->dir->close.needs_sync = log->dir->close.needs_sync || !task->sync;
    arbiter_continue(&task->task, &log->activity->closing.claim,
                     log_queue(log, LOG_QUEUE_LIFECYCLE));
}

static void finish_close(struct log *log)
{
    struct dir_entry *entry = log->entry;
    dir_entry_refresh(entry);
    if (log->activity->closing.state == CLOSING_FLUSHED) {
        entry->recovery_point = log_recoverable_end(log);
        entry->closed_tag = log->journal_tag;
        manifest_record_log(entry, log);
    } else if (log_is_truncating(log) &&
               log->dir->checkpoints.completed < log->truncation->checkpoint) {
        /* The log is closing before a pending truncation has changed any file. Keep the recovery
         * point and high watermark that are already checkpointed. */
        entry->recovery_point = entry->checkpointed_recovery_point;
        entry->high_watermark = entry->checkpointed_high_watermark;
    }
    log->state = LOG_CLOSED;
    sync_group_leave(&log_activate(log)->writer.sync);
    /* If a compaction's segment swap is waiting for disk space, abandon it. The swap is completed
     * when the log is next opened. */
    cleaner_discard(log);
    for (size_t i = 0; i < log->segment_count; i++) {
        file_cache_evict(log->segments[i]);
    }
    log_detach(log);
    log->activity->closing.closed(log->activity->closing.ctx, log->failed ? log->error : ERR_NONE,
                                  log_error_text(log));
}

static void delete_submit(struct log *log);

static void check_closing(const struct log *log)
{
    enum closing_state state = log->activity->closing.state;
    bool closes = log->state == LOG_CLOSING || log->state == LOG_CLOSED;
    ASSERT(closes || (state != CLOSING_FLUSHING && state != CLOSING_FLUSHED));
    ASSERT(state != CLOSING_AWAITS_SPACE || log->state == LOG_DELETING);
}

void log_close_step(struct log *log)
{
    check_closing(log);
    if (log->state == LOG_OPEN || !arbiter_request(log, ACCESS_CLOSE, NULL) ||
        !list_empty(&log->activity->tasks) ||
        log->activity->closing.state == CLOSING_AWAITS_SPACE) {
        return;
    }
    if (log->state == LOG_DELETING) {
        delete_submit(log);
    } else if (log->state == LOG_CLOSING) {
        if (log->failed || log->activity->closing.state == CLOSING_FLUSHED) {
            finish_close(log);
        } else if (!list_empty(&log->activity->writer.batches) || log_is_truncating(log)) {
            write_queue_schedule(log);
        } else if (!log->created || log->entry->clean) {
            /* Nothing has been written since the last clean shutdown. */
            log_activate(log)->closing.state = CLOSING_FLUSHED;
            finish_close(log);
        } else if (!log_write_deferred_files(log)) {
            submit_final_flush(log);
        }
    }
}

void log_close(struct log *log, log_done_fn *done, void *ctx)
{
    ASSERT(log->state == LOG_OPEN);
    ASSERT(done != NULL);
    log->state = LOG_CLOSING;
    arbiter_claim(log, &log_activate(log)->closing.claim, ACCESS_CLOSE, NULL);
    log_activate(log)->closing.closed = done;
    log_activate(log)->closing.ctx = ctx;
    group_commit_cancel(log);
    arbiter_wake(log);
}

struct delete_task {
    struct task task;
    char *from;
    char *to;
    bool renamed; /* the partition directory was renamed or removed, but maybe not durably */
    /* True if the partition directory no longer exists, so no delayed deletion is needed. */
    bool gone;
};

static void delete_release(struct task *task)
{
    struct delete_task *t = CONTAINER_OF(task, struct delete_task, task);
    mem_free(t->from);
    mem_free(t->to);
}

static void delete_run(struct task *task, struct env_fs *fs)
{
    struct delete_task *t = CONTAINER_OF(task, struct delete_task, task);
    if (!t->renamed) {
        task->error = env_fs_rename(fs, t->from, t->to, &task->text);
        if (task->error == ERR_NO_SPACE) {
            /* The disk is too full even for a rename, so skip file.delete.delay.ms and delete at
             * once. */
            task->error = dir_remove_tree(fs, t->from, true, &task->text);
            t->gone = true;
        }
        if (task->error == ERR_NOT_FOUND) { /* The directory was never created. */
            t->gone = true;
            task->error = ERR_NONE;
            return;
        }
        t->renamed = task->error == ERR_NONE;
    }
    if (task->error == ERR_NONE) {
        task->error = env_fs_sync_dir(fs, task->dir->path, &task->text);
    }
}

static void delete_finished(struct task *task)
{
    struct delete_task *t = CONTAINER_OF(task, struct delete_task, task);
    struct log *log = task->log;
    struct log_dir *dir = log->dir;
    void (*deleted)(void *ctx, enum err error) = log->activity->closing.deleted;
    void *ctx = log->activity->closing.ctx;
    struct dir_entry *entry = log->entry;
    if (t->renamed && !t->gone && (task->error == ERR_NONE || task->error == ERR_NO_SPACE)) {
        delayed_delete_schedule(log, t->to, false, log->bytes);
    }
    if (task->error == ERR_NO_SPACE && !dir->failed && !dir->shutting_down) {
        log->state = LOG_DELETING;
        log_activate(log)->closing.state = CLOSING_AWAITS_SPACE;
        log_activate(log)->closing.renamed = t->renamed;
        disk_space_mark_full(dir, &task->text);
        return;
    }
    if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot delete log %s", log->name);
        if (task->error != ERR_NO_SPACE) {
            dir_fail(dir, task->error, &task->text);
        }
    }
    log_detach(log);
    if (task->error == ERR_NONE) {
        dir_entry_drop(dir, entry);
        dir_purge_offset_checkpoints(dir);
    }
    /* Destroying the log does not free this finished task, so task->error stays valid below. */
    log_destroy(log);
    deleted(ctx, task->error);
}

static void delete_submit(struct log *log)
{
    static const struct task_ops task_ops = {delete_run, delete_finished, delete_release};
    struct delete_task *task = task_new(sizeof *task, log->dir, log, &task_ops);
    task->from = mem_strdup(log->path);
    task->to = dir_unique_path(log->dir, log->entry->topic, log->entry->partition, "-delete");
    task->renamed = log->activity->closing.renamed;
    task->gone = log->activity->closing.renamed;
    /* Change the state, so that the deletion job is not submitted a second time. */
    log->state = LOG_BROKEN;
    cleaner_discard(log);
    arbiter_continue(&task->task, &log->activity->closing.claim, log_queue(log, LOG_QUEUE_BULK));
}

void log_delete(struct log *log, void (*done)(void *ctx, enum err error), void *ctx)
{
    ASSERT(log->state == LOG_OPEN);
    ASSERT(done != NULL);
    log->state = LOG_DELETING;
    discarded_forget(log, "its replica was deleted");
    arbiter_claim(log, &log_activate(log)->closing.claim, ACCESS_CLOSE, NULL);
    log_activate(log)->closing.deleted = done;
    log_activate(log)->closing.ctx = ctx;
    write_queue_drop(log, -1);
    sync_group_leave(&log_activate(log)->creation);
    group_commit_cancel(log);
    arbiter_wake(log);
}
