#include "tests/broker/fake_voters.h"

#include "common/base/mem.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/begin_quorum_epoch.h"
#include "common/wire/messages/broker_registration.h"
#include "tests/support/broker_settings.h"

enum { PORT = 9093 };

static const char *const settings[] = {
    "node.id=1",
    "cluster.id=test",
    "log.dirs=/data/logs,/data/more",
    "process.roles=broker,controller",
    "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
    "controller.listener.names=CONTROLLER",
    "controller.quorum.voters=1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093",
    "controller.quorum.election.timeout.ms=100000000",
    "controller.quorum.fetch.timeout.ms=100000000",
    NULL};

static void send_response(struct fake_voter_conn *link, const struct wire_request_header *header,
                          const void *response)
{
    struct wire_out out = {0};
    int16_t key = header->api_key;
    wire_put_i32(&out, 0);
    wire_put_response_header(&out, key, header->api_version, header->correlation_id);
    assert_int_equal(wire_encode(wire_api_of(key)->response, header->api_version, response, &out),
                     ERR_NONE);
    wire_patch_i32(&out, 0, (int32_t)out.bytes.size - 4);
    struct buf *buf = buf_copy(out.bytes.data, out.bytes.size);
    struct env_send_part piece = {.bytes = slice_of(buf, 0, buf->size)};
    env_send(sim_node_env(fake_voters_get(link->fixture, link->to)->node), link->conn, &piece, 1);
    buf_unref(buf);
    wire_out_free(&out);
}

static void respond_to_versions(struct fake_voter_conn *link,
                                const struct wire_request_header *header)
{
    const struct fake_voter *voter = fake_voters_get(link->fixture, link->to);
    struct api_versions_response response;
    wire_defaults(&wire_api_versions_response, &response);
    __typeof__(response.api_keys.items[0]) keys[128] = {{0}};
    for (int16_t key = 0; key < 128; key++) {
        const struct wire_api *api = wire_api_of(key);
        if (api != NULL) {
            int16_t max = voter->max_version[key];
            keys[response.api_keys.count].api_key = key;
            keys[response.api_keys.count].min_version = voter->min_version[key];
            keys[response.api_keys.count].max_version =
                max >= 0 ? max : wire_message_max(api->request);
            response.api_keys.count++;
        }
    }
    response.api_keys.items = keys;
    send_response(link, header, &response);
}

static bool is_raft_api(int16_t key)
{
    return key == WIRE_FETCH || key == WIRE_VOTE || key == WIRE_BEGIN_QUORUM_EPOCH ||
           key == WIRE_END_QUORUM_EPOCH;
}

static void on_frame(void *ctx, env_conn conn, struct buf *frame)
{
    struct fake_voter_conn *link = ctx;
    struct fake_voters *t = link->fixture;
    struct wire_request_header header;
    struct wire_in in = wire_in_of(frame->data, frame->size);
    (void)conn;
    assert_int_equal(wire_get_request_header(&in, &header), ERR_NONE);
    if (header.api_key == WIRE_API_VERSIONS) {
        respond_to_versions(link, &header);
        buf_unref(frame);
    } else if (is_raft_api(header.api_key)) {
        buf_unref(frame);
    } else if (header.api_key == WIRE_BROKER_REGISTRATION && !t->manual_registration) {
        struct broker_registration_response response;
        wire_defaults(&wire_broker_registration_response, &response);
        response.broker_epoch = 5;
        send_response(link, &header, &response);
        buf_unref(frame);
    } else {
        assert_true(t->request_count < FAKE_VOTERS_MAX_REQUESTS);
        t->requests[t->request_count++] =
            (struct recorded_request){.link = link, .header = header, .frame = frame, .body = in};
    }
}

static void on_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    struct fake_voter_conn *link = ctx;
    (void)conn;
    (void)reason;
    (void)why;
    link->closed = true;
}

static const struct env_conn_events conn_events = {.frame = on_frame, .closed = on_closed};

static void *on_accepted(void *ctx, env_conn conn, const struct env_peer *peer)
{
    struct fake_voter *voter = ctx;
    struct fake_voters *t = voter->fixture;
    (void)peer;
    assert_true(t->conn_count < FAKE_VOTERS_MAX_CONNS);
    t->conns[t->conn_count] = (struct fake_voter_conn){.fixture = t, .to = voter->id, .conn = conn};
    return &t->conns[t->conn_count++];
}

void fake_voter_listen(struct fake_voter *voter, bool listening)
{
    struct env *env = sim_node_env(voter->node);
    struct err_text text = {""};
    if (listening && !voter->listening) {
        voter->listener = (struct env_listener){.events = &conn_events,
                                                .max_frame_bytes = 1 << 20,
                                                .accepted = on_accepted,
                                                .listener_ctx = voter};
        assert_int_equal(env_listen(env, &voter->listener, "", PORT, &text), ERR_NONE);
    } else if (!listening && voter->listening) {
        env_unlisten(env, &voter->listener);
    }
    voter->listening = listening;
}

struct fake_voter *fake_voters_get(struct fake_voters *t, int32_t id)
{
    assert_true(id == 2 || id == 3);
    return &t->voters[id - 2];
}

static void on_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    struct fake_voters *t = ctx;
    (void)broker;
    t->stopped = true;
    t->code = code;
    snprintf(t->why, sizeof t->why, "%s", why);
}

