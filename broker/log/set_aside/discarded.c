/* Creates, copies, lists and expires the files that a log sets aside in its own directory.
 *
 * Happy path: a log has none, and does nothing.
 *
 * Failure modes: if the directory cannot be listed, the next retention check tries again. */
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

void discarded_review_file(struct set_aside_item *item)
{
    const struct log *log = item->log;
    const struct log_config *config = log->config;
    struct set_aside_file file;
    if (!item->is_measured || item->since_ms < 0 || log->state != LOG_OPEN || log->failed) {
        return;
    }
    (void)set_aside_name_parse(strrchr(item->name, '/') + 1, &file);
    if (item->kind == SET_ASIDE_SKIPPED) {
        file.largest_timestamp_ms = item->since_ms;
    } else if (log->discarded.is_purged && file.created_ms < env_retention_start_ms(log->env)) {
        /* Deleting all records advances the start offset only to where the discarded ones began. */
        file.removed_from--;
    }
    int64_t expires_ms = env_deadline_ms(item->since_ms, config->set_aside_retention_ms);
    if (config->cleanup_delete && config->retention_ms >= 0) {
        expires_ms =
            MIN(expires_ms, env_deadline_ms(file.largest_timestamp_ms, config->retention_ms));
    }
    item->expires_ms = expires_ms != INT64_MAX ? expires_ms : -1;
    /* A file that a move is copying is erased after the move. */
    if (file.removed_from < log->start) {
        (void)set_aside_erase(log->dir, item, "the log start offset has passed it");
    }
}

static void list_file(struct log *log, const char *name)
{
    struct set_aside_file file;
    AUTO_FREE char *item_name = path_join(log->name, name);
    AUTO_FREE char *path = path_join(log->path, name);
    struct set_aside_item *item = set_aside_find(log->dir, item_name);
    if (item == NULL) {
        (void)set_aside_name_parse(name, &file);
        item = set_aside_add(log->dir, path,
                             file.created_ms < 0 ? SET_ASIDE_SKIPPED : SET_ASIDE_DISCARDED,
                             log->entry->topic, log->entry->partition);
        item->topic_id = log->topic_id;
        item->since_ms = file.created_ms;
        item->log = log;
        item->next_in_log = log->discarded.items;
        log->discarded.items = item;
    }
    survey_request(log->dir, item);
}

/* The job belongs to the log directory, so that it need not wait for the log's other jobs. */
struct listing_task {
    struct task task;
    char *log_path;
    struct bytes names;
};

static void listing_run(struct task *task, struct env_fs *fs)
{
    struct listing_task *t = CONTAINER_OF(task, struct listing_task, task);
    task->error = env_fs_list(fs, t->log_path, add_name, &t->names, &task->text);
}

static void listing_finished(struct task *task)
{
    struct listing_task *t = CONTAINER_OF(task, struct listing_task, task);
    const char *log_name = strrchr(t->log_path, '/') + 1;
    const struct dir_entry *entry = HASH_GET(task->dir->entries, log_name, strlen(log_name));
    struct log *log = entry != NULL ? entry->log : NULL;
    task->dir->set_aside.unmeasured_count--;
    if (task->error == ERR_IO) {
        dir_fail(task->dir, task->error, &task->text);
    } else if (log != NULL) {
        log->discarded.must_list = task->error != ERR_NONE && task->error != ERR_NOT_FOUND;
        for (size_t at = 0; at < t->names.size;
             at += strlen((const char *)t->names.data + at) + 1) {
            list_file(log, (const char *)t->names.data + at);
        }
    }
}

static void listing_release(struct task *task)
{
    mem_free(CONTAINER_OF(task, struct listing_task, task)->log_path);
    bytes_free(&CONTAINER_OF(task, struct listing_task, task)->names);
}

void discarded_list(struct log *log)
{
    static const struct task_ops task_ops = {listing_run, listing_finished, listing_release};
    log->discarded.must_list = false;
    if (log->discarded.additions > 0 && set_aside_is_active(log->dir)) {
        struct listing_task *t = task_new(sizeof *t, log->dir, NULL, &task_ops);
        t->log_path = mem_strdup(log->path);
        log->dir->set_aside.unmeasured_count++;
        task_submit(&t->task, log->dir->bulk_queue);
    }
}

void discarded_expire(struct log *log)
{
    if (log->discarded.must_list) {
        discarded_list(log);
    }
    for (struct set_aside_item *item = log->discarded.items; item != NULL;
         item = item->next_in_log) {
        discarded_review_file(item);
        if (!log->failed && item->expires_ms >= 0 && item->expires_ms < env_expiry_ms(log->env)) {
            (void)set_aside_erase(log->dir, item, "it has expired");
        }
    }
}

void discarded_on_added(struct log *log)
{
    log->discarded.additions++;
    log->discarded.is_purged = false;
    discarded_list(log);
}

void discarded_forget(struct log *log, const char *cause)
{
    while (log->discarded.items != NULL) {
        if (cause != NULL && log->discarded.items->state != SET_ASIDE_ERASING) {
            set_aside_audit_erasure(log->dir, log->discarded.items, cause);
        }
        set_aside_forget(log->dir, log->discarded.items);
    }
}
