#include "tests/fuzz/client_requests.h"

#include "broker/config/resource_config.h"
#include "common/wire/messages/consumer_group_heartbeat.h"
#include "common/wire/messages/consumer_protocol_assignment.h"
#include "common/wire/messages/consumer_protocol_subscription.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/push_telemetry.h"
#include "common/wire/messages/streams_group_heartbeat.h"
#include "common/wire/messages/streams_group_topology_description_update.h"
#include "common/wire/messages/sync_group.h"

enum { SESSION_MS = 10000, ACCEPT = 1 };

struct wire_str client_requests_group(struct wire_value request)
{
    const struct wire_str *group = wire_value_field(request, "group_id").at;
    return group != NULL ? *group : wire_str("");
}

static bool is_null(struct wire_value v)
{
    return v.at == NULL || (v.is_array && ((struct wire_array *)v.at)->count < 0) ||
           ((v.field->flags & WIRE_POINTER) && *(void **)v.at == NULL) ||
           (v.field->kind == WIRE_KIND_STR && ((struct wire_str *)v.at)->size < 0);
}

/* Returns the latest value of a field in the responses about this group or about none. */
static struct wire_value recall(const struct client_state *c, struct wire_str group,
                                const char *name)
{
    for (int i = c->response_count - 1; i >= 0; i--) {
        const struct past_response *past = &c->responses[i];
        if (past->group.size == 0 || wire_str_equal(past->group, group)) {
            struct wire_value v = wire_value_field(past->body, name);
            if (!is_null(v)) {
                return v;
            }
        }
    }
    return (struct wire_value){0};
}

static struct wire_value first_item(struct wire_value parent, const char *array)
{
    return wire_value_item(wire_value_field(parent, array), 0);
}

static void set_text(struct wire_value parent, const char *name, const char *text)
{
    struct wire_str *at = wire_value_field(parent, name).at;
    if (at != NULL) {
        *at = wire_str(text);
    }
}

static void repeat_responses(const struct client_state *c, struct wire_value request,
                             struct arena *arena)
{
    static const struct {
        const char *in_request;
        const char *in_response; /* NULL if the name is the same. */
    } repeated[] = {{"member_id", NULL},
                    {"member_epoch", NULL},
                    {"generation_id", NULL},
                    {"generation_id", "member_epoch"},
                    {"generation_id_or_member_epoch", "generation_id"},
                    {"generation_id_or_member_epoch", "member_epoch"},
                    {"producer_id", NULL},
                    {"producer_epoch", NULL},
                    {"v3_and_below_producer_id", "producer_id"},
                    {"v3_and_below_producer_epoch", "producer_epoch"},
                    {"active_tasks", NULL},
                    {"standby_tasks", NULL},
                    {"session_id", NULL},
                    {"hmac", NULL},
                    {"client_instance_id", NULL},
                    {"subscription_id", NULL}};
    FOR_EACH(field, repeated, ARRAY_LENGTH(repeated)) {
        struct wire_value to = wire_value_field(request, field->in_request);
        if (to.at == NULL) {
            continue;
        }
        struct wire_value from =
            recall(c, client_requests_group(request),
                   field->in_response != NULL ? field->in_response : field->in_request);
        if (from.at != NULL && from.field->kind == WIRE_KIND_BYTES) {
            *(struct wire_bytes *)to.at = *(struct wire_bytes *)from.at;
        } else if (from.at != NULL) {
            wire_value_copy(to, from, arena);
        }
    }
}

static void edit_batch(struct batch_builder *b, int64_t *timestamp_ms, struct message_editor *e)
{
    switch (message_edits_choose(e, 6)) {
    case 0:
        b->flags ^= message_edits_choose(e, 4) == 0 ? BATCH_CONTROL : BATCH_TRANSACTIONAL;
        break;
    case 1:
        b->producer_id = message_edits_number(e, b->producer_id, 8);
        break;
    case 2:
        b->producer_epoch = (int16_t)message_edits_number(e, b->producer_epoch, 2);
        break;
    case 3:
        b->base_sequence = (int32_t)message_edits_number(e, b->base_sequence, 4);
        break;
    case 4:
        b->codec = (enum batch_codec)message_edits_choose(e, 5);
        break;
    default:
        *timestamp_ms = message_edits_number(e, *timestamp_ms, 8);
        break;
    }
}

