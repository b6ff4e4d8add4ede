/* Blocking file operations: forwards to the env_fs implementation, and reads or replaces small
 * files. */
#include "broker/env/disk_stall.h"

enum err env_fs_open(struct env_fs *fs, const char *path, int flags, struct env_file **out,
                     struct err_text *text)
{
    ASSERT(!(flags & (ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE)) || (flags & ENV_OPEN_WRITE));
    ASSERT(!(flags & ENV_OPEN_DIRECT) || !(flags & ENV_OPEN_WRITE));
    disk_stall_note_operation(fs, DISK_OPEN);
    return fs->ops->open(fs, path, flags, out, text);
}

enum err env_fs_touch(struct env_fs *fs, const char *path, int flags, struct err_text *text)
{
    struct env_file *file = NULL;
    enum err e = env_fs_open(fs, path, flags, &file, text);
    env_file_unref(file);
    return e;
}

enum err env_fs_read(struct env_fs *fs, struct env_file *file, void *to, size_t size, int64_t at,
                     size_t *got, struct err_text *text)
{
    ASSERT(at >= 0);
    disk_stall_note_operation(fs, DISK_READ);
    struct running_job *job = running_job_of(fs);
    if (job == NULL || job->worker != ENV_WORKER_CACHED_READ) {
        return fs->ops->read(fs, file, to, size, at, got, text);
    }
    *got = 0;
    enum err e =
        job->missed_cache ? ERR_BUSY : fs->ops->read_cached(fs, file, to, size, at, got, text);
    job->missed_cache = e == ERR_BUSY;
    return e;
}

bool env_fs_missed_cache(struct env_fs *fs)
{
    const struct running_job *job = running_job_of(fs);
    return job != NULL && job->missed_cache;
}

enum err env_fs_write(struct env_fs *fs, struct env_file *file, const struct env_iov *iov,
                      int iov_count, int64_t at, struct err_text *text)
{
    ASSERT(at >= 0 && iov_count >= 0);
    disk_stall_note_operation(fs, DISK_WRITE);
    return fs->ops->write(fs, file, iov, iov_count, at, text);
}

void env_fs_watch(struct env_fs *fs, struct env_file *file)
{
    if (fs->ops->watch != NULL) {
        fs->ops->watch(file);
    }
}

void env_fs_will_write(struct env_fs *fs, struct env_file *file, int64_t at, int64_t size)
{
    ASSERT(at >= 0 && size > 0);
    if (fs->ops->will_write != NULL) {
        disk_stall_note_operation(fs, DISK_WRITE);
        fs->ops->will_write(file, at, size);
    }
}

void env_fs_write_back(struct env_fs *fs, struct env_file *file, int64_t at, int64_t size,
                       bool waits)
{
    ASSERT(at >= 0 && size >= 0);
    if (fs->ops->write_back != NULL) {
        disk_stall_note_operation(fs, DISK_SYNC);
        fs->ops->write_back(fs, file, at, size, waits);
    }
}

void env_fs_evict(struct env_fs *fs, struct env_file *file)
{
    fs->ops->evict(file);
}

enum err env_fs_sync_data(struct env_fs *fs, struct env_file *file, struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_SYNC);
    return fs->ops->sync_data(fs, file, text);
}

enum err env_fs_truncate(struct env_fs *fs, struct env_file *file, int64_t size,
                         struct err_text *text)
{
    ASSERT(size >= 0);
    disk_stall_note_operation(fs, DISK_TRUNCATE);
    return fs->ops->truncate(fs, file, size, text);
}

enum err env_fs_size(struct env_fs *fs, struct env_file *file, int64_t *size, struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_STAT);
    return fs->ops->size(fs, file, size, text);
}

enum err env_fs_modified(struct env_fs *fs, struct env_file *file, int64_t *wall_ms,
                         struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_STAT);
    return fs->ops->modified(fs, file, wall_ms, text);
}

bool env_fs_is_removed(struct env_fs *fs, struct env_file *file)
{
    return fs->ops->is_removed(fs, file);
}

enum err env_fs_relink(struct env_fs *fs, struct env_file *file, struct err_text *text)
{
    return fs->ops->relink(fs, file, text);
}

enum err env_fs_rename(struct env_fs *fs, const char *from, const char *to, struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_RENAME);
    return fs->ops->rename(fs, from, to, text);
}

enum err env_fs_unlink(struct env_fs *fs, const char *path, struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_DELETE);
    return fs->ops->unlink(fs, path, text);
}

