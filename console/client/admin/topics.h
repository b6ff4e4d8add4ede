/* Questions and changes about topics. See admin.h for the rules. */
#pragma once

#include "common/base/uuid.h"
#include "console/client/admin/cluster.h"
#include "console/client/admin/configs.h"

struct admin_leader {
    int32_t partition;
    int32_t broker; /* -1 if the partition has no leader. */
    bool has_offline_replica;
};

struct admin_topic {
    const char *name;
    struct uuid id; /* Zero before KIP-516. */
    enum kafka_error code;
    bool is_internal;
    int32_t authorized_operations; /* A bit for each ACL operation. Negative if unknown. */
    struct {
        struct admin_leader *items;
        int count;
    } partitions;
};

/* A response that lists no broker has the error LEADER_NOT_AVAILABLE. */
struct admin_metadata {
    struct admin_result result;
    const char *cluster_id; /* May be "". */
    struct {
        struct admin_node *items;
        int count;
    } brokers; /* By id. */
    struct {
        struct admin_topic *items;
        int count;
    } topics; /* By name. */
};

struct admin_topic_query {
    bool with_operations;
    bool may_create; /* The broker may create the topics that do not exist. */
};

/* Lists no topics, and so needs no right. */
const struct admin_metadata *admin_list_brokers(struct admin admin);
/* Silently omits the topics that the user may not describe. */
const struct admin_metadata *admin_list_topics(struct admin admin);
const struct admin_metadata *admin_describe_topics(struct admin admin, const char *const names[],
                                                   int count, struct admin_topic_query query);
/* Returns NULL if the response lacks the topic. */
const struct admin_topic *admin_find_topic(const struct admin_metadata *metadata, const char *name);
/* Lists each topic in each of a broker's log directories as an entry, even those that the user may
 * not describe. A directory's error becomes that of the result. */
const struct admin_result *admin_list_stored_topics(struct admin admin, int32_t broker);

struct admin_creation {
    struct admin_result result;
    /* What the first topic has got, or would get. They are not positive if that is unknown. */
    int32_t partitions;
    int32_t replicas;
    bool exists; /* The first topic exists on the controller. A broker may not show it yet. */
};

/* These two can validate. The controller places the replicas. */
struct admin_creation *admin_create_topics(struct admin admin, const struct resource_change *topics,
                                           int count);
const struct admin_result *admin_add_partitions(struct admin admin,
                                                const struct resource_change *topics, int count);
const struct admin_result *admin_delete_topics(struct admin admin, const char *const names[],
                                               int count);
