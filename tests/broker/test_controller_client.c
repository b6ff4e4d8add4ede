/* Tests requests from a broker to the active controller: lost and late responses, controller
 * changes, timeouts, and cancellation in every phase. */
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/allocate_producer_ids.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/describe_quorum.h"
#include "common/wire/messages/envelope.h"
#include "common/wire/messages/list_partition_reassignments.h"
#include "tests/broker/fake_voters.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"

enum { SHORT_MS = 200, CLIENT_CORRELATION = 4711 };

struct operation {
    struct api_call call;
    struct arena arena; /* Holds the strings and arrays of the decoded response. */
    /* True during submit(), to check that the callback never runs synchronously. */
    bool submitting;
    int done;
    int64_t done_at_ms;
    struct fake_voters *fixture;
    struct request client;
};

static void on_done(struct api_call *call)
{
    struct operation *op = call->ctx;
    assert_false(op->submitting);
    op->done++;
    op->done_at_ms = env_now_ms(sim_node_env(op->fixture->node));
}

static struct operation *operation_new(struct fake_voters *t, int16_t key, void *request)
{
    struct operation *op = mem_zalloc(sizeof *op);
    const struct wire_message *message = wire_api_of(key)->response;
    op->fixture = t;
    op->call = (struct api_call){.api_key = key,
                                 .version = wire_message_max(wire_api_of(key)->request),
                                 .request = request,
                                 .response = arena_alloc(&op->arena, wire_message_size(message)),
                                 .arena = &op->arena,
                                 .done = on_done,
                                 .ctx = op};
    return op;
}

static void submit(struct operation *op)
{
    op->submitting = true;
    controller_client_submit(&op->fixture->broker->controller_client, &op->call);
    op->submitting = false;
}

static void operation_free(struct operation *op)
{
    controller_client_cancel(&op->fixture->broker->controller_client, &op->call);
    buf_unref(op->client.frame);
    principal_unref(op->client.context.principal);
    arena_free(&op->arena);
    mem_free(op);
}

static struct create_topics_request *new_create_request(struct fake_voters *t, int32_t timeout_ms)
{
    struct create_topics_request *request = fake_voters_request(t, WIRE_CREATE_TOPICS);
    request->topics.items = arena_array(&t->arena, 1, sizeof *request->topics.items);
    request->topics.count = 1;
    request->topics.items[0].name = wire_str("orders");
    request->topics.items[0].num_partitions = 1;
    request->topics.items[0].replication_factor = 1;
    request->timeout_ms = timeout_ms;
    return request;
}

static struct operation *new_producer_ids_operation(struct fake_voters *t)
{
    struct allocate_producer_ids_request *request =
        fake_voters_request(t, WIRE_ALLOCATE_PRODUCER_IDS);
    request->broker_id = 1;
    request->broker_epoch = 5;
    return operation_new(t, WIRE_ALLOCATE_PRODUCER_IDS, request);
}

/* Builds a controller request that forwards a client's request, including the bytes that the client
 * sent. */
static struct operation *new_forwarded_operation(struct fake_voters *t, int16_t key, void *request)
{
    struct operation *op = operation_new(t, key, request);
    struct wire_out out = {0};
    op->client.header = (struct wire_request_header){.api_key = key,
                                                     .api_version = op->call.version,
                                                     .correlation_id = CLIENT_CORRELATION,
                                                     .client_id = wire_str("somebody")};
    wire_put_request_header(&out, &op->client.header);
    assert_int_equal(wire_encode(wire_api_of(key)->request, op->call.version, request, &out),
                     ERR_NONE);
    op->client.frame = buf_copy(out.bytes.data, out.bytes.size);
    wire_out_free(&out);
    snprintf(op->client.context.peer.host, sizeof op->client.context.peer.host, "10.0.0.77");
    op->client.context.principal = principal_new_user("alice");
    op->call.client = &op->client;
    return op;
}

