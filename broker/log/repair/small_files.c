/* Checks the small files of an open log and of an open log directory, and rewrites damaged ones.
 *
 * The broker reads these files only at startup, when one intact version of each is enough
 * (format/checked_file.h). This check keeps damage from accumulating in both. Failure modes: a
 * failed read or write is logged, and is retried by the next check. */
#include "broker/log/repair/small_files.h"

#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"
#include "broker/log/repair/derived_files.h"

struct log_check_task {
    struct task task;
    struct uuid topic_id;
    int64_t *bases; /* the base offsets of the log's segments */
    size_t base_count;
    uint32_t epoch_writes;
    bool expects_epochs;
    /* The results, filled in by the worker thread. */
    const char *epoch_damage;
    bool removed_snapshot;
    struct rebuilt_files rebuilt;
};

struct dir_check_task {
    struct task task;
    struct bytes meta; /* a valid content for meta.properties; empty if there is no such file */
    int damaged_checkpoints;
    struct rebuilt_files rebuilt;
};

/* Sets *damage for a file that this broker has written together with its copy, or that is optional
 * and absent. */
static enum err find_damage(struct task *task, struct env_fs *fs, const char *name, bool required,
                            const char **damage)
{
    LOCAL_BYTES(content);
    enum checked_state state = CHECKED_INTACT;
    AUTO_FREE char *path = path_join(task->path, name);
    enum err e = checked_file_read(fs, path, &content, &state, &task->text);
    *damage = e != ERR_NONE                         ? NULL
              : state == CHECKED_UNVERIFIED         ? "has lost its " CHECKED_COPY_SUFFIX " copy"
              : state == CHECKED_ABSENT && required ? "is missing"
                                                    : checked_state_damage(state);
    /* A failed read is no write failure, which ERR_IO would record in the directory. */
    return e == ERR_IO ? ERR_CORRUPT : e;
}

static enum err restore_if_damaged(struct task *task, struct env_fs *fs, const char *name,
                                   const struct bytes *content, struct rebuilt_files *rebuilt)
{
    const char *damage = NULL;
    enum err e = find_damage(task, fs, name, true, &damage);
    if (damage != NULL) {
        e = checked_file_replace(fs, task->path, name, content, &task->text);
    }
    if (damage != NULL && e == ERR_NONE) {
        rebuilt_files_add(rebuilt, name, damage);
    }
    return e;
}

/* A snapshot that is not named after a segment dates from the last shutdown. It only shortens the
 * next recovery, so a damaged one is removed, and closing the log writes another. */
static enum err check_snapshots(struct log_check_task *t, struct env_fs *fs)
{
    struct offset_list snapshots = {0};
    enum err e =
        segment_list_offsets(fs, t->task.path, SEGMENT_SNAPSHOT, &snapshots, &t->task.text);
    for (size_t i = 0, at = 0; e == ERR_NONE && i < snapshots.count; i++) {
        struct producers producers = {0};
        int64_t offset = snapshots.items[i];
        while (at < t->base_count && t->bases[at] < offset) {
            at++;
        }
        if ((at == t->base_count || t->bases[at] != offset) &&
            producers_read_snapshot(&producers, fs, t->task.path, offset, NULL) == ERR_CORRUPT) {
            e = segment_remove_file(fs, t->task.path, offset, ".snapshot", &t->task.text);
            t->removed_snapshot = true;
            rebuilt_files_add_segment(&t->rebuilt, offset, ".snapshot", SNAPSHOT_DAMAGED);
        }
        producers_free(&producers);
    }
    mem_free(snapshots.items);
    return e;
}

static void log_check_run(struct task *task, struct env_fs *fs)
{
    struct log_check_task *t = CONTAINER_OF(task, struct log_check_task, task);
    LOCAL_BYTES(metadata);
    partition_metadata_format(&t->topic_id, &metadata);
    enum err e = find_damage(task, fs, EPOCH_CHECKPOINT_FILE, t->expects_epochs, &t->epoch_damage);
    if (e == ERR_NONE && !uuid_is_zero(&t->topic_id)) {
        e = restore_if_damaged(task, fs, PARTITION_METADATA_FILE, &metadata, &t->rebuilt);
    }
    task->error = e == ERR_NONE ? check_snapshots(t, fs) : e;
}

