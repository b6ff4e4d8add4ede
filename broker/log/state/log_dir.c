/* Maintains a log directory's table of partitions, and writes meta.properties when the directory is
 * formatted. */
#include "broker/log/state/log_dir.h"

#include "broker/log/state/missing_logs.h"
#include "broker/log/state/volume.h"
#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"

const char *const dir_checkpoint_names[CHECKPOINTS] = {
    "replication-offset-checkpoint", "recovery-point-offset-checkpoint",
    "log-start-offset-checkpoint", "cleaner-offset-checkpoint"};

void dir_entry_reset(struct dir_entry *entry)
{
    entry->on_disk = false;
    entry->clean = false;
    entry->is_synced = false;
    entry->topic_id = uuid_zero();
    entry->recovery_point = -1;
    entry->high_watermark = -1;
    entry->start = -1;
    entry->first_dirty_offset = -1;
    entry->checkpointed_recovery_point = -1;
    entry->checkpointed_high_watermark = -1;
    entry->submitted_recovery_point = 0;
    entry->submitted_high_watermark = 0;
    entry->submitted_start = 0;
}

struct dir_entry *dir_find_or_add_entry(struct log_dir *dir, const char *topic, int32_t partition)
{
    char name[LOG_NAME_MAX];
    int length = snprintf(name, sizeof name, "%s-%d", topic, (int)partition);
    ASSERT(length > 0 && (size_t)length < sizeof name);
    struct dir_entry *entry = HASH_GET(dir->entries, name, strlen(name));
    if (entry == NULL) {
        if (missing_logs_remove(dir, name)) {
            dir_purge_checkpoints(dir);
        }
        entry = mem_zalloc(sizeof *entry + (size_t)length + 1);
        memcpy(entry->name, name, (size_t)length + 1);
        entry->topic = intern_string(&dir->shared, topic);
        entry->partition = partition;
        dir_entry_reset(entry);
        HASH_ADD_KEYPTR(hh, dir->entries, entry->name, strlen(entry->name), entry);
    }
    return entry;
}

void dir_entry_mark_stored(struct log_dir *dir, struct dir_entry *entry)
{
    entry->on_disk = true;
    if (entry->stored_slot == 0) {
        *MEM_PUSH(dir->stored, dir->stored_count, dir->stored_capacity) = entry;
        entry->stored_slot = (uint32_t)dir->stored_count;
    }
}

void dir_entry_drop(struct log_dir *dir, struct dir_entry *entry)
{
    if (entry->stored_slot != 0) {
        struct dir_entry *last = dir->stored[--dir->stored_count];
        last->stored_slot = entry->stored_slot;
        dir->stored[last->stored_slot - 1] = last;
    }
    scrubber_forget_entry(dir, entry);
    dir_commits_release_slot(dir, entry);
    HASH_DEL(dir->entries, entry);
    intern_release(&dir->shared, entry->topic);
    dir_entry_clear_manifest(entry);
    mem_free(entry);
}

struct format_task {
    struct task task;
    struct bytes content;
    struct log_dir_meta meta;
    log_done_fn *done;
    void *ctx;
};

static void format_run(struct task *task, struct env_fs *fs)
{
    struct format_task *t = CONTAINER_OF(task, struct format_task, task);
    task->error = checked_file_replace(fs, task->path, DIR_META_FILE, &t->content, &task->text);
}

static void format_finished(struct task *task)
{
    struct format_task *t = CONTAINER_OF(task, struct format_task, task);
    if (task->error == ERR_NONE) {
        task->dir->meta = t->meta;
    }
    t->done(t->ctx, task->error, &task->text);
}

static void format_release(struct task *task)
{
    struct format_task *t = CONTAINER_OF(task, struct format_task, task);
    bytes_free(&t->content);
}

