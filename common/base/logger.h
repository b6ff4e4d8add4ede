/* Application logging. Each formatted line is passed to a sink that the caller provides.
 *
 * A message names the affected object, what happened and why. It must never contain secrets or
 * record keys and values. Use the logger only on the event-loop thread. */
#pragma once

#include "common/base/prelude.h"

enum logger_level { LOGGER_ERROR, LOGGER_WARN, LOGGER_INFO, LOGGER_DEBUG };

enum { LOGGER_MESSAGE_BYTES = 1024 };

struct logger_context {
    const char *file; /* the source file and line of the logging statement */
    int line;
    const char *topic; /* NULL unless the message is about one partition */
    int32_t partition;
};

/* The topic and the message are valid UTF-8 without control characters, and are valid only during
 * the call of the sink. */
struct logger_record {
    enum logger_level level;
    struct logger_context context;
    const char *message;
};

struct logger {
    enum logger_level level; /* messages more verbose than this level are discarded */
    void (*sink)(void *ctx, const struct logger_record *record);
    void *ctx;
    /* Optional. Also receives each warning and error, whatever the level, with the format string of
     * its statement. It must not log. */
    void (*on_warning)(void *warning_ctx, const struct logger_record *record, const char *format);
    void *warning_ctx;
};

/* Logs one line, truncated to LOGGER_MESSAGE_BYTES, with control characters replaced by '?'. Does
 * nothing if `t` is NULL. Call it through the macros below. */
void logger_write(const struct logger *t, enum logger_level level, struct logger_context context,
                  const char *fmt, ...) __attribute__((format(printf, 4, 5)));

const char *logger_level_name(enum logger_level level);

#define LOGGER_CONTEXT(topic, partition)                                                           \
    ((struct logger_context){__FILE__, __LINE__, (topic), (partition)})

/* Attaches a partition to the message as structured fields. The text should name it as well. */
#define logger_partition(t, level, topic, partition, ...)                                          \
    logger_write((t), (level), LOGGER_CONTEXT(topic, partition), __VA_ARGS__)

#define logger_line(t, level, ...) logger_partition((t), (level), NULL, 0, __VA_ARGS__)

#define logger_error(t, ...) logger_line((t), LOGGER_ERROR, __VA_ARGS__)
#define logger_warn(t, ...)  logger_line((t), LOGGER_WARN, __VA_ARGS__)
#define logger_info(t, ...)  logger_line((t), LOGGER_INFO, __VA_ARGS__)
#define logger_debug(t, ...) logger_line((t), LOGGER_DEBUG, __VA_ARGS__)
