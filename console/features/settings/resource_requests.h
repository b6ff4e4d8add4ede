/* The requests that change topics and configs, for one resource or many. Each function sends one
 * request with admin_request_send(). All but DeleteTopics honour r->validate_only. The strings
 * must outlive the request. */
#pragma once

#include "common/client/cluster.h"
#include "common/wire/kafka_error.h"
#include "common/wire/wire.h"
#include "console/core/snapshot/model.h"
#include "console/features/settings/config_list.h"

struct action_query;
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

/* These two are parts of a query, and their results must be in its arena. */
/* Has the controller validate the creation of `topic`, and stores the numbers of partitions and
 * replicas that it would get in `counts`. They stay -1 if the controller refuses. A broker's
 * num.partitions would not do, because a dedicated controller has a value of its own. */
void resource_requests_query_counts(struct action_query *q, const struct resource_change *topic,
                                    struct resource_change *counts);
/* Reads a numeric setting of one broker. *out stays MODEL_UNKNOWN if the user may not read it.
 * `key` must be static. */
void resource_requests_query_number(struct action_query *q, const struct model *m, const char *key,
                                    int64_t *out);
