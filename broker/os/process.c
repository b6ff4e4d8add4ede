/* Process-level services: logging to stderr, resource limits, signals and systemd notification. */
#include <limits.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <systemd/sd-daemon.h>
#include <time.h>
#include <unistd.h>

#include "broker/os/os_internal.h"
#include "common/base/assert.h"

/* Uses a single write, so that lines from several processes do not interleave. */
static void put_line(const char *head, const char *line)
{
    struct iovec iov[] = {{(void *)(uintptr_t)head, strlen(head)},
                          {(void *)(uintptr_t)line, strlen(line)},
                          {(void *)(uintptr_t) "\n", 1}};
    ssize_t n;
    do {
        n = writev(STDERR_FILENO, iov, 3);
    } while (n < 0 && errno == EINTR);
    /* A failure to write to stderr cannot be reported. */
}

static void to_terminal(void *ctx, enum logger_level level, const char *line)
{
    (void)ctx;
    struct timespec now;
    struct tm utc;
    char date[32];
    char head[64];
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &utc);
    strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", &utc);
    snprintf(head, sizeof head, "%s.%03ldZ %s ", date, now.tv_nsec / 1000000,
             logger_level_name(level));
    put_line(head, line);
}

static void to_journal(void *ctx, enum logger_level level, const char *line)
{
    (void)ctx;
    static const char *const heads[] = {[LOGGER_ERROR] = SD_ERR,
                                        [LOGGER_WARN] = SD_WARNING,
                                        [LOGGER_INFO] = SD_INFO,
                                        [LOGGER_DEBUG] = SD_DEBUG};
    ASSERT((size_t)level < sizeof heads / sizeof heads[0]);
    put_line(heads[level], line);
}

/* Returns true if stderr goes to the systemd journal. systemd sets JOURNAL_STREAM to the journal's
 * "device:inode". It is compared with stderr, which may have been redirected since. */
static bool stderr_is_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    unsigned long long device = 0;
    unsigned long long inode = 0;
    struct stat st;
    return stream != NULL && sscanf(stream, "%llu:%llu", &device, &inode) == 2 &&
           fstat(STDERR_FILENO, &st) == 0 && st.st_dev == device && st.st_ino == inode;
}

struct logger os_logger(enum logger_level level)
{
    return (struct logger){.level = level, .sink = stderr_is_journal() ? to_journal : to_terminal};
}

int os_raise_open_files(const struct logger *logger)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return 0;
    }
    rlim_t before = limit.rlim_cur;
    limit.rlim_cur = limit.rlim_max;
    if (before != limit.rlim_max && setrlimit(RLIMIT_NOFILE, &limit) != 0) {
        logger_warn(logger, "cannot raise the open file limit from %llu to %llu: %s",
                    (unsigned long long)before, (unsigned long long)limit.rlim_max,
                    strerror(errno));
        limit.rlim_cur = before;
    }
    return limit.rlim_cur < INT_MAX ? (int)limit.rlim_cur : INT_MAX;
}

static void on_signal(uv_signal_t *handle, int signum)
{
    struct os *os = handle->data;
    if (!os->stopping) {
        os_update_clock(os);
        os->signalled(os->signalled_ctx, signum);
    }
}

void os_on_signal(struct os *os, void (*signalled)(void *ctx, int signum), void *ctx)
{
    static const int wanted[OS_SIGNALS] = {SIGTERM, SIGINT, SIGHUP};
    ASSERT(signalled != NULL && os->signalled == NULL);
    os->signalled = signalled;
    os->signalled_ctx = ctx;
    for (int i = 0; i < OS_SIGNALS; i++) {
        uv_signal_t *handle = &os->signals[os->signal_count++];
        uv_signal_init(&os->loop, handle);
        handle->data = os;
        int rc = uv_signal_start(handle, on_signal, wanted[i]);
        if (rc != 0) {
            logger_warn(os->env.logger, "cannot install a handler for signal %d: %s", wanted[i],
                        uv_strerror(rc));
        }
    }
}

void os_notify(struct os *os, const char *state)
{
    int rc = sd_notify(0, state);
    if (rc < 0) {
        logger_warn(os->env.logger, "cannot send \"%s\" to systemd: %s", state, strerror(-rc));
    }
}
