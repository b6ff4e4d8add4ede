#include "tests/fuzz/handler_steps.h"

#include "broker/controller/controller_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/json.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/reset_offsets.h"
#include "common/wire/mirror.h"
#include "common/wire/reset_step.h"

#define MIRROR_TOPIC  "mirror-0"
#define MIRROR_SOURCE "far/AAAAAAAAAAAAAAAAAAAABw"

enum { BROKER_SIZE = 2, RESPONSE_WAIT_MS = 1000, PAUSES_MAX_MS = 80000, PARTITIONS_MAX = 16 };
enum {
    FIRST_PRIVATE_KEY = 20000,
    FIRST_PRIVATE_ACTION = 128,
    FIRST_PAUSE = 248,
    DISCONNECT = 254,
    RESTART = 255
};

static const struct api_row *apis[FIRST_PAUSE];
static const char *const groups[] = {"new-0", "classic-0", "consumer-0", "share-0", "streams-0"};
static const char *const words[] = {"*",
                                    "topic-0",
                                    "topic-1",
                                    "new-topic-0",
                                    "topic-.*",
                                    "repartition-0",
                                    "changelog-0",
                                    "__consumer_offsets",
                                    "__transaction_state",
                                    "__share_group_state",
                                    "__cluster_metadata",
                                    "new-0",
                                    "classic-0",
                                    "consumer-0",
                                    "share-0",
                                    "streams-0",
                                    "member_id-0",
                                    "subtopology_id-0",
                                    "transaction-0",
                                    "range",
                                    "uniform",
                                    "earliest",
                                    "by_duration:PT1S",
                                    "client_id=t.*",
                                    "User:ANONYMOUS",
                                    "client-id",
                                    "ip",
                                    "request_percentage",
                                    "partitions",
                                    "..",
                                    MIRROR_TOPIC,
                                    MIRROR_SOURCE,
                                    "%s\n"};

/* An API's action follows from its key, so that a new API does not change the meaning of the seeds.
 * The unused actions go to the APIs of members and producers, which depend most on earlier
 * requests. */
static void assign_actions(void)
{
    int count = 0;
    const struct api_row *rows = api_table(&count);
    FOR_EACH(row, rows, count) {
        int action = row->key < FIRST_PRIVATE_KEY
                         ? row->key
                         : row->key - FIRST_PRIVATE_KEY + FIRST_PRIVATE_ACTION;
        ASSERT(action < FIRST_PAUSE && (apis[action] == NULL || apis[action] == row));
        apis[action] = row;
    }
    for (int action = 0, next = 0; action < FIRST_PAUSE; action++) {
        for (; apis[action] == NULL; next = (next + 1) % count) {
            struct wire_struct body = wire_api_of(rows[next].key)->request->body;
            if (ARRAY_ANY(f, body.fields, body.count,
                          str_equal(f->name, "member_id") ||
                              ends_with(f->name, "transactional_id") ||
                              str_equal(f->name, "isolation_level"))) {
                apis[action] = &rows[next];
            }
        }
    }
}

static bool has_records(const struct wire_struct *type)
{
    return type != NULL && ARRAY_ANY(f, type->fields, type->count,
                                     f->kind == WIRE_KIND_RECORDS || has_records(f->type));
}

static void append_size(UNUSED const char *name, struct wire_bytes value, struct bytes *out)
{
    bytes_printf(out, "%d", value.size);
}

static void trace(const struct wire_message *schema, int16_t version, const void *message)
{
    if (getenv("FUZZ_TRACE") != NULL) {
        LOCAL_BYTES(text);
        bytes_printf(&text, "%s v%d error %d ", schema->name, version,
                     wire_count_errors(schema, version, message, NULL, 0));
        if (!has_records(&schema->body)) {
            wire_json_append(schema, version, message, append_size, &text);
        }
        fprintf(stderr, "%.*s\n", (int)text.size, (const char *)text.data);
    }
}

static struct recipe choose_recipe(const struct client *c, const struct step *step)
{
    const struct api_row *row = apis[step->action];
    const struct wire_api *api = wire_api_of(row->key);
    int max = wire_api_advertised_max(api);
    struct recipe recipe = {
        .key = row->key,
        .route = step->route == 3 && c->tenant == NULL ? ROUTE_CONTROLLER + step->client % 2
                                                       : ROUTE_BROKER,
        .version = (int16_t)(max - (step->versions_back < 20 ? step->versions_back : 0) %
                                       (max - api->request->min + 1))};
    while (!route_serves(recipe.route, row)) {
        recipe.route = (recipe.route + 1) % ROUTES;
    }
    if (step->alternative >= 13) {
        struct request_fields fields;
        request_fields_list(recipe.key, recipe.version, &fields);
        recipe.alternative = request_alternative(&fields, step->alternative - 13);
    }
    return recipe;
}

