/* Application logging. Each formatted line is passed to a sink that the caller provides.
 *
 * A message names the affected object, what happened and why. It must never contain secrets or
 * record keys and values. Use the logger only on the event-loop thread. */
#ifndef COMMON_BASE_LOGGER_H
#define COMMON_BASE_LOGGER_H

#include <stdint.h>

enum logger_level { LOGGER_ERROR, LOGGER_WARN, LOGGER_INFO, LOGGER_DEBUG };

struct logger {
    enum logger_level level; /* messages more verbose than this level are discarded */
    void (*sink)(void *ctx, enum logger_level level, const char *line);
    void *ctx;
};

/* Logs one line, truncated to 1 KiB, with control characters replaced by '?'. Does nothing if `t`
 * is NULL. */
void logger_line(const struct logger *t, enum logger_level level, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

const char *logger_level_name(enum logger_level level);

#define logger_error(t, ...) logger_line((t), LOGGER_ERROR, __VA_ARGS__)
#define logger_warn(t, ...)  logger_line((t), LOGGER_WARN, __VA_ARGS__)
#define logger_info(t, ...)  logger_line((t), LOGGER_INFO, __VA_ARGS__)
#define logger_debug(t, ...) logger_line((t), LOGGER_DEBUG, __VA_ARGS__)

#endif
