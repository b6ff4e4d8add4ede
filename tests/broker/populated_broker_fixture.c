/* Creates the objects that generated requests refer to, mostly with generated requests. */
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/consumer_group_heartbeat.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/envelope.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/offset_commit.h"
#include "tests/broker/generated_requests.h"

enum { SETUP_WAIT_MS = 30000 };

static void note_fault(void *ctx, const struct logger_record *record)
{
    struct populated_broker *b = ctx;
    if (b->fault.text[0] == '\0' && (strstr(record->message, "cannot encode") != NULL ||
                                     strstr(record->message, "internal error") != NULL)) {
        err_set(&b->fault, "%s", record->message);
    }
}

static bool has_response_or_closed(void *ctx)
{
    const struct raw_conn *c = ctx;
    return c->received > c->consumed || c->closed;
}

static void *call(struct populated_broker *b, enum route route, int16_t key, int16_t version,
                  const void *request, int64_t wait_ms, struct arena *arena)
{
    struct raw_conn *c = b->conns[route];
    if (c != NULL && (c->closed || c->received > 1000)) {
        raw_conn_free(c);
        c = NULL;
    }
    c = c != NULL ? c : raw_conn_new_at(b->node, route == ROUTE_BROKER ? 9092 : 9093);
    b->conns[route] = c;
    int32_t id = raw_conn_send(c, key, version, request);
    sim_run_until(b->node->sim, has_response_or_closed, c, wait_ms, 0);
    if (c->received > c->consumed) {
        return raw_conn_receive(c, key, version, id, arena);
    }
    raw_conn_free(c);
    b->conns[route] = NULL;
    return NULL;
}

static void *call_in_envelope(struct populated_broker *b, const struct recipe *recipe,
                              const void *request, int64_t wait_ms, struct arena *arena)
{
    static const uint8_t address[] = {10, 0, 0, 2};
    const struct wire_api *api = wire_api_of(recipe->key);
    struct wire_request_header header = {recipe->key, recipe->version, 1, wire_str("test")};
    struct wire_out out = {0};
    wire_put_request_header(&out, &header);
    assert_int_equal(wire_encode(api->request, recipe->version, request, &out), ERR_NONE);
    struct principal *principal = principal_new_user("forwarded");
    struct envelope_request envelope = {.request_data = {out.bytes.data, (int32_t)out.bytes.size},
                                        .request_principal = principal_serialize(principal, arena),
                                        .client_host_address = {address, sizeof address}};
    principal_unref(principal);
    const struct envelope_response *outer =
        call(b, ROUTE_ENVELOPE, WIRE_ENVELOPE, 0, &envelope, wait_ms, arena);
    wire_out_free(&out);
    if (outer == NULL || outer->error_code != KAFKA_NONE) {
        return NULL;
    }
    struct wire_in in = wire_in_of(outer->response_data.data, (size_t)outer->response_data.size);
    void *response = arena_alloc(arena, wire_message_size(api->response));
    wire_get_response_header(&in, recipe->key, recipe->version, &header.correlation_id);
    if (wire_decode(api->response, recipe->version, &in, response, arena) != ERR_NONE ||
        wire_in_left(&in) != 0) {
        fail_msg("cannot decode the embedded %s response version %d", api->name, recipe->version);
    }
    return response;
}

void *populated_broker_call(struct populated_broker *b, const struct recipe *recipe,
                            const void *request, int64_t wait_ms, struct arena *arena)
{
    return recipe->route == ROUTE_ENVELOPE
               ? call_in_envelope(b, recipe, request, wait_ms, arena)
               : call(b, recipe->route, recipe->key, recipe->version, request, wait_ms, arena);
}

/* Generates a request in which the array at `path`, unless that is NULL, names all objects. A
 * nested array, or that of a commit, names the parts of object 0. */
static void *generate(struct populated_broker *b, int16_t key, int16_t version, const char *path)
{
    struct recipe recipe = {.key = key, .version = version};
    if (path != NULL) {
        recipe.variation = VARY_EXISTING;
        recipe.field = request_field(key, version, path);
        bool is_of_first = strchr(path, '.') != NULL || key == WIRE_OFFSET_COMMIT;
        recipe.count = is_of_first ? b->first_size : b->size;
    }
    return request_generate(b, &recipe, &b->arena);
}

static void *submit(struct populated_broker *b, int16_t key, int16_t version, const void *request)
{
    void *response = call(b, ROUTE_BROKER, key, version, request, SETUP_WAIT_MS, &b->arena);
    assert_non_null(response);
    return response;
}

static void *submit_generated(struct populated_broker *b, int16_t key, int16_t version,
                              const char *path)
{
    return submit(b, key, version, generate(b, key, version, path));
}

static struct wire_str name_of(struct populated_broker *b, const char *kind, int32_t object)
{
    return wire_str(arena_printf(&b->arena, "%s-%d", kind, object));
}

