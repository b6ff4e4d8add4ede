#include "common/base/logger.h"

#include "common/base/printable.h"

void logger_write(const struct logger *t, enum logger_level level, struct logger_context context,
                  const char *fmt, ...)
{
    bool is_observed = t != NULL && t->on_warning != NULL && level <= LOGGER_WARN;
    if (t == NULL || (level > t->level && !is_observed)) {
        return;
    }
    char line[LOGGER_MESSAGE_BYTES];
    va_list args;
    va_start(args, fmt);
    vsnprintf(line, sizeof line, fmt, args);
    va_end(args);
    printable_replace(line);
    char topic[256];
    if (context.topic != NULL) {
        snprintf(topic, sizeof topic, "%s", context.topic);
        printable_replace(topic);
        context.topic = topic;
    }
    struct logger_record record = {level, context, line};
    if (is_observed) {
        t->on_warning(t->warning_ctx, &record, fmt);
    }
    if (level <= t->level) {
        t->sink(t->ctx, &record);
    }
}

const char *logger_level_name(enum logger_level level)
{
    static const char *const names[] = {"ERROR", "WARN", "INFO", "DEBUG"};
    return names[level];
}
