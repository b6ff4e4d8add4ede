/* The options and the functions that the rows of feature.c name. */
#pragma once

#include "console/core/app/options.h"

/* Strings are NULL unless given. */
struct what_if_options {
    const char *rack;
    const char *brokers;
    bool prints_commands;
};

/* Implements `cluster what-if`: prints what the loss of a rack or of some nodes would affect. */
enum err what_if_prepare(struct options *o, struct err_text *text);
/* Returns CHECK_OK if nothing would be affected, CHECK_CRITICAL if something would, and otherwise
 * CHECK_UNKNOWN. */
int what_if_run(const struct options *o);