/* A client is transactional once it has a producer id. */
static void complete_produce(struct client_state *c, struct produce_request *r,
                             struct message_editor *e, int32_t edits)
{
    const struct wire_bytes text = {(const uint8_t *)"k", 1};
    const int64_t *id = recall(c, wire_str(""), "producer_id").at;
    const int16_t *epoch = recall(c, wire_str(""), "producer_epoch").at;
    int64_t timestamp_ms = 1000;
    struct batch_builder b;
    batch_builder_init(&b);
    if (id != NULL && epoch != NULL) {
        b.flags = BATCH_TRANSACTIONAL;
        b.producer_id = *id;
        b.producer_epoch = *epoch;
        b.base_sequence = c->sequence;
    }
    for (int32_t i = 0; i < edits; i++) {
        edit_batch(&b, &timestamp_ms, e);
    }
    for (int i = 0; i < 3; i++, c->sequence++) {
        batch_builder_add(&b, timestamp_ms, text, text, NULL, 0);
    }
    r->transactional_id = b.flags & BATCH_TRANSACTIONAL ? r->transactional_id : WIRE_STR_NULL;
    LOCAL_BYTES(out);
    ASSERT(batch_build(&b, &out, NULL) == ERR_NONE);
    batch_builder_free(&b);
    r->topic_data.items->partition_data.items->records =
        (struct wire_records){arena_dup(e->arena, out.data, out.size), (int32_t)out.size, NULL};
}

/* One subtopology reads topic-0 and writes a repartition topic, which the other joins with topic-0.
 */
static void complete_topology(struct streams_group_heartbeat_request_topology *t,
                              struct wire_value request, struct arena *arena)
{
    struct wire_value all = wire_value_field(request, "topology");
    all.at = t;
    all = wire_value_field(all, "subtopologies");
    struct streams_group_heartbeat_request_subtopology *s = t->subtopologies.items;
    s->source_topics.items[0] = wire_str("topic-0");
    s->source_topic_regex.count = s->copartition_groups.items->source_topic_regex.count = 0;
    s->state_changelog_topics.items->name = wire_str("changelog-0");
    *s->state_changelog_topics.items->topic_configs.items =
        (struct streams_group_heartbeat_request_key_value){wire_str("cleanup.policy"),
                                                           wire_str("compact")};
    s->repartition_sink_topics.items[0] = s->repartition_source_topics.items->name =
        wire_str("repartition-0");
    s->repartition_source_topics.items->topic_configs.count = 0;
    wire_value_extend(all, 1, arena);
    wire_value_copy(wire_value_item(all, 1), wire_value_item(all, 0), arena);
    s = t->subtopologies.items;
    s[0].repartition_source_topics.count = s[0].state_changelog_topics.count =
        s[0].copartition_groups.count = 0;
    s[1].repartition_sink_topics.count = 0;
    s[1].subtopology_id = wire_str("subtopology_id-1");
}

static void complete_streams_heartbeat(const struct client_state *c, struct wire_value request,
                                       struct arena *arena)
{
    struct streams_group_heartbeat_request *r = request.at;
    r->process_id = wire_str(arena_printf(arena, "process-%d", c->number));
    r->warmup_tasks.count = 0;
    if (r->member_epoch <= 0 || recall(c, r->group_id, "active_tasks").at == NULL) {
        r->active_tasks.count = r->standby_tasks.count = 0;
    }
    if (r->member_epoch > 0) {
        r->topology = NULL;
    } else {
        complete_topology(r->topology, request, arena);
    }
}

static void complete_description(struct streams_group_topology_description_update_request *r)
{
    enum { SOURCE = 1, PROCESSOR = 2 };
    r->topology_description.subtopologies.items->nodes.items->node_type = SOURCE;
    r->topology_description.global_stores.items->source.node_type = SOURCE;
    r->topology_description.global_stores.items->processor.node_type = PROCESSOR;
}

static void complete_consumer_heartbeat(const struct client_state *c, struct wire_value request,
                                        struct arena *arena)
{
    struct consumer_group_heartbeat_request *r = request.at;
    struct wire_value assignment = recall(c, r->group_id, "assignment");
    r->topic_partitions.count = 0;
    if (r->member_epoch > 0 && assignment.type != NULL) {
        assignment.at = *(void **)assignment.at;
        wire_value_copy(wire_value_field(request, "topic_partitions"),
                        wire_value_field(assignment, "topic_partitions"), arena);
    }
}

