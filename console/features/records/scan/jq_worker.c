#include "console/features/records/scan/jq_worker.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>

#include "common/base/platform.h"
#include "console/features/records/formats/message_packing.h"
#include "console/features/records/scan/jq_filter.h"
#include "console/features/records/scan/jq_program.h"

enum { SOCKET_FD = 3, TICK_MS = 10, COMPILE_MS = 3000, COMPILE_MIB = 512, READ_BYTES = 256 << 10 };

static volatile sig_atomic_t ticks_left;
static volatile sig_atomic_t has_ticked; /* Since the last write. */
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
    has_ticked = true;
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

/* Ends the process if the console has gone. */
static void flush(struct jq_outbox *outbox)
{
    size_t total = outbox->size;
    for (size_t at = 0; at < total;) {
        ssize_t size = write(SOCKET_FD, outbox->data + at, total - at);
        if (size <= 0) {
            _exit(EXIT_SUCCESS);
        }
        at += (size_t)size;
    }
    outbox->size = 0; /* In this order, a death between the two repeats no response. */
    outbox->position += total;
    has_ticked = false;
}

static void post(struct jq_outbox *outbox, const void *data, size_t size)
{
    for (size_t at = 0, piece; at < size; at += piece) {
        piece = MIN(size - at, JQ_OUTBOX_BYTES - outbox->size);
        memcpy(outbox->data + outbox->size, (const uint8_t *)data + at, piece);
        outbox->size += piece;
        if (outbox->size == JQ_OUTBOX_BYTES) {
            flush(outbox);
        }
    }
}

static void respond(struct jq_outbox *outbox, const struct jq_result *result)
{
    struct jq_response header = {(int32_t)result->outcome, result->is_inexact,
                                 result->projection.size, (int32_t)strlen(result->reason.text)};
    post(outbox, &header, sizeof header);
    post(outbox, result->projection.data, (size_t)header.projection_size);
    post(outbox, result->reason.text, (size_t)header.reason_size);
    if (has_ticked) { /* The results of a slow expression appear as they are found. */
        flush(outbox);
    }
}

struct inbox {
    struct bytes bytes;
    size_t taken;
};

/* Returns the next `size` bytes of the requests, which are valid until the next call. Ends the
 * process if the console has gone. */
static const uint8_t *receive(struct inbox *inbox, size_t size, struct jq_outbox *outbox)
{
    struct bytes *in = &inbox->bytes;
    while (in->size - inbox->taken < size) {
        flush(outbox);
        if (inbox->taken > 0) {
            in->size -= inbox->taken;
            memmove(in->data, in->data + inbox->taken, in->size);
            inbox->taken = 0;
        }
        ssize_t added = read(SOCKET_FD, bytes_extend(in, READ_BYTES), READ_BYTES);
        if (added <= 0) {
            _exit(EXIT_SUCCESS);
        }
        in->size -= READ_BYTES - (size_t)added;
    }
    inbox->taken += size;
    return in->data + inbox->taken - size;
}

_Noreturn void jq_worker_run(int socket_fd, struct jq_outbox *outbox, const char *expression,
                             const char *topic, struct jq_limits limits)
{
    struct inbox inbox = {0};
    struct jq_result result = {0};
    isolate(socket_fd);
    set_limits();
    struct jq_program *program =
        jq_program_compile(expression, topic, (size_t)limits.output_mib << 20, &result.reason);
    allow_more_memory(limits.memory_mib);
    for (;;) {
        LOCAL_ARENA(arena);
        struct jq_request request;
        memcpy(&request, receive(&inbox, sizeof request, outbox), sizeof request);
        allow_cpu_time(limits.cpu_ms, request.size);
        const uint8_t *body = receive(&inbox, request.size, outbox);
        result.outcome = program == NULL ? JQ_ERROR : JQ_NO_MATCH;
        if (program != NULL && request.size > 0) {
            struct message m = message_unpack(body, request.size, &arena);
            jq_program_run(program, &m, &result);
        }
        if (result.outcome == JQ_ABORTED) {
            _exit(JQ_EXIT_OUTPUT);
        }
        respond(outbox, &result);
    }
}
