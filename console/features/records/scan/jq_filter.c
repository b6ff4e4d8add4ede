#include "console/features/records/scan/jq_filter.h"

#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "console/client/config/client_config.h"
#include "console/features/records/formats/message_packing.h"
#include "console/features/records/scan/jq_worker.h"

enum { WAIT_MS = 10, READ_BYTES = 64 << 10 };

struct jq_filter {
    const char *expression;
    const char *topic;
    struct jq_limits limits;
    pid_t worker; /* 0 if there is none. */
    int socket_fd;
    struct jq_outbox *outbox; /* NULL until the first worker starts. */
    bool has_answered; /* The worker has answered a request. */
    struct wire_out requests;
    size_t answered_bytes; /* The requests whose results have been returned. */
    size_t sent_bytes;
    struct bytes responses;
    size_t parsed_bytes;
    size_t received_bytes; /* All that the worker has sent. */
};

struct jq_filter *jq_filter_new(const char *expression, const char *topic,
                                const struct settings *settings)
{
    struct settings *defaults = settings == NULL ? client_config_new() : NULL;
    settings = settings == NULL ? defaults : settings;
    struct jq_filter *f =
        MEM_NEW(struct jq_filter, .expression = expression, .topic = topic,
                .limits = {.cpu_ms = settings_int(settings, "jq.cpu.ms"),
                           .memory_mib = settings_int(settings, "jq.memory.mib"),
                           .output_mib = settings_int(settings, "jq.output.mib")});
    client_config_free(defaults);
    return f;
}

/* Returns false with errno set. */
static bool start_worker(struct jq_filter *f)
{
    void *shared = f->outbox != NULL ? f->outbox
                                     : mmap(NULL, sizeof *f->outbox, PROT_READ | PROT_WRITE,
                                            MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) {
        return false;
    }
    f->outbox = shared;
    f->outbox->position = f->outbox->size = 0;
    int fds[2];
    int error = uv_socketpair(SOCK_STREAM, 0, fds, UV_NONBLOCK_PIPE, 0);
    if (error != 0) {
        errno = -error;
        return false;
    }
    /* The console's signal handlers must not run in the child. */
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t pid = fork();
    if (pid == 0) {
        jq_worker_run(fds[1], f->outbox, f->expression, f->topic, f->limits);
    }
    int fork_errno = errno;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    close(fds[1]);
    if (pid < 0) {
        close(fds[0]);
        errno = fork_errno;
        return false;
    }
    f->worker = pid;
    f->socket_fd = fds[0];
    f->has_answered = false;
    f->sent_bytes = f->answered_bytes;
    f->received_bytes = f->parsed_bytes = f->responses.size = 0;
    return true;
}

/* Returns the worker's wait status. */
static int stop_worker(struct jq_filter *f)
{
    int status = 0;
    kill(f->worker, SIGKILL);
    while (waitpid(f->worker, &status, 0) < 0 && errno == EINTR) {
    }
    close(f->socket_fd);
    f->worker = 0;
    return status;
}

void jq_filter_free(struct jq_filter *f)
{
    if (f != NULL) {
        if (f->worker != 0) {
            stop_worker(f);
        }
        if (f->outbox != NULL) {
            munmap(f->outbox, sizeof *f->outbox);
        }
        wire_out_free(&f->requests);
        bytes_free(&f->responses);
        mem_free(f);
    }
}

/* `m` is NULL for a request that only compiles the expression. */
void jq_filter_submit(struct jq_filter *f, const struct message *m)
{
    struct jq_request header;
    struct bytes *out = &f->requests.bytes;
    size_t start = out->size;
    bytes_extend(out, sizeof header);
    if (m != NULL) {
        struct message shown = *m; /* The expression does not see the bytes of a decoded field. */
        shown.key.raw.size = m->key.decoded.size > 0 ? 0 : m->key.raw.size;
        shown.value.raw.size = m->value.decoded.size > 0 ? 0 : m->value.raw.size;
        message_pack(&shown, &f->requests);
    }
    header.size = out->size - start - sizeof header;
    memcpy(out->data + start, &header, sizeof header);
}

static void drop_oldest_request(struct jq_filter *f)
{
    struct jq_request header;
    memcpy(&header, f->requests.bytes.data + f->answered_bytes, sizeof header);
    f->answered_bytes += sizeof header + header.size;
    if (f->answered_bytes == f->requests.bytes.size) {
        f->answered_bytes = f->sent_bytes = f->requests.bytes.size = 0;
    }
}

