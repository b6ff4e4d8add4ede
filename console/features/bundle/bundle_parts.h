/* The parts of `cluster bundle`: which there are, and how each is read from the cluster. */
#pragma once

#include "common/client/cluster.h"

struct options;

/* The exit status of a part that the cluster's software does not have. */
enum { BUNDLE_UNSUPPORTED = 69 };

struct bundle_part {
    const char *file; /* The name in the archive. */
    /* Prints the part to standard output, and its problems to standard error. Returns 0 if the part
     * is complete. */
    int (*print)(const struct bundle_part *part, const struct options *o);
    const char *command;        /* For a listing. */
    struct cluster_target node; /* For the part of one node. */
};

/* Finds the cluster's nodes, and returns the parts in `arena`. If no node responds, prints an error
 * and returns NULL. */
const struct bundle_part *bundle_parts_list(const struct options *o, struct arena *arena,
                                            int *count);
