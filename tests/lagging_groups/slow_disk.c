/* An LD_PRELOAD library that makes a disk slow. SLOW_DISK names a symbolic link whose target is a
 * number of milliseconds. While the link exists, each pwritev() and each sync takes that much
 * longer. The broker writes only its log directories with these calls. */
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(&name))(void (*)(void))dlsym(RTLD_NEXT, #name))

static void delay(void)
{
    char delay_ms[16] = "";
    const char *link = getenv("SLOW_DISK");
    if (link != NULL && readlink(link, delay_ms, sizeof delay_ms - 1) > 0) {
        usleep((useconds_t)strtoul(delay_ms, NULL, 10) * 1000);
    }
}

ssize_t pwritev(int fd, const struct iovec *iov, int count, off_t at)
{
    delay();
    return NEXT(pwritev)(fd, iov, count, at);
}

int fdatasync(int fd)
{
    delay();
    return NEXT(fdatasync)(fd);
}

int fsync(int fd)
{
    delay();
    return NEXT(fsync)(fd);
}