static void respond_to_ids(struct fake_voters *t, struct recorded_request *received, int64_t start,
                           int16_t error)
{
    struct allocate_producer_ids_response *response =
        fake_voters_response(t, WIRE_ALLOCATE_PRODUCER_IDS);
    response->producer_id_start = start;
    response->producer_id_len = 1000;
    response->error_code = error;
    fake_voters_respond(received, response);
}

static int64_t first_producer_id(const struct operation *op)
{
    const struct allocate_producer_ids_response *response = op->call.response;
    assert_int_equal(response->error_code, KAFKA_NONE);
    return response->producer_id_start;
}

/* Encodes a CreateTopics response as the payload of an Envelope response. */
static struct wire_bytes encode_create_response(struct fake_voters *t, int32_t correlation_id,
                                                int16_t error)
{
    int16_t version = wire_message_max(&wire_create_topics_request);
    struct create_topics_response *response = fake_voters_response(t, WIRE_CREATE_TOPICS);
    response->topics.items = arena_array(&t->arena, 1, sizeof *response->topics.items);
    wire_struct_defaults(&wire_struct_create_topics_response_topic, &response->topics.items[0]);
    response->topics.items[0].name = wire_str("orders");
    response->topics.items[0].error_code = error;
    response->topics.count = 1;
    struct wire_out out = {0};
    wire_put_response_header(&out, WIRE_CREATE_TOPICS, version, correlation_id);
    assert_int_equal(wire_encode(&wire_create_topics_response, version, response, &out), ERR_NONE);
    uint8_t *bytes = arena_alloc(&t->arena, out.bytes.size);
    memcpy(bytes, out.bytes.data, out.bytes.size);
    struct wire_bytes data = {bytes, (int32_t)out.bytes.size};
    wire_out_free(&out);
    return data;
}

static void respond_to_envelope(struct fake_voters *t, struct recorded_request *received,
                                struct wire_bytes data, int16_t error)
{
    struct envelope_response *response = fake_voters_response(t, WIRE_ENVELOPE);
    response->response_data = data;
    response->error_code = error;
    fake_voters_respond(received, response);
}

static int16_t error_of_topic(const struct operation *op)
{
    const struct create_topics_response *response = op->call.response;
    assert_int_equal(response->topics.count, 1);
    assert_true(wire_str_is(response->topics.items[0].name, "orders"));
    return response->topics.items[0].error_code;
}

static void test_broker_request(void **state)
{
    (void)state;
    struct fake_voters *t = fake_voters_new(1);
    struct operation *op = new_producer_ids_operation(t);
    struct operation *topic = operation_new(t, WIRE_CREATE_TOPICS, new_create_request(t, 5000));
    fake_voters_set_leader(t, 3, 4);
    submit(op);
    submit(topic);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(op->done, 0);
    assert_int_equal(fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 3), 1);
    assert_int_equal(fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 2), 0);
    struct recorded_request *received = fake_voters_last(t, WIRE_ALLOCATE_PRODUCER_IDS);
    const struct allocate_producer_ids_request *body = fake_voters_decode(t, received);
    assert_int_equal(body->broker_epoch, 5);
    /* A topic creation can wait behind clients, so it must not delay the node's other requests. */
    assert_ptr_not_equal(fake_voters_last(t, WIRE_CREATE_TOPICS)->link, received->link);
    received = fake_voters_last(t, WIRE_CREATE_TOPICS);
    assert_int_equal(received->header.api_version, wire_message_max(&wire_create_topics_request));
    respond_to_ids(t, fake_voters_last(t, WIRE_ALLOCATE_PRODUCER_IDS), 7000, KAFKA_NONE);
    struct create_topics_response *response = fake_voters_response(t, WIRE_CREATE_TOPICS);
    response->topics.items = arena_array(&t->arena, 1, sizeof *response->topics.items);
    wire_struct_defaults(&wire_struct_create_topics_response_topic, &response->topics.items[0]);
    response->topics.items[0].name = wire_str("orders");
    response->topics.count = 1;
    fake_voters_respond(received, response);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(op->done, 1);
    assert_int_equal(first_producer_id(op), 7000);
    assert_int_equal(topic->done, 1);
    /* The topic name must remain valid after the response frame is freed. */
    assert_int_equal(error_of_topic(topic), KAFKA_NONE);
    operation_free(topic);
    operation_free(op);
    fake_voters_free(t);
}

