#include "broker/env/history_event.h"

#include "common/base/printable.h"

void history_record(struct env *env, const struct history_event *event, const char *fmt, ...)
{
    if (env->history == NULL) {
        return;
    }
    char text[4096];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    printable_replace(text);
    env->history->record(env->history, event, text);
}
