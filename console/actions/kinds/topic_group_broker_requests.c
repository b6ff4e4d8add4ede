#include <stdlib.h>
#include <string.h>

#include "common/base/assert.h"
#include "console/actions/engine/admin_request.h"

enum { RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4, SET = 0, DELETE = 1 };

static void set_missing_result(struct admin_request *o)
{
    admin_request_set_error(
        o, KAFKA_UNKNOWN_SERVER_ERROR,
        wire_str("the broker's response has no result for the requested change"));
}

static void read_response(struct admin_request *o, const void *body)
{
    set_missing_result(o);
    switch (o->id) {
    case ACTION_TOPIC_CREATE: {
        const struct create_topics_response *r = body;
        if (r->topics.count == 1) {
            admin_request_set_error(o, r->topics.items[0].error_code,
                                    r->topics.items[0].error_message);
        }
        break;
    }
    case ACTION_TOPIC_GROW: {
        const struct create_partitions_response *r = body;
        if (r->results.count == 1) {
            admin_request_set_error(o, r->results.items[0].error_code,
                                    r->results.items[0].error_message);
        }
        break;
    }
    case ACTION_CONFIG: {
        const struct incremental_alter_configs_response *r = body;
        if (r->responses.count == 1) {
            admin_request_set_error(o, r->responses.items[0].error_code,
                                    r->responses.items[0].error_message);
        }
        break;
    }
    case ACTION_GROUP_DELETE: {
        const struct delete_groups_response *r = body;
        if (r->results.count == 1) {
            admin_request_set_error(o, action_map_coordinator_error(r->results.items[0].error_code),
                                    wire_str(""));
        }
        break;
    }
    case ACTION_UNREGISTER: {
        const struct unregister_broker_response *r = body;
        admin_request_set_error(o, r->error_code, r->error_message);
        break;
    }
    default:
        UNREACHABLE("unexpected action type in an admin request");
    }
}

static void send(struct admin_request *o, struct admin_client *a, struct cluster_target to,
                 int16_t api_key, int16_t max_version, const void *body)
{
    struct client_request r = admin_request_prepare(o, api_key, body);
    r.max_version = max_version;
    admin_client_send(a, to, &r);
}

static void send_create(struct admin_request *o, struct admin_client *a,
                        const struct action_spec *spec)
{
    struct create_topics_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_create_topics_request, r);
    r->validate_only = spec->validate_only;
    r->topics.items = arena_array(&o->arena, 1, sizeof *r->topics.items);
    r->topics.count = 1;
    r->topics.items[0].name = wire_str(arena_strdup(&o->arena, spec->topic));
    r->topics.items[0].num_partitions = spec->count;
    r->topics.items[0].replication_factor = (int16_t)spec->replication_factor;
    struct create_topics_request_topic *topic = r->topics.items;
    topic->configs.items =
        arena_array(&o->arena, strlen(spec->configs) + 1, sizeof *topic->configs.items);
    for (char *rest = arena_strdup(&o->arena, spec->configs); rest != NULL && *rest != '\0';) {
        topic->configs.items[topic->configs.count].name = wire_str(strsep(&rest, "="));
        topic->configs.items[topic->configs.count++].value = wire_str(strsep(&rest, "\n"));
    }
    r->timeout_ms = ADMIN_TIMEOUT_MS;
    send(o, a, cluster_any(), WIRE_CREATE_TOPICS, INT16_MAX, r);
}

static void send_grow(struct admin_request *o, struct admin_client *a,
                      const struct action_spec *spec)
{
    struct create_partitions_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_create_partitions_request, r);
    r->validate_only = spec->validate_only;
    r->topics.items = arena_array(&o->arena, 1, sizeof *r->topics.items);
    r->topics.count = 1;
    r->topics.items[0].name = wire_str(arena_strdup(&o->arena, spec->topic));
    r->topics.items[0].count = spec->count;
    /* A null assignment lets the controller place the replicas. */
    r->topics.items[0].assignments.count = -1;
    r->timeout_ms = ADMIN_TIMEOUT_MS;
    send(o, a, cluster_any(), WIRE_CREATE_PARTITIONS, INT16_MAX, r);
}

static void send_config(struct admin_request *o, struct admin_client *a,
                        const struct action_spec *spec, const struct action_plan *plan)
{
    bool topic = spec->topic[0] != '\0';
    bool one_broker = !topic && spec->broker != MODEL_NO_BROKER;
    struct incremental_alter_configs_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_incremental_alter_configs_request, r);
    r->validate_only = spec->validate_only;
    r->resources.items = arena_array(&o->arena, 1, sizeof *r->resources.items);
    r->resources.count = 1;
    struct incremental_alter_configs_request_resource *to = r->resources.items;
    to->resource_type = topic ? RESOURCE_TOPIC : RESOURCE_BROKER;
    /* An empty broker name selects the cluster-wide defaults. */
    to->resource_name = wire_str(one_broker ? arena_printf(&o->arena, "%d", (int)spec->broker)
                                            : arena_strdup(&o->arena, spec->topic));
    to->configs.items = arena_array(&o->arena, (size_t)plan->row_count, sizeof *to->configs.items);
    for (int i = 0; i < plan->row_count; i++) {
        const struct action_row *row = &plan->rows[i];
        if (row->skip_reason != NULL) {
            continue;
        }
        struct incremental_alter_configs_request_config *c =
            &to->configs.items[to->configs.count++];
        c->name = wire_str(arena_strdup(&o->arena, row->topic));
        c->config_operation = row->to_text == NULL ? DELETE : SET;
        c->value =
            row->to_text == NULL ? WIRE_STR_NULL : wire_str(arena_strdup(&o->arena, row->to_text));
    }
    /* A broker's configs must be sent to that broker. */
    send(o, a, one_broker ? cluster_broker(spec->broker) : cluster_any(),
         WIRE_INCREMENTAL_ALTER_CONFIGS, INT16_MAX, r);
}

static void send_group(struct admin_request *o, struct admin_client *a,
                       const struct action_spec *spec)
{
    struct delete_groups_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_delete_groups_request, r);
    r->groups_names.items = arena_array(&o->arena, 1, sizeof *r->groups_names.items);
    r->groups_names.count = 1;
    r->groups_names.items[0] = wire_str(arena_strdup(&o->arena, spec->group));
    send(o, a, cluster_coordinator(spec->group), WIRE_DELETE_GROUPS, INT16_MAX, r);
}

static void send_unregister(struct admin_request *o, struct admin_client *a,
                            const struct action_spec *spec)
{
    struct unregister_broker_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_unregister_broker_request, r);
    r->broker_id = spec->broker;
    send(o, a, cluster_any(), WIRE_UNREGISTER_BROKER, INT16_MAX, r);
}

void admin_send_resource_change(struct admin_request *o, struct admin_client *a,
                                const struct action_spec *spec, const struct action_plan *plan,
                                admin_request_done_fn *done, void *ctx)
{
    *o = (struct admin_request){
        .id = spec->id, .read_response = read_response, .done = done, .ctx = ctx};
    switch (spec->id) {
    case ACTION_TOPIC_CREATE:
        send_create(o, a, spec);
        break;
    case ACTION_TOPIC_GROW:
        send_grow(o, a, spec);
        break;
    case ACTION_CONFIG:
        send_config(o, a, spec, plan);
        break;
    case ACTION_GROUP_DELETE:
        send_group(o, a, spec);
        break;
    case ACTION_UNREGISTER:
        send_unregister(o, a, spec);
        break;
    default:
        UNREACHABLE("unexpected action type in an admin request");
    }
}
