/* Limits the rate of a recurring log message by counting its occurrences in fixed windows. */
#pragma once

#include "common/base/prelude.h"

/* Zero the struct to initialize or reset it. */
struct logger_limit {
    int64_t window_end_ms;
    int64_t count; /* The occurrences in the current window, for callers that log several. */
};

/* Counts an occurrence at the monotonic time `now_ms`. Returns true if it starts a new window. */
static inline bool logger_limit_is_first(struct logger_limit *limit, int64_t now_ms,
                                         int64_t window_ms)
{
    bool is_first = now_ms >= limit->window_end_ms;
    if (is_first) {
        *limit = (struct logger_limit){.window_end_ms = now_ms + window_ms};
    }
    limit->count++;
    return is_first;
}
