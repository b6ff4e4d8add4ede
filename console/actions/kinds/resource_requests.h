/* The requests that change topics and configs, for one resource or many. Each function sends one
 * request with admin_request_send(). All but DeleteTopics honour r->validate_only. The strings
 * must outlive the request. */
#pragma once

#include "common/client/cluster.h"
#include "common/wire/kafka_error.h"
#include "common/wire/wire.h"
#include "console/actions/kinds/config_list.h"
#include "console/model/snapshot/model.h"

struct admin_request;

struct resource_change {
    const char *name;
    int32_t partitions; /* The new total. For a new topic, -1 selects the cluster's default. */
    int32_t replicas;
    struct config_list configs;
};

struct resource_result {
    enum kafka_error code;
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
