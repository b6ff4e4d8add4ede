#include "console/features/migration/report.h"

#include "console/base/text_format.h"

void migration_report_add(struct migration_report *report, enum migration_severity severity,
                          const char *object, const char *remedy, const char *problem_format, ...)
{
    char problem[TEXT_MAX];
    va_list arguments;
    va_start(arguments, problem_format);
    vsnprintf(problem, sizeof problem, problem_format, arguments);
    va_end(arguments);
    struct migration_finding *f =
        ARRAY_FIND(one, report->findings, report->count,
                   str_equal(one->problem, problem) && str_equal(one->remedy, remedy));
    if (f == NULL) {
        f = ARENA_PUSH(&report->arena, report->findings, report->count);
        *f = (struct migration_finding){.severity = severity,
                                        .problem = arena_strdup(&report->arena, problem),
                                        .remedy = arena_strdup(&report->arena, remedy)};
    }
    if (f->object_count == 0 || strcmp(f->objects[f->object_count - 1], object) != 0) {
        *ARENA_PUSH(&report->arena, f->objects, f->object_count) =
            arena_strdup(&report->arena, object);
    }
    report->worst = MAX(severity, report->worst);
}
