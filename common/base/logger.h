/* Application logging. Each formatted line is passed to a sink that the caller provides.
 *
 * A message names the affected object, what happened and why. It must never contain secrets or
 * record keys and values. Use the logger only on the event-loop thread. */
#ifndef COMMON_BASE_LOGGER_H
#define COMMON_BASE_LOGGER_H

#include <stdint.h>

enum trace_level { TRACE_ERROR, TRACE_WARN, TRACE_INFO, TRACE_DEBUG };

struct trace {
    enum trace_level level; /* more verbose messages are discarded */
    void (*sink)(void *ctx, enum trace_level level, const char *line);
    void *ctx;
};

/* Logs one line, truncated to 1 KiB, with control characters replaced by '?'. Does nothing if `t`
 * is NULL. */
void trace_line(const struct trace *t, enum trace_level level, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

const char *trace_level_name(enum trace_level level);

#define trace_error(t, ...) trace_line((t), TRACE_ERROR, __VA_ARGS__)
#define trace_warn(t, ...)  trace_line((t), TRACE_WARN, __VA_ARGS__)
#define trace_info(t, ...)  trace_line((t), TRACE_INFO, __VA_ARGS__)
#define trace_debug(t, ...) trace_line((t), TRACE_DEBUG, __VA_ARGS__)

#endif
