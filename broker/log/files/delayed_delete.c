/* Removes deleted segments and partitions in the background after a delay. Files that are left by a
 * crash or shutdown are recognized by their suffix and removed at the next start.
 *
 * Failure modes: a removal that fails is repeated after longer and longer delays. Its bytes count
 * as set aside meanwhile, so that no write waits for them and no plan relies on them. */
#include "broker/log/files/delayed_delete.h"

#include "broker/log/log_internal.h"

enum { CHECKPOINT_WAIT_MS = 500, DEFAULT_DELAY_MS = 60000 };
enum { RETRY_MIN_MS = 1000, RETRY_MAX_MS = 60000 };

struct removal {
    struct list node;
    struct env_timer timer;
    struct log_dir *dir;
    struct deleted_files files; /* The topic is NULL unless the delay exceeds the default. */
    bool segment;
    int64_t retry_ms; /* the delay after the last failed attempt, or 0 */
};

struct remove_task {
    struct task task;
    struct removal *removal; /* It is in no list while the task has it. */
    bool keeps_directory;
};

struct names {
    char **names;
    size_t count;
    size_t capacity;
};

static void on_name(void *ctx, const char *name, bool is_dir)
{
    struct names *names = ctx;
    if (!is_dir) {
        *MEM_PUSH(names->names, names->count, names->capacity) = mem_strdup(name);
    }
}

static enum err remove_files(struct env_fs *fs, const char *path, bool in_use,
                             struct err_text *text)
{
    static const char metadata[] = "partition.metadata";
    struct names names = {0};
    enum err e = env_fs_list(fs, path, on_name, &names, text);
    for (size_t i = names.count; i > 0; i--) {
        if (e == ERR_NONE && strcmp(names.names[i - 1], metadata) != 0) {
            e = file_remove_in(fs, path, names.names[i - 1], text);
        }
        mem_free(names.names[i - 1]);
    }
    mem_free(names.names);
    RETURN_IF_ERROR(e);
    if (in_use) {
        RETURN_IF_ERROR(env_fs_sync_dir(fs, path, text));
    }
    return file_remove_in(fs, path, metadata, text);
}

enum err dir_remove_tree(struct env_fs *fs, const char *path, bool in_use, struct err_text *text)
{
    RETURN_IF_ERROR(remove_files(fs, path, in_use, text));
    return env_fs_rmdir(fs, path, text);
}

static enum err remove_segment(struct env_fs *fs, const char *path, struct err_text *text)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < segment_file_kind_count; i++) {
        LOCAL_BYTES(name);
        bytes_printf(&name, "%s%s.deleted", path, segment_file_kinds[i].suffix);
        e = file_remove(fs, (const char *)name.data, text);
    }
    RETURN_IF_ERROR(e);
    /* Fsync the parent directory. The file system frees the disk space only once the deletion is
     * durable. */
    AUTO_FREE char *dir = mem_strdup(path);
    *strrchr(dir, '/') = '\0';
    return env_fs_sync_dir(fs, dir, text);
}

static void remove_run(struct task *task, struct env_fs *fs)
{
    struct remove_task *t = CONTAINER_OF(task, struct remove_task, task);
    const char *path = t->removal->files.path;
    if (t->removal->segment) {
        task->error = remove_segment(fs, path, &task->text);
    } else if (t->keeps_directory) {
        task->error = remove_files(fs, path, false, &task->text);
    } else {
        task->error = dir_remove_tree(fs, path, false, &task->text);
    }
}

/* Lets the writes that wait for space try again. */
static void record_removal(const struct removal *removal)
{
    struct log_dir *dir = removal->dir;
    if (removal->retry_ms > 0) {
        dir->space.unremovable_bytes -= removal->files.bytes;
        dir->space.deleted_bytes += removal->files.bytes;
    }
    dir->space.removed_bytes += removal->files.bytes;
    dir->space.was_freed = true;
    FOR_EACH(other, dir->set_aside.reviewer.dirs, dir->set_aside.reviewer.dir_count) {
        (*other)->space.was_freed = true;
    }
}

static void retry_removal(struct removal *removal, const char *cause)
{
    struct log_dir *dir = removal->dir;
    if (removal->retry_ms == 0) {
        env_warn(
            dir->env,
            "cannot remove %s, and will try again; correct the cause, or remove it by hand: %s",
            removal->files.path, cause);
        dir->space.deleted_bytes -= removal->files.bytes;
        dir->space.unremovable_bytes += removal->files.bytes;
    }
    ASSERT(dir->space.deleted_bytes >= dir->space.removed_bytes);
    removal->retry_ms = MIN(MAX(2 * removal->retry_ms, RETRY_MIN_MS), RETRY_MAX_MS);
    list_push(&dir->failed_deletions, &removal->node);
    if (!dir->failed) { /* An offline directory is left alone until the next start. */
        env_timer_after(dir->env, &removal->timer, removal->retry_ms);
    }
}

