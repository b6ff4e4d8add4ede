/* Collects the errors and warnings of a configuration. */
#pragma once

#include "broker/config/config_loader.h"
#include "common/base/prelude.h"

struct config_problem {
    enum config_severity severity;
    struct err_text message; /* never contains a password */
};

/* The problems in the order in which they were found. A zeroed struct is empty. */
struct config_report {
    struct config_problem *items;
    size_t count;
    size_t capacity;
    size_t totals[CONFIG_SEVERITIES];
    bool has_topology;  /* The roles, listeners and voters are valid, despite any other errors. */
    bool is_formatting; /* copied from the sources */
    /* A setting lacks its value, so the checks that need secrets and their files are skipped. */
    bool has_unresolved_variable;
};

void config_report_add(struct config_report *report, enum config_severity severity, const char *fmt,
                       ...) __attribute__((format(printf, 3, 4)));
void config_report_free(struct config_report *report);