static void test_forwarded_request(void **state)
{
    (void)state;
    static const uint8_t principal[] = {0,   0,   5,   'U', 's', 'e', 'r', 6,
                                        'a', 'l', 'i', 'c', 'e', 0,   0};
    static const uint8_t address[] = {10, 0, 0, 77};
    struct fake_voters *t = fake_voters_new(2);
    struct operation *op =
        new_forwarded_operation(t, WIRE_CREATE_TOPICS, new_create_request(t, 5000));
    fake_voters_set_leader(t, 2, 4);
    submit(op);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_CREATE_TOPICS, 0), 0);
    struct recorded_request *received = fake_voters_last(t, WIRE_ENVELOPE);
    const struct envelope_request *envelope = fake_voters_decode(t, received);
    struct operation *own = new_producer_ids_operation(t);
    submit(own);
    fake_voters_run(t, SHORT_MS);
    assert_ptr_not_equal(fake_voters_last(t, WIRE_ALLOCATE_PRODUCER_IDS)->link, received->link);
    operation_free(own);
    assert_int_equal(envelope->request_data.size, op->client.frame->size);
    assert_memory_equal(envelope->request_data.data, op->client.frame->data,
                        op->client.frame->size);
    assert_int_equal(envelope->request_principal.size, sizeof principal);
    assert_memory_equal(envelope->request_principal.data, principal, sizeof principal);
    assert_int_equal(envelope->client_host_address.size, sizeof address);
    assert_memory_equal(envelope->client_host_address.data, address, sizeof address);
    assert_true(envelope->commit_mark.size > 0);
    respond_to_envelope(
        t, received, encode_create_response(t, CLIENT_CORRELATION, KAFKA_TOPIC_ALREADY_EXISTS), 0);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(op->done, 1);
    assert_int_equal(op->call.error_code, 0);
    assert_int_equal(error_of_topic(op), KAFKA_TOPIC_ALREADY_EXISTS);
    operation_free(op);
    fake_voters_free(t);
}

/* A malformed Envelope response or an authorization failure between the nodes reaches the client as
 * UNKNOWN_SERVER_ERROR. UNSUPPORTED_VERSION is passed through. */
static void test_envelope_errors(void **state)
{
    (void)state;
    struct fake_voters *t = fake_voters_new(3);
    fake_voters_set_leader(t, 2, 4);
    for (int i = 0; i < 5; i++) {
        struct operation *op =
            new_forwarded_operation(t, WIRE_CREATE_TOPICS, new_create_request(t, 5000));
        struct wire_bytes data =
            encode_create_response(t, CLIENT_CORRELATION + (i == 0), KAFKA_NONE);
        int16_t error = i == 1   ? KAFKA_CLUSTER_AUTHORIZATION_FAILED
                        : i == 2 ? KAFKA_UNSUPPORTED_VERSION
                                 : KAFKA_NONE;
        data.size -= i == 3;
        data = i == 4 ? (struct wire_bytes){NULL, -1} : data;
        submit(op);
        fake_voters_run(t, SHORT_MS);
        assert_int_equal(fake_voters_count(t, WIRE_ENVELOPE, 2), i + 1);
        respond_to_envelope(t, fake_voters_last(t, WIRE_ENVELOPE), data, error);
        fake_voters_run(t, SHORT_MS);
        assert_int_equal(op->done, 1);
        assert_int_equal(error_of_topic(op),
                         i == 2 ? KAFKA_UNSUPPORTED_VERSION : KAFKA_UNKNOWN_SERVER_ERROR);
        operation_free(op);
    }
    fake_voters_free(t);
}

