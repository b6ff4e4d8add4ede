#include "console/features/settings/resource_requests.h"

#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "console/base/config_value.h"
#include "console/core/engine/action_query.h"
#include "console/core/engine/admin_request.h"
#include "console/core/snapshot/freshness.h"

static struct create_topics_request *build_creation(struct arena *arena,
                                                    const struct resource_change *topics, int count)
{
    struct create_topics_request *body = arena_alloc(arena, sizeof *body);
    struct create_topics_request_topic *to = arena_array(arena, (size_t)count + 1, sizeof *to);
    body->topics.items = to;
    body->topics.count = count;
    for (const struct resource_change *t = topics; t < topics + count; t++, to++) {
        to->name = wire_str(arena_strdup(arena, t->name));
        to->num_partitions = t->partitions;
        to->replication_factor = (int16_t)t->replicas;
        to->configs.items =
            arena_array(arena, (size_t)t->configs.count + 1, sizeof *to->configs.items);
        to->configs.count = t->configs.count;
        for (int i = 0; i < t->configs.count; i++) {
            to->configs.items[i].name = wire_str(arena_strdup(arena, t->configs.items[i].key));
            to->configs.items[i].value =
                wire_str(arena_strdup_or_null(arena, t->configs.items[i].value));
        }
    }
    body->timeout_ms = ADMIN_TIMEOUT_MS;
    return body;
}

void resource_requests_create_topics(struct admin_request *r, const struct resource_change *topics,
                                     int count)
{
    struct create_topics_request *body = build_creation(&r->arena, topics, count);
    body->validate_only = r->validate_only;
    admin_request_send(r, cluster_any(), WIRE_CREATE_TOPICS, INT16_MAX, body);
}

static void read_counts(UNUSED struct action_query *q, const void *response, void *item)
{
    const struct create_topics_response *r = response;
    struct resource_change *counts = item;
    if (r->topics.count == 1 && r->topics.items->error_code == KAFKA_NONE) {
        counts->partitions = r->topics.items->num_partitions;
        counts->replicas = r->topics.items->replication_factor;
    }
}

void resource_requests_query_counts(struct action_query *q, const struct resource_change *topic,
                                    struct resource_change *counts)
{
    struct create_topics_request *body = build_creation(&q->arena, topic, 1);
    body->validate_only = true;
    *counts = (struct resource_change){.partitions = -1, .replicas = -1};
    action_query_send(q, cluster_any(), WIRE_CREATE_TOPICS, INT16_MAX, body, read_counts, counts);
}

static void read_number(struct action_query *q, const void *response, void *item)
{
    const struct describe_configs_response *r = response;
    if (r->results.count == 1 && r->results.items->configs.count == 1 &&
        r->results.items->configs.items->value.size > 0) {
        *(int64_t *)item =
            config_value_number(wire_str_dup(&q->arena, r->results.items->configs.items->value));
    }
}

void resource_requests_query_number(struct action_query *q, const struct model *m, const char *key,
                                    int64_t *out)
{
    const struct model_broker *b =
        ARRAY_FIND(item, m->brokers, m->broker_count, model_broker_responds(m, item->id));
    *out = MODEL_UNKNOWN;
    if (b == NULL) {
        return;
    }
    struct wire_str name = wire_str(key);
    struct describe_configs_request_resource resource = {
        .resource_type = CONFIG_RESOURCE_BROKER,
        .resource_name = wire_str(arena_printf(&q->arena, "%d", (int)b->id)),
        .configuration_keys = {arena_dup(&q->arena, &name, sizeof name), 1}};
    struct describe_configs_request *body = arena_alloc(&q->arena, sizeof *body);
    body->resources.items = arena_dup(&q->arena, &resource, sizeof resource);
    body->resources.count = 1;
    action_query_send(q, cluster_broker(b->id), WIRE_DESCRIBE_CONFIGS, INT16_MAX, body, read_number,
                      out);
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
