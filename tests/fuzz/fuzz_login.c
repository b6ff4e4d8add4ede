/* Fuzzes the login of a connection to a SASL listener, from the framer to the mechanisms. The
 * broker stays in the process, and each input is a new connection. Except for the three APIs of a
 * login, a request may reach its handler only in a session that the user's password has opened.
 *
 * The input is a series of steps: an enum operation, an argument, a length, and that many bytes. It
 * cannot contain a password, but two operations send one. */
#include "broker/connections/client_connection.h"
#include "broker/server/server_internal.h"
#include "common/base/base64.h"
#include "common/sasl/scram.h"
#include "common/wire/messages/alter_user_scram_credentials.h"
#include "common/wire/messages/sasl_authenticate.h"
#include "common/wire/messages/sasl_handshake.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/fuzz/persistent_runs.h"

#define PASSWORD     "q7Zk2LwX9vRb4TnY8sHc"
#define CLIENT_FIRST "n=cat,r=nonce"

enum {
    SASL_PORT = 9094,
    STEPS_MAX = 16,
    SESSION_MS = 2000,
    DELIVERY_MS = 1000,
    DEADLINE_MS = 30000,
    BROKER_INPUTS_MAX = 5000
};
enum { IS_PIPELINED = 128 }; /* In an argument: the next step does not wait for the response. */
enum operation {
    SEND_BYTES,
    SEND_FRAME,
    SEND_REQUEST,
    SEND_HANDSHAKE,
    SEND_MESSAGE,
    SEND_PLAIN,
    SEND_SCRAM_FIRST,
    SEND_SCRAM_PROOF,
    PAUSE,
    OPERATIONS
};
enum user { ANN, BOB, CAT, USERS };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
void check_dispatch(struct request *request) __asm__("__wrap_request_dispatch");
void real_dispatch(struct request *request) __asm__("__real_request_dispatch");

static const char *const users[USERS] = {"ann", "bob", "cat"};
static const uint8_t salted_password[32] = PASSWORD;
static struct one_broker *broker;
static struct login {
    struct raw_conn *conn;
    bool is_raw; /* The last SaslHandshake had version 0. */
    bool has_sent_password[USERS];
    int64_t last_message_ms; /* When the broker last handled a SASL message. */
    int served_user;         /* or -1 */
} login;

void check_dispatch(struct request *request)
{
    int16_t key = request->header.api_key;
    int64_t now_ms = env_now_ms(request->api->env);
    if (key == WIRE_SASL_AUTHENTICATE) {
        login.last_message_ms = now_ms;
    } else if (key != WIRE_API_VERSIONS && key != WIRE_SASL_HANDSHAKE &&
               str_equal(request->context.listener_name, "SASL_PLAINTEXT")) {
        int user = FIND_INDEX(i, USERS, str_equal(users[i], request->context.principal->name));
        ASSERT(user >= 0 && login.has_sent_password[user]);
        ASSERT(login.served_user < 0 || login.served_user == user);
        ASSERT(now_ms < login.last_message_ms + SESSION_MS + DELIVERY_MS);
        login.served_user = user;
    }
    real_dispatch(request);
}

static void send_bytes(const void *data, size_t size)
{
    if (size > 0) {
        struct buf *buf = buf_copy(data, size);
        env_send(sim_node_env(broker->client), login.conn->conn,
                 &(struct env_send_part){.bytes = slice_of(buf, 0, size)}, 1);
        buf_unref(buf);
    }
}

static void send_frame(const void *data, size_t size)
{
    uint8_t prefix[4];
    wire_store_be(prefix, size, sizeof prefix);
    send_bytes(prefix, sizeof prefix);
    send_bytes(data, size);
}

static void send_message(uint8_t argument, const void *data, size_t size)
{
    if (login.is_raw) {
        send_frame(data, size);
    } else {
        raw_conn_send(login.conn, WIRE_SASL_AUTHENTICATE, argument % 3,
                      &(struct sasl_authenticate_request){{data, (int32_t)size}});
    }
}

static void send_request(uint8_t argument)
{
    LOCAL_ARENA(arena);
    int count = 0;
    const struct api_row *rows = api_table(&count);
    int16_t key = rows[argument % count].key;
    raw_conn_send(login.conn, key, wire_message_max(wire_api_of(key)->request),
                  request_new(key, &arena));
}

/* Answers the last response if that is a server-first-message (RFC 5802). */
static void send_scram_proof(uint8_t argument)
{
    const struct raw_conn *c = login.conn;
    const struct buf *last = c->received > 0 ? c->frames[c->received - 1] : NULL;
    const char *first = last != NULL ? memmem(last->data, last->size, "r=nonce", 7) : NULL;
    const char *end =
        first != NULL
            ? memmem(first, last->size - (size_t)(first - (const char *)last->data), ",i=4096", 7)
            : NULL;
    if (end == NULL) {
        return;
    }
    LOCAL_ARENA(arena);
    LOCAL_BYTES(final);
    LOCAL_BYTES(signed_text);
    const char *server = wire_str_dup(&arena, (struct wire_str){first, (int32_t)(end + 7 - first)});
    bytes_printf(&final, "c=biws,%.*s", (int)strcspn(server, ","), server);
    bytes_printf(&signed_text, CLIENT_FIRST ",%s,%s", server, (const char *) final.data);
    struct scram_keys keys;
    scram_derive_keys(SASL_SCRAM_SHA_256, salted_password, &keys);
    scram_mask(SASL_SCRAM_SHA_256, keys.stored, &signed_text, keys.client);
    bool is_wrong = argument % 2;
    keys.client[argument / 2 % 32] ^= is_wrong;
    login.has_sent_password[CAT] |= !is_wrong;
    bytes_printf(&final, ",p=");
    base64_append(&final, keys.client, sizeof salted_password);
    send_message(argument, final.data, final.size);
}