static void test_version_negotiation(void **state)
{
    (void)state;
    struct fake_voters *t = fake_voters_new(4);
    struct fake_voter *two = fake_voters_get(t, 2);
    int16_t highest = wire_message_max(&wire_create_topics_request);
    two->max_version[WIRE_CREATE_TOPICS] = (int16_t)(highest - 1);
    two->min_version[WIRE_ALLOCATE_PRODUCER_IDS] = 9;
    two->max_version[WIRE_ALLOCATE_PRODUCER_IDS] = 9;
    fake_voters_set_leader(t, 2, 4);
    struct operation *older = operation_new(t, WIRE_CREATE_TOPICS, new_create_request(t, 5000));
    struct operation *none = new_producer_ids_operation(t);
    submit(older);
    submit(none);
    fake_voters_run(t, SHORT_MS);
    struct recorded_request *received = fake_voters_last(t, WIRE_CREATE_TOPICS);
    assert_int_equal(received->header.api_version, highest - 1);
    struct create_topics_response *response = fake_voters_response(t, WIRE_CREATE_TOPICS);
    response->topics.items = arena_array(&t->arena, 1, sizeof *response->topics.items);
    wire_struct_defaults(&wire_struct_create_topics_response_topic, &response->topics.items[0]);
    response->topics.items[0].name = wire_str("orders");
    response->topics.count = 1;
    fake_voters_respond(received, response);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(older->done, 1);
    assert_int_equal(error_of_topic(older), KAFKA_NONE);
    assert_int_equal(none->done, 1);
    assert_int_equal(none->call.error_code, KAFKA_UNSUPPORTED_VERSION);
    operation_free(older);
    operation_free(none);
    fake_voters_free(t);
}

static void test_not_controller(void **state)
{
    (void)state;
    struct fake_voters *t = fake_voters_new(5);
    struct operation *op = new_producer_ids_operation(t);
    struct operation *client =
        new_forwarded_operation(t, WIRE_CREATE_TOPICS, new_create_request(t, 5000));
    fake_voters_set_leader(t, 2, 4);
    submit(op);
    submit(client);
    fake_voters_run(t, SHORT_MS);
    respond_to_ids(t, fake_voters_last(t, WIRE_ALLOCATE_PRODUCER_IDS), 0, KAFKA_NOT_CONTROLLER);
    respond_to_envelope(t, fake_voters_last(t, WIRE_ENVELOPE), (struct wire_bytes){NULL, -1},
                        KAFKA_NOT_CONTROLLER);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(op->done + client->done, 0);
    /* After NOT_CONTROLLER, the broker must have sent each request a second time. */
    assert_int_equal(fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 2), 2);
    assert_int_equal(fake_voters_count(t, WIRE_ENVELOPE, 2), 2);
    respond_to_ids(t, fake_voters_last(t, WIRE_ALLOCATE_PRODUCER_IDS), 0, KAFKA_NOT_CONTROLLER);
    respond_to_envelope(t, fake_voters_last(t, WIRE_ENVELOPE), (struct wire_bytes){NULL, -1},
                        KAFKA_NOT_CONTROLLER);
    fake_voters_set_leader(t, 3, 5);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 3), 1);
    respond_to_ids(t, fake_voters_last(t, WIRE_ALLOCATE_PRODUCER_IDS), 9000, KAFKA_NONE);
    respond_to_envelope(t, fake_voters_last(t, WIRE_ENVELOPE),
                        encode_create_response(t, CLIENT_CORRELATION, KAFKA_NONE), 0);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(op->done, 1);
    assert_int_equal(first_producer_id(op), 9000);
    assert_int_equal(client->done, 1);
    assert_int_equal(error_of_topic(client), KAFKA_NONE);
    operation_free(client);
    operation_free(op);
    fake_voters_free(t);
}

/* The broker must retry after NOT_CONTROLLER for every API, whether the error code is at the top
 * level of the response or nested in it. */
