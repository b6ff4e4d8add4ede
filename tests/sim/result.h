/* The pass or fail status of a simulation run. Only the first invariant violation is kept. */
#pragma once

#include <stdbool.h>

struct run_status {
    bool failed;
    char why[768];
};

void report_violation(struct run_status *status, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
