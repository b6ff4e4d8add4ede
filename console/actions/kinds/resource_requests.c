#include "console/actions/kinds/resource_requests.h"

#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "console/actions/engine/admin_request.h"

void resource_requests_create_topics(struct admin_request *r, const struct resource_change *topics,
                                     int count)
{
    ADMIN_BODY(r, create_topics_request, body);
    struct create_topics_request_topic *to = ADMIN_ARRAY(r, body->topics, count);
    for (const struct resource_change *t = topics; t < topics + count; t++, to++) {
        to->name = wire_str(t->name);
        to->num_partitions = t->partitions;
        to->replication_factor = (int16_t)t->replicas;
        ADMIN_ARRAY(r, to->configs, t->configs.count);
        for (int i = 0; i < t->configs.count; i++) {
            to->configs.items[i].name = wire_str(t->configs.items[i].key);
            to->configs.items[i].value = wire_str(t->configs.items[i].value);
        }
    }
    body->validate_only = r->validate_only;
    body->timeout_ms = ADMIN_TIMEOUT_MS;
    admin_request_send(r, cluster_any(), WIRE_CREATE_TOPICS, INT16_MAX, body);
}

void resource_requests_add_partitions(struct admin_request *r, const struct resource_change *topics,
                                      int count)
{
    ADMIN_BODY(r, create_partitions_request, body);
    struct create_partitions_request_topic *to = ADMIN_ARRAY(r, body->topics, count);
    for (int i = 0; i < count; i++) {
        to[i].name = wire_str(topics[i].name);
        to[i].count = topics[i].partitions;
        to[i].assignments.count = -1; /* The controller then places the replicas. */
    }
    body->validate_only = r->validate_only;
    body->timeout_ms = ADMIN_TIMEOUT_MS;
    admin_request_send(r, cluster_any(), WIRE_CREATE_PARTITIONS, INT16_MAX, body);
}

void resource_requests_delete_topics(struct admin_request *r, const struct resource_change *topics,
                                     int count)
{
    enum { BY_NAME_MAX = 5 }; /* DeleteTopics identifies topics by id from version 6. */
    ADMIN_BODY(r, delete_topics_request, body);
    ADMIN_ARRAY(r, body->topic_names, count);
    for (int i = 0; i < count; i++) {
        body->topic_names.items[i] = wire_str(topics[i].name);
    }
    body->timeout_ms = ADMIN_TIMEOUT_MS;
    admin_request_send(r, cluster_any(), WIRE_DELETE_TOPICS, BY_NAME_MAX, body);
}

void resource_requests_alter_configs(struct admin_request *r, struct cluster_target target,
                                     enum config_resource type,
                                     const struct resource_change *resources, int count)
{
    enum { SET = 0, DELETE = 1 };
    struct incremental_alter_configs_request *body = arena_alloc(&r->arena, sizeof *body);
    struct incremental_alter_configs_request_resource *to = ADMIN_ARRAY(r, body->resources, count);
    for (const struct resource_change *from = resources; from < resources + count; from++, to++) {
        to->resource_type = (int8_t)type;
        to->resource_name = wire_str(from->name);
        ADMIN_ARRAY(r, to->configs, from->configs.count);
        for (int i = 0; i < from->configs.count; i++) {
            const struct config_change *c = &from->configs.items[i];
            to->configs.items[i] = (struct incremental_alter_configs_request_config){
                .name = wire_str(c->key),
                .config_operation = c->value == NULL ? DELETE : SET,
                .value = wire_str(c->value)};
        }
    }
    body->validate_only = r->validate_only;
    admin_request_send(r, target, WIRE_INCREMENTAL_ALTER_CONFIGS, INT16_MAX, body);
}
