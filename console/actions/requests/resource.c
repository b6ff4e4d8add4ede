#include "console/actions/requests/resource.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages.h"
#include "console/cluster/admin_client.h"

enum { BY_NAME_MAX = 5, NO_MAX = 32767 }; /* DeleteTopics names topics by id from v6 on */
enum { GRACE_MS = 2000 };
enum { OF_TOPIC = 2, OF_BROKER = 4, SET = 0, DELETE = 1 };

/* ---- answers -----------------------------------------------------------------------------------
 */

static struct action_answer told(int16_t code, struct wire_str words, struct err_text *message)
{
    err_set(message, "%.*s", words.size > 0 ? (int)words.size : 0,
            words.size > 0 ? words.data : "");
    return (struct action_answer){.why = "", .code = code, .message = message->text};
}

static struct action_answer not_named(struct err_text *message)
{
    err_set(message, "the answer does not name it");
    return (struct action_answer){
        .why = "", .code = KAFKA_UNKNOWN_SERVER_ERROR, .message = message->text};
}

static struct action_answer read_answer(const struct object *o, const void *response,
                                        struct err_text *message)
{
    switch (o->id) {
    case ACTION_TOPIC_CREATE: {
        const struct create_topics_response *r = response;
        return r->topics.count == 1
                   ? told(r->topics.items[0].error_code, r->topics.items[0].error_message, message)
                   : not_named(message);
    }
    case ACTION_TOPIC_GROW: {
        const struct create_partitions_response *r = response;
        return r->results.count == 1 ? told(r->results.items[0].error_code,
                                            r->results.items[0].error_message, message)
                                     : not_named(message);
    }
    case ACTION_TOPIC_DELETE: {
        const struct delete_topics_response *r = response;
        return r->responses.count == 1 ? told(r->responses.items[0].error_code,
                                              r->responses.items[0].error_message, message)
                                       : not_named(message);
    }
    case ACTION_CONFIG: {
        const struct incremental_alter_configs_response *r = response;
        return r->responses.count == 1 ? told(r->responses.items[0].error_code,
                                              r->responses.items[0].error_message, message)
                                       : not_named(message);
    }
    case ACTION_GROUP_DELETE: {
        const struct delete_groups_response *r = response;
        return r->results.count == 1
                   ? told(action_code_of_coordinator(r->results.items[0].error_code), wire_str(""),
                          message)
                   : not_named(message);
    }
    case ACTION_UNREGISTER: {
        const struct unregister_broker_response *r = response;
        return told(r->error_code, r->error_message, message);
    }
    default:
        UNREACHABLE("no change of an object");
    }
}

static void on_answer(void *ctx, const struct client_answer *from)
{
    struct object *o = ctx;
    struct err_text message;
    struct action_answer answer = {
        .error = from->error, .why = from->why, .not_sent = from->not_sent};
    if (from->error == ERR_NONE) {
        answer = read_answer(o, from->response, &message);
    } else if (from->kafka_error != KAFKA_NONE) { /* of the search for the coordinator */
        answer = (struct action_answer){.why = "", .code = from->kafka_error};
    }
    object_free(o);
    o->done(o->ctx, &answer);
}

/* ---- requests ----------------------------------------------------------------------------------
 */

static void send(struct object *o, struct asker *a, struct cluster_target to, int16_t api_key,
                 int16_t max_version, const void *body)
{
    struct client_request r =
        client_request_of(api_key, body, OBJECT_TIMEOUT_MS + GRACE_MS, on_answer, o);
    r.min_version = 0;
    r.max_version = max_version;
    asker_send(a, to, &r);
}

static void send_create(struct object *o, struct asker *a, const struct action_wish *w)
{
    struct create_topics_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_create_topics_request, r);
    r->topics.items = arena_array(&o->arena, 1, sizeof *r->topics.items);
    r->topics.count = 1;
    r->topics.items[0].name = wire_str(arena_strdup(&o->arena, w->topic));
    r->topics.items[0].num_partitions = w->count;
    r->topics.items[0].replication_factor = (int16_t)w->factor;
    r->timeout_ms = OBJECT_TIMEOUT_MS;
    send(o, a, cluster_any(), WIRE_CREATE_TOPICS, NO_MAX, r);
}

static void send_grow(struct object *o, struct asker *a, const struct action_wish *w)
{
    struct create_partitions_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_create_partitions_request, r);
    r->topics.items = arena_array(&o->arena, 1, sizeof *r->topics.items);
    r->topics.count = 1;
    r->topics.items[0].name = wire_str(arena_strdup(&o->arena, w->topic));
    r->topics.items[0].count = w->count;
    r->topics.items[0].assignments.count = -1; /* as the controller sees fit */
    r->timeout_ms = OBJECT_TIMEOUT_MS;
    send(o, a, cluster_any(), WIRE_CREATE_PARTITIONS, NO_MAX, r);
}

