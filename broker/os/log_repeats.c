#include "broker/os/log_repeats.h"

#include "common/base/prelude.h"

struct log_window {
    struct logger_context statement;
    enum logger_level level;
    int64_t end_ms;
    int written;
    int identical; /* how many times in a row `last_written` has been written */
    long long suppressed;
    char last_written[LOGGER_MESSAGE_BYTES];
    char last_suppressed[LOGGER_MESSAGE_BYTES];
};

static void summarize(const struct log_repeats *repeats, const struct log_window *window)
{
    char message[LOGGER_MESSAGE_BYTES + 100];
    snprintf(message, sizeof message,
             "suppressed %lld similar message(s) within %d s; the last: %s", window->suppressed,
             LOG_REPEATS_WINDOW_MS / 1000, window->last_suppressed);
    const struct logger_record summary = {window->level, window->statement, message};
    repeats->summarize(repeats->ctx, &summary);
}

static void note_deadlines(struct log_repeats *repeats, const struct log_window *window)
{
    repeats->next_end_ms = MIN(repeats->next_end_ms, window->end_ms);
    if (window->suppressed > 0) {
        repeats->next_summary_ms = MIN(repeats->next_summary_ms, window->end_ms);
    }
}

int64_t log_repeats_expire(struct log_repeats *repeats, int64_t now_ms)
{
    if (repeats->count > 0 && now_ms < repeats->next_end_ms) {
        return repeats->next_summary_ms;
    }
    repeats->next_end_ms = repeats->next_summary_ms = INT64_MAX;
    for (size_t i = repeats->count; i-- > 0;) {
        struct log_window *window = &repeats->windows[i];
        if (window->end_ms <= now_ms) {
            if (window->suppressed > 0) {
                summarize(repeats, window);
            }
            memmove(window, &repeats->windows[--repeats->count], sizeof *window);
        } else {
            note_deadlines(repeats, window);
        }
    }
    return repeats->next_summary_ms;
}

static struct log_window *window_of(struct log_repeats *repeats, const struct logger_record *record,
                                    int64_t now_ms)
{
    FOR_EACH_MUTABLE(window, repeats->windows, repeats->count) {
        if (window->statement.line == record->context.line && window->level == record->level &&
            strcmp(window->statement.file, record->context.file) == 0) {
            return window;
        }
    }
    struct log_window *window = MEM_PUSH(repeats->windows, repeats->count, repeats->capacity);
    *window = (struct log_window){
        .statement = {.file = record->context.file, .line = record->context.line},
        .level = record->level,
        .end_ms = now_ms + LOG_REPEATS_WINDOW_MS,
    };
    note_deadlines(repeats, window);
    return window;
}

bool log_repeats_admit(struct log_repeats *repeats, const struct logger_record *record,
                       int64_t now_ms)
{
    (void)log_repeats_expire(repeats, now_ms);
    struct log_window *window = window_of(repeats, record, now_ms);
    bool is_bulk = record->level == LOGGER_WARN ||
                   (record->level == LOGGER_INFO && record->context.topic != NULL);
    bool is_identical = strcmp(window->last_written, record->message) == 0;
    if (window->written >= (is_bulk ? LOG_REPEATS_BULK_MAX : LOG_REPEATS_OTHER_MAX) ||
        (is_identical && window->identical >= LOG_REPEATS_IDENTICAL_MAX)) {
        window->suppressed++;
        note_deadlines(repeats, window);
        /* A failover suppresses a message for each partition, and this is faster than snprintf. */
        memccpy(window->last_suppressed, record->message, '\0', sizeof window->last_suppressed - 1);
        return false;
    }
    window->written++;
    window->identical = is_identical ? window->identical + 1 : 1;
    snprintf(window->last_written, sizeof window->last_written, "%s", record->message);
    return true;
}

void log_repeats_close(struct log_repeats *repeats)
{
    (void)log_repeats_expire(repeats, INT64_MAX);
    MEM_FREE_AND_NULL(repeats->windows);
    repeats->capacity = 0;
}
