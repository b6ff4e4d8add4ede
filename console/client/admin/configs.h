/* Reads and changes the configs of topics, brokers, groups and other resources. A request about one
 * broker or its loggers goes to that broker. The broker named "" has the cluster's defaults. See
 * admin.h for the rules. */
#pragma once

#include "common/wire/kafka_constants.h"
#include "console/client/admin/admin.h"

struct describe_configs_response_result;

struct admin_config {
    const char *name;
    const char *value; /* NULL if it is unset or sensitive. */
    int8_t source;     /* Kafka's DescribeConfigsResponse.ConfigSource. */
    int8_t type;       /* 0 if the broker does not know the config. */
    bool is_sensitive;
};

struct admin_resource {
    enum config_resource type;
    const char *name;
    enum kafka_error code;
    struct {
        struct admin_config *items;
        int count;
    } configs;
    const struct describe_configs_response_result *response; /* With the synonyms. */
};

struct admin_configs {
    struct admin_result result;
    struct admin_resource *items; /* One for each entry of the result. */
    int count;
};

struct admin_config_query {
    const char *const *keys; /* Ends with NULL. Default: all configs. */
    bool with_synonyms;
    bool with_own_settings; /* Barnabas then includes the settings that Kafka lacks. */
};

const struct admin_configs *admin_describe_configs(struct admin admin, enum config_resource type,
                                                   const char *const names[], int count,
                                                   struct admin_config_query query);
/* These describe one resource. If there is a response, its error is also that of the result, and
 * `items` has the resource unless that has failed. `keys` is as in struct admin_config_query. */
const struct admin_configs *admin_describe_resource(struct admin admin, enum config_resource type,
                                                    const char *name, const char *const keys[]);
const struct admin_configs *admin_describe_broker(struct admin admin, int32_t id,
                                                  const char *const keys[]);
/* Returns NULL if the config is absent, unset, sensitive or empty. `resource` may be NULL. */
const char *admin_config_value(const struct admin_resource *resource, const char *name);
/* Lists the names of the client metrics subscriptions (KIP-714) as entries. */
const struct admin_result *admin_list_subscriptions(struct admin admin);

struct config_change {
    const char *key;
    const char *value; /* NULL removes the override. */
};

struct config_list {
    struct config_change *items;
    int count;
};

/* A topic to create or enlarge, or a resource whose configs change. */
struct resource_change {
    const char *name;
    int32_t partitions; /* The new total. For a new topic, -1 selects the cluster's default. */
    int32_t replicas;
    struct config_list configs;
};

/* The changes of one resource succeed or fail together. Can validate. */
const struct admin_result *admin_alter_configs(struct admin admin, enum config_resource type,
                                               const struct resource_change *resources, int count);
