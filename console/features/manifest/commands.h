/* The options and the functions that the rows of feature.c name. */
#pragma once

#include "console/core/app/options.h"

struct export_options {
    const char *prefix;
    const char *sections;
};

static inline const struct export_options *export_options_of(const struct options *o)
{
    return o->own;
}

/* `cluster export`: prints the topics, topic configs, ACLs and quotas as a manifest. */
/* Returns the exit status: 0 for a complete export, 2 for an invalid address, and otherwise 3. */
int cluster_export_run(const struct options *o);

/* `cluster apply` */
enum err apply_prepare(struct options *o, struct err_text *text);

#define OPTION_PREFIX                                                                              \
    "prefix", 0, "PREFIX", "export or prune only the objects whose names start with PREFIX",       \
        .position = 530
