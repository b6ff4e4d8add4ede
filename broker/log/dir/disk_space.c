/* Handles a full disk.
 *
 * A write that fails with ENOSPC stays pending. The directory is marked as full, and its free space
 * is polled once a second. Meanwhile appends are rejected, reads continue, and deletions skip their
 * checkpoint and delay. When space is available, all pending writes are retried.
 *
 * ENOSPC from a sync is different: data may have been lost, so the directory goes offline. */
#include "broker/log/log_internal.h"
#include "common/base/assert.h"

enum {
    LOOK_EVERY_MS = 1000,
    SAY_EVERY_MS = 60000,
    KEPT_BYTES = 16 << 20,
    NEAR = 4 /* below this multiple of the reserve, every write measures the free space */
};

/* The reserve lets a broker with a full disk still learn of topic deletions and leader changes. */
int64_t log_room_kept(int64_t total_bytes)
{
    return total_bytes / 16 < KEPT_BYTES ? total_bytes / 16 : KEPT_BYTES;
}

/* The metadata log may use the reserve. So may a closing log, to allow a clean shutdown. */
bool room_doubtful(struct log *log, int64_t bytes)
{
    struct log_dir *dir = log->dir;
    int64_t now = env_now_ms(dir->env);
    bool old = now - dir->space.sampled_ms >= LOOK_EVERY_MS;
    dir->space.free_bytes = dir->space.free_bytes > bytes ? dir->space.free_bytes - bytes : 0;
    if (log->owner.events.full == NULL || log->state != LOG_OPEN ||
        (!old && dir->space.free_bytes >= NEAR * log_room_kept(dir->space.total_bytes))) {
        return false;
    }
    dir->space.sampled_ms = now; /* Other writes need not repeat this measurement. */
    return true;
}

struct room_task {
    struct task task;
    int64_t free_bytes;
    int64_t total_bytes;
};

static void room_run(struct task *task, struct env_fs *fs)
{
    struct room_task *t = CONTAINER_OF(task, struct room_task, task);
    task->error = env_fs_space(fs, task->dir->path, &t->free_bytes, &t->total_bytes, &task->text);
}

/* The message is rate-limited, because a disk that is out of inodes or quota shows free space and
 * becomes full again every second. */
static void say_full(struct log_dir *dir, const char *why)
{
    int64_t now = env_now_ms(dir->env);
    if (dir->space.full_logged ||
        (dir->space.full_logged_ms != 0 && now - dir->space.full_logged_ms < SAY_EVERY_MS)) {
        return;
    }
    trace_error(
        env_trace(dir->env),
        "log directory %s is full: producers get KAFKA_STORAGE_ERROR, while reads continue. Free "
        "disk space, delete topics or shorten their retention; writes are retried every second: %s",
        dir->path, why);
    dir->space.full_logged = true;
    dir->space.full_logged_ms = now > 0 ? now : 1;
}

static void say_room(struct log_dir *dir)
{
    if (dir->space.full_logged) {
        trace_info(env_trace(dir->env),
                   "log directory %s has %lld bytes free and accepts writes again", dir->path,
                   (long long)dir->space.free_bytes);
        dir->space.full_logged = false;
    }
}

static void look_again(struct log_dir *dir)
{
    env_timer_after(dir->env, &dir->space.poll_timer, LOOK_EVERY_MS);
}

static void begin_anew(struct log_dir *dir)
{
    dir->space.full = false;
    for (struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        struct log *log = entry->log;
        if (log == NULL) {
            continue;
        }
        log_unblock_delete(log);
        if (log->state == LOG_OPEN) {
            epochs_save(log);
            queue_flush_soon(log);
        } else {
            env_post(dir->env, &log->closing.post);
        }
    }
    if (dir->checkpoints.pending_mask != 0) {
        env_post(dir->env, &dir->checkpoints.post);
    }
}

/* Returns the total size of the batches that are queued in this directory. */
static int64_t waiting_bytes(const struct log_dir *dir)
{
    int64_t bytes = 0;
    for (const struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        if (entry->log != NULL) {
            LIST_FOREACH(node, &entry->log->writer.batches) {
                bytes += (int64_t)CONTAINER_OF(node, struct pending, node)->batch.size;
            }
        }
    }
    return bytes;
}

/* Retries the work that may proceed on a full disk: metadata log writes and segment deletions. */
static void try_those_who_wait(struct log_dir *dir)
{
    for (struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        struct log *log = entry->log;
        if (log == NULL || (log->owner.events.full != NULL && log->retention.checkpoint == 0)) {
            continue;
        }
        queue_flush_soon(log);
        /* A truncation of the metadata log may be waiting for a checkpoint. */
        if (log->owner.events.full == NULL && log_is_truncating(log)) {
            dir->checkpoints.urgent = true;
            env_post(dir->env, &dir->checkpoints.post);
        }
    }
}

static void room_finished(struct task *task)
{
    struct room_task *t = CONTAINER_OF(task, struct room_task, task);
    struct log_dir *dir = task->dir;
    if (!dir->space.full || dir->failed || dir->close.state != DIR_CLOSE_NONE) {
        return;
    }
    if (task->error != ERR_NONE) { /* No writes are running that would detect the failure. */
        dir_fail(dir, task->error, &task->text);
        return;
    }
    dir_saw_space(dir, t->free_bytes, t->total_bytes);
    if (t->free_bytes < log_room_kept(t->total_bytes) + waiting_bytes(dir)) {
        say_full(dir, "there is not enough free space for the queued writes");
        try_those_who_wait(dir);
        look_again(dir);
        return;
    }
    begin_anew(dir);
    say_room(dir);
}

static void look(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, space.poll_timer);
    ASSERT(dir->space.full);
    struct room_task *task = task_new(sizeof *task, dir, NULL);
    task->task.run = room_run;
    task->task.finished = room_finished;
    task_submit(&task->task, dir->checkpoint_queue);
}

void room_wanted(struct log *log)
{
    if (log->state == LOG_OPEN && !log->failed && !log->writer.busy &&
        log->written < log->assigned) {
        log->owner.full_pending = true;
        log_announce(log);
    }
}

/* Resumes the log's operations that must not wait for disk space, and notifies its owner. */
static void find_no_room(struct log *log)
{
    if (log->state == LOG_CLOSING) {
        env_post(log->env, &log->closing.post);
    } else if (log->retention.checkpoint != 0) {
        queue_flush_soon(log);
    } else if (log->dir->shutting_down) {
        log_open_step(log);
    }
    room_wanted(log);
}

void dir_full(struct log_dir *dir, const struct err_text *text)
{
    if (dir->space.full || dir->failed || dir->close.state != DIR_CLOSE_NONE) {
        return;
    }
    dir->space.full = true;
    dir->space.poll_timer.fire = look;
    say_full(dir, text->text);
    dir_hasten_deletions(dir);
    for (struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        if (entry->log != NULL) {
            find_no_room(entry->log);
        }
    }
    look_again(dir);
}

void log_dir_hurry(struct log_dir *dir)
{
    dir->shutting_down = true;
    for (struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        struct log *log = entry->log;
        if (log != NULL) {
            log_unblock_delete(log);
            env_post(dir->env, &log->closing.post);
            log_open_step(log);
        }
    }
}

void dir_stop_waiting(struct log_dir *dir)
{
    env_timer_cancel(dir->env, &dir->space.poll_timer);
    dir->space.full = false;
}
