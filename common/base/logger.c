#include "common/base/logger.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/utf8.h"

/* True for characters that could start a new line, control a terminal or reverse the text. */
static bool is_unsafe(uint32_t code)
{
    return code < 0x20 || (code >= 0x7F && code <= 0x9F) || (code >= 0x2028 && code <= 0x202E) ||
           (code >= 0x2066 && code <= 0x2069) || code == UTF8_MALFORMED;
}

/* Replaces unsafe characters with '?', because log lines quote client-supplied strings. */
static void sanitize(char *line)
{
    char *out = line;
    size_t size = strlen(line);
    for (size_t at = 0; at < size;) {
        uint32_t code;
        size_t length = utf8_next(UTF8_INTERNAL, line + at, size - at, &code);
        if (is_unsafe(code)) {
            *out++ = '?';
        } else {
            memmove(out, line + at, length);
            out += length;
        }
        at += length;
    }
    *out = '\0';
}

void logger_write(const struct logger *t, enum logger_level level, struct logger_context context,
                  const char *fmt, ...)
{
    if (t == NULL || level > t->level) {
        return;
    }
    char line[LOGGER_MESSAGE_BYTES];
    va_list args;
    va_start(args, fmt);
    vsnprintf(line, sizeof line, fmt, args);
    va_end(args);
    sanitize(line);
    char topic[256];
    if (context.topic != NULL) {
        snprintf(topic, sizeof topic, "%s", context.topic);
        sanitize(topic);
        context.topic = topic;
    }
    t->sink(t->ctx, &(struct logger_record){level, context, line});
}

const char *logger_level_name(enum logger_level level)
{
    static const char *const names[] = {"ERROR", "WARN", "INFO", "DEBUG"};
    return names[level];
}