/* The step's bytes are the authorization id (RFC 4616). */
static void send_plain(uint8_t argument, const uint8_t *data, size_t size)
{
    LOCAL_BYTES(message);
    const char *user = users[argument % 2];
    login.has_sent_password[argument % 2] = true;
    bytes_append(&message, data, size);
    bytes_printf(&message, "%c%s%c%s" PASSWORD, 0, user, 0, user);
    send_message(argument, message.data, message.size);
}

static void run_step(enum operation operation, uint8_t argument, const uint8_t *data, size_t size)
{
    switch (operation) {
    case SEND_BYTES:
        send_bytes(data, size);
        break;
    case SEND_FRAME:
        send_frame(data, size);
        break;
    case SEND_REQUEST:
        send_request(argument);
        break;
    case SEND_HANDSHAKE:
        login.is_raw = argument & 8;
        raw_conn_send(login.conn, WIRE_SASL_HANDSHAKE, !login.is_raw,
                      &(struct sasl_handshake_request){
                          wire_str(sasl_mechanisms[argument % 8 % SASL_MECHANISMS].name)});
        break;
    case SEND_MESSAGE:
        send_message(argument, data, size);
        break;
    case SEND_PLAIN:
        send_plain(argument, data, size);
        break;
    case SEND_SCRAM_FIRST:
        send_message(argument, "n,," CLIENT_FIRST, strlen("n,," CLIENT_FIRST));
        break;
    case SEND_SCRAM_PROOF:
        send_scram_proof(argument);
        break;
    default:
        one_broker_run(broker, argument == 127 ? DEADLINE_MS + DELIVERY_MS : 25 * (argument % 128));
        ASSERT(argument != 127 || login.conn->closed ||
               ARRAY_CONTAINS(login.has_sent_password, USERS, true));
        break;
    }
}

/* The users have no rights, so no input changes the broker for the next one. */
static void start_broker(void)
{
    static const char *const settings[] = {
        "listeners=PLAINTEXT://10.0.0.1:9092,SASL_PLAINTEXT://10.0.0.1:9094",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        ("listener.name.sasl_plaintext.plain.sasl.jaas.config=x.PlainLoginModule required "
         "user_ann=ann" PASSWORD " user_bob=bob" PASSWORD ";"),
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS",
        "connections.max.reauth.ms=2000",
        "connection.failed.authentication.delay.ms=30",
        "sasl.server.max.receive.size=250",
        NULL};
    LOCAL_ARENA(arena);
    broker = one_broker_new(1, settings);
    struct alter_user_scram_credentials_request_upsertion cat = {
        wire_str(users[CAT]),
        SASL_SCRAM_SHA_256,
        SCRAM_MIN_ITERATIONS,
        {(const uint8_t *)"salt", 4},
        {salted_password, sizeof salted_password}};
    struct raw_conn *admin = raw_conn_new(broker);
    const struct alter_user_scram_credentials_response *response = raw_conn_call(
        admin, WIRE_ALTER_USER_SCRAM_CREDENTIALS, 0,
        &(struct alter_user_scram_credentials_request){.upsertions = {&cat, 1}}, &arena);
    ASSERT(response->results.items->error_code == KAFKA_NONE);
    raw_conn_free(admin);
    persistent_runs_begin();
}

void fuzz_tear_down(void)
{
    if (broker != NULL) {
        RELEASE_AND_NULL(one_broker_free, broker);
    }
}

static bool is_disconnected(UNUSED void *ctx)
{
    return LIST_FIND(conn, &broker->broker->sockets.conns, struct conn, node,
                     conn->authentication != NULL) == NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static int input_count;
    if (broker == NULL) {
        start_broker();
    }
    login = (struct login){.conn = raw_conn_new_at(broker, SASL_PORT), .served_user = -1};
    for (int i = 0; i < STEPS_MAX && size >= 3 && !login.conn->closed; i++) {
        size_t length = MIN(data[2], size - 3);
        run_step((enum operation)(data[0] % OPERATIONS), data[1], data + 3, length);
        one_broker_run(broker, data[1] & IS_PIPELINED ? 0 : 20);
        data += 3 + length;
        size -= 3 + length;
    }
    raw_conn_free(login.conn);
    ASSERT(sim_run_until(broker->sim, is_disconnected, NULL, 2 * DEADLINE_MS, 0) &&
           !broker->stopped);
    if (++input_count % BROKER_INPUTS_MAX == 0) {
        fuzz_tear_down(); /* Its simulated disk grows. */
    }
    return 0;
}