static void test_not_controller_for_every_api(void **state)
{
    (void)state;
    static const int16_t keys[] = {WIRE_BROKER_HEARTBEAT,        WIRE_ALLOCATE_PRODUCER_IDS,
                                   WIRE_CONTROLLER_REGISTRATION, WIRE_ALTER_PARTITION,
                                   WIRE_ASSIGN_REPLICAS_TO_DIRS, WIRE_CREATE_TOPICS};
    struct fake_voters *t = fake_voters_new(6);
    fake_voters_set_leader(t, 2, 4);
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        int16_t key = keys[i];
        void *request =
            key == WIRE_CREATE_TOPICS ? new_create_request(t, 5000) : fake_voters_request(t, key);
        struct operation *op = operation_new(t, key, request);
        struct api_call refusal = {.api_key = key,
                                   .version = op->call.version,
                                   .request = request,
                                   .response = fake_voters_response(t, key),
                                   .arena = &t->arena};
        controller_reject(&refusal, KAFKA_NOT_CONTROLLER, "not the active controller");
        submit(op);
        fake_voters_run(t, SHORT_MS);
        assert_int_equal(fake_voters_count(t, key, 2), 1);
        const struct fake_voter_conn *conn = fake_voters_last(t, key)->link;
        fake_voters_respond(fake_voters_last(t, key), refusal.response);
        fake_voters_run(t, SHORT_MS);
        assert_int_equal(op->done, 0);
        assert_int_equal(fake_voters_count(t, key, 2), 2);
        /* The retry uses the same connection. */
        assert_ptr_equal(fake_voters_last(t, key)->link, conn);
        controller_client_cancel(&t->broker->controller_client, &op->call);
        fake_voters_respond(fake_voters_last(t, key), refusal.response);
        fake_voters_run(t, SHORT_MS);
        operation_free(op);
    }
    fake_voters_free(t);
}

static void test_lost_response(void **state)
{
    (void)state;
    struct fake_voters *t = fake_voters_new(7);
    struct operation *op = new_producer_ids_operation(t);
    fake_voters_set_leader(t, 2, 4);
    submit(op);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 2), 1);
    sim_reset(t->node, fake_voters_get(t, 2)->node);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 2), 2);
    fake_voter_listen(fake_voters_get(t, 2), false);
    sim_reset(t->node, fake_voters_get(t, 2)->node);
    fake_voters_run(t, 1000); /* Connection attempts are refused during this time. */
    fake_voter_listen(fake_voters_get(t, 2), true);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 2), 3);
    respond_to_ids(t, fake_voters_last(t, WIRE_ALLOCATE_PRODUCER_IDS), 3000, KAFKA_NONE);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(op->done, 1);
    assert_int_equal(first_producer_id(op), 3000);
    operation_free(op);
    fake_voters_free(t);
}

static void test_leader_hangs(void **state)
{
    (void)state;
    struct fake_voters *t = fake_voters_new(8);
    struct operation *op = new_producer_ids_operation(t);
    fake_voters_set_leader(t, 2, 4);
    submit(op);
    fake_voters_run(t, SHORT_MS);
    struct recorded_request *hung = fake_voters_last(t, WIRE_ALLOCATE_PRODUCER_IDS);
    fake_voters_run(t, SHORT_MS);
    /* The request is not retried while the leader stays the same. */
    assert_int_equal(fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 0), 1);
    fake_voters_set_leader(t, 3, 5);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 3), 1);
    respond_to_ids(t, hung, 1000, KAFKA_NONE); /* The old leader's late response must be ignored. */
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(op->done, 0);
    respond_to_ids(t, fake_voters_last(t, WIRE_ALLOCATE_PRODUCER_IDS), 2000, KAFKA_NONE);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(op->done, 1);
    assert_int_equal(first_producer_id(op), 2000);
    operation_free(op);
    fake_voters_free(t);
}

