/* The requests that change topics and configs, for one resource or many. Each function sends one
 * request with admin_request_send(). All but DeleteTopics honour r->validate_only. The strings
 * must outlive the request. */
#pragma once

#include "console/actions/kinds/config_list.h"

struct resource_change {
    const char *name;
    int32_t partitions; /* The new total. For a new topic, -1 selects the cluster's default. */
    int32_t replicas;
    struct config_list configs;
};

struct resource_result {
    int16_t code;
    struct wire_str message;
};

/* Evaluates to the result in an element of a response's array. */
#define RESOURCE_RESULT_AT(array, index)                                                           \
    ((index) < (array).count ? (struct resource_result){(array).items[index].error_code,           \
                                                        (array).items[index].error_message}        \
                             : (struct resource_result){KAFKA_UNKNOWN_SERVER_ERROR,                \
                                                        wire_str("the response omits a result")})

void resource_requests_create_topics(struct admin_request *r, const struct resource_change *topics,
                                     int count);
void resource_requests_add_partitions(struct admin_request *r, const struct resource_change *topics,
                                      int count);
void resource_requests_delete_topics(struct admin_request *r, const struct resource_change *topics,
                                     int count);
void resource_requests_alter_configs(struct admin_request *r, struct cluster_target target,
                                     enum config_resource type,
                                     const struct resource_change *resources, int count);

/* The parts of `topic alter-config` that `cluster apply` shares. */

/* Like model_find_setting(), but also knows the configs that barnabasd lists only while they are
 * set. Apache Kafka refuses to set them. */
const struct model_setting *alter_configs_find_topic_setting(const struct model_settings *s,
                                                             const char *key);
/* Adds and returns a row that changes the config `now` of `t`. Appends "OLD -> NEW" to `out`. */
struct action_row *alter_configs_add_topic_row(struct action_plan *plan,
                                               const struct model_topic *t,
                                               const struct model_setting *now,
                                               struct config_change change, char out[TEXT_MAX]);
/* Returns true if `value` lowers any of a topic's retention limits, or gives it another cleanup
 * policy. NULL removes the override; an unknown inherited value counts as the worst case. */
bool alter_configs_changes_retention(const struct model_setting *now, const char *value);
