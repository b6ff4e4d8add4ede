/* The Kafka Connect clusters of a context. `connect.url` defines the cluster named "default", and
 * `connect.NAME.url` another one. A cluster's other settings have the same prefix as its URL; they
 * are never inherited, so one cluster's credentials cannot reach another. */
#pragma once

#include "console/client/config/client_config.h"

#define CONNECT_DEFAULT_CLUSTER "default"
#define CONNECT_UNCONFIGURED_TEXT                                                                  \
    "no Kafka Connect cluster is configured; use --connect-url, or connect.url in console.ini"

enum { CONNECT_MAX_CLUSTERS = 16 };

struct connect_endpoint {
    char name[48];
    char prefix[64]; /* Of its settings: "connect." or "connect.NAME.". */
};

extern const struct client_settings connect_config_settings;

/* Lists the clusters, the default one first, and returns their number. `s` may be NULL. */
int connect_config_list(const struct settings *s,
                        struct connect_endpoint out[CONNECT_MAX_CLUSTERS]);
/* Finds the cluster of an argument "[CLUSTER/]CONNECTOR", and returns the connector's name within
 * it. The default cluster and a context's only cluster need not be named. On failure, returns NULL
 * and sets `text`. */
const char *connect_config_resolve(const struct settings *s, const char *argument,
                                   struct connect_endpoint *out, struct err_text *text);
