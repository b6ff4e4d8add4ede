/* The text of a node's files. The results are in `arena`, and depend only on the arguments. */
#pragma once

#include "console/features/provision/cluster_layout.h"

#define NODE_SETTINGS_NODE_LOGIN    "listener.name.controller.plain.sasl.jaas.config"
#define NODE_SETTINGS_METRICS_USERS "listener.name.metrics.plain.sasl.jaas.config"

/* Returns the node's broker.ini. */
const char *node_settings_format(const struct cluster_layout *layout,
                                 const struct layout_node *node, struct arena *arena);
/* Returns a configuration with which Prometheus scrapes all nodes, or NULL if their metrics do not
 * use the generated password. */
const char *node_settings_format_scrape(const struct cluster_layout *layout, struct arena *arena);
/* Returns true if `cluster init` chooses the setting "KEY=VALUE" itself, so that --config must not.
 */
bool node_settings_is_reserved(const char *setting);
/* Returns the administrator's credential for `barnabasd format --add-scram`, without the password.
 */
const char *node_settings_admin_credential(const struct cluster_layout *layout,
                                           struct arena *arena);
