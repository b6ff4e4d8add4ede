/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* The `change` commands that need no snapshot. Each returns the exit status. */
int change_commands_list(const struct options *o);
int change_commands_describe(const struct options *o);
int change_commands_forget(const struct options *o);
