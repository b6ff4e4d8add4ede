/* Happy path: a record passes the limit on repeats and is formatted. It is written at once if
 * standard error is a regular file. A pipe, a terminal or the journal can stop reading, so their
 * messages are queued for a writer thread. That thread also writes the summaries of repeats.
 *
 * Failure modes: when the queue is full, messages are dropped until it has drained, and a warning
 * then reports their number. If the thread cannot start, messages are written directly. */
#include "broker/os/log_output.h"

#define SD_JOURNAL_SUPPRESS_LOCATION

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <systemd/sd-journal.h>
#include <unistd.h>

#include "broker/os/log_format.h"
#include "broker/os/log_repeats.h"
#include "broker/os/os.h"
#include "common/base/mem.h"

enum { QUEUE_MAX_BYTES = 1 << 20, CLOSE_TIMEOUT_MS = 2000 };

struct message {
    struct message *next;
    bool has_journal_fields;
    struct bytes text;
};

static void emit(void *ctx, const struct logger_record *record);

static struct {
    pthread_mutex_t mutex; /* protects all other fields */
    pthread_cond_t changed;
    struct log_output_config config;
    bool is_journal;
    bool has_journal_socket;
    bool use_queue;
    struct log_repeats repeats;
    struct message *first; /* stays in the queue while it is being written */
    struct message *last;
    size_t queued_bytes;
    long long dropped;
    pthread_t thread;
    bool has_thread;
    bool closing;
} output = {
    .mutex = PTHREAD_MUTEX_INITIALIZER,
    .changed = PTHREAD_COND_INITIALIZER,
    .config.node_id = -1,
    .repeats.summarize = emit,
};

static int64_t monotonic_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Returns false if the deadline passed before the state changed. */
static bool wait_for_change(int64_t deadline_ms)
{
    if (deadline_ms == INT64_MAX) {
        return pthread_cond_wait(&output.changed, &output.mutex) == 0;
    }
    struct timespec deadline = {deadline_ms / 1000, deadline_ms % 1000 * 1000000};
    return pthread_cond_clockwait(&output.changed, &output.mutex, CLOCK_MONOTONIC, &deadline) == 0;
}

static void write_stderr(const char *text)
{
    while (*text != '\0') {
        ssize_t written = write(STDERR_FILENO, text, strlen(text));
        if (written >= 0) {
            text += written;
        } else if (errno == EAGAIN) {
            (void)poll(&(struct pollfd){.fd = STDERR_FILENO, .events = POLLOUT}, 1, -1);
        } else if (errno != EINTR) {
            return; /* There is nowhere to report the failure. */
        }
    }
}

static void write_message(const struct message *message)
{
    char *text = (char *)message->text.data;
    if (!message->has_journal_fields) {
        write_stderr(text);
        return;
    }
    struct iovec fields[LOG_JOURNAL_FIELDS_MAX];
    int count = 0;
    do {
        fields[count] = (struct iovec){text, strcspn(text, "\n")};
        text += fields[count++].iov_len + 1;
    } while (*text != '\0' && count < LOG_JOURNAL_FIELDS_MAX);
    if (sd_journal_sendv(fields, count) < 0) {
        write_stderr((const char *)fields[count - 1].iov_base + strlen("MESSAGE="));
    }
}

static void free_message(struct message *message)
{
    bytes_free(&message->text);
    mem_free(message);
}

static void report_dropped(void)
{
    char text[200];
    snprintf(text, sizeof text,
             "dropped %lld log message(s) because the reader of the log was blocked or too slow",
             output.dropped);
    output.dropped = 0;
    emit(NULL, &(struct logger_record){LOGGER_WARN, LOGGER_CONTEXT(NULL, 0), text});
}

static void *run_writer(void *ctx)
{
    (void)ctx;
    pthread_mutex_lock(&output.mutex);
    while (output.first != NULL || !output.closing) {
        int64_t next_summary_ms = log_repeats_expire(&output.repeats, monotonic_ms());
        struct message *message = output.first;
        if (message == NULL) {
            (void)wait_for_change(next_summary_ms);
            continue;
        }
        pthread_mutex_unlock(&output.mutex);
        write_message(message);
        pthread_mutex_lock(&output.mutex);
        output.first = message->next;
        output.queued_bytes -= message->text.size;
        free_message(message);
        if (output.first == NULL && output.dropped > 0) {
            report_dropped();
        }
        pthread_cond_broadcast(&output.changed);
    }
    pthread_mutex_unlock(&output.mutex);
    return NULL;
}

