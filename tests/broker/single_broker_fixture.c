#include "tests/broker/single_broker_fixture.h"

#include "broker/connections/client_connection.h"
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/find_coordinator.h"
#include "tests/support/broker_settings.h"

static bool is_set(void *ctx)
{
    return *(const bool *)ctx;
}

static void wait_flag(struct one_broker *b, bool *flag)
{
    assert_true(*flag || sim_run_until(b->sim, is_set, flag, 60000, 0));
}

void one_broker_run(struct one_broker *b, int64_t for_ms)
{
    sim_run_for(b->sim, for_ms);
}

static void on_ready(void *ctx, struct broker *broker)
{
    struct one_broker *b = ctx;
    (void)broker;
    b->ready = true;
}

static void on_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    struct one_broker *b = ctx;
    (void)broker;
    if (code != BROKER_EXIT_OK) {
        print_error("the broker stopped: %s\n", why);
    }
    b->stopped = true;
    b->code = code;
}

static void set(struct one_broker *b, const char *assignment)
{
    struct err_text text = {""};
    if (broker_settings_set(b->settings, assignment, &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
}

static void create_topic(struct one_broker *b)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(b);
    struct create_topics_request *r = request_new(WIRE_CREATE_TOPICS, &arena);
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("t");
    r->topics.items[0].num_partitions = 1;
    r->topics.items[0].replication_factor = 1;
    struct create_topics_response *out = raw_conn_call(c, WIRE_CREATE_TOPICS, 7, r, &arena);
    assert_int_equal(out->topics.items[0].error_code, 0);
    b->topic_id = out->topics.items[0].topic_id;
    struct find_coordinator_request *f = request_new(WIRE_FIND_COORDINATOR, &arena);
    f->key = wire_str("g");
    /* FindCoordinator creates __consumer_offsets. */
    raw_conn_call(c, WIRE_FIND_COORDINATOR, 3, f, &arena);
    one_broker_run(b, 2000);
    raw_conn_free(c);
    arena_free(&arena);
}

void one_broker_start(struct one_broker *b)
{
    b->ready = false;
    struct broker_callbacks callbacks = {.ready = on_ready, .stopped = on_stopped, .ctx = b};
    b->broker = broker_start(sim_node_env(b->node), b->settings, &callbacks);
    wait_flag(b, &b->ready);
}

struct one_broker *one_broker_new(uint64_t seed, const char *const *overrides)
{
    struct one_broker *b = mem_zalloc(sizeof *b);
    struct sim_options options = {.seed = seed};
    struct err_text text = {""};
    b->sim = sim_new(&options);
    b->node = sim_node_new(b->sim, "one", "10.0.0.1");
    b->client = sim_node_new(b->sim, "client", "10.0.0.2");
    b->settings = broker_settings_new();
    set(b, "node.id=1");
    set(b, "log.dirs=/data/logs");
    set(b, "log.journal.bytes=131072");
    set(b, "listeners=PLAINTEXT://10.0.0.1:9092");
    set(b, "offsets.topic.num.partitions=1");
    set(b, "group.initial.rebalance.delay.ms=0");
    for (int i = 0; overrides != NULL && overrides[i] != NULL; i++) {
        set(b, overrides[i]);
    }
    if (broker_settings_check(b->settings, &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
    one_broker_start(b);
    create_topic(b);
    return b;
}

void one_broker_free(struct one_broker *b)
{
    if (!b->stopped) {
        sim_node_crash(b->node, SIM_KILL);
    }
    broker_free(b->broker);
    broker_settings_free(b->settings);
    sim_free(b->sim);
    mem_free(b);
}

static void on_connected(void *ctx, env_conn conn)
{
    (void)conn;
    ((struct raw_conn *)ctx)->connected = true;
}

static void on_frame(void *ctx, env_conn conn, struct buf *frame)
{
    struct raw_conn *c = ctx;
    (void)conn;
    assert_true(c->received < 2000);
    c->frames[c->received++] = frame;
}

static void on_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    (void)conn;
    (void)reason;
    (void)why;
    ((struct raw_conn *)ctx)->closed = true;
}

static const struct env_conn_events events = {
    .connected = on_connected, .frame = on_frame, .closed = on_closed};

struct raw_conn *raw_conn_new(struct one_broker *b)
{
    return raw_conn_new_at(b, 9092);
}

struct raw_conn *raw_conn_new_at(struct one_broker *b, uint16_t port)
{
    struct raw_conn *c = mem_zalloc(sizeof *c);
    c->server = b;
    c->next_id = 100;
    c->conn = env_connect(sim_node_env(b->client), b->host != NULL ? b->host : "10.0.0.1", port,
                          100 << 20, &events, c);
    wait_flag(b, &c->connected);
    return c;
}

struct raw_conn *raw_conn_new_as(struct one_broker *b, uint16_t port, const char *user)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new_at(b, port);
    raw_conn_call(c, WIRE_API_VERSIONS, 0, request_new(WIRE_API_VERSIONS, &arena), &arena);
    struct conn *newest = NULL;
    LIST_FOREACH(node, &b->broker->sockets.conns) {
        struct conn *conn = CONTAINER_OF(node, struct conn, node);
        /* The list is in the order of use, but the simulator assigns ports in ascending order. */
        if (strcmp(conn->peer.host, sim_node_host(b->client)) == 0 &&
            (newest == NULL || conn->peer.port > newest->peer.port)) {
            newest = conn;
        }
    }
    ASSERT(newest != NULL);
    conn_set_principal(newest, principal_new_user(user));
    arena_free(&arena);
    return c;
}

void raw_conn_free(struct raw_conn *c)
{
    if (!c->closed) {
        env_close(sim_node_env(c->server->client), c->conn, false);
        one_broker_run(c->server, 50);
    }
    for (int i = c->consumed; i < c->received; i++) {
        buf_unref(c->frames[i]);
    }
    mem_free(c);
}

void *request_new(int16_t key, struct arena *arena)
{
    const struct wire_message *message = wire_api_of(key)->request;
    void *request = arena_alloc(arena, wire_message_size(message));
    wire_defaults(message, request);
    return request;
}

int32_t raw_conn_send(struct raw_conn *c, int16_t key, int16_t version, const void *request)
{
    struct wire_out out = {0};
    struct wire_request_header header = {
        .api_key = key,
        .api_version = version,
        .correlation_id = c->next_id++,
        .client_id = wire_str(c->client_id != NULL ? c->client_id : "test")};
    wire_put_i32(&out, 0);
    wire_put_request_header(&out, &header);
    enum err error = wire_encode(wire_api_of(key)->request, version, request, &out);
    if (error != ERR_NONE) {
        fail_msg("cannot encode the request for API %d version %d", key, version);
    }
    wire_patch_i32(&out, 0, (int32_t)out.bytes.size - 4);
    struct buf *buf = buf_copy(out.bytes.data, out.bytes.size);
    struct env_send_part piece = {.bytes = slice_of(buf, 0, buf->size)};
    env_send(sim_node_env(c->server->client), c->conn, &piece, 1);
    buf_unref(buf);
    wire_out_free(&out);
    return header.correlation_id;
}

static bool has_frame_or_closed(void *ctx)
{
    struct raw_conn *c = ctx;
    return c->received > c->consumed || c->closed;
}

void *raw_conn_receive(struct raw_conn *c, int16_t key, int16_t version, int32_t id,
                       struct arena *arena)
{
    const struct wire_message *message = wire_api_of(key)->response;
    if (!has_frame_or_closed(c)) {
        sim_run_until(c->server->sim, has_frame_or_closed, c, 60000, 0);
    }
    if (c->received == c->consumed) {
        fail_msg("no response to API %d version %d: %s", key, version,
                 c->closed ? "connection closed" : "timed out");
    }
    struct buf *frame = c->frames[c->consumed++];
    const uint8_t *copy = arena_dup(arena, frame->data, frame->size);
    struct wire_in in = wire_in_of(copy, frame->size);
    buf_unref(frame);
    int32_t got_id = 0;
    assert_int_equal(wire_get_response_header(&in, key, version, &got_id), ERR_NONE);
    assert_int_equal(got_id, id);
    void *response = arena_alloc(arena, wire_message_size(message));
    if (wire_decode(message, version, &in, response, arena) != ERR_NONE || wire_in_left(&in) != 0) {
        fail_msg("cannot decode the response to API %d version %d", key, version);
    }
    return response;
}

void *raw_conn_call(struct raw_conn *c, int16_t key, int16_t version, const void *request,
                    struct arena *arena)
{
    return raw_conn_receive(c, key, version, raw_conn_send(c, key, version, request), arena);
}

struct produce_request *new_produce_request(struct arena *arena, int16_t acks, size_t size)
{
    struct produce_request *r = request_new(WIRE_PRODUCE, arena);
    struct batch_builder builder;
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    uint8_t *value = arena_alloc(arena, size + 1);
    batch_builder_add(&builder, 1000, (struct wire_bytes){NULL, -1},
                      (struct wire_bytes){value, (int32_t)size}, NULL, 0);
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    r->acks = acks;
    r->timeout_ms = 5000;
    r->topic_data.count = 1;
    r->topic_data.items = arena_array(arena, 1, sizeof *r->topic_data.items);
    r->topic_data.items[0].name = wire_str("t");
    r->topic_data.items[0].partition_data.count = 1;
    r->topic_data.items[0].partition_data.items =
        arena_array(arena, 1, sizeof *r->topic_data.items[0].partition_data.items);
    r->topic_data.items[0].partition_data.items[0].records.data =
        arena_dup(arena, bytes.data, bytes.size);
    r->topic_data.items[0].partition_data.items[0].records.size = (int32_t)bytes.size;
    bytes_free(&bytes);
    batch_builder_free(&builder);
    return r;
}

struct fetch_request *new_fetch_request(struct arena *arena, int64_t offset, int32_t max_wait_ms,
                                        int32_t min_bytes)
{
    struct fetch_request *r = request_new(WIRE_FETCH, arena);
    r->replica_id = -1;
    r->max_wait_ms = max_wait_ms;
    r->min_bytes = min_bytes;
    r->topics.count = 1;
    r->topics.items = arena_array(arena, 1, sizeof *r->topics.items);
    r->topics.items[0].topic = wire_str("t");
    r->topics.items[0].partitions.count = 1;
    r->topics.items[0].partitions.items =
        arena_array(arena, 1, sizeof *r->topics.items[0].partitions.items);
    struct fetch_request_partition *p = r->topics.items[0].partitions.items;
    wire_struct_defaults(&wire_struct_fetch_request_partition, p);
    p->fetch_offset = offset;
    p->partition_max_bytes = 1 << 20;
    return r;
}

void raw_conn_create_topic(struct raw_conn *c, const char *name, const char *cleanup_policy)
{
    struct arena arena = {0};
    struct create_topics_request *request = request_new(WIRE_CREATE_TOPICS, &arena);
    request->topics.items = arena_array(&arena, 1, sizeof *request->topics.items);
    request->topics.count = 1;
    wire_struct_defaults(&wire_struct_create_topics_request_topic, &request->topics.items[0]);
    request->topics.items[0].name = wire_str(name);
    request->topics.items[0].num_partitions = 1;
    request->topics.items[0].replication_factor = 1;
    request->topics.items[0].configs.items =
        arena_array(&arena, 1, sizeof *request->topics.items[0].configs.items);
    request->topics.items[0].configs.count = cleanup_policy != NULL;
    request->topics.items[0].configs.items[0].name = wire_str("cleanup.policy");
    request->topics.items[0].configs.items[0].value = wire_str(cleanup_policy);
    const struct create_topics_response *out =
        raw_conn_call(c, WIRE_CREATE_TOPICS, 7, request, &arena);
    assert_int_equal(out->topics.items[0].error_code, 0);
    arena_free(&arena);
    one_broker_run(c->server, 100);
}