static void add_topics(struct populated_broker *b)
{
    const struct create_topics_response *first =
        submit_generated(b, WIRE_CREATE_TOPICS, 7, "topics.assignments");
    const struct create_topics_response *all = submit_generated(b, WIRE_CREATE_TOPICS, 7, "topics");
    for (int32_t i = 0; i < b->size; i++) {
        const struct create_topics_response_topic *topic = &(i == 0 ? first : all)->topics.items[i];
        assert_int_equal(topic->error_code, KAFKA_NONE);
        b->topic_ids[i] = topic->topic_id;
    }
    struct find_coordinator_request find = {.key = wire_str("transaction-0"), .key_type = 1};
    submit(b, WIRE_FIND_COORDINATOR, 3, &find); /* Creates __transaction_state. */
    one_broker_run(b->node, 1000 + 100 * (int64_t)b->size);
    submit_generated(b, WIRE_PRODUCE, 9, "topic_data");
    submit_generated(b, WIRE_PRODUCE, 9, "topic_data.partition_data");
}

static void add_offsets(struct populated_broker *b)
{
    submit_generated(b, WIRE_OFFSET_COMMIT, 8, "topics");
    submit_generated(b, WIRE_OFFSET_COMMIT, 8, "topics.partitions");
    struct offset_commit_request *commit = generate(b, WIRE_OFFSET_COMMIT, 8, NULL);
    for (int32_t i = 1; i < b->size; i++) {
        commit->group_id = name_of(b, "offsets", i);
        const struct offset_commit_response *response = submit(b, WIRE_OFFSET_COMMIT, 8, commit);
        assert_int_equal(response->topics.items[0].partitions.items[0].error_code, KAFKA_NONE);
    }
}

/* The groups are left waiting for their leaders' assignments. */
static void add_classic_groups(struct populated_broker *b)
{
    int32_t members = b->first_size;
    int32_t count = members + b->size - 1;
    struct raw_conn **conns = arena_array(&b->arena, (size_t)count, sizeof(struct raw_conn *));
    struct join_group_request *join = generate(b, WIRE_JOIN_GROUP, 3, NULL);
    join->member_id = wire_str("");
    join->rebalance_timeout_ms = join->session_timeout_ms;
    for (int32_t i = 0; i < count; i++) {
        conns[i] = raw_conn_new(b->node);
    }
    int32_t id = 0;
    for (int32_t i = 0; i < count; i++) {
        join->group_id = name_of(b, "classic", i < members ? 0 : i - members + 1);
        id = raw_conn_send(conns[i], WIRE_JOIN_GROUP, 3, join);
    }
    for (int32_t i = 0, followers = 0; i < count; i++) {
        const struct join_group_response *joined =
            raw_conn_receive(conns[i], WIRE_JOIN_GROUP, 3, id, &b->arena);
        assert_int_equal(joined->error_code, KAFKA_NONE);
        if (i < members) {
            assert_true(joined->members.count > 0 || followers + 1 < members);
            b->member_ids[joined->members.count > 0 ? 0 : ++followers] = joined->member_id;
        }
        raw_conn_free(conns[i]);
    }
}

static void add_consumer_groups(struct populated_broker *b)
{
    struct consumer_group_heartbeat_request *join =
        generate(b, WIRE_CONSUMER_GROUP_HEARTBEAT, 1, NULL);
    join->topic_partitions.count = 0;
    join->rebalance_timeout_ms = 900000;
    /* Member 0 of group 0 joins last, so that it has the group's epoch. */
    int32_t members = b->first_size;
    for (int32_t i = members + b->size - 2; i >= 0; i--) {
        join->group_id = name_of(b, "consumer", i < members ? 0 : i - members + 1);
        join->member_id = name_of(b, "member_id", i < members ? i : 0);
        join->subscribed_topic_names.items[0] = name_of(b, "topic", i < members ? 0 : 1);
        const struct consumer_group_heartbeat_response *joined =
            submit(b, WIRE_CONSUMER_GROUP_HEARTBEAT, 1, join);
        assert_int_equal(joined->error_code, KAFKA_NONE);
        b->member_epoch = joined->member_epoch;
    }
}

static void add_transactions(struct populated_broker *b)
{
    b->producer_ids[0] = -1;
    struct init_producer_id_request *init = generate(b, WIRE_INIT_PRODUCER_ID, 4, NULL);
    for (int32_t i = 0; i < b->size; i++) {
        init->transactional_id = name_of(b, "transaction", i);
        const struct init_producer_id_response *response =
            submit(b, WIRE_INIT_PRODUCER_ID, 4, init);
        assert_int_equal(response->error_code, KAFKA_NONE);
        b->producer_ids[i] = response->producer_id;
    }
    submit_generated(b, WIRE_ADD_PARTITIONS_TO_TXN, 3, "v3_and_below_topics.partitions");
    submit_generated(b, WIRE_ADD_OFFSETS_TO_TXN, 3, NULL);
}