/* Returns false if more of the response is needed. */
static bool parse_response(struct jq_filter *f, struct jq_result *result)
{
    struct jq_response header;
    size_t available = f->responses.size - f->parsed_bytes;
    if (available < sizeof header) {
        return false;
    }
    memcpy(&header, f->responses.data + f->parsed_bytes, sizeof header);
    const uint8_t *body = f->responses.data + f->parsed_bytes + sizeof header;
    size_t size = sizeof header + (size_t)header.projection_size + (size_t)header.reason_size;
    if (available < size) {
        return false;
    }
    f->parsed_bytes += size;
    f->has_answered = true;
    result->outcome = (enum jq_outcome)header.outcome;
    result->is_inexact = header.is_inexact != 0;
    result->projection = (struct wire_bytes){body, header.projection_size};
    err_set(&result->reason, "%.*s", (int)header.reason_size,
            (const char *)body + header.projection_size);
    return true;
}

/* A failure is ignored here. The worker's last responses must be read before its end is noticed. */
static void send_requests(struct jq_filter *f)
{
    ssize_t size = send(f->socket_fd, f->requests.bytes.data + f->sent_bytes,
                        f->requests.bytes.size - f->sent_bytes, MSG_NOSIGNAL);
    f->sent_bytes += size > 0 ? (size_t)size : 0;
}

/* Appends the responses that an ended worker did not send. Returns false if there are none. */
static bool empty_outbox(struct jq_filter *f)
{
    size_t size = MIN(f->outbox->size, JQ_OUTBOX_BYTES);
    size_t sent = f->received_bytes - f->outbox->position;
    if (sent >= size) {
        return false;
    }
    bytes_append(&f->responses, f->outbox->data + sent, size - sent);
    f->received_bytes += size - sent;
    return true;
}

/* Returns false if the worker has ended, and all its responses have been received before. */
static bool receive_responses(struct jq_filter *f)
{
    struct bytes *in = &f->responses;
    if (f->parsed_bytes > 0) {
        in->size -= f->parsed_bytes;
        memmove(in->data, in->data + f->parsed_bytes, in->size);
        f->parsed_bytes = 0;
    }
    ssize_t size = recv(f->socket_fd, bytes_extend(in, READ_BYTES), READ_BYTES, 0);
    in->size -= READ_BYTES - (size_t)MAX(size, 0);
    f->received_bytes += (size_t)MAX(size, 0);
    return size > 0 || (size < 0 && (errno == EAGAIN || errno == EINTR)) || empty_outbox(f);
}

static void handle_exit(struct jq_filter *f, struct jq_result *result)
{
    int status = stop_worker(f);
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
    if (code == JQ_EXIT_MEMORY && f->has_answered) {
        return; /* libjq 1.6 leaks in some functions, so a new worker gets a second try. */
    }
    result->outcome = JQ_ABORTED;
    if (code == JQ_EXIT_CPU) {
        err_set(&result->reason,
                "the expression exceeded its limit on CPU time; raise jq.cpu.ms in console.ini");
    } else if (code == JQ_EXIT_MEMORY || code == JQ_EXIT_OUTPUT) {
        const char *resource = code == JQ_EXIT_MEMORY ? "memory" : "output";
        err_set(&result->reason,
                "the expression exceeded its %d MiB of %s; raise jq.%s.mib in console.ini",
                (int)(code == JQ_EXIT_MEMORY ? f->limits.memory_mib : f->limits.output_mib),
                resource, resource);
    } else {
        err_set(&result->reason, "the process that runs the expression ended: %s",
                WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : "internal error");
    }
}

void jq_filter_next(struct jq_filter *f, struct jq_result *result)
{
    ASSERT(f->answered_bytes < f->requests.bytes.size);
    result->outcome = JQ_PENDING;
    result->is_inexact = false;
    if (f->worker == 0 && !start_worker(f)) {
        result->outcome = JQ_ABORTED;
        err_set(&result->reason, "cannot start a process for the expression: %s", strerror(errno));
    }
    while (f->worker != 0 && !parse_response(f, result)) {
        struct pollfd ready = {
            f->socket_fd, f->sent_bytes < f->requests.bytes.size ? POLLIN | POLLOUT : POLLIN, 0};
        if (poll(&ready, 1, WAIT_MS) <= 0) {
            return;
        }
        if ((ready.revents & POLLOUT) != 0) {
            send_requests(f);
        }
        if (!receive_responses(f)) {
            handle_exit(f, result);
        }
    }
    if (result->outcome != JQ_PENDING) {
        drop_oldest_request(f);
    }
}

bool jq_filter_check(const char *expression, struct err_text *error)
{
    struct jq_filter *f = jq_filter_new(expression, NULL, NULL);
    struct jq_result result;
    jq_filter_submit(f, NULL);
    do {
        jq_filter_next(f, &result);
    } while (result.outcome == JQ_PENDING);
    jq_filter_free(f);
    err_set(error, "invalid jq expression: %s", result.reason.text);
    return result.outcome == JQ_NO_MATCH;
}