void log_dir_format(struct log_dir *dir, const struct log_dir_meta *meta, log_done_fn *done,
                    void *ctx)
{
    static const struct task_ops task_ops = {format_run, format_finished, format_release};
    ASSERT(dir->ready && done != NULL);
    ASSERT(!uuid_is_zero(&meta->directory_id));
    struct format_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    task->meta = *meta;
    meta_format(meta, &task->content);
    task->done = done;
    task->ctx = ctx;
    task_submit(&task->task, dir->bulk_queue);
}

const char *log_dir_path(const struct log_dir *dir)
{
    return dir->path;
}

const struct uuid *log_dir_id(const struct log_dir *dir)
{
    return &dir->meta.directory_id;
}

void log_dir_space(const struct log_dir *dir, int64_t *free_bytes, int64_t *total_bytes)
{
    *free_bytes = log_dir_full(dir) ? 0 : dir->space.free_bytes;
    *total_bytes = dir->space.total_bytes;
}

bool log_dir_failed(const struct log_dir *dir)
{
    return dir->failed;
}

bool log_dir_full(const struct log_dir *dir)
{
    return dir->space.full && !dir->space.is_reclaiming;
}

const struct dir_entry *dir_find_entry(const struct log_dir *dir, const char *topic,
                                       int32_t partition)
{
    char name[LOG_NAME_MAX];
    int length = snprintf(name, sizeof name, "%s-%d", topic, (int)partition);
    ASSERT(length > 0 && (size_t)length < sizeof name);
    const struct dir_entry *entry = HASH_GET(dir->entries, name, strlen(name));
    return entry;
}

bool log_dir_has_partition(const struct log_dir *dir, const char *topic, int32_t partition,
                           const struct uuid *topic_id)
{
    const struct dir_entry *entry = dir_find_entry(dir, topic, partition);
    return entry != NULL && entry->on_disk && !entry->renaming &&
           uuid_equal(&entry->topic_id, topic_id);
}

bool log_dir_name_in_use(const struct log_dir *dir, const char *topic, int32_t partition)
{
    const struct dir_entry *entry = dir_find_entry(dir, topic, partition);
    return entry != NULL && (entry->log != NULL || entry->moving_in);
}

int log_dir_partition_count(const struct log_dir *dir)
{
    return (int)HASH_COUNT(dir->entries);
}

void log_dir_each_unopened(const struct log_dir *dir,
                           void (*each)(void *ctx, const char *topic, int32_t partition,
                                        const struct uuid *topic_id),
                           void *ctx)
{
    HASH_FOREACH(entry, dir->entries) {
        if (entry->log == NULL && entry->on_disk && !entry->renaming && !entry->moving_in) {
            each(ctx, entry->topic, entry->partition, &entry->topic_id);
        }
    }
}

void log_dir_prune_missing(struct log_dir *dir, log_awaited_fn *is_awaited, void *ctx)
{
    if (missing_logs_prune(dir, is_awaited, ctx)) {
        dir_purge_checkpoints(dir);
    }
}

uint64_t dir_request_checkpoint(struct log_dir *dir, int mask)
{
    ASSERT(mask != 0);
    dir->checkpoints.pending_mask |= mask;
    dir->checkpoints.requested++;
    env_post(dir->env, &dir->checkpoints.post);
    return dir->checkpoints.requested;
}

void dir_purge_checkpoints(struct log_dir *dir)
{
    dir->journal.erasure.removed_commits = dir->journal.stats.commits;
    dir->checkpoints.purge = dir_request_checkpoint(dir, CHECKPOINT_ALL);
}

void dir_entry_clear_manifest(struct dir_entry *entry)
{
    MEM_FREE_AND_NULL(entry->manifest);
    entry->manifest_count = 0;
    entry->manifest_capacity = 0;
}

void dir_record_space(struct log_dir *dir, int64_t free_bytes, int64_t total_bytes)
{
    volume_record_space(dir, free_bytes, total_bytes);
    dir->space.sampled_ms = env_now_ms(dir->env);
    if (free_bytes < set_aside_margin_bytes(total_bytes)) {
        set_aside_reclaim(dir, 0);
    }
}