static void log_check_finished(struct task *task)
{
    struct log_check_task *t = CONTAINER_OF(task, struct log_check_task, task);
    struct log *log = task->log;
    if (t->removed_snapshot) {
        log->entry->clean = false;
    }
    /* The job may have seen a write of leader-epoch-checkpoint half done. */
    if (t->epoch_damage != NULL && log->state == LOG_OPEN &&
        t->epoch_writes == log->epoch_file.writes) {
        rebuilt_files_add(&t->rebuilt, EPOCH_CHECKPOINT_FILE, t->epoch_damage);
        log->epoch_file.dirty = true;
        log->epoch_file.end_offset = 0;
        log->entry->clean = false;
        epoch_checkpoint_schedule(log);
    }
    log_report_rebuilt_files(log, &t->rebuilt);
    if (task->error != ERR_NONE) {
        log_report(log, LOGGER_WARN, "cannot check the files of %s, and will retry later: %s",
                   log->name, task->text.text);
    }
}

static void log_check_release(struct task *task)
{
    struct log_check_task *t = CONTAINER_OF(task, struct log_check_task, task);
    mem_free(t->bases);
}

void log_check_small_files(struct log *log)
{
    static const struct task_ops task_ops = {log_check_run, log_check_finished, log_check_release};
    if (!log->created || log_write_deferred_files(log) || log->epoch_file.is_new ||
        !arbiter_admits(log, ACCESS_SMALL_FILE, NULL) ||
        log->activity->epoch_write.state != SYNC_IDLE) {
        return;
    }
    struct log_check_task *t = task_new(sizeof *t, log->dir, log, &task_ops);
    t->topic_id = log->topic_id;
    t->base_count = log->segment_count;
    t->bases = log_base_offsets(log, t->base_count);
    t->epoch_writes = log->epoch_file.writes;
    t->expects_epochs =
        log->epochs.count > 0 && log->epochs.entries[0].start_offset < log->epoch_file.end_offset;
    /* Rolls use this queue too, so no snapshot is being written while the job runs. */
    arbiter_submit(&t->task, ACCESS_SMALL_FILE, NULL, log_queue(log, LOG_QUEUE_BULK));
}

void dir_report_rebuilt_files(struct log_dir *dir, const struct rebuilt_files *files)
{
    if (files->count > 0) {
        dir->damage_stats.rebuilt_files += files->count;
        env_warn(dir->env, "rebuilt %d %s of log directory %s; no record is affected: %s",
                 files->count, files->count == 1 ? "file" : "files", dir->path, files->first.text);
    }
}

static void dir_check_run(struct task *task, struct env_fs *fs)
{
    struct dir_check_task *t = CONTAINER_OF(task, struct dir_check_task, task);
    for (int i = 0; task->error == ERR_NONE && i < OFFSET_CHECKPOINTS; i++) {
        const char *damage = NULL;
        task->error = find_damage(task, fs, offset_checkpoint_names[i], false, &damage);
        if (damage != NULL) {
            t->damaged_checkpoints |= 1 << i;
            rebuilt_files_add(&t->rebuilt, offset_checkpoint_names[i], damage);
        }
    }
    if (task->error == ERR_NONE && t->meta.size > 0) {
        task->error = restore_if_damaged(task, fs, DIR_META_FILE, &t->meta, &t->rebuilt);
    }
}

static void dir_check_finished(struct task *task)
{
    struct dir_check_task *t = CONTAINER_OF(task, struct dir_check_task, task);
    struct log_dir *dir = task->dir;
    if (t->damaged_checkpoints != 0 && dir->close.state == DIR_CLOSE_NONE) {
        dir_request_offset_checkpoint(dir, t->damaged_checkpoints);
    }
    dir_report_rebuilt_files(dir, &t->rebuilt);
    if (task->error != ERR_NONE) {
        env_warn(dir->env, "cannot check the files of log directory %s, and will retry later: %s",
                 dir->path, task->text.text);
    }
}

static void dir_check_release(struct task *task)
{
    bytes_free(&CONTAINER_OF(task, struct dir_check_task, task)->meta);
}

void log_dir_check_small_files(struct log_dir *dir)
{
    static const struct task_ops task_ops = {dir_check_run, dir_check_finished, dir_check_release};
    if (!dir->ready || dir->failed || dir->close.state != DIR_CLOSE_NONE) {
        return;
    }
    struct dir_check_task *t = task_new(sizeof *t, dir, NULL, &task_ops);
    if (dir->meta.cluster_id[0] != '\0') {
        meta_format(&dir->meta, &t->meta);
    }
    /* The queue keeps the job from overlapping a write of the offset checkpoints. */
    task_submit(&t->task, dir->checkpoint_queue);
}
