/* Simulates how Linux reports write-back errors through fsync(2) and syncfs(2) (errseq_t).
 *
 * Each error is counted on the inode and on its file system. An open file remembers how many errors
 * it has reported, and a sync fails only if there are newer ones. A file that is opened after an
 * error sees it only if no sync has reported it yet. Linux may forget the errors of a file that is
 * not open; the simulator always does, which is the worst case. */
#include "common/base/assert.h"
#include "tests/sim/env/sim_internal.h"

static struct sim_task *task_of(struct env_fs *fs)
{
    return CONTAINER_OF(fs, struct sim_task, fs);
}

static void record_error(struct sim_errors *errors, enum err error)
{
    *errors = (struct sim_errors){.count = errors->count + 1, .last = error, .unreported = true};
}

uint64_t sim_errors_sample(const struct sim_errors *errors)
{
    return errors->count - errors->unreported;
}

static enum err consume_error(struct sim_errors *errors, uint64_t *cursor)
{
    if (*cursor == errors->count) {
        return ERR_NONE;
    }
    *cursor = errors->count;
    errors->unreported = false;
    return errors->last;
}

/* Records a write-back error of `inode` on each directory above it, because a simulated syncfs may
 * treat any directory as a mount point. Returns true if `inode` is in the tree rooted at `at`. */
static bool record_on_ancestors(struct sim_inode *at, const struct sim_inode *inode, enum err error)
{
    for (size_t i = 0; i < at->now.count; i++) {
        if (record_on_ancestors(at->now.entries[i].inode, inode, error)) {
            record_error(&at->fs_errors, error);
            return true;
        }
    }
    return at == inode;
}

void sim_inode_fail_writeback(struct sim_inode *inode, enum err error)
{
    if (inode->change_count == 0) {
        return;
    }
    sim_inode_drop(inode);
    if (inode->open_count > 0) {
        record_error(&inode->errors, error);
    }
    (void)record_on_ancestors(inode->disk->root, inode, error);
}

void sim_disk_fail_writeback(struct sim_node *node, const char *path)
{
    struct sim_inode *inode = sim_disk_find(&node->disk, path);
    ASSERT(inode != NULL && inode->change_count > 0);
    node->disk.failed_ops++;
    sim_inode_fail_writeback(inode, ERR_IO);
}

struct sync_target sim_sync_target(enum sync_kind kind, const struct sim_inode *inode)
{
    return kind == SYNC_FILE_SYSTEM ? (struct sync_target){.kind = kind, .device = inode->number}
                                    : (struct sync_target){.kind = kind, .inode = inode->number};
}

/* Completes a simulated sync and returns its result. A failure is reported after an extra delay, to
 * provoke races with concurrent syncs. `must_fail` means that a write-back error occurred, so a
 * successful result fails an assertion. */
static enum err end_sync(struct env_fs *fs, enum sim_op op, struct sync_call *call, enum err result,
                         bool must_fail, const char *path, struct err_text *text)
{
    struct sim_disk *disk = &task_of(fs)->node->disk;
    if (result != ERR_NONE && result != ERR_CANCELLED &&
        !sim_task_wait(task_of(fs), sim_op_latency_us(disk, op))) {
        result = ERR_CANCELLED;
    }
    result = sync_tracker_end(&disk->syncs, fs, call, result, path, text);
    bool sync_missed_writeback_error = must_fail && result == ERR_NONE;
    ASSERT(!sync_missed_writeback_error);
    return result;
}

/* Returns what Linux would return from a sync: the `injected` error, or else a write-back error
 * that this open file has not reported yet. *cursor counts the errors that it has reported. */
static enum err check_errors(struct sim_errors *errors, uint64_t *cursor, enum err injected,
                             const char *path, struct err_text *text)
{
    if (injected == ERR_CANCELLED) {
        return injected;
    }
    if (injected != ERR_NONE) {
        record_error(errors, injected);
    }
    enum err e = consume_error(errors, cursor);
    if (e != injected) {
        err_set(text, "sync %s: %s (write-back failed)", path, err_name(e));
    }
    return e;
}

