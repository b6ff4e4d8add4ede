/* With LD_PRELOAD, gives a Linux process two behaviours of macOS: there are no memory files, and
 * opening the path of a descriptor duplicates that descriptor, with its offset (fd(4)). */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

int memfd_create(const char *name, unsigned flags)
{
    (void)name;
    (void)flags;
    errno = ENOSYS;
    return -1;
}

static int open_or_duplicate(const char *path, int flags, ...)
{
    int fd;
    if (sscanf(path, "/proc/self/fd/%d", &fd) == 1) {
        return dup(fd);
    }
    va_list args;
    va_start(args, flags);
    mode_t mode = (flags & O_CREAT) != 0 ? va_arg(args, mode_t) : 0;
    va_end(args);
    return openat(AT_FDCWD, path, flags, mode);
}

int open(const char *path, int flags, ...) __attribute__((alias("open_or_duplicate")));
int open64(const char *path, int flags, ...) __attribute__((alias("open_or_duplicate")));