static void send_delete(struct object *o, struct asker *a, const struct action_wish *w)
{
    struct delete_topics_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_delete_topics_request, r);
    r->topic_names.items = arena_array(&o->arena, 1, sizeof *r->topic_names.items);
    r->topic_names.count = 1;
    r->topic_names.items[0] = wire_str(arena_strdup(&o->arena, w->topic));
    r->timeout_ms = OBJECT_TIMEOUT_MS;
    send(o, a, cluster_any(), WIRE_DELETE_TOPICS, BY_NAME_MAX, r);
}

static void send_config(struct object *o, struct asker *a, const struct action_wish *w,
                        const struct action_plan *plan)
{
    bool topic = w->topic[0] != '\0';
    struct incremental_alter_configs_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_incremental_alter_configs_request, r);
    r->resources.items = arena_array(&o->arena, 1, sizeof *r->resources.items);
    r->resources.count = 1;
    struct incremental_alter_configs_request_resource *to = r->resources.items;
    to->resource_type = topic ? OF_TOPIC : OF_BROKER;
    to->resource_name = wire_str(topic ? arena_strdup(&o->arena, w->topic)
                                       : arena_printf(&o->arena, "%d", (int)w->broker));
    to->configs.items = arena_array(&o->arena, (size_t)plan->row_count, sizeof *to->configs.items);
    for (int i = 0; i < plan->row_count; i++) {
        const struct action_row *row = &plan->rows[i];
        if (row->note != NULL) {
            continue;
        }
        struct incremental_alter_configs_request_config *c =
            &to->configs.items[to->configs.count++];
        c->name = wire_str(arena_strdup(&o->arena, row->topic));
        c->config_operation = row->to_text == NULL ? DELETE : SET;
        c->value =
            row->to_text == NULL ? WIRE_STR_NULL : wire_str(arena_strdup(&o->arena, row->to_text));
    }
    /* A broker's own settings are told to that broker. */
    send(o, a, topic ? cluster_any() : cluster_broker(w->broker), WIRE_INCREMENTAL_ALTER_CONFIGS,
         NO_MAX, r);
}

/* ---- many resources
 * ------------------------------------------------------------------------------
 */

/* One of the requests: each broker's own settings are told to that broker, those of topics to any.
 */
struct part {
    struct object *object;
    int count; /* of resources */
};

/* Reports the combined result once every request has completed. */
static void conclude(struct object *o)
{
    struct action_answer answer = {.why = o->why.text, .message = o->why.text};
    answer.error = o->error;
    answer.not_sent = !o->any_sent;
    answer.code = o->code;
    answer.done = o->code == KAFKA_NONE && o->error == ERR_NONE ? 0 : o->good;
    /* One broker was not reached, but others responded. */
    if (o->error != ERR_NONE && (o->good > 0 || (o->error_not_sent && o->any_sent))) {
        answer.error = ERR_NONE;
        answer.code = o->error_not_sent ? KAFKA_BROKER_NOT_AVAILABLE : KAFKA_REQUEST_TIMED_OUT;
    }
    object_free(o);
    o->done(o->ctx, &answer);
}

static void on_part(void *ctx, const struct client_answer *from)
{
    struct part *p = ctx;
    struct object *o = p->object;
    const struct incremental_alter_configs_response *r = from->response;
    bool fine = o->error == ERR_NONE && o->code == KAFKA_NONE;
    int good = 0;
    o->any_sent = o->any_sent || !from->not_sent;
    /* The first failure is reported, but an unknown outcome replaces a definite one. */
    if (from->error != ERR_NONE && (fine || !from->not_sent)) {
        o->error = from->error;
        o->error_not_sent = from->not_sent;
        o->code = KAFKA_NONE;
        err_set(&o->why, "%s", from->why);
    }
    for (int32_t i = 0; from->error == ERR_NONE && i < r->responses.count; i++) {
        const struct incremental_alter_configs_response_response *one = &r->responses.items[i];
        good += one->error_code == KAFKA_NONE;
        if (one->error_code != KAFKA_NONE && (fine || action_code_tells_nothing(one->error_code))) {
            fine = false;
            o->error = ERR_NONE;
            o->code = one->error_code;
            told(one->error_code, one->error_message, &o->why);
        }
    }
    if (from->error == ERR_NONE && r->responses.count < p->count) {
        o->error = ERR_NONE;
        o->code = not_named(&o->why).code;
    }
    o->good += good;
    if (--o->pending == 0) {
        conclude(o);
    }
}

