/* The options and the functions that the rows of feature.c name. */
#pragma once

#include "console/core/app/options.h"

/* Strings are NULL unless given. */
struct mirror_command_options {
    const char *source;
    const char *source_config;
    const char *excluded;
    const char *replicas;
    struct word_list configs;
};

/* `mirror run` and `mirror promote`, which return an exit status of action_runner.h. */
enum err mirror_command_prepare(struct options *o, struct err_text *text);
int mirror_run_run(const struct options *o);
int mirror_promote_run(const struct options *o);