/* Each request of a session acknowledges one more offset. */
static void complete_share_request(const struct client_state *c, struct wire_value request)
{
    struct wire_value topic = first_item(request, "topics");
    struct wire_value batches =
        wire_value_field(first_item(topic, "partitions"), "acknowledgement_batches");
    struct wire_value batch = wire_value_item(batches, 0);
    message_edits_set(wire_value_field(request, "share_session_epoch"), c->share_epoch);
    message_edits_set(wire_value_field(request, "max_records"), 4);
    message_edits_set(wire_value_field(request, "batch_size"), 4);
    message_edits_set(wire_value_field(batch, "first_offset"), c->share_epoch);
    message_edits_set(wire_value_field(batch, "last_offset"), c->share_epoch);
    message_edits_set(first_item(batch, "acknowledge_types"), ACCEPT + c->share_epoch % 3);
    wire_value_set_items(batches, batch.at, c->share_epoch > 0);
}

static void set_identity(const struct client_state *c, int16_t key, struct wire_value request,
                         struct arena *arena)
{
    const char *transactional_id = arena_printf(arena, "transaction-%d", c->number);
    set_text(request, "transactional_id", transactional_id);
    set_text(request, "v3_and_below_transactional_id", transactional_id);
    message_edits_set(wire_value_field(request, "member_epoch"), 0);
    message_edits_set(wire_value_field(request, "isolation_level"), c->number == 0);
    if (c->number == 1) {
        set_text(request, "server_assignor", "range");
        set_text(request, "subscribed_topic_regex", "topic-.*");
    } else if (c->number == 2) {
        set_text(request, "group_instance_id", "instance-0");
        set_text(request, "instance_id", "instance-0");
    }
    const char *api = wire_api_of(key)->name;
    if (ends_with(api, "GroupHeartbeat") || starts_with(api, "Share") ||
        starts_with(api, "Streams")) {
        set_text(request, "member_id", arena_printf(arena, "member_id-%d", c->number));
    } else if (key == WIRE_JOIN_GROUP) {
        set_text(request, "member_id", "");
    } else if (key == WIRE_INIT_PRODUCER_ID) {
        message_edits_set(wire_value_field(request, "producer_id"), -1);
        message_edits_set(wire_value_field(request, "producer_epoch"), -1);
        message_edits_set(wire_value_field(request, "transaction_timeout_ms"), SESSION_MS);
    } else if (key == WIRE_GET_TELEMETRY_SUBSCRIPTIONS) {
        *(struct uuid *)wire_value_field(request, "client_instance_id").at = uuid_zero();
    }
}

void client_requests_complete(struct client_state *c, int16_t key, struct wire_value request,
                              struct message_editor *e, int32_t inner_edits)
{
    /* An OTLP MetricsData with the monotonic sum "m", which has grown by 1. */
    static const uint8_t metrics[] = {10, 24, 18, 22, 18, 20, 10, 1, 'm', 58, 15, 10, 9,
                                      49, 1,  0,  0,  0,  0,  0,  0, 0,   16, 1,  24, 1};
    struct join_group_request *join = request.at;
    struct sync_group_request *sync = request.at;
    set_identity(c, key, request, e->arena);
    repeat_responses(c, request, e->arena);
    switch (key) {
    case WIRE_PRODUCE:
        complete_produce(c, request.at, e, inner_edits);
        break;
    case WIRE_FETCH:
        message_edits_set(wire_value_field(request, "session_epoch"), c->fetch_epoch);
        break;
    case WIRE_JOIN_GROUP:
        join->session_timeout_ms = SESSION_MS;
        join->protocols.items->metadata = message_edits_embed(
            e, &wire_consumer_protocol_subscription, "topic-0", c->number, inner_edits);
        break;
    case WIRE_SYNC_GROUP:
        set_text(request, "protocol_name", "name-0");
        sync->assignments.items->member_id = sync->member_id;
        sync->assignments.items->assignment = message_edits_embed(
            e, &wire_consumer_protocol_assignment, "topic-0", c->number, inner_edits);
        break;
    case WIRE_CONSUMER_GROUP_HEARTBEAT:
        complete_consumer_heartbeat(c, request, e->arena);
        break;
    case WIRE_STREAMS_GROUP_HEARTBEAT:
        complete_streams_heartbeat(c, request, e->arena);
        break;
    case WIRE_STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE:
        complete_description(request.at);
        break;
    case WIRE_SHARE_FETCH:
    case WIRE_SHARE_ACKNOWLEDGE:
        complete_share_request(c, request);
        break;
    case WIRE_CREATE_DELEGATION_TOKEN:
        set_text(request, "owner_principal_type", "User");
        set_text(request, "owner_principal_name", "forwarded");
        set_text(first_item(request, "renewers"), "principal_type", "User");
        break;
    case WIRE_ALTER_POLICIES:
        set_text(first_item(request, "rules"), "prefix", "");
        set_text(first_item(request, "rules"), "name",
                 c->number == 0 ? "total.partitions" : "partitions");
        set_text(first_item(request, "rules"), "value", c->number == 0 ? "12" : "1..3");
        break;
    case WIRE_PUSH_TELEMETRY:
        ((struct push_telemetry_request *)request.at)->metrics =
            (struct wire_bytes){metrics, sizeof metrics};
        break;
    default:
        break;
    }
}