/* Replaces the topics, the transactional ids and users, or the groups with the other tenant's. */
static void name_foreign_objects(const struct tenant *tenant, struct wire_value v, int choice)
{
    static const char *const names[][4] = {{"topic-0"},
                                           {"transaction-0", "user-0"},
                                           {"classic-0", "consumer-0", "offsets-0", "share-0"}};
    if (v.is_array) {
        for (int32_t i = 0; i < wire_value_count(v); i++) {
            name_foreign_objects(tenant, wire_value_item(v, i), choice);
        }
    } else if (v.type != NULL) {
        FOR_EACH(f, v.type->fields, v.type->count) {
            if (wire_field_exists(f, v.version) && !(f->flags & WIRE_POINTER)) {
                name_foreign_objects(tenant, wire_value_field(v, f->name), choice);
            }
        }
    } else if (v.field->kind == WIRE_KIND_UUID && choice % 3 == 0) {
        *(struct uuid *)v.at = tenant->foreign_ids[choice % 2];
    } else if (v.field->kind == WIRE_KIND_STR) {
        struct wire_str *text = v.at;
        if (ARRAY_ANY(name, names[choice % 3], 4, *name != NULL && wire_str_is(*text, *name))) {
            *text = wire_str(tenant->foreign_name);
        }
    }
}

/* Makes a mirror's Produce or OffsetCommit request valid for the mirror topic. The records follow
 * a placeholder and a marker, whose widths come from the input. */
static void aim_at_mirror_topic(struct run *run, int16_t key, void *request,
                                struct message_editor *editor)
{
    const struct broker *broker = run->broker->node->broker;
    const struct image_topic *topic = image_topic_by_name(broker->image, MIRROR_TOPIC);
    const struct replica *replica =
        topic != NULL ? replicas_find(broker->replicas, &topic->id, 0) : NULL;
    if (replica == NULL || replica_log(replica) == NULL) {
        return;
    }
    if (key == WIRE_OFFSET_COMMIT) {
        ((struct offset_commit_request *)request)->topics.items->topic_id = topic->id;
        return;
    }
    struct produce_request_topic *data = ((struct produce_request *)request)->topic_data.items;
    struct wire_records *records = &data->partition_data.items->records;
    int64_t offset = log_assigned_end(replica_log(replica));
    int64_t gap_end = offset + (INT64_C(1) << message_edits_choose(editor, 31));
    int64_t marker_end = gap_end + (INT64_C(1) << message_edits_choose(editor, 31));
    LOCAL_BYTES(out);
    mirror_append_placeholder(&out, offset, gap_end);
    if (message_edits_choose(editor, 4) < 3) {
        mirror_append_marker(&out, gap_end, marker_end, 1000);
        bytes_append(&out, records->data, (size_t)records->size);
        batch_set_base_offset(out.data + out.size - records->size, marker_end);
    } else {
        data->partition_data.items->mirror->source_start_offset = gap_end;
    }
    data->topic_id = topic->id;
    *records =
        (struct wire_records){arena_dup(&run->arena, out.data, out.size), (int32_t)out.size, NULL};
}

/* ResetOffsets needs both the name and the ID of a topic, and stores only over the expected offset.
 * Generated commits have the offset 1. */
static void complete_reset(const struct run *run, struct reset_offsets_request *request,
                           const struct step *step)
{
    request->step = (int8_t)(step->inner_edits % RESET_STEP_COUNT);
    request->topics.items->topic_id = run->broker->topic_ids[0];
    request->topics.items->partitions.items->expected_offset = step->client - 1;
}

