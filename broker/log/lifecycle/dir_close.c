/* Closes a log directory: writes offset checkpoints and the clean shutdown file, and unlocks it. */
#include "broker/log/cleaner/manager.h"
#include "broker/log/files/dir_commits.h"
#include "broker/log/lifecycle/segment_manifest.h"
#include "broker/log/set_aside/move_remnants.h"
#include "broker/log/state/missing_logs.h"

struct close_task {
    struct task task;
    struct offset_checkpoint lists[OFFSET_CHECKPOINTS];
    struct bytes manifest;
    struct bytes tags;     /* the paths of the logs' tag files, each ending in NUL */
    struct env_file *lock; /* the descriptor for syncfs; NULL if everything is synced */
    int64_t broker_epoch;
    bool clean;
    bool has_journal; /* Closing the logs has released all of its entries. */
};

static void close_release(struct task *task)
{
    struct close_task *t = CONTAINER_OF(task, struct close_task, task);
    for (int i = 0; i < OFFSET_CHECKPOINTS; i++) {
        offset_checkpoint_free(&t->lists[i]);
    }
    bytes_free(&t->manifest);
    bytes_free(&t->tags);
    env_file_unref(t->lock);
}

static enum err write_closing_files(struct close_task *t, struct env_fs *fs)
{
    struct task *task = &t->task;
    if (t->lock != NULL) {
        RETURN_IF_ERROR(sync_all(fs, t->lock, &task->text));
    }
    if (t->has_journal) {
        RETURN_IF_ERROR(file_remove_in(fs, task->path, JOURNAL_FILE, &task->text));
    }
    RETURN_IF_ERROR(
        offset_checkpoints_write(fs, task->dir->path, t->lists, CHECKPOINT_ALL, &task->text));
    for (size_t at = 0; at < t->tags.size;) {
        const char *path = (const char *)t->tags.data + at;
        RETURN_IF_ERROR(file_remove(fs, path, &task->text));
        at += strlen(path) + 1;
    }
    if (t->clean) {
        RETURN_IF_ERROR(
            file_replace_in(fs, task->dir->path, DIR_MANIFEST_FILE, &t->manifest, &task->text));
        RETURN_IF_ERROR(file_remove_in(fs, task->dir->path, DIR_WRITE_FAILED_FILE, &task->text));
        RETURN_IF_ERROR(file_remove_in(fs, task->dir->path, COMMIT_POINTS_FILE, &task->text));
        LOCAL_BYTES(content);
        clean_shutdown_format(t->broker_epoch, &content);
        RETURN_IF_ERROR(
            file_replace_in(fs, task->dir->path, DIR_CLEAN_FILE, &content, &task->text));
    }
    return ERR_NONE;
}

static void close_run(struct task *task, struct env_fs *fs)
{
    struct close_task *t = CONTAINER_OF(task, struct close_task, task);
    task->error = write_closing_files(t, fs);
}

static void close_finished(struct task *task)
{
    struct log_dir *dir = task->dir;
    dir->close.state = DIR_CLOSE_WRITTEN;
    dir->error = task->error;
    dir->text = task->text;
}

/* Returns true if every log was closed cleanly. A log that was not recovered since a crash prevents
 * the clean shutdown file, as in Kafka's LogManager.shutdown. */
static bool all_clean(const struct log_dir *dir)
{
    for (const struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        if (entry->on_disk && !entry->clean) {
            return false;
        }
    }
    return !dir->close.unclean;
}

static void list_tags(const struct log_dir *dir, struct bytes *out)
{
    for (const struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        if (entry->closed_tag != 0) {
            AUTO_FREE char *log_path = path_join(dir->path, entry->name);
            AUTO_FREE char *path = journal_tag_path(log_path, entry->closed_tag);
            bytes_append(out, path, strlen(path) + 1);
        }
    }
}

