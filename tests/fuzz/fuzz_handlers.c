/* Fuzzes the handlers of every API in the API table, on a simulated broker that has topics, groups
 * and transactions. Three clients send valid requests with a few edits. Every response must decode,
 * and the broker must neither stop nor log an internal error. It must also restart from whatever it
 * has stored.
 *
 * The input is a series of struct step. Set FUZZ_TRACE=1 to print the requests and responses. */
#include "broker/controller/controller_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/json.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "tests/fuzz/client_requests.h"
#include "tests/fuzz/forked_runs.h"

enum {
    CLIENTS = 3,
    BROKER_SIZE = 2,
    RESPONSE_WAIT_MS = 1000,
    PAUSES_MAX_MS = 80000,
    PARTITIONS_MAX = 16
};
enum {
    FIRST_PRIVATE_KEY = 20000,
    FIRST_PRIVATE_ACTION = 128,
    FIRST_PAUSE = 248,
    DISCONNECT = 254,
    RESTART = 255
};

/* A step in which all but the action is 0 sends an unedited request of the latest version. */
struct step {
    uint8_t action; /* An API (see assign_actions), a pause, DISCONNECT or RESTART. */
    uint8_t client : 2, group : 4, route : 2;
    uint8_t versions_back : 5, wait : 3;
    uint8_t edits : 2, inner_edits : 2, alternative : 4;
    uint8_t operands[STEP_BYTES - STEP_HEADER_BYTES];
};
_Static_assert(sizeof(struct step) == STEP_BYTES, "struct step must have no padding");

struct client {
    struct client_state state;
    struct raw_conn *conn;
    bool is_waiting; /* For the response to the request that the next three describe. */
    struct recipe recipe;
    struct wire_str group;
    int32_t correlation_id;
};

struct run {
    struct populated_broker *broker;
    struct arena arena;
    struct client clients[CLIENTS];
    int64_t paused_ms;
    bool has_restarted;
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

static struct recipe choose_recipe(const struct step *step)
{
    const struct api_row *row = apis[step->action];
    const struct wire_api *api = wire_api_of(row->key);
    int max = wire_api_advertised_max(api);
    struct recipe recipe = {
        .key = row->key,
        .route = step->route == 3 ? ROUTE_CONTROLLER + step->client % 2 : ROUTE_BROKER,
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
    if (step->inner_edits > 0 &&
        (recipe->key == WIRE_INCREMENTAL_ALTER_CONFIGS || recipe->key == WIRE_ALTER_CONFIGS ||
         recipe->key == WIRE_CREATE_TOPICS)) {
        client_requests_choose_setting(b->node->settings, request, &editor);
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

static void await_response(struct run *run, struct client *c, int64_t wait_ms)
{
    if (!c->is_waiting) {
        return;
    }
    sim_run_until(run->broker->node->sim, has_response_or_closed, c->conn, wait_ms, 0);
    if (c->conn->received > c->conn->consumed) {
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
    c->recipe = choose_recipe(step);
    const void *request = make_request(run, c, step, &c->recipe);
    /* After a short wait, the next step overlaps with this one. */
    int64_t wait_ms = step->wait < 5 ? RESPONSE_WAIT_MS : step->wait - 5;
    if (c->recipe.route != ROUTE_BROKER) {
        note_response(
            c, populated_broker_call(run->broker, &c->recipe, request, wait_ms, &run->arena));
        return;
    }
    c->conn = c->conn != NULL ? c->conn : raw_conn_new(run->broker->node);
    c->correlation_id = raw_conn_send(c->conn, c->recipe.key, c->recipe.version, request);
    c->is_waiting = true;
    await_response(run, c, wait_ms);
}

static void run_step(struct run *run, const struct step *step)
{
    struct client *c = &run->clients[step->client % CLIENTS];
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
}

static void check_broker(const struct populated_broker *b)
{
    fputs(b->fault.text, stderr);
    ASSERT(b->fault.text[0] == '\0' && !b->node->stopped);
}

static struct run run;

static void set_config(int8_t type, const char *resource_name, const char *name, const char *value)
{
    struct incremental_alter_configs_request_config config = {.name = wire_str(name),
                                                              .value = wire_str(value)};
    struct incremental_alter_configs_request_resource resource = {
        type, wire_str(resource_name), {&config, 1}};
    const struct incremental_alter_configs_response *response = populated_broker_call(
        run.broker, &(struct recipe){.key = WIRE_INCREMENTAL_ALTER_CONFIGS},
        &(struct incremental_alter_configs_request){.resources = {&resource, 1}}, RESPONSE_WAIT_MS,
        &run.arena);
    ASSERT(response != NULL && response->responses.items->error_code == KAFKA_NONE);
}

void fuzz_set_up(void)
{
    static const char *const settings[] = {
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
        "log.retention.check.interval.ms=20000", NULL};
    assign_actions();
    run = (struct run){.broker = populated_broker_new_with(BROKER_SIZE, settings)};
    set_config(IMAGE_RESOURCE_CLIENT_METRICS, "all", "metrics", "*");
    set_config(IMAGE_RESOURCE_CLIENT_METRICS, "all", "interval.ms", "100");
    set_config(IMAGE_RESOURCE_GROUP, "share-0", "errors.deadletterqueue.topic.name", "dlq.0");
    set_config(IMAGE_RESOURCE_GROUP, "share-0", "errors.deadletterqueue.copy.record.enable",
               "true");
    for (int i = 0; i < CLIENTS; i++) {
        run.clients[i].state.number = i;
    }
}

void fuzz_run(const uint8_t *data, size_t size)
{
    FOR_EACH(step, (const struct step *)data, MIN(size / STEP_BYTES, STEPS_MAX)) {
        run_step(&run, step);
        check_broker(run.broker);
    }
    FOR_EACH_MUTABLE(c, run.clients, CLIENTS) {
        await_response(&run, c, RESPONSE_WAIT_MS);
        disconnect(c);
    }
    check_broker(run.broker);
}

void fuzz_tear_down(void)
{
    populated_broker_free(run.broker);
    arena_free(&run.arena);
}
