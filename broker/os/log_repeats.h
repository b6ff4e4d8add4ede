/* Limits how often each logging statement is written, and counts the suppressed messages.
 *
 * A statement's window opens with its first message. When the window ends, one summary reports the
 * number of suppressed messages and quotes the last of them. */
#pragma once

#include "common/base/logger.h"

enum {
    LOG_REPEATS_WINDOW_MS = 10000,
    LOG_REPEATS_IDENTICAL_MAX = 5, /* consecutive messages with the same text */
    LOG_REPEATS_BULK_MAX = 100,    /* warnings, and INFO messages about single partitions */
    LOG_REPEATS_OTHER_MAX = 1000,  /* errors, and other INFO messages */
};

/* Set `summarize` and `ctx`, and zero the other fields. */
struct log_repeats {
    void (*summarize)(void *ctx, const struct logger_record *summary);
    void *ctx;
    struct log_window *windows;
    size_t count;
    size_t capacity;
    int64_t next_end_ms;     /* of any window */
    int64_t next_summary_ms; /* the next end of a window with suppressed messages */
};

/* Returns true if `record` should be written at the monotonic time `now_ms`. */
bool log_repeats_admit(struct log_repeats *repeats, const struct logger_record *record,
                       int64_t now_ms);
/* Closes the windows that have ended. Returns the time of the next summary, or INT64_MAX. */
int64_t log_repeats_expire(struct log_repeats *repeats, int64_t now_ms);
/* Closes all windows and frees the memory. */
void log_repeats_close(struct log_repeats *repeats);
