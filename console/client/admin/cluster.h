/* Questions and changes about a cluster's nodes and features. See admin.h for the rules. */
#pragma once

#include "common/base/uuid.h"
#include "console/client/admin/admin.h"

struct admin_node {
    int32_t id;
    const char *host; /* NULL if the cluster does not report it. */
    int32_t port;
    const char *rack; /* May be NULL. */
    bool is_fenced;
};

struct admin_cluster {
    struct admin_result result;
    const char *id;
    struct {
        struct admin_node *items;
        int count;
    } nodes;
    int32_t authorized_operations; /* A bit for each ACL operation. Negative if unknown. */
};

struct admin_cluster_query {
    bool of_controllers; /* Only a controller answers that (KIP-919). */
    bool with_fenced;    /* Needs version 2 of DescribeCluster. */
    bool with_operations;
};

const struct admin_cluster *admin_describe_cluster(struct admin admin,
                                                   struct admin_cluster_query query);
/* Sets only `nodes`, to the voters of the metadata quorum. */
const struct admin_cluster *admin_describe_voters(struct admin admin);

struct admin_api {
    int16_t key;
    int16_t min_version;
    int16_t max_version;
};

struct admin_feature {
    const char *name;
    int16_t level;
};

struct admin_features {
    struct admin_feature *items;
    int count;
};

struct admin_versions {
    struct admin_result result;
    struct {
        struct admin_api *items;
        int count;
    } apis;
    struct admin_features supported; /* The node's highest levels. */
    struct admin_features finalized;
};

/* The list includes the private APIs. Choose the node with admin_at(). */
const struct admin_versions *admin_describe_versions(struct admin admin);
/* Returns true if the node offers this version of the API, or a later one. */
bool admin_versions_offer(const struct admin_versions *versions, int16_t api_key, int16_t version);

/* Raises the levels, or lowers them where that loses no metadata. Can validate. There are entries
 * only before version 2, from which all updates succeed or fail together. */
const struct admin_result *admin_update_features(struct admin admin, struct admin_features features,
                                                 bool upgrades);
const struct admin_result *admin_unregister_broker(struct admin admin, int32_t id);
const struct admin_result *admin_unregister_controller(struct admin admin, int32_t id);

struct admin_listener {
    const char *name;
    const char *host;
    uint16_t port;
};

struct admin_voter {
    const char *cluster_id;
    int32_t id;
    struct uuid directory_id;
};

/* These change a dynamic quorum (KIP-853). */
const struct admin_result *admin_add_voter(struct admin admin, struct admin_voter voter,
                                           const struct admin_listener *listeners, int count);
const struct admin_result *admin_remove_voter(struct admin admin, struct admin_voter voter);