/* A reset creates an empty share group, with state for one partition. */
static void add_share_group(struct populated_broker *b)
{
    const struct alter_share_group_offsets_response *reset =
        submit_generated(b, WIRE_ALTER_SHARE_GROUP_OFFSETS, 0, NULL);
    assert_int_equal(reset->error_code, KAFKA_NONE);
}

/* The messages are formatted, so that the sanitizers check their arguments. */
static void watch_log(struct populated_broker *b)
{
    *sim_node_env(b->node->node)->logger =
        (struct logger){.level = LOGGER_INFO, .sink = note_fault, .ctx = b};
}

void populated_broker_restart(struct populated_broker *b)
{
    sim_node_crash(b->node->node, SIM_KILL);
    broker_free(b->node->broker);
    sim_node_restart(b->node->node);
    watch_log(b);
    one_broker_start(b->node);
    one_broker_run(b->node, 500); /* The coordinators load their logs. */
}

static struct populated_broker *populate(int32_t size, int32_t first_size,
                                         const char *const *overrides)
{
    const char *settings[32] = {
        "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
        "controller.listener.names=CONTROLLER",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
        "transaction.state.log.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1",
        "group.initial.rebalance.delay.ms=200",
        "group.consumer.max.session.timeout.ms=900000",
        "group.consumer.session.timeout.ms=900000",
        NULL};
    for (int at = FIND_INDEX(i, ARRAY_LENGTH(settings), settings[i] == NULL); *overrides != NULL;
         at++) {
        ASSERT(at + 1 < (int)ARRAY_LENGTH(settings));
        settings[at] = *overrides++;
    }
    struct populated_broker *b = mem_zalloc(sizeof *b);
    b->node = one_broker_new(1, settings);
    b->size = size;
    b->first_size = first_size;
    b->topic_ids = arena_array(&b->arena, (size_t)size, sizeof *b->topic_ids);
    b->member_ids = arena_array(&b->arena, (size_t)size, sizeof *b->member_ids);
    b->producer_ids = arena_array(&b->arena, (size_t)size, sizeof *b->producer_ids);
    watch_log(b);
    add_topics(b);
    submit_generated(b, WIRE_CREATE_ACLS, 3, "creations");
    submit_generated(b, WIRE_ALTER_CLIENT_QUOTAS, 1, "entries");
    submit_generated(b, WIRE_ALTER_USER_SCRAM_CREDENTIALS, 0, "upsertions");
    add_offsets(b);
    add_classic_groups(b);
    add_consumer_groups(b);
    add_share_group(b);
    add_transactions(b);
    b->is_populated = true;
    return b;
}

struct populated_broker *populated_broker_new(int32_t size)
{
    return populate(size, size, (const char *[]){NULL});
}

struct populated_broker *populated_broker_new_with(int32_t size, const char *const *overrides)
{
    return populate(size, size, overrides);
}

struct populated_broker *populated_broker_new_with_small_objects(int32_t size)
{
    return populate(size, 2, (const char *[]){NULL});
}

void populated_broker_deny_all(struct populated_broker *b, enum route route)
{
    static const int8_t types[] = {ACL_TOPIC, ACL_GROUP, ACL_TRANSACTIONAL_ID, ACL_CLUSTER};
    struct create_acls_request *request = generate(b, WIRE_CREATE_ACLS, 3, NULL);
    struct create_acls_request_creation *acl = request->creations.items;
    acl->resource_type = ACL_CLUSTER;
    acl->resource_name = ACL_CLUSTER_NAME;
    submit(b, WIRE_CREATE_ACLS, 3, request); /* Allows whatever is not denied below. */
    for (size_t i = 0; i < sizeof types; i++) {
        acl->resource_type = types[i];
        acl->resource_name = types[i] == ACL_CLUSTER ? ACL_CLUSTER_NAME : wire_str("*");
        acl->permission_type = ACL_DENY;
        if (types[i] == ACL_CLUSTER && route == ROUTE_ENVELOPE) {
            acl->principal = wire_str("User:forwarded"); /* The Envelope itself stays allowed. */
        }
        const struct create_acls_response *response = submit(b, WIRE_CREATE_ACLS, 3, request);
        assert_int_equal(response->results.items[0].error_code, KAFKA_NONE);
    }
}

void populated_broker_free(struct populated_broker *b)
{
    for (int i = 0; i < ROUTES; i++) {
        if (b->conns[i] != NULL) {
            raw_conn_free(b->conns[i]);
        }
    }
    one_broker_free(b->node);
    arena_free(&b->arena);
    mem_free(b);
}