enum err env_fs_mkdir(struct env_fs *fs, const char *path, struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_CREATE);
    return fs->ops->mkdir(fs, path, text);
}

enum err env_fs_rmdir(struct env_fs *fs, const char *path, struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_DELETE);
    return fs->ops->rmdir(fs, path, text);
}

enum err env_fs_sync_dir(struct env_fs *fs, const char *path, struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_SYNC);
    return fs->ops->sync_dir(fs, path, text);
}

enum err env_fs_sync_all(struct env_fs *fs, struct env_file *file, struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_SYNC);
    return fs->ops->sync_all(fs, file, text);
}

enum err env_fs_take_write_error(struct env_fs *fs, struct env_file *file, struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_SYNC);
    return fs->ops->take_write_error(fs, file, text);
}

enum err env_fs_list(struct env_fs *fs, const char *path,
                     void (*each)(void *ctx, const char *name, bool is_dir), void *ctx,
                     struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_READ);
    return fs->ops->list(fs, path, each, ctx, text);
}

enum err env_fs_lock(struct env_fs *fs, struct env_file *file, struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_OPEN);
    return fs->ops->lock(fs, file, text);
}

enum err env_fs_space(struct env_fs *fs, const char *path, int64_t *free_bytes,
                      int64_t *total_bytes, struct err_text *text)
{
    disk_stall_note_operation(fs, DISK_STAT);
    return fs->ops->space(fs, path, free_bytes, total_bytes, text);
}

int64_t env_fs_now_ms(struct env_fs *fs)
{
    return fs->ops->now_ms(fs);
}

uint64_t env_fs_volume_id(struct env_fs *fs, const char *path)
{
    return fs->ops->volume_id != NULL ? fs->ops->volume_id(fs, path) : 0;
}

enum err env_fs_read_file(struct env_fs *fs, const char *path, size_t limit, struct bytes *out,
                          struct err_text *text)
{
    struct env_file *file = NULL;
    RETURN_IF_ERROR(env_fs_open(fs, path, ENV_OPEN_READ, &file, text));
    int64_t size = 0;
    enum err e = env_fs_size(fs, file, &size, text);
    if (e == ERR_NONE && (uint64_t)size > limit) {
        err_set(text, "file %s is too large: it has %lld bytes, and the limit is %zu", path,
                (long long)size, limit);
        e = ERR_TOO_LARGE;
    }
    if (e == ERR_NONE) {
        size_t got = 0;
        size_t before = out->size;
        uint8_t *to = bytes_extend(out, (size_t)size);
        e = env_fs_read(fs, file, to, (size_t)size, 0, &got, text);
        out->size = e == ERR_NONE ? before + got : before;
    }
    env_file_unref(file);
    return e;
}

static enum err sync_parent(struct env_fs *fs, const char *path, struct err_text *text)
{
    const char *slash = strrchr(path, '/');
    if (slash == NULL) {
        return env_fs_sync_dir(fs, ".", text);
    }
    size_t length = slash == path ? 1 : (size_t)(slash - path);
    AUTO_FREE char *dir = str_from_bytes(path, length);
    return env_fs_sync_dir(fs, dir, text);
}

static enum err write_and_rename(struct env_fs *fs, const char *path, const void *data, size_t size,
                                 const char *tmp, struct env_file **file, struct err_text *text)
{
    RETURN_IF_ERROR(
        env_fs_open(fs, tmp, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, file, text));
    struct env_iov iov = {.data = data, .size = size};
    RETURN_IF_ERROR(env_fs_write(fs, *file, &iov, 1, 0, text));
    RETURN_IF_ERROR(env_fs_sync_data(fs, *file, text));
    return env_fs_rename(fs, tmp, path, text);
}

enum err env_fs_replace(struct env_fs *fs, const char *path, const void *data, size_t size,
                        struct err_text *text)
{
    size_t length = strlen(path) + sizeof ".tmp";
    AUTO_FREE char *tmp = mem_alloc(length);
    snprintf(tmp, length, "%s.tmp", path);
    struct env_file *file = NULL;
    enum err e = write_and_rename(fs, path, data, size, tmp, &file, text);
    /* The disk is full, so free the space that the partly written temporary file uses. */
    if (e == ERR_NO_SPACE && file != NULL) {
        (void)env_fs_truncate(fs, file, 0, NULL);
    }
    env_file_unref(file);
    RETURN_IF_ERROR(e);
    return sync_parent(fs, path, text);
}