static void *make_request(struct run *run, struct client *c, const struct step *step,
                          const struct recipe *recipe)
{
    const struct populated_broker *b = run->broker;
    const struct uuid ids[] = {b->topic_ids[0], b->topic_ids[1],     b->node->topic_id,
                               uuid_zero(),     uuid_from_number(1), {{9}}};
    struct message_editor editor = {wire_in_of(step->operands, sizeof step->operands),
                                    &run->arena,
                                    words,
                                    ARRAY_LENGTH(words),
                                    ids,
                                    ARRAY_LENGTH(ids)};
    const struct wire_message *schema = wire_api_of(recipe->key)->request;
    struct wire_value request =
        wire_value_of(schema, recipe->version, request_generate(b, recipe, &run->arena));
    struct wire_str *group = wire_value_field(request, "group_id").at;
    if (group != NULL && step->group > 0 && step->group <= ARRAY_LENGTH(groups)) {
        *group = wire_str(groups[step->group - 1]);
    }
    client_requests_complete(&c->state, recipe->key, request, &editor, step->inner_edits % 3);
    if (recipe->alternative != NULL && str_equal(recipe->alternative->field, "mirror")) {
        aim_at_mirror_topic(run, recipe->key, request.at, &editor);
    }
    if (recipe->key == WIRE_RESET_OFFSETS) {
        complete_reset(run, request.at, step);
    }
    if (step->inner_edits > 0 &&
        (recipe->key == WIRE_INCREMENTAL_ALTER_CONFIGS || recipe->key == WIRE_ALTER_CONFIGS ||
         recipe->key == WIRE_CREATE_TOPICS)) {
        client_requests_choose_setting(b->node->settings, request, &editor);
    }
    if (c->tenant != NULL && step->route >= 2) {
        name_foreign_objects(c->tenant, request, step->alternative);
    }
    message_edits_apply(&editor, request, step->edits == 3 ? 0 : step->edits);
    trace(schema, recipe->version, request.at);
    c->group = client_requests_group(request);
    return request.at;
}

static bool has_response_or_closed(void *ctx)
{
    const struct raw_conn *conn = ctx;
    return conn->received > conn->consumed || conn->closed;
}

static void note_response(struct client *c, void *response)
{
    const struct wire_message *schema = wire_api_of(c->recipe.key)->response;
    if (response != NULL) {
        trace(schema, c->recipe.version, response);
        client_requests_note(
            &c->state, c->recipe.key,
            (struct past_response){c->group, wire_value_of(schema, c->recipe.version, response)});
    }
}

static void check_isolation(const struct client *c, const struct buf *frame)
{
    const struct tenant *t = c->tenant;
    if (t != NULL && memmem(frame->data, frame->size, t->secret, strlen(t->secret)) != NULL) {
        fprintf(stderr, "%s version %d has revealed another tenant's names or data\n",
                wire_api_of(c->recipe.key)->name, c->recipe.version);
        abort();
    }
}

static void await_response(struct run *run, struct client *c, int64_t wait_ms)
{
    if (!c->is_waiting) {
        return;
    }
    sim_run_until(run->broker->node->sim, has_response_or_closed, c->conn, wait_ms, 0);
    if (c->conn->received > c->conn->consumed) {
        check_isolation(c, c->conn->frames[c->conn->consumed]);
        note_response(c, raw_conn_receive(c->conn, c->recipe.key, c->recipe.version,
                                          c->correlation_id, &run->arena));
        c->is_waiting = false;
    }
}

static void disconnect(struct client *c)
{
    if (c->conn != NULL) {
        RELEASE_AND_NULL(raw_conn_free, c->conn);
    }
    c->is_waiting = false;
}

static void send_request(struct run *run, struct client *c, const struct step *step)
{
    await_response(run, c, RESPONSE_WAIT_MS);
    if (c->is_waiting || (c->conn != NULL && c->conn->closed)) {
        disconnect(c);
    }
    c->recipe = choose_recipe(c, step);
    if (c->tenant != NULL && c->recipe.route != ROUTE_BROKER) {
        return; /* The other routes have principals of their own. */
    }
    const void *request = make_request(run, c, step, &c->recipe);
    /* After a short wait, the next step overlaps with this one. */
    int64_t wait_ms = step->wait < 5 ? RESPONSE_WAIT_MS : step->wait - 5;
    if (c->recipe.route != ROUTE_BROKER) {
        note_response(
            c, populated_broker_call(run->broker, &c->recipe, request, wait_ms, &run->arena));
        return;
    }
    if (c->conn == NULL) {
        c->conn = c->tenant != NULL ? raw_conn_new_as(run->broker->node, 9092, c->tenant->user)
                                    : raw_conn_new(run->broker->node);
    }
    c->correlation_id = raw_conn_send(c->conn, c->recipe.key, c->recipe.version, request);
    c->is_waiting = true;
    await_response(run, c, wait_ms);
}

static void check_broker(const struct populated_broker *b)
{
    fputs(b->fault.text, stderr);
    ASSERT(b->fault.text[0] == '\0' && !b->node->stopped);
}

