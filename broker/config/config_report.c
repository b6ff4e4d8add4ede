#include "broker/config/config_report.h"

#include "broker/config/config_internal.h"

void config_report_add(struct config_report *report, enum config_severity severity, const char *fmt,
                       ...)
{
    struct config_problem *problem = MEM_PUSH(report->items, report->count, report->capacity);
    problem->severity = severity;
    report->totals[severity]++;
    va_list args;
    va_start(args, fmt);
    vsnprintf(problem->message.text, sizeof problem->message.text, fmt, args);
    va_end(args);
}

bool config_report_check(struct config_report *report, enum err error, const struct err_text *text)
{
    bool is_new = error != ERR_NONE && ARRAY_ALL(item, report->items, report->count,
                                                 strcmp(item->message.text, text->text) != 0);
    if (is_new) {
        config_report_add(report, CONFIG_ERROR, "%s", text->text);
    }
    return error == ERR_NONE;
}

void config_report_defer(struct config_report *report, size_t first)
{
    for (size_t i = first; report->is_formatting && i < report->count; i++) {
        struct config_problem *problem = &report->items[i];
        if (problem->severity == CONFIG_ERROR) {
            err_wrap(&problem->message, "correct this before the first start");
            problem->severity = CONFIG_WARNING;
            report->totals[CONFIG_ERROR]--;
            report->totals[CONFIG_WARNING]++;
        }
    }
}

void config_report_free(struct config_report *report)
{
    mem_free(report->items);
    *report = (struct config_report){0};
}
