/* An LD_PRELOAD library that shifts a process's wall clock, and no other clock.
 *
 * CLOCK_OFFSET_FILE names a file with the offset in nanoseconds, as one int64_t. The file is
 * mapped, so a test can change the offset at any time.
 *
 * libfaketime 0.9.10 cannot do this job: it also shifts the deadline of a monotonic timerfd. */
#include <err.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

enum { NS_PER_SECOND = 1000000000 };

/* A sanitizer reads the clock before the constructor has run. */
static const _Atomic int64_t no_offset;
static const _Atomic int64_t *offset_ns = &no_offset;

__attribute__((constructor)) static void map_offset(void)
{
    const char *path = getenv("CLOCK_OFFSET_FILE");
    if (path == NULL) {
        errx(1, "clock_shifter: CLOCK_OFFSET_FILE is not set");
    }
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    void *mapped = fd < 0 ? MAP_FAILED : mmap(NULL, sizeof(int64_t), PROT_READ, MAP_SHARED, fd, 0);
    if (mapped == MAP_FAILED) {
        err(1, "clock_shifter: cannot map %s", path);
    }
    close(fd);
    offset_ns = mapped;
}

static struct timespec add_ns(struct timespec start, int64_t ns)
{
    int64_t sum = start.tv_sec * NS_PER_SECOND + start.tv_nsec + ns;
    return (struct timespec){.tv_sec = sum / NS_PER_SECOND, .tv_nsec = sum % NS_PER_SECOND};
}

int clock_gettime(clockid_t id, struct timespec *now)
{
    int result = (int)syscall(SYS_clock_gettime, id, now);
    if (result == 0 && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE)) {
        *now = add_ns(*now, *offset_ns);
    }
    return result;
}

int gettimeofday(struct timeval *now, void *obsolete_zone)
{
    (void)obsolete_zone;
    struct timespec precise;
    int result = clock_gettime(CLOCK_REALTIME, &precise);
    TIMESPEC_TO_TIMEVAL(now, &precise);
    return result;
}

time_t time(time_t *seconds)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (seconds != NULL) {
        *seconds = now.tv_sec;
    }
    return now.tv_sec;
}

/* No function returns a condition variable's clock, so this takes the one nearer the deadline. */
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                           const struct timespec *deadline)
{
    struct timespec monotonic;
    clock_gettime(CLOCK_MONOTONIC, &monotonic);
    if (labs(deadline->tv_sec - monotonic.tv_sec) < labs(deadline->tv_sec - time(NULL))) {
        return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, deadline);
    }
    struct timespec unshifted = add_ns(*deadline, -*offset_ns);
    return pthread_cond_clockwait(condition, mutex, CLOCK_REALTIME, &unshifted);
}