/* Two settings of each row: as leader, as follower. */
static void add_throttle(struct object *o, struct incremental_alter_configs_request *r,
                         const struct action_row *row)
{
    static const char *const names[2][2] = {
        {"leader.replication.throttled.replicas", "follower.replication.throttled.replicas"},
        {"leader.replication.throttled.rate", "follower.replication.throttled.rate"}};
    struct incremental_alter_configs_request_resource *to =
        &r->resources.items[r->resources.count++];
    to->resource_type = row->end != 0 ? OF_BROKER : OF_TOPIC;
    to->resource_name = wire_str(arena_strdup(&o->arena, row->topic));
    to->configs.items = arena_array(&o->arena, 2, sizeof *to->configs.items);
    to->configs.count = 2;
    for (int k = 0; k < 2; k++) {
        to->configs.items[k].name = wire_str(names[row->end != 0][k]);
        to->configs.items[k].config_operation = row->to_text == NULL ? DELETE : SET;
        to->configs.items[k].value =
            row->to_text == NULL ? WIRE_STR_NULL : wire_str(arena_strdup(&o->arena, row->to_text));
    }
}

static void send_part(struct object *o, struct asker *a, const struct action_plan *plan, int from,
                      int to)
{
    const struct action_row *first = &plan->rows[from];
    struct part *p = arena_alloc(&o->arena, sizeof *p);
    struct incremental_alter_configs_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_incremental_alter_configs_request, r);
    r->resources.items = arena_array(&o->arena, (size_t)(to - from), sizeof *r->resources.items);
    for (int i = from; i < to; i++) {
        add_throttle(o, r, &plan->rows[i]);
    }
    *p = (struct part){o, to - from};
    o->pending++;
    struct client_request request = client_request_of(WIRE_INCREMENTAL_ALTER_CONFIGS, r,
                                                      OBJECT_TIMEOUT_MS + GRACE_MS, on_part, p);
    request.min_version = 0;
    request.max_version = NO_MAX;
    asker_send(a,
               first->end != 0 ? cluster_broker((int32_t)strtol(first->topic, NULL, 10))
                               : cluster_any(),
               &request);
}

/* The rows of brokers come first. */
static void send_throttle(struct object *o, struct asker *a, const struct action_plan *plan)
{
    int i = 0;
    while (i < plan->row_count && plan->rows[i].end != 0) {
        send_part(o, a, plan, i, i + 1);
        i++;
    }
    if (i < plan->row_count) {
        send_part(o, a, plan, i, plan->row_count);
    }
}

static void send_group(struct object *o, struct asker *a, const struct action_wish *w)
{
    struct delete_groups_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_delete_groups_request, r);
    r->groups_names.items = arena_array(&o->arena, 1, sizeof *r->groups_names.items);
    r->groups_names.count = 1;
    r->groups_names.items[0] = wire_str(arena_strdup(&o->arena, w->group));
    send(o, a, cluster_coordinator(w->group), WIRE_DELETE_GROUPS, NO_MAX, r);
}

static void send_unregister(struct object *o, struct asker *a, const struct action_wish *w)
{
    struct unregister_broker_request *r = arena_alloc(&o->arena, sizeof *r);
    wire_defaults(&wire_unregister_broker_request, r);
    r->broker_id = w->broker;
    send(o, a, cluster_any(), WIRE_UNREGISTER_BROKER, NO_MAX, r);
}

void object_send(struct object *o, struct asker *a, const struct action_wish *wish,
                 const struct action_plan *plan,
                 void (*done)(void *ctx, const struct action_answer *answer), void *ctx)
{
    memset(o, 0, sizeof *o);
    o->id = wish->id;
    o->done = done;
    o->ctx = ctx;
    switch (wish->id) {
    case ACTION_TOPIC_CREATE:
        send_create(o, a, wish);
        break;
    case ACTION_TOPIC_GROW:
        send_grow(o, a, wish);
        break;
    case ACTION_TOPIC_DELETE:
        send_delete(o, a, wish);
        break;
    case ACTION_CONFIG:
        send_config(o, a, wish, plan);
        break;
    case ACTION_THROTTLE:
        send_throttle(o, a, plan);
        break;
    case ACTION_GROUP_DELETE:
        send_group(o, a, wish);
        break;
    case ACTION_UNREGISTER:
        send_unregister(o, a, wish);
        break;
    default:
        UNREACHABLE("no change of an object");
    }
}

void object_free(struct object *o)
{
    arena_free(&o->arena);
}