static void expect_timeout(struct fake_voters *t, struct operation *op, int64_t after_ms)
{
    int64_t started_ms = env_now_ms(sim_node_env(t->node));
    submit(op);
    fake_voters_run(t, after_ms - 10);
    assert_int_equal(op->done, 0);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(op->done, 1);
    assert_true(op->done_at_ms - started_ms >= after_ms);
}

static void test_timeouts(void **state)
{
    (void)state;
    static const int32_t requested_ms[] = {3000, 0, 600000};
    static const int64_t waited_ms[] = {3000, 1000, 60000};
    for (int has_leader = 0; has_leader < 2;
         /* Test first without a quorum leader, and then with a leader that never responds. */
         has_leader++) {
        struct fake_voters *t = fake_voters_new(9);
        if (has_leader) {
            fake_voters_set_leader(t, 2, 4);
        }
        for (int i = 0; i < 3; i++) {
            struct operation *op = new_forwarded_operation(t, WIRE_CREATE_TOPICS,
                                                           new_create_request(t, requested_ms[i]));
            expect_timeout(t, op, waited_ms[i]);
            assert_int_equal(error_of_topic(op), KAFKA_REQUEST_TIMED_OUT);
            operation_free(op);
        }
        struct operation *quorum = new_forwarded_operation(
            t, WIRE_DESCRIBE_QUORUM, fake_voters_request(t, WIRE_DESCRIBE_QUORUM));
        expect_timeout(t, quorum, 15000);
        assert_int_equal(((struct describe_quorum_response *)quorum->call.response)->error_code,
                         KAFKA_REQUEST_TIMED_OUT);
        operation_free(quorum);
        struct list_partition_reassignments_request *which =
            fake_voters_request(t, WIRE_LIST_PARTITION_REASSIGNMENTS);
        which->timeout_ms = 2000;
        struct operation *reassignments =
            new_forwarded_operation(t, WIRE_LIST_PARTITION_REASSIGNMENTS, which);
        expect_timeout(t, reassignments, 2000);
        assert_int_equal(
            ((struct list_partition_reassignments_response *)reassignments->call.response)
                ->error_code,
            KAFKA_REQUEST_TIMED_OUT);
        operation_free(reassignments);
        struct operation *ours =
            operation_new(t, WIRE_BROKER_HEARTBEAT, fake_voters_request(t, WIRE_BROKER_HEARTBEAT));
        expect_timeout(t, ours, 4500);
        assert_int_equal(((struct broker_heartbeat_response *)ours->call.response)->error_code,
                         KAFKA_NOT_CONTROLLER);
        operation_free(ours);
        fake_voters_free(t);
    }
}

/* A request received on a controller listener is never forwarded. An inactive controller returns
 * NOT_CONTROLLER. */
static void test_local_request_is_not_forwarded(void **state)
{
    (void)state;
    struct fake_voters *t = fake_voters_new(10);
    struct operation *op =
        new_forwarded_operation(t, WIRE_CREATE_TOPICS, new_create_request(t, 5000));
    struct operation *quorum = new_forwarded_operation(
        t, WIRE_DESCRIBE_QUORUM, fake_voters_request(t, WIRE_DESCRIBE_QUORUM));
    op->call.local_only = true;
    quorum->call.local_only = true;
    fake_voters_set_leader(t, 2, 4);
    submit(op);
    submit(quorum);
    fake_voters_run(t, SHORT_MS);
    assert_int_equal(op->done, 1);
    assert_int_equal(op->call.error_code, KAFKA_NOT_CONTROLLER);
    assert_int_equal(error_of_topic(op), KAFKA_NOT_CONTROLLER);
    assert_int_equal(quorum->done, 1);
    assert_int_equal(quorum->call.error_code, KAFKA_NOT_CONTROLLER);
    assert_int_equal(fake_voters_count(t, WIRE_ENVELOPE, 0), 0);
    operation_free(quorum);
    operation_free(op);
    fake_voters_free(t);
}

