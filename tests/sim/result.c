#include "tests/sim/result.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void report_violation_in(const char *path, struct run_status *status, const char *fmt, ...)
{
    if (status->failed) {
        return;
    }
    va_list args;
    va_start(args, fmt);
    vsnprintf(status->why, sizeof status->why, fmt, args);
    va_end(args);
    status->failed = true;
    status->checker = basename(path);
}
