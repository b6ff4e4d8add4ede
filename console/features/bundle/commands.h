/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* `cluster bundle`: writes an archive for a bug report. */
/* Returns the exit status: 0, 3 if parts are missing, or 1 if no archive was written. */
int cluster_bundle_run(const struct options *o);