enum phase { NO_LEADER, CONNECTING, IN_FLIGHT, BACKING_OFF, LOCAL, LOCAL_QUORUM, PHASES };

static void test_cancelled(void **state)
{
    (void)state;
    for (enum phase phase = NO_LEADER; phase < PHASES; phase++) {
        struct fake_voters *t = fake_voters_new(11);
        struct operation *op = phase == LOCAL_QUORUM
                                   ? operation_new(t, WIRE_DESCRIBE_QUORUM,
                                                   fake_voters_request(t, WIRE_DESCRIBE_QUORUM))
                                   : new_producer_ids_operation(t);
        if (phase == CONNECTING) {
            sim_block(t->node, fake_voters_get(t, 2)->node, true);
        }
        if (phase != NO_LEADER) {
            fake_voters_set_leader(t, 2, 4);
        }
        op->call.local_only = phase >= LOCAL;
        submit(op);
        if (phase < LOCAL) {
            fake_voters_run(t, SHORT_MS);
        }
        if (phase == BACKING_OFF) {
            respond_to_ids(t, fake_voters_last(t, WIRE_ALLOCATE_PRODUCER_IDS), 0,
                           KAFKA_NOT_CONTROLLER);
            /* Let the NOT_CONTROLLER response arrive, so that the request is waiting to be
             * retried. */
            fake_voters_run(t, 20);
            assert_int_equal(fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 2), 1);
        }
        controller_client_cancel(&t->broker->controller_client, &op->call);
        controller_client_cancel(&t->broker->controller_client,
                                 &op->call); /* Cancelling twice is harmless. */
        int count = fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 0);
        if (phase == IN_FLIGHT) {
            respond_to_ids(t, fake_voters_last(t, WIRE_ALLOCATE_PRODUCER_IDS), 1000, KAFKA_NONE);
        }
        sim_block(t->node, fake_voters_get(t, 2)->node, false);
        fake_voters_run(t, 20000);
        assert_int_equal(op->done, 0);
        assert_int_equal(fake_voters_count(t, WIRE_ALLOCATE_PRODUCER_IDS, 0), count);
        operation_free(op);
        fake_voters_free(t);
    }
}

static void count_completion(struct api_call *call)
{
    ++*(int *)call->ctx;
}

/* The local controller resigns before it responds. The request is retried after its re-election. */
static void test_local_controller_resigns(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(12, NULL);
    struct arena arena = {0};
    int done = 0;
    struct allocate_producer_ids_request *request = request_new(WIRE_ALLOCATE_PRODUCER_IDS, &arena);
    request->broker_id = 1;
    request->broker_epoch = b->broker->registration.broker_epoch;
    struct allocate_producer_ids_response response = {0};
    struct api_call call = {.api_key = WIRE_ALLOCATE_PRODUCER_IDS,
                            .request = request,
                            .response = &response,
                            .arena = &arena,
                            .done = count_completion,
                            .ctx = &done};
    controller_client_submit(&b->broker->controller_client, &call);
    assert_int_equal(done, 0);
    quorum_resign(b->broker->quorum, quorum_epoch(b->broker->quorum), "injected by the test");
    one_broker_run(b, 10000);
    assert_int_equal(done, 1);
    assert_int_equal(response.error_code, KAFKA_NONE);
    assert_int_equal(response.producer_id_len, 1000);
    arena_free(&arena);
    one_broker_free(b);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_broker_request),
        cmocka_unit_test(test_forwarded_request),
        cmocka_unit_test(test_envelope_errors),
        cmocka_unit_test(test_version_negotiation),
        cmocka_unit_test(test_not_controller),
        cmocka_unit_test(test_not_controller_for_every_api),
        cmocka_unit_test(test_lost_response),
        cmocka_unit_test(test_leader_hangs),
        cmocka_unit_test(test_timeouts),
        cmocka_unit_test(test_local_request_is_not_forwarded),
        cmocka_unit_test(test_cancelled),
        cmocka_unit_test(test_local_controller_resigns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
