#include "console/features/records/scan/jq_worker.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>

#include "common/base/platform.h"
#include "console/features/records/scan/jq_filter.h"
#include "console/features/records/scan/jq_program.h"

enum { SOCKET_FD = 3, TICK_MS = 10, COMPILE_MS = 3000, COMPILE_MIB = 512 };

static volatile sig_atomic_t ticks_left;
static volatile long max_resident_kib;

static long peak_resident_kib(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_SELF, &usage) == 0 ? usage.ru_maxrss / PLATFORM_MAXRSS_PER_KIB : 0;
}

/* Runs after each TICK_MS of CPU time. RLIMIT_CPU cannot be renewed for each record, and RLIMIT_AS
 * would count the address space that was inherited from the console. */
static void on_tick(UNUSED int signal_number)
{
    if (peak_resident_kib() > max_resident_kib) {
        _exit(JQ_EXIT_MEMORY);
    }
    if (--ticks_left <= 0) {
        _exit(JQ_EXIT_CPU);
    }
}

static void allow_cpu_time(int32_t ms, size_t record_bytes)
{
    ticks_left = ms / TICK_MS * (int32_t)(1 + (record_bytes >> 20));
}

static void allow_more_memory(long mib)
{
    max_resident_kib = peak_resident_kib() + (mib << 10);
}

/* Leaves the console's terminal, connections and environment, which can hold passwords. libjq would
 * also load $HOME/.jq. */
static void isolate(int socket_fd)
{
    const char *zone = getenv("TZ");
    zone = zone == NULL ? NULL : strdup(zone);
    static char *no_variables[] = {NULL};
    environ = no_variables;
    if (setsid() < 0 || dup2(socket_fd, SOCKET_FD) < 0 ||
        setenv("TZ", zone != NULL ? zone : ":/etc/localtime", 1) != 0) {
        _exit(EXIT_FAILURE);
    }
    closefrom(SOCKET_FD + 1);
    for (int fd = 0; fd < SOCKET_FD; fd++) {
        close(fd);
    }
    /* The standard streams become a pipe without a writer, because a chroot may lack /dev/null. */
    int ends[2];
    if (pipe(ends) != 0 || dup2(ends[0], ends[1]) < 0 || dup2(ends[0], STDERR_FILENO) < 0) {
        _exit(EXIT_FAILURE);
    }
}

static void set_limits(void)
{
    const struct timeval tick = {0, (suseconds_t)TICK_MS * 1000};
    sigset_t none;
    for (int number = 1; number < NSIG; number++) {
        signal(number, SIG_DFL);
    }
    allow_more_memory(COMPILE_MIB);
    allow_cpu_time(COMPILE_MS, 0);
    sigemptyset(&none);
    if (setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}) != 0 ||
        sigaction(SIGPROF, &(struct sigaction){.sa_handler = on_tick, .sa_flags = SA_RESTART},
                  NULL) != 0 ||
        setitimer(ITIMER_PROF, &(struct itimerval){tick, tick}, NULL) != 0 ||
        sigprocmask(SIG_SETMASK, &none, NULL) != 0) {
        _exit(EXIT_FAILURE);
    }
}

size_t jq_worker_body_bytes(const struct jq_request *request)
{
    return ARRAY_SUM(size_t, item, request->sizes, JQ_PART_COUNT, *item > 0 ? (size_t)*item : 0);
}

/* Ends the process if the console has gone. */
static void receive(FILE *in, void *data, size_t size)
{
    if (in == NULL || fread(data, 1, size, in) != size) {
        _exit(EXIT_SUCCESS);
    }
}

/* Each response is written at once, so that the console knows which record ended the process. */
static void respond(const struct jq_result *result, struct bytes *buffer)
{
    struct jq_response header = {(int32_t)result->outcome, result->is_inexact,
                                 result->projection.size, (int32_t)strlen(result->reason.text)};
    buffer->size = 0;
    bytes_append(buffer, &header, sizeof header);
    if (header.projection_size > 0) {
        bytes_append(buffer, result->projection.data, (size_t)header.projection_size);
    }
    bytes_append(buffer, result->reason.text, (size_t)header.reason_size);
    for (size_t at = 0; at < buffer->size;) {
        ssize_t size = write(SOCKET_FD, buffer->data + at, buffer->size - at);
        if (size <= 0) {
            _exit(EXIT_SUCCESS);
        }
        at += (size_t)size;
    }
}

_Noreturn void jq_worker_run(int socket_fd, const char *expression, struct jq_limits limits)
{
    struct bytes buffer = {0};
    struct jq_result result = {0};
    isolate(socket_fd);
    set_limits();
    FILE *in = fdopen(SOCKET_FD, "r");
    struct jq_program *program =
        jq_program_compile(expression, (size_t)limits.output_mib << 20, &result.reason);
    allow_more_memory(limits.memory_mib);
    for (;;) {
        struct jq_request request;
        receive(in, &request, sizeof request);
        size_t size = jq_worker_body_bytes(&request);
        allow_cpu_time(limits.cpu_ms, size);
        buffer.size = 0;
        receive(in, bytes_extend(&buffer, size + 1), size);
        result.outcome = program == NULL ? JQ_ERROR : JQ_NO_MATCH;
        if (program != NULL && request.sizes[JQ_PART_METADATA] >= 0) {
            jq_program_run(program, &request, buffer.data, &result);
        }
        if (result.outcome == JQ_ABORTED) {
            _exit(JQ_EXIT_OUTPUT);
        }
        respond(&result, &buffer);
    }
}
