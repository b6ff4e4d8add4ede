/* The options and the functions that the rows of feature.c name. */
#pragma once

#include "console/core/app/options.h"
#include "console/features/provision/cluster_layout.h"

/* Strings are NULL unless given. */
struct init_options {
    const char *out_dir;
    struct layout_request layout;
    struct word_list configs;
    const char *certificates;
    const char *recovered_from;
    const char *context_name;
    bool renews;
    const char *command; /* --exec */
    int64_t timeout_ms;  /* --node-timeout, or 0. */
};

static inline const struct init_options *init_options_of(const struct options *o)
{
    return o->own;
}

struct provision_options {
    const char *out_dir; /* May be NULL. */
    bool wants_new_password;
    bool reuses_password;
};

/* `cluster init`: prepares the files of a cluster. Only a rotation connects to it. */
enum err cluster_init_prepare(struct options *o, struct err_text *text);
/* Returns the exit status: 0, 1 if a file could not be read or written, or 2 for a wrong request.
 */
int cluster_init_run(const struct options *o);

/* `user provision` runs several actions. It returns an exit status of action_runner.h, and
 * continues where it ended if it is repeated. */
int user_provision_run(const struct options *o);