void handler_steps_run(struct run *run, const struct step *step)
{
    struct client *c = &run->clients[step->client % run->client_count];
    /* Thousands of partitions would only slow the fuzzer down. */
    run->broker->node->broker->controller->config.max_partitions_per_request = PARTITIONS_MAX;
    if (step->action >= FIRST_PAUSE && step->action < DISCONNECT) {
        int64_t pause_ms =
            MIN(step->wait == 7 ? 62000 : 100 << step->wait, PAUSES_MAX_MS - run->paused_ms);
        run->paused_ms += pause_ms;
        one_broker_run(run->broker->node, pause_ms);
    } else if (step->action == DISCONNECT) {
        disconnect(c);
    } else if (step->action != RESTART) {
        send_request(run, c, step);
    } else if (!run->has_restarted) {
        run->has_restarted = true;
        populated_broker_restart(run->broker);
    }
    check_broker(run->broker);
}

static void set_config(struct run *run, int8_t type, const char *resource_name, const char *name,
                       const char *value)
{
    struct incremental_alter_configs_request_config config = {.name = wire_str(name),
                                                              .value = wire_str(value)};
    struct incremental_alter_configs_request_resource resource = {
        type, wire_str(resource_name), {&config, 1}};
    const struct incremental_alter_configs_response *response = populated_broker_call(
        run->broker, &(struct recipe){.key = WIRE_INCREMENTAL_ALTER_CONFIGS},
        &(struct incremental_alter_configs_request){.resources = {&resource, 1}}, RESPONSE_WAIT_MS,
        &run->arena);
    ASSERT(response != NULL && response->responses.items->error_code == KAFKA_NONE);
}

static void create_mirror_topic(struct run *run)
{
    struct create_topics_request_config config = {wire_str(MIRROR_SOURCE_SETTING),
                                                  wire_str(MIRROR_SOURCE)};
    struct create_topics_request_topic topic = {.name = wire_str(MIRROR_TOPIC),
                                                .num_partitions = 1,
                                                .replication_factor = 1,
                                                .configs = {&config, 1}};
    const struct create_topics_response *response = populated_broker_call(
        run->broker, &(struct recipe){.key = WIRE_CREATE_TOPICS, .version = 7},
        &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = RESPONSE_WAIT_MS},
        RESPONSE_WAIT_MS, &run->arena);
    ASSERT(response != NULL && response->topics.items->error_code == KAFKA_NONE);
}

void handler_steps_start(struct run *run, const char *setting)
{
    const char *const settings[] = {
        "group.streams.initial.rebalance.delay.ms=0", "group.streams.num.standby.replicas=1",
        "group.streams.assignment.interval.ms=0", "group.consumer.assignment.interval.ms=0",
        "group.share.assignment.interval.ms=0",
        ("group.streams.topology.description.plugin.class="
         "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"),
        "delegation.token.secret.key=secret",
        "errors.deadletterqueue.auto.create.topics.enable=true",
        /* These let things expire during a pause. */
        "group.share.min.record.lock.duration.ms=1000", "group.share.record.lock.duration.ms=3000",
        "offsets.retention.minutes=1", "offsets.retention.check.interval.ms=5000",
        "transactional.id.expiration.ms=30000",
        "transaction.remove.expired.transaction.cleanup.interval.ms=5000",
        "producer.id.expiration.ms=30000", "producer.id.expiration.check.interval.ms=5000",
        "share.coordinator.state.topic.prune.interval.ms=20000",
        "log.retention.check.interval.ms=20000", setting, NULL};
    assign_actions();
    *run = (struct run){.broker = populated_broker_new_with(BROKER_SIZE, settings),
                        .client_count = ANONYMOUS_CLIENTS};
    create_mirror_topic(run);
    set_config(run, IMAGE_RESOURCE_CLIENT_METRICS, "all", "metrics", "*");
    set_config(run, IMAGE_RESOURCE_CLIENT_METRICS, "all", "interval.ms", "100");
    set_config(run, IMAGE_RESOURCE_GROUP, "share-0", "errors.deadletterqueue.topic.name", "dlq.0");
    set_config(run, IMAGE_RESOURCE_GROUP, "share-0", "errors.deadletterqueue.copy.record.enable",
               "true");
    for (int i = 0; i < ANONYMOUS_CLIENTS; i++) {
        run->clients[i].state.number = i;
    }
}

void handler_steps_finish(struct run *run)
{
    FOR_EACH_MUTABLE(c, run->clients, run->client_count) {
        await_response(run, c, RESPONSE_WAIT_MS);
        disconnect(c);
    }
    check_broker(run->broker);
}

void handler_steps_free(struct run *run)
{
    populated_broker_free(run->broker);
    arena_free(&run->arena);
}
