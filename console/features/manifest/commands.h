/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* `cluster export`: prints the topics, topic configs, ACLs and quotas as a manifest. */
/* Returns the exit status: 0 for a complete export, 2 for an invalid address, and otherwise 3. */
int cluster_export_run(const struct options *o);
