/* Implements the list and describe commands: polls the cluster once and prints one view, such as
 * the list of topics. */
#pragma once

#include "console/core/app/options.h"

/* Returns the exit status: 0 on success, 1 if the output cannot be written, 2 for invalid
 * arguments, or 3 if the output is incomplete (text/gaps.h) or the named object does not exist. */
int print_view_run(const struct options *o);
/* Prints the header lines and the table of a loaded view. */
void print_view_table(struct view *v, FILE *out);
