/* Process-level services: the host name, resource limits, signals and systemd notification. */
#include <fcntl.h>
#include <netdb.h>
#include <sys/resource.h>
#include <systemd/sd-daemon.h>
#include <time.h>
#include <unistd.h>

#include "broker/os/log_output.h"
#include "broker/os/os.h"
#include "broker/os/os_internal.h"

const char *os_host_name(void)
{
    static char name[256];
    if (name[0] != '\0') {
        return name;
    }
    if (gethostname(name, sizeof name - 1) != 0) {
        return "localhost";
    }
    struct addrinfo *found;
    if (getaddrinfo(name, NULL, &(struct addrinfo){.ai_flags = AI_CANONNAME}, &found) == 0) {
        /* /etc/hosts may list the name as an alias of localhost, which is useless to clients. */
        if (found->ai_canonname != NULL && strncmp(found->ai_canonname, "localhost", 9) != 0) {
            snprintf(name, sizeof name, "%s", found->ai_canonname);
        }
        freeaddrinfo(found);
    }
    return name;
}

/* Listing /proc/self/fd would hold the event loop, and needs a free descriptor. The kernel assigns
 * the lowest free number, so evenly spaced numbers are a good sample. */
int os_open_files_percent(const struct os *os)
{
    int percent = 0;
    for (int64_t i = 0; os->env.open_files_max > 0 && i < 100; i++) {
        percent += fcntl((int)(i * os->env.open_files_max / 100), F_GETFD) >= 0;
    }
    return percent;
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

void os_block_sighup(bool is_blocked)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGHUP);
    pthread_sigmask(is_blocked ? SIG_BLOCK : SIG_UNBLOCK, &set, NULL);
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

enum err os_read_line(const char *path, char *line, size_t capacity, struct err_text *text)
{
    FILE *file = fopen(path, "re");
    size_t size = file != NULL ? fread(line, 1, capacity - 1, file) : 0;
    line[size] = '\0';
    size_t length = strcspn(line, "\r\n");
    enum err error = ERR_NONE;
    if (file == NULL || ferror(file)) {
        error = err_from_errno(errno);
        err_set(text, "cannot read %s: %s", path, strerror(errno));
    } else if (!feof(file) || length + strspn(line + length, "\r\n") < size) {
        error = ERR_INVALID;
        err_set(text, "%s must contain one line of less than %zu bytes", path, capacity - 1);
    }
    line[length] = '\0';
    if (file != NULL) {
        fclose(file);
    }
    return error;
}

bool os_has_service_manager(void)
{
    return getenv("NOTIFY_SOCKET") != NULL;
}

void os_notify(struct os *os, const char *state)
{
    log_output_flush(); /* A status may refer to the log. */
    int rc = sd_notify(0, state);
    if (rc < 0) {
        logger_warn(os->env.logger, "cannot send \"%s\" to systemd: %s", state, strerror(-rc));
    }
}

void os_notify_reloading(struct os *os)
{
    char state[64];
    snprintf(state, sizeof state, "RELOADING=1\nMONOTONIC_USEC=%llu",
             (unsigned long long)(uv_hrtime() / 1000));
    os_notify(os, state);
}

int64_t os_watchdog_timeout_ms(void)
{
    uint64_t timeout_us = 0;
    return sd_watchdog_enabled(0, &timeout_us) > 0 ? (int64_t)(timeout_us / 1000) : 0;
}