static void close_start(struct log_dir *dir)
{
    static const struct task_ops task_ops = {close_run, close_finished, close_release};
    struct close_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    task->broker_epoch = dir->close.broker_epoch;
    task->clean = all_clean(dir);
    task->has_journal = dir->journal.file != NULL && !dir->journal.has_abandoned_entries;
    journal_stop(dir);
    list_tags(dir, &task->tags);
    task->lock = dir->close.needs_sync ? env_file_ref(dir->lock) : NULL;
    offset_checkpoints_collect(dir, CHECKPOINT_ALL, task->lists);
    manifest_format(dir, dir->close.broker_epoch, &task->manifest);
    task_submit(&task->task, dir->checkpoint_queue);
}

/* Continues closing a log directory; called whenever one of its disk jobs finishes. After the last
 * job, writes the offset checkpoints and the clean shutdown file, unless the directory is offline.
 * Then notifies the caller. */
void dir_close_step(struct env_post *post)
{
    struct log_dir *dir = CONTAINER_OF(post, struct log_dir, close.post);
    if (!list_empty(&dir->tasks)) {
        return;
    }
    if (dir->ready && !dir->failed && dir->close.state != DIR_CLOSE_WRITTEN) {
        close_start(dir);
        return;
    }
    RELEASE_AND_NULL(env_file_unref, dir->lock);
    dir->close.done(dir->close.ctx, dir->error, &dir->text);
}

void log_dir_close(struct log_dir *dir, int64_t broker_epoch, log_done_fn *done, void *ctx)
{
    ASSERT(done != NULL && dir->close.state == DIR_CLOSE_NONE);
    dir->close.state = DIR_CLOSE_STARTED;
    dir->close.done = done;
    dir->close.ctx = ctx;
    dir->close.broker_epoch = broker_epoch;
    file_cache_stop(dir);
    offset_checkpoints_stop(dir);
    disk_space_stop_polling(dir);
    cleaner_stop(dir);
    scrubber_stop(dir);
    /* Cancel the delayed file deletions. The next broker start removes those files. */
    dir_drop_deletions(dir);
    for (struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        ASSERT(entry->log == NULL);
    }
    env_post(dir->env, &dir->close.post);
}

void log_dir_free(struct log_dir *dir)
{
    file_cache_stop(dir);
    offset_checkpoints_stop(dir);
    disk_space_stop_polling(dir);
    cleaner_stop(dir);
    ASSERT(list_empty(&dir->active.logs));
    env_post_cancel(dir->env, &dir->active.release_post);
    env_post_cancel(dir->env, &dir->close.post);
    dir_drop_deletions(dir);
    mem_free(dir->unsynced_topics);
    remnants_free(&dir->remnants);
    missing_logs_free(dir);
    set_aside_free(dir);
    env_tasks_free(&dir->tasks);
    scrubber_free(dir);
    sync_group_fini(&dir->partition_creator);
    sync_group_fini(&dir->epoch_writer);
    sync_group_fini(&dir->small_committer);
    journal_fini(dir);
    for (int i = 0; i < ENV_WORKERS; i++) {
        sync_group_fini(&dir->committers[i]);
        sync_group_fini(&dir->writers[i]);
    }
    ASSERT(dir->appends.unwritten_bytes == 0);
    HASH_FOREACH(entry, dir->entries) {
        ASSERT(entry->log == NULL);
        dir_entry_drop(dir, entry);
    }
    mem_free(dir->stored);
    dir_commits_fini(dir);
    env_queue_close(dir->env, dir->checkpoint_queue);
    env_queue_close(dir->env, dir->bulk_queue);
    sendfile_tracker_fini(dir);
    env_file_unref(dir->lock);
    mem_free(dir->path);
    mem_free(dir);
}

void log_dir_begin_shutdown(struct log_dir *dir)
{
    dir->shutting_down = true;
    journal_request_checkpoint(dir);
    LIST_FOREACH(node, &dir->active.logs) {
        log_unblock_delete(active_log_of(node));
        log_schedule_close_step(active_log_of(node));
    }
    dir_resume_opening(dir);
}
