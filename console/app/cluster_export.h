/* `cluster export`: prints the topics, topic configs, ACLs and quotas as a manifest. */
#ifndef CONSOLE_APP_CLUSTER_EXPORT_H
#define CONSOLE_APP_CLUSTER_EXPORT_H

#include "console/app/options.h"

/* Returns the exit status: 0 for a complete export, 2 for an invalid address, and otherwise 3. */
int cluster_export_run(const struct options *o);

#endif
