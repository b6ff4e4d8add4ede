/* An LD_PRELOAD library that simulates a failed disk. BROKEN_DISK names a control file containing a
 * directory path. While the control file exists, file operations under that directory fail with
 * EIO. Locks stay held, and close() still works. If BROKEN_DISK_HANGS is set, the operations wait
 * for the removal of the control file instead.
 *
 * SLOW_DISK names a symbolic link whose target is a number of milliseconds. While the link exists,
 * each pwritev() and each sync takes that much longer. The broker writes only its log directories
 * with these calls. */
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(&name))(void (*)(void))dlsym(RTLD_NEXT, #name))

static bool is_listed(const char *path)
{
    char prefix[1024];
    const char *list = getenv("BROKEN_DISK");
    int fd = list == NULL ? -1 : (int)syscall(SYS_openat, AT_FDCWD, list, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    ssize_t n = syscall(SYS_read, fd, prefix, sizeof prefix - 1);
    syscall(SYS_close, fd);
    if (n <= 0 || strncmp(path, prefix, (size_t)n) != 0 || (path[n] != '/' && path[n] != '\0')) {
        return false;
    }
    errno = EIO;
    return true;
}

static bool is_broken(const char *path)
{
    if (getenv("BROKEN_DISK_HANGS") == NULL) {
        return is_listed(path);
    }
    while (is_listed(path)) {
        usleep(10000);
    }
    return false;
}

static bool is_broken_file(int fd)
{
    char link[64];
    char path[1024];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t n = readlink(link, path, sizeof path - 1);
    if (n <= 0) {
        return false;
    }
    path[n] = '\0';
    return is_broken(path);
}

static void delay(void)
{
    char delay_ms[16] = "";
    const char *link = getenv("SLOW_DISK");
    if (link != NULL && readlink(link, delay_ms, sizeof delay_ms - 1) > 0) {
        usleep((useconds_t)strtoul(delay_ms, NULL, 10) * 1000);
    }
}

int open(const char *path, int flags, ...)
{
    va_list args;
    va_start(args, flags);
    mode_t mode = flags & O_CREAT ? va_arg(args, mode_t) : 0;
    va_end(args);
    return is_broken(path) ? -1 : NEXT(open)(path, flags, mode);
}

ssize_t pread(int fd, void *to, size_t size, off_t at)
{
    return is_broken_file(fd) ? -1 : NEXT(pread)(fd, to, size, at);
}

ssize_t pwritev(int fd, const struct iovec *iov, int count, off_t at)
{
    delay();
    return is_broken_file(fd) ? -1 : NEXT(pwritev)(fd, iov, count, at);
}

int fdatasync(int fd)
{
    delay();
    return is_broken_file(fd) ? -1 : NEXT(fdatasync)(fd);
}

int fsync(int fd)
{
    delay();
    return is_broken_file(fd) ? -1 : NEXT(fsync)(fd);
}

int ftruncate(int fd, off_t size)
{
    return is_broken_file(fd) ? -1 : NEXT(ftruncate)(fd, size);
}

int rename(const char *from, const char *to)
{
    return is_broken(from) ? -1 : NEXT(rename)(from, to);
}

int unlink(const char *path)
{
    return is_broken(path) ? -1 : NEXT(unlink)(path);
}

int mkdir(const char *path, mode_t mode)
{
    return is_broken(path) ? -1 : NEXT(mkdir)(path, mode);
}

DIR *opendir(const char *path)
{
    return is_broken(path) ? NULL : NEXT(opendir)(path);
}