void client_requests_note(struct client_state *c, int16_t key, struct past_response response)
{
    struct wire_value code = wire_value_field(response.body, "error_code");
    int64_t error = code.at != NULL ? wire_field_integer(code.field, code.at) : KAFKA_NONE;
    if (key == WIRE_FETCH) {
        c->fetch_epoch = error == KAFKA_NONE ? c->fetch_epoch + 1 : 0;
    } else if (key == WIRE_SHARE_FETCH || key == WIRE_SHARE_ACKNOWLEDGE) {
        c->share_epoch = error == KAFKA_NONE ? c->share_epoch + 1 : 0;
    }
    if (error == KAFKA_NONE && wire_value_field(response.body, "producer_epoch").at != NULL) {
        c->sequence = 0;
    }
    /* The two last errors come with an epoch or a member id that makes the client join again. */
    if (error == KAFKA_NONE || error == KAFKA_MEMBER_ID_REQUIRED ||
        error == KAFKA_FENCED_MEMBER_EPOCH || error == KAFKA_UNKNOWN_MEMBER_ID) {
        ASSERT(c->response_count < STEPS_MAX);
        c->responses[c->response_count++] = response;
    }
}

static const char *choose_value(const struct setting_def *def, struct message_editor *e)
{
    if (def->choices != NULL) {
        char *rest = arena_strdup(e->arena, def->choices);
        const char *value = strsep(&rest, "|");
        for (int32_t i = message_edits_choose(e, 4); i > 0 && rest != NULL; i--) {
            value = strsep(&rest, "|");
        }
        return value;
    }
    if (def->type == SETTING_BOOL) {
        return message_edits_choose(e, 2) == 0 ? "true" : "false";
    }
    if (def->type == SETTING_INT || def->type == SETTING_LONG || def->type == SETTING_DOUBLE) {
        return arena_printf(e->arena, "%" PRId64,
                            message_edits_number(e, def->min, def->type == SETTING_INT ? 4 : 8));
    }
    return e->words[message_edits_choose(e, e->word_count)];
}

void client_requests_choose_setting(const struct broker_settings *settings,
                                    struct wire_value request, struct message_editor *e)
{
    /* A broker's settings are left out, because they can make it unreachable. */
    static const struct {
        int type;
        const char *name;
    } resources[] = {{IMAGE_RESOURCE_TOPIC, "topic-0"},    {IMAGE_RESOURCE_TOPIC, "topic-0"},
                     {IMAGE_RESOURCE_GROUP, "consumer-0"}, {IMAGE_RESOURCE_GROUP, "share-0"},
                     {IMAGE_RESOURCE_GROUP, "streams-0"},  {IMAGE_RESOURCE_CLIENT_METRICS, "all"}};
    struct wire_value topics = wire_value_field(request, "topics");
    struct wire_value resource =
        wire_value_item(topics.at != NULL ? topics : wire_value_field(request, "resources"), 0);
    int32_t chosen = topics.at != NULL ? 0 : message_edits_choose(e, ARRAY_LENGTH(resources));
    const struct settings_table *table =
        resource_config_of(resources[chosen].type)->table(settings);
    const struct setting_def *def =
        settings_table_at(table, (size_t)message_edits_choose(e, settings_table_count(table)));
    struct wire_value config = first_item(resource, "configs");
    message_edits_set(wire_value_field(resource, "resource_type"), resources[chosen].type);
    set_text(resource, "resource_name", resources[chosen].name);
    message_edits_set(wire_value_field(config, "config_operation"), 0);
    set_text(config, "name", def->name);
    set_text(config, "value", choose_value(def, e));
}