static void remove_finished(struct task *task)
{
    struct remove_task *t = CONTAINER_OF(task, struct remove_task, task);
    struct removal *removal = t->removal;
    if (task->error != ERR_NONE && task->error != ERR_NOT_FOUND) {
        if (task->dir->close.state == DIR_CLOSE_NONE) {
            retry_removal(removal, task->text.text);
            t->removal = NULL;
        }
        return;
    }
    if (removal->files.bytes > 0) {
        record_removal(removal);
    }
    if (task->error == ERR_NONE && t->keeps_directory && !task->dir->failed) {
        dir_remove_later(task->dir, removal->files.path, CHECKPOINT_WAIT_MS);
    }
}

static void removal_free(struct removal *removal)
{
    env_timer_cancel(removal->dir->env, &removal->timer);
    list_remove(&removal->node);
    mem_free(removal->files.path);
    mem_free(removal->files.topic);
    mem_free(removal);
}

static void remove_release(struct task *task)
{
    struct remove_task *t = CONTAINER_OF(task, struct remove_task, task);
    if (t->removal != NULL) {
        removal_free(t->removal);
    }
}

static void removal_due(struct env_timer *timer)
{
    static const struct task_ops task_ops = {remove_run, remove_finished, remove_release};
    struct removal *removal = CONTAINER_OF(timer, struct removal, timer);
    struct remove_task *task = task_new(sizeof *task, removal->dir, NULL, &task_ops);
    task->removal = removal;
    /* While the offset checkpoints name a deleted partition, only its directory shows that it is
     * not lost. */
    task->keeps_directory =
        !removal->segment && removal->dir->checkpoints.completed < removal->dir->checkpoints.purge;
    list_remove(&removal->node);
    task_submit(&task->task, removal->dir->bulk_queue);
}

/* Returns NULL if the log directory is closing. */
static struct deleted_files *schedule_removal(struct log_dir *dir, const char *path, bool segment,
                                              int64_t bytes, int64_t delay_ms)
{
    ASSERT(delay_ms >= 0);
    if (dir->close.state != DIR_CLOSE_NONE) {
        return NULL;
    }
    struct removal *removal = MEM_NEW(struct removal, .dir = dir, .segment = segment,
                                      .files = {.path = mem_strdup(path), .bytes = bytes});
    dir->space.deleted_bytes += bytes;
    removal->timer.fire = removal_due;
    list_push(&dir->deletions, &removal->node);
    env_timer_after(dir->env, &removal->timer, delay_ms);
    return &removal->files;
}

void dir_remove_later(struct log_dir *dir, const char *path, int64_t delay_ms)
{
    schedule_removal(dir, path, false, 0, delay_ms);
}

void delayed_delete_schedule(const struct log *log, const char *path, bool is_segment,
                             int64_t bytes)
{
    int64_t delay_ms = log->dir->space.full ? 0 : log->config->file_delete_delay_ms;
    struct deleted_files *files = schedule_removal(log->dir, path, is_segment, bytes, delay_ms);
    if (files != NULL && delay_ms > DEFAULT_DELAY_MS) {
        files->topic = mem_strdup(log->entry->topic);
        files->topic_id = log->entry->topic_id;
        files->partition = log->entry->partition;
    }
}

struct deleted_files *delayed_delete_next(const struct log_dir *dir, struct deleted_files *previous)
{
    struct list *first = previous != NULL ? CONTAINER_OF(previous, struct removal, files)->node.next
                                          : dir->deletions.next;
    for (struct list *node = first; node != &dir->deletions; node = node->next) {
        struct removal *removal = CONTAINER_OF(node, struct removal, node);
        if (removal->files.topic != NULL) {
            return &removal->files;
        }
    }
    return NULL;
}

void dir_run_deletions_now(struct log_dir *dir)
{
    LIST_FOREACH_ENTRY(removal, &dir->deletions, struct removal, node) {
        env_timer_set(dir->env, &removal->timer, env_now_ms(dir->env));
    }
}

void dir_run_deletions_of(struct log_dir *dir, const char *const *paths, size_t count)
{
    LIST_FOREACH_ENTRY(removal, &dir->deletions, struct removal, node) {
        size_t at = BISECT(i, count, strcmp(paths[i], removal->files.path) < 0);
        if (at < count && strcmp(paths[at], removal->files.path) == 0) {
            env_timer_set(dir->env, &removal->timer, env_now_ms(dir->env));
        }
    }
}

void dir_drop_deletions(struct log_dir *dir)
{
    list_splice(&dir->deletions, &dir->failed_deletions);
    while (!list_empty(&dir->deletions)) {
        removal_free(CONTAINER_OF(dir->deletions.next, struct removal, node));
    }
}
