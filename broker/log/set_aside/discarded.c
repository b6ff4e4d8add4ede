/* Creates, copies and expires the files that are set aside.
 *
 * Happy path: a log has none, and does nothing. Otherwise each retention check lists the directory,
 * so an operator may remove the files at any time.
 *
 * Failure modes: a file that cannot be removed is logged, and the next check tries again. */
#include "broker/log/set_aside/discarded.h"

#include "broker/log/log_internal.h"

enum { COPY_BYTES = 1 << 20 };

static void add_name(void *ctx, const char *name, bool is_dir)
{
    struct set_aside_file file;
    if (!is_dir && set_aside_name_parse(name, &file)) {
        bytes_append(ctx, name, strlen(name) + 1);
    }
}

/* Continues a copy of the bytes from `position` on, and lowers *budget_bytes by what it adds. */
static enum err continue_copy(struct env_fs *fs, const char *from_path, int64_t position,
                              const char *to_path, int64_t *budget_bytes, struct err_text *text)
{
    struct env_file *from = NULL;
    struct env_file *to = NULL;
    enum err e = env_fs_open(fs, from_path, ENV_OPEN_READ, &from, text);
    if (e != ERR_NONE) {
        return e == ERR_NOT_FOUND ? ERR_NONE : ERR_CORRUPT;
    }
    int64_t at = 0;
    int64_t initial_budget = *budget_bytes;
    AUTO_FREE uint8_t *block = mem_alloc(COPY_BYTES);
    struct env_iov iov = {.data = block, .size = COPY_BYTES};
    e = env_fs_open(fs, to_path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &to, text);
    if (e == ERR_NONE) {
        e = env_fs_size(fs, to, &at, text);
    }
    while (e == ERR_NONE && iov.size == COPY_BYTES && *budget_bytes > 0) {
        size_t wanted = *budget_bytes < COPY_BYTES ? (size_t)*budget_bytes : COPY_BYTES;
        if (env_fs_read(fs, from, block, wanted, position + at, &iov.size, text) != ERR_NONE) {
            e = ERR_CORRUPT;
        } else if (iov.size > 0) {
            e = env_fs_write(fs, to, &iov, 1, at, text);
            at += (int64_t)iov.size;
            *budget_bytes -= (int64_t)iov.size;
        }
    }
    if (e == ERR_NONE && *budget_bytes < initial_budget) {
        e = env_fs_sync_data(fs, to, text);
    }
    env_file_unref(from);
    env_file_unref(to);
    return e;
}

enum err discarded_keep_segment(struct env_fs *fs, const char *log_path, int64_t base_offset,
                                int64_t position, bool renames, const struct set_aside_file *file,
                                struct err_text *text)
{
    char suffix[80];
    snprintf(suffix, sizeof suffix, "-%" PRId64 "-%" PRId64 "-%" PRId64 DISCARDED_SUFFIX,
             file->removed_from, file->created_ms, file->largest_timestamp_ms);
    AUTO_FREE char *from = segment_path(log_path, base_offset, ".log");
    AUTO_FREE char *to = segment_path(log_path, file->first_offset, suffix);
    enum err e = renames ? env_fs_rename(fs, from, to, text)
                         : continue_copy(fs, from, position, to, &(int64_t){INT64_MAX}, text);
    if (e == ERR_NO_SPACE) {
        (void)file_remove(fs, to, NULL); /* The logs need the space. */
    }
    return e == ERR_NONE || e == ERR_NOT_FOUND ? env_fs_sync_dir(fs, log_path, text) : e;
}

enum err discarded_copy(struct env_fs *fs, const char *from_dir, const char *to_dir, int64_t *bytes,
                        struct err_text *text)
{
    LOCAL_BYTES(names);
    int64_t budget_bytes = *bytes;
    enum err e =
        env_fs_list(fs, from_dir, add_name, &names, text) == ERR_NONE ? ERR_NONE : ERR_CORRUPT;
    for (size_t at = 0; e == ERR_NONE && at < names.size && budget_bytes > 0;) {
        const char *name = (const char *)names.data + at;
        AUTO_FREE char *from = path_join(from_dir, name);
        AUTO_FREE char *to = path_join(to_dir, name);
        e = continue_copy(fs, from, 0, to, &budget_bytes, text);
        at += strlen(name) + 1;
    }
    *bytes -= budget_bytes;
    return e;
}

