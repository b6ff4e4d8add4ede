/* The findings of a migration check. */
#pragma once

#include "common/base/prelude.h"

enum migration_severity {
    MIGRATION_READY,
    MIGRATION_WARNING,   /* The migration works, but something behaves differently afterwards. */
    MIGRATION_UNCHECKED, /* The check could not read what it needed. */
    MIGRATION_BLOCKER,   /* barnabasd would not start, or would not serve or enforce something. */
};

struct migration_finding {
    enum migration_severity severity;
    const char *problem;
    const char *remedy;
    const char **objects; /* Such as "topic orders". */
    size_t object_count;
};

/* A zeroed struct is an empty report. Freeing its arena frees all of it. */
struct migration_report {
    struct arena arena;
    enum migration_severity worst;
    struct migration_finding *findings;
    size_t count;
};

/* Adds `object` to the finding with this problem and remedy, which is created if necessary. The
 * strings are copied. */
void migration_report_add(struct migration_report *report, enum migration_severity severity,
                          const char *object, const char *remedy, const char *problem_format, ...)
    __attribute__((format(printf, 5, 6)));
