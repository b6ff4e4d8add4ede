/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* `mirror run` and `mirror promote`, which return an exit status of action_runner.h. */
enum err mirror_command_prepare(struct options *o, struct err_text *text);
int mirror_run_run(const struct options *o);
int mirror_promote_run(const struct options *o);