struct expire_task {
    struct task task;
    /* A file has expired if one of its values is below the one here. */
    struct set_aside_file limits;
    bool is_purged;
    int64_t now_ms;
    int removed;
    int kept;
};

static enum err expire_file(struct expire_task *t, struct env_fs *fs, const char *name)
{
    struct set_aside_file file;
    AUTO_FREE char *path = path_join(t->task.path, name);
    enum err e = ERR_NONE;
    (void)set_aside_name_parse(name, &file);
    if (file.created_ms < 0) {
        struct env_file *opened = NULL;
        e = env_fs_open(fs, path, ENV_OPEN_READ, &opened, &t->task.text);
        if (e == ERR_NONE) {
            e = env_fs_modified(fs, opened, &file.created_ms, &t->task.text);
        }
        env_file_unref(opened);
        file.largest_timestamp_ms = file.created_ms;
    } else if (t->is_purged && file.created_ms < t->now_ms) {
        /* Deleting all records advances the start offset only to where the discarded ones began. */
        file.removed_from--;
    }
    if (e == ERR_NONE &&
        (file.removed_from < t->limits.removed_from || file.created_ms < t->limits.created_ms ||
         file.largest_timestamp_ms < t->limits.largest_timestamp_ms)) {
        e = file_remove(fs, path, &t->task.text);
        t->removed += e == ERR_NONE;
    } else {
        t->kept++;
    }
    return e;
}

static void expire_run(struct task *task, struct env_fs *fs)
{
    struct expire_task *t = CONTAINER_OF(task, struct expire_task, task);
    LOCAL_BYTES(names);
    enum err e = env_fs_list(fs, task->path, add_name, &names, &task->text);
    for (size_t at = 0; e == ERR_NONE && at < names.size;) {
        const char *name = (const char *)names.data + at;
        e = expire_file(t, fs, name);
        at += strlen(name) + 1;
    }
    task->error =
        e == ERR_NONE && t->removed > 0 ? env_fs_sync_dir(fs, task->path, &task->text) : e;
}

static void expire_finished(struct task *task)
{
    struct expire_task *t = CONTAINER_OF(task, struct expire_task, task);
    struct log *log = task->log;
    log->discarded.running = false;
    log->discarded.may_exist |= t->kept > 0 || task->error != ERR_NONE;
    if (t->removed > 0) {
        log_report(log, LOGGER_INFO, "removed %d expired %s of discarded or skipped records of %s",
                   t->removed, t->removed == 1 ? "file" : "files", log->name);
    }
    if (task->error == ERR_IO) {
        log_fail(log, task->error, &task->text);
    } else if (task->error != ERR_NONE) {
        log_report(log, LOGGER_WARN,
                   "cannot remove the expired files of %s, and will retry later: %s", log->name,
                   task->text.text);
    } else if (log->start > t->limits.removed_from) {
        discarded_expire(log);
    }
}

void discarded_expire(struct log *log)
{
    static const struct task_ops task_ops = {expire_run, expire_finished, NULL};
    const struct log_config *config = log->config;
    if (!log->discarded.may_exist || log->discarded.running ||
        !arbiter_admits(log, ACCESS_STATE, NULL)) {
        return;
    }
    struct expire_task *t = task_new(sizeof *t, log->dir, log, &task_ops);
    bool has_time_limit = config->cleanup_delete && config->retention_ms >= 0;
    t->now_ms = env_retention_start_ms(log->env);
    int64_t expiry_ms = env_expiry_ms(log->env);
    t->limits = (struct set_aside_file){.removed_from = log->start,
                                        .created_ms = expiry_ms - config->set_aside_retention_ms,
                                        .largest_timestamp_ms =
                                            has_time_limit ? expiry_ms - config->retention_ms : -1};
    t->is_purged = log->discarded.is_purged;
    log->discarded.running = true;
    log->discarded.may_exist = false;
    arbiter_submit(&t->task, ACCESS_STATE, NULL, log_queue(log, LOG_QUEUE_BULK));
}

void discarded_on_added(struct log *log)
{
    log->discarded.additions++;
    log->discarded.may_exist = true;
    log->discarded.is_purged = false;
}
