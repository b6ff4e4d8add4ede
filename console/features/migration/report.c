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
    size_t i = 0;
    while (i < report->count && (strcmp(report->findings[i].problem, problem) != 0 ||
                                 strcmp(report->findings[i].remedy, remedy) != 0)) {
        i++;
    }
    if (i == report->count) {
        *MEM_PUSH(report->findings, report->count, report->capacity) =
            (struct migration_finding){.severity = severity,
                                       .problem = arena_strdup(&report->arena, problem),
                                       .remedy = arena_strdup(&report->arena, remedy)};
    }
    struct migration_finding *f = &report->findings[i];
    if (f->object_count == 0 || strcmp(f->objects[f->object_count - 1], object) != 0) {
        *MEM_PUSH(f->objects, f->object_count, f->object_capacity) =
            arena_strdup(&report->arena, object);
    }
    report->worst = MAX(severity, report->worst);
}

void migration_report_free(struct migration_report *report)
{
    for (size_t i = 0; i < report->count; i++) {
        mem_free(report->findings[i].objects);
    }
    mem_free(report->findings);
    arena_free(&report->arena);
}