enum err sim_sync_data(struct env_fs *fs, struct env_file *base, struct err_text *text)
{
    struct sim_file *file = CONTAINER_OF(base, struct sim_file, base);
    struct sim_inode *inode = file->inode;
    uint64_t written_before = file->disk->seq;
    struct sync_call call;
    sync_tracker_begin(&file->disk->syncs, fs, &call, sim_sync_target(SYNC_FILE, inode));
    enum err e = sim_op_begin_on_file(fs, SIM_SYNC, file, text);
    if (e == ERR_NONE) {
        sim_inode_sync(inode, written_before);
    } else if (e != ERR_CANCELLED && sim_chance(file->disk->sim, 2)) {
        sim_inode_fail_writeback(inode, e);
    }
    e = check_errors(&inode->errors, &file->error_cursor, e, file->path, text);
    return end_sync(fs, SIM_SYNC, &call, e, inode->errors.count > 0, file->path, text);
}

enum err sim_sync_all(struct env_fs *fs, struct env_file *base, struct err_text *text)
{
    struct sim_file *file = CONTAINER_OF(base, struct sim_file, base);
    struct sim_inode *mount = file->mount;
    uint64_t written_before = file->disk->seq;
    struct sync_call call;
    ASSERT(env_can_sync_all(&task_of(fs)->node->env));
    sync_tracker_begin(&file->disk->syncs, fs, &call, sim_sync_target(SYNC_FILE_SYSTEM, mount));
    enum err e = sim_op_begin_on_file(fs, SIM_SYNC_ALL, file, text);
    if (e != ERR_CANCELLED) {
        sim_disk_sync_all(file->disk, mount, written_before, e != ERR_NONE);
    }
    e = check_errors(&mount->fs_errors, &file->fs_error_cursor, e, file->path, text);
    bool must_fail = mount->fs_errors.count > file->fs_errors_at_open;
    return end_sync(fs, SIM_SYNC_ALL, &call, e, must_fail, file->path, text);
}

/* Unlike a real syncfs, this function makes no data durable, because callers must not rely on that.
 */
enum err sim_take_write_error(struct env_fs *fs, struct env_file *base, struct err_text *text)
{
    struct sim_file *file = CONTAINER_OF(base, struct sim_file, base);
    ASSERT(env_can_sync_all(&task_of(fs)->node->env));
    file->fs_errors_at_open = file->mount->fs_errors.count;
    return check_errors(&file->mount->fs_errors, &file->fs_error_cursor, ERR_NONE, file->path,
                        text);
}

/* Simulates fsync on a directory. Each call opens the directory again, so the simulated kernel does
 * not report errors from earlier calls. */
enum err sim_sync_dir(struct env_fs *fs, const char *path, struct err_text *text)
{
    struct sim_disk *disk = &task_of(fs)->node->disk;
    struct sim_inode *dir = NULL;
    enum err e = sim_op_begin_on_dir(fs, SIM_SYNC_DIR, path, &dir, text);
    dir = sim_disk_find(disk, path); /* The call above does not set `dir` if it injects an error. */
    if (e == ERR_CANCELLED || dir == NULL || !dir->is_dir) {
        return e;
    }
    struct sync_call call;
    sync_tracker_begin(&disk->syncs, fs, &call, sim_sync_target(SYNC_DIRECTORY, dir));
    if (e == ERR_NONE) {
        sim_disk_sync_dir(disk, dir);
    } else if (e != ERR_NO_SPACE) {
        record_error(&dir->errors, e);
    }
    return end_sync(fs, SIM_SYNC_DIR, &call, e, dir->errors.count > 0, path, text);
}

/* The lock function for the fsync tracker does nothing, because simulated jobs are coroutines on a
 * single thread. */
static void monitor_no_op(struct env_fs *fs)
{
    (void)fs;
}

static bool monitor_wait(struct env_fs *fs)
{
    struct sim_task *task = task_of(fs);
    task->awaits_sync = true;
    return sim_task_wait(task, INT64_C(3600) * 1000 * 1000);
}

static void monitor_notify(struct env_fs *fs)
{
    struct sim_node *node = task_of(fs)->node;
    task_of(fs)->awaits_sync = false;
    LIST_FOREACH(item, &node->tasks) {
        struct sim_task *task = CONTAINER_OF(item, struct sim_task, all);
        if (task->awaits_sync) {
            sim_schedule(node->sim, &task->event, node->sim->now_us);
        }
    }
}

const struct sync_monitor sim_sync_monitor = {
    .lock = monitor_no_op, .notify_and_unlock = monitor_notify, .wait = monitor_wait};
