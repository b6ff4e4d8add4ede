/* The pass or fail status of a simulation run. Only the first invariant violation is kept. */
#pragma once

#include <stdbool.h>

struct run_status {
    bool failed;
    char why[768];
    const char *checker; /* The name of the source file that reported the violation; static. */
};

#define report_violation(status, ...) report_violation_in(__FILE__, status, __VA_ARGS__)
void report_violation_in(const char *path, struct run_status *status, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