struct fake_voters *fake_voters_new(uint64_t seed)
{
    struct fake_voters *t = mem_zalloc(sizeof *t);
    struct sim_options options = {.seed = seed};
    struct err_text text = {""};
    static const char *const hosts[] = {"10.0.0.2", "10.0.0.3"};
    static const char *const names[] = {"two", "three"};
    t->sim = sim_new(&options);
    t->node = sim_node_new(t->sim, "one", "10.0.0.1");
    for (int i = 0; i < 2; i++) {
        t->voters[i].fixture = t;
        t->voters[i].id = i + 2;
        t->voters[i].node = sim_node_new(t->sim, names[i], hosts[i]);
        memset(t->voters[i].max_version, 0xff, sizeof t->voters[i].max_version);
        fake_voter_listen(&t->voters[i], true);
    }
    t->settings = broker_settings_new();
    for (int i = 0; settings[i] != NULL; i++) {
        assert_int_equal(broker_settings_set(t->settings, settings[i], &text), ERR_NONE);
    }
    if (broker_settings_check(t->settings, &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
    struct broker_callbacks callbacks = {.stopped = on_stopped, .ctx = t};
    t->broker = broker_start(sim_node_env(t->node), t->settings, &callbacks);
    fake_voters_run(t, 500);
    assert_non_null(t->broker->quorum);
    return t;
}

void fake_voters_free(struct fake_voters *t)
{
    if (!t->stopped) {
        sim_node_crash(t->node, SIM_KILL);
    }
    broker_free(t->broker);
    fake_voters_run(t, 100);
    for (int i = 0; i < t->conn_count; i++) {
        assert_true(t->conns[i].closed); /* The broker must not leak a connection. */
    }
    for (int i = 0; i < t->request_count; i++) {
        buf_unref(t->requests[i].frame);
    }
    fake_voter_listen(&t->voters[0], false);
    fake_voter_listen(&t->voters[1], false);
    arena_free(&t->arena);
    broker_settings_free(t->settings);
    sim_free(t->sim);
    mem_free(t);
}

void fake_voters_run(struct fake_voters *t, int64_t for_ms)
{
    sim_run_for(t->sim, for_ms);
}

static void ignore_completion(struct api_call *call)
{
    (void)call;
}

void fake_voters_set_leader(struct fake_voters *t, int32_t leader_id, int32_t epoch)
{
    struct begin_quorum_epoch_request *begin = fake_voters_request(t, WIRE_BEGIN_QUORUM_EPOCH);
    struct begin_quorum_epoch_request_partition partition = {.leader_id = leader_id,
                                                             .leader_epoch = epoch};
    struct begin_quorum_epoch_request_topic topic = {.topic_name = wire_str(QUORUM_TOPIC),
                                                     .partitions = {&partition, 1}};
    begin->cluster_id = wire_str(broker_cluster_id(t->broker));
    begin->voter_id = 1;
    begin->topics.items = &topic;
    begin->topics.count = 1;
    struct api_call *call = arena_alloc(&t->arena, sizeof *call);
    *call = (struct api_call){.api_key = WIRE_BEGIN_QUORUM_EPOCH,
                              .version = 1,
                              .request = begin,
                              .response = fake_voters_response(t, WIRE_BEGIN_QUORUM_EPOCH),
                              .arena = &t->arena,
                              .done = ignore_completion};
    quorum_submit(t->broker->quorum, call);
    fake_voters_run(t, 20);
    assert_int_equal(quorum_leader(t->broker->quorum), leader_id);
    assert_int_equal(quorum_epoch(t->broker->quorum), epoch);
}

int fake_voters_count(const struct fake_voters *t, int16_t key, int32_t voter_id)
{
    int count = 0;
    for (int i = 0; i < t->request_count; i++) {
        const struct recorded_request *request = &t->requests[i];
        count += request->header.api_key == key && (voter_id == 0 || request->link->to == voter_id);
    }
    return count;
}

struct recorded_request *fake_voters_last(struct fake_voters *t, int16_t key)
{
    for (int i = t->request_count - 1; i >= 0; i--) {
        if (t->requests[i].header.api_key == key) {
            return &t->requests[i];
        }
    }
    fail_msg("the broker sent no %s request", wire_api_of(key)->name);
    return NULL;
}

void *fake_voters_decode(struct fake_voters *t, struct recorded_request *request)
{
    const struct wire_message *message = wire_api_of(request->header.api_key)->request;
    void *body = arena_alloc(&t->arena, wire_message_size(message));
    assert_int_equal(
        wire_decode(message, request->header.api_version, &request->body, body, &t->arena),
        ERR_NONE);
    return body;
}

void fake_voters_respond(struct recorded_request *request, const void *response)
{
    send_response(request->link, &request->header, response);
}

void *fake_voters_response(struct fake_voters *t, int16_t key)
{
    const struct wire_message *message = wire_api_of(key)->response;
    void *response = arena_alloc(&t->arena, wire_message_size(message));
    wire_defaults(message, response);
    return response;
}

void *fake_voters_request(struct fake_voters *t, int16_t key)
{
    const struct wire_message *message = wire_api_of(key)->request;
    void *request = arena_alloc(&t->arena, wire_message_size(message));
    wire_defaults(message, request);
    return request;
}