/* Returns false if the writer thread cannot be started. */
static bool wake_writer(void)
{
    if (!output.has_thread) {
        output.has_thread = pthread_create(&output.thread, NULL, run_writer, NULL) == 0;
    }
    pthread_cond_broadcast(&output.changed);
    return output.has_thread;
}

static struct message *format_message(const struct logger_record *record)
{
    struct message *message = mem_zalloc(sizeof *message);
    if (output.has_journal_socket && output.config.format == LOG_OUTPUT_AUTO) {
        message->has_journal_fields = true;
        log_format_journal(record, output.config.node_id, &message->text);
        return message;
    }
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (output.is_journal) {
        bytes_printf(&message->text, "<%d>", log_format_priority(record->level));
    }
    if (output.config.format == LOG_OUTPUT_JSON) {
        log_format_json(record, now, output.config.node_id, &message->text);
    } else if (output.is_journal) {
        bytes_printf(&message->text, "%s\n", record->message);
    } else {
        log_format_text(record, now, &message->text);
    }
    return message;
}

/* Writes or queues a message. The caller holds the mutex, here and in emit(). */
static void submit(struct message *message)
{
    if (!output.use_queue || !wake_writer()) {
        write_message(message);
        free_message(message);
        return;
    }
    *(output.first != NULL ? &output.last->next : &output.first) = message;
    output.last = message;
    output.queued_bytes += message->text.size;
}

static void emit(void *ctx, const struct logger_record *record)
{
    (void)ctx;
    if (output.dropped > 0 || output.queued_bytes >= QUEUE_MAX_BYTES) {
        output.dropped++;
    } else {
        submit(format_message(record));
    }
}

static void on_record(void *ctx, const struct logger_record *record)
{
    pthread_mutex_lock(&output.mutex);
    int64_t now_ms = monotonic_ms();
    int64_t next_summary_ms = log_repeats_expire(&output.repeats, now_ms);
    if (!output.config.limit_repeats || log_repeats_admit(&output.repeats, record, now_ms)) {
        emit(ctx, record);
    } else if (log_repeats_expire(&output.repeats, now_ms) < next_summary_ms) {
        (void)wake_writer();
    }
    pthread_mutex_unlock(&output.mutex);
}

/* systemd sets JOURNAL_STREAM to the journal's "device:inode". It is compared with standard error,
 * which may have been redirected since. */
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
    pthread_mutex_lock(&output.mutex);
    output.is_journal = stderr_is_journal();
    /* sd_journal_sendv() reports success even if the socket does not exist, as in a chroot. */
    output.has_journal_socket = output.is_journal && isfdtype(STDERR_FILENO, S_IFSOCK) == 1 &&
                                access("/run/systemd/journal/socket", F_OK) == 0;
    pthread_mutex_unlock(&output.mutex);
    return (struct logger){.level = level, .sink = on_record};
}

void log_output_configure(struct log_output_config config)
{
    struct stat st;
    pthread_mutex_lock(&output.mutex);
    output.config = config;
    output.use_queue = fstat(STDERR_FILENO, &st) == 0 && !S_ISREG(st.st_mode);
    pthread_mutex_unlock(&output.mutex);
}

bool log_output_is_plain(void)
{
    pthread_mutex_lock(&output.mutex);
    bool is_plain = !output.is_journal && output.config.format != LOG_OUTPUT_JSON;
    pthread_mutex_unlock(&output.mutex);
    return is_plain;
}

bool log_output_is_dropping(void)
{
    pthread_mutex_lock(&output.mutex);
    bool is_dropping = output.dropped > 0;
    pthread_mutex_unlock(&output.mutex);
    return is_dropping;
}

bool stdout_is_blocked(void)
{
    return poll(&(struct pollfd){.fd = STDOUT_FILENO, .events = POLLOUT}, 1, 1000) == 0;
}

void log_output_print(const char *text)
{
    struct message *message = mem_zalloc(sizeof *message);
    bytes_printf(&message->text, "barnabasd: %.*s\n", (int)strcspn(text, "\r\n"), text);
    pthread_mutex_lock(&output.mutex);
    submit(message);
    pthread_mutex_unlock(&output.mutex);
}

void log_output_close(void)
{
    pthread_mutex_lock(&output.mutex);
    log_repeats_close(&output.repeats);
    output.closing = true;
    pthread_cond_broadcast(&output.changed);
    bool is_progressing = true;
    while (output.first != NULL && is_progressing) {
        is_progressing = wait_for_change(monotonic_ms() + CLOSE_TIMEOUT_MS);
    }
    bool can_join = output.has_thread && output.first == NULL;
    pthread_mutex_unlock(&output.mutex);
    if (can_join) {
        pthread_join(output.thread, NULL);
    }
}
