/* Contains all of the broker's calls to fdatasync, fsync and syncfs. Each call is registered with
 * env/fsync_error_tracker.h, so that no caller can miss a write error. */
#include <fcntl.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "broker/os/os_internal.h"

static struct os_syncs *syncs_of(struct env_fs *fs)
{
    return &CONTAINER_OF(fs, struct os, fs)->syncs;
}

static void monitor_lock(struct env_fs *fs)
{
    pthread_mutex_lock(&syncs_of(fs)->lock);
}

static void monitor_notify_and_unlock(struct env_fs *fs)
{
    pthread_cond_broadcast(&syncs_of(fs)->changed);
    pthread_mutex_unlock(&syncs_of(fs)->lock);
}

static bool monitor_wait(struct env_fs *fs)
{
    pthread_cond_wait(&syncs_of(fs)->changed, &syncs_of(fs)->lock);
    return true;
}

/* Before Linux 5.8, syncfs returned 0 even if write-back had failed (syncfs(2)). */
static bool syncfs_reports_errors(const char *release)
{
    int major = 0;
    int minor = 0;
    return sscanf(release, "%4d.%4d", &major, &minor) == 2 &&
           (major > 5 || (major == 5 && minor >= 8));
}

void os_syncs_init(struct os *os)
{
    static const struct sync_monitor monitor = {
        .lock = monitor_lock, .notify_and_unlock = monitor_notify_and_unlock, .wait = monitor_wait};
    pthread_mutex_init(&os->syncs.lock, NULL);
    pthread_cond_init(&os->syncs.changed, NULL);
    sync_tracker_init(&os->syncs.tracker, &monitor);

    struct utsname kernel;
    const char *release = uname(&kernel) == 0 ? kernel.release : "(unknown release)";
    os->env.can_sync_all = syncfs_reports_errors(release);
    if (!os->env.can_sync_all) {
        env_warn(&os->env,
                 "syncfs does not report write errors on Linux %s; using fdatasync on each file, "
                 "which is slower with many partitions. Linux 5.8 or later avoids this",
                 release);
    }
}

void os_syncs_fini(struct os *os)
{
    sync_tracker_clear(&os->syncs.tracker);
    pthread_cond_destroy(&os->syncs.changed);
    pthread_mutex_destroy(&os->syncs.lock);
}

static struct sync_target target_of(enum sync_kind kind, const struct stat *st)
{
    return (struct sync_target){
        .kind = kind, .device = st->st_dev, .inode = sync_is_of_file_system(kind) ? 0 : st->st_ino};
}

void os_sync_record_duration(struct os *os, int64_t start_us)
{
    struct os_syncs *syncs = &os->syncs;
    int64_t duration_us = env_stopwatch_us(&os->env) - start_us;
    pthread_mutex_lock(&syncs->lock);
    timing_record(&syncs->durations, duration_us);
    pthread_mutex_unlock(&syncs->lock);
}

enum err os_sync(struct env_fs *fs, enum sync_kind kind, int fd, const char *path,
                 struct err_text *text)
{
    static const struct {
        int (*run)(int fd);
        const char *verb;
    } methods[] = {
        [SYNC_FILE] = {fdatasync, "sync"},
        [SYNC_DIRECTORY] = {fsync, "sync directory"},
        [SYNC_FILE_SYSTEM] = {syncfs, "sync the file system of"},
        [SYNC_EARLIER_WRITES] = {syncfs, "sync the file system of"},
    };
    struct os *os = CONTAINER_OF(fs, struct os, fs);
    ASSERT(!sync_is_of_file_system(kind) || os->env.can_sync_all);
    if (os->syncs.are_disabled) {
        return ERR_NONE;
    }
    struct stat st;
    if (fstat(fd, &st) != 0) {
        int errnum = errno;
        err_set(text, "stat %s: %s", path, strerror(errnum));
        return err_from_errno(errnum);
    }
    struct sync_call call;
    enum err result = ERR_NONE;
    sync_tracker_begin(&os->syncs.tracker, fs, &call, target_of(kind, &st));
    int64_t start_us = env_stopwatch_us(&os->env);
    if (methods[kind].run(fd) != 0) {
        int errnum = errno;
        err_set(text, "%s %s: %s", methods[kind].verb, path, strerror(errnum));
        result = err_from_errno(errnum);
    }
    os_sync_record_duration(os, start_us);
    return sync_tracker_end(&os->syncs.tracker, fs, &call, result, path, text);
}

/* The call can consume the file's write error, so the tracker keeps it for the next sync. */
void os_write_back(struct env_fs *fs, int fd, const char *path, int64_t at, int64_t size,
                   bool waits)
{
    struct stat st;
    if (syncs_of(fs)->are_disabled || fstat(fd, &st) != 0) {
        return;
    }
    struct sync_call call;
    sync_tracker_begin(&syncs_of(fs)->tracker, fs, &call, target_of(SYNC_FILE, &st));
    unsigned flags = SYNC_FILE_RANGE_WRITE | (waits ? SYNC_FILE_RANGE_WAIT_AFTER : 0);
    int errnum = sync_file_range(fd, at, size, flags) == 0 ? 0 : errno;
    bool is_unavailable = errnum == ENOSYS || errnum == EPERM; /* in some sandboxes */
    enum err result = errnum == 0 || is_unavailable ? ERR_NONE : err_from_errno(errnum);
    (void)sync_tracker_end(&syncs_of(fs)->tracker, fs, &call, result, path, NULL);
}

void os_sync_forget(struct env_fs *fs, const struct stat *st)
{
    enum sync_kind kind = S_ISDIR(st->st_mode) ? SYNC_DIRECTORY : SYNC_FILE;
    sync_tracker_forget(&syncs_of(fs)->tracker, fs, target_of(kind, st));
}
