/* The nodes and secrets of a cluster that `cluster init` manages, and how a command line changes
 * them. Nothing here does I/O, except for drawing random numbers. */
#pragma once

#include "console/features/provision/credentials.h"

#define LAYOUT_ADMIN_USER   "admin"
#define LAYOUT_METRICS_USER "prometheus"
#define LAYOUT_NODE_USER    "barnabas-node"

/* Each listener's port is the cluster's `port` plus this number. */
enum layout_listener {
    LAYOUT_CLIENTS,
    LAYOUT_CONTROLLER,
    LAYOUT_BROKERS,
    LAYOUT_METRICS,
    LAYOUT_EXTERNAL
};
enum { LAYOUT_DEFAULT_PORT = 9092, LAYOUT_NODES_MAX = 1000, LAYOUT_FULL_REPLICATION = 3 };

struct layout_node {
    int32_t id;
    const char *host; /* a name in lower case, or an IP address without brackets */
    bool is_broker;
    bool is_controller;
    bool creates_cluster;  /* It is one of the initial voters, and has not been replaced. */
    const char *rack;      /* "" for none */
    const char *data_dirs; /* separated by commas; "" for a dedicated controller */
    const char *metadata_dir;
    const char *external_host; /* where outside clients reach the broker, or NULL */
    int32_t external_port;
    /* These two describe the current command, and are not stored. */
    bool is_named;
    bool is_new; /* It has been added, or replaces a dead node. */
};

/* A zeroed struct is a cluster that does not exist yet. */
struct cluster_layout {
    const char *cluster_id;
    int32_t port;
    int32_t next_node_id; /* The id of a removed node is not used again. */
    struct credentials credentials;
    const char *initial_voters; /* as for `barnabasd format --initial-controllers` */
    const char *data_dirs;      /* the default for new brokers */
    bool has_own_ca;
    bool is_on_kubernetes; /* The hosts are the pods of the Helm chart. */
    const char **settings; /* "KEY=VALUE" for every node */
    size_t setting_count;
    struct layout_node *nodes; /* sorted by id */
    size_t node_count;
};

/* The arguments of `cluster init`. A string is NULL unless its option is given. */
struct layout_request {
    const char *const *hosts;
    int host_count;
    const char *controllers; /* Like the next three, it is separated by commas. */
    const char *racks;
    const char *external_addresses;
    const char *data_dirs;
    const char *port;
    const char *replaced_host;
    const char *removed_host;
    const char *promoted_host;
    const char *backup_url;
    bool is_on_kubernetes;
    const char *rotated; /* --rotate */
    bool keeps_stage;    /* A rotation in progress stays at its stage. */
    const char *const *settings;
    int setting_count;
    bool has_own_ca; /* Only a new cluster uses this. */
};

/* Sets `after` to `before` with the request applied. It borrows from both and from `arena`. Returns
 * ERR_INVALID, and names the argument in `text`, if the request is invalid or not safe. */
enum err cluster_layout_apply(const struct cluster_layout *before,
                              const struct layout_request *request, struct arena *arena,
                              struct cluster_layout *after, struct err_text *text);
/* Returns NULL if no node has this host. */
struct layout_node *cluster_layout_find(const struct cluster_layout *layout, const char *host);
/* Returns the value that --config or --backup has given a setting, or NULL. */
const char *cluster_layout_setting(const struct cluster_layout *layout, const char *key);
int cluster_layout_count_brokers(const struct cluster_layout *layout);
int cluster_layout_count_controllers(const struct cluster_layout *layout);
/* Returns the advertised HOST:PORT of a node's listener, with brackets around an IPv6 address. */
const char *cluster_layout_address(const struct cluster_layout *layout,
                                   const struct layout_node *node, enum layout_listener listener,
                                   struct arena *arena);
/* Returns the addresses of all nodes that have the listener, separated by commas. */
const char *cluster_layout_addresses(const struct cluster_layout *layout,
                                     enum layout_listener listener, struct arena *arena);
bool cluster_layout_has_listener(const struct layout_node *node, enum layout_listener listener);
/* Returns true if the nodes have a second keystore for each other, because the first is from the
 * operator's CA, which signs for others too. */
bool cluster_layout_has_peer_keystores(const struct cluster_layout *layout);
/* Returns the summary for the revocation list, with its hosts in `arena`. */
struct credentials_summary cluster_layout_summarize(const struct cluster_layout *layout,
                                                    struct arena *arena);

/* Converts to and from the text of cluster.json. Decoding returns ERR_CORRUPT for a damaged file.
 */
const char *cluster_layout_encode(const struct cluster_layout *layout, struct arena *arena);
enum err cluster_layout_decode(const char *json, struct arena *arena, struct cluster_layout *out,
                               struct err_text *text);
