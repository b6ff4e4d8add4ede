/* Tests of the SASL handshake on one connection, and of session expiry and authentication failures
 * in the cluster client. */
#include <string.h>

#include "common/base/mem.h"
#include "common/client/sasl.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/sasl_authenticate.h"
#include "common/wire/messages/sasl_handshake.h"
#include "tests/support/test_main.h"
#include "tests/unit/client/cluster_fixture.h"
#include "tests/unit/client/conn_fixture.h"

/* A fake mechanism with two round trips. The client sends "hello" and "me", and expects the replies
 * "who" and "ok". */
struct fake_mechanism {
    struct client_sasl sasl;
    int at;
};

static int live_sessions;
static bool is_busy;

static enum client_sasl_step fake_mechanism_step(struct client_sasl *s, struct slice challenge,
                                                 struct bytes *reply, struct err_text *why)
{
    static const char *const expected[] = {"", "who", "ok"};
    struct fake_mechanism *t = CONTAINER_OF(s, struct fake_mechanism, sasl);
    if (is_busy) {
        err_set(why, "still waiting");
        return CLIENT_SASL_BUSY;
    }
    const char *want = expected[t->at++];
    if (challenge.size != strlen(want) ||
        (challenge.size > 0 && memcmp(challenge.data, want, challenge.size) != 0)) {
        err_set(why, "expected the challenge %s", want);
        return CLIENT_SASL_FAILED;
    }
    if (t->at == 3) {
        return CLIENT_SASL_DONE;
    }
    bytes_append(reply, t->at == 1 ? "hello" : "me", t->at == 1 ? 5 : 2);
    return CLIENT_SASL_SEND;
}

static void fake_mechanism_free(struct client_sasl *s)
{
    live_sessions--;
    mem_free(CONTAINER_OF(s, struct fake_mechanism, sasl));
}

static struct client_sasl *fake_mechanism_new(void *ctx, const char *host)
{
    struct fake_mechanism *t = mem_zalloc(sizeof *t);
    (void)ctx, (void)host;
    live_sessions++;
    t->sasl = (struct client_sasl){"TWO", "alice", fake_mechanism_step, fake_mechanism_free};
    return &t->sasl;
}

static int setup(void **state)
{
    conn_setup(state);
    live_sessions = 0;
    is_busy = false;
    client_conn_set_sasl(((struct conn_fixture *)*state)->conn, "b", fake_mechanism_new, NULL);
    return 0;
}

static int teardown(void **state)
{
    conn_teardown(state);
    assert_int_equal(live_sessions, 0);
    return 0;
}

static enum err exchange_versions(struct conn_fixture *r)
{
    conn_start(r);
    struct fake_request q = conn_take_request(r, WIRE_API_VERSIONS);
    enum err e = conn_deliver(r, fake_response(&q, &r->versions.response));
    fake_drop(&q);
    return e;
}

static enum err handshake(struct conn_fixture *r, int16_t code)
{
    struct wire_str mechanisms[] = {wire_str("PLAIN"), wire_str("SCRAM-SHA-256")};
    struct sasl_handshake_response reply = {.error_code = code, .mechanisms = {mechanisms, 2}};
    struct sasl_handshake_request body;
    struct arena arena = {0};
    struct fake_request q = conn_take_request(r, WIRE_SASL_HANDSHAKE);
    fake_decode(&q, &body, &arena);
    assert_true(wire_str_is(body.mechanism, "TWO"));
    enum err e = conn_deliver(r, fake_response(&q, &reply));
    fake_drop(&q);
    arena_free(&arena);
    return e;
}

/* Asserts that the next SaslAuthenticate request carries `expected`, and responds with `reply`. */
static enum err authenticate(struct conn_fixture *r, const char *expected, const char *reply,
                             int16_t code, const char *message)
{
    struct sasl_authenticate_response response = {
        .error_code = code,
        .error_message = message != NULL ? wire_str(message) : WIRE_STR_NULL,
        .auth_bytes = {(const uint8_t *)reply, (int32_t)strlen(reply)}};
    struct sasl_authenticate_request body;
    struct arena arena = {0};
    struct fake_request q = conn_take_request(r, WIRE_SASL_AUTHENTICATE);
    fake_decode(&q, &body, &arena);
    assert_int_equal(body.auth_bytes.size, strlen(expected));
    assert_memory_equal(body.auth_bytes.data, expected, strlen(expected));
    enum err e = conn_deliver(r, fake_response(&q, &response));
    fake_drop(&q);
    arena_free(&arena);
    return e;
}

static void connection_is_ready_after_authentication(void **state)
{
    struct conn_fixture *r = *state;
    assert_int_equal(exchange_versions(r), ERR_NONE);
    assert_int_equal(handshake(r, KAFKA_NONE), ERR_NONE);
    assert_int_equal(authenticate(r, "hello", "who", KAFKA_NONE, NULL), ERR_NONE);
    assert_int_equal(r->ready, 0);
    assert_int_equal(authenticate(r, "me", "ok", KAFKA_NONE, NULL), ERR_NONE);
    assert_int_equal(r->ready, 1);
    assert_int_equal(live_sessions, 0);
    struct completion t = {0};
    conn_send_describe(r, &t, TIMEOUT_MS);
    assert_int_equal(conn_respond_describe(r, "c"), ERR_NONE);
    assert_int_equal(t.count, 1);
}

static enum err tick_when_due(struct conn_fixture *r)
{
    return client_conn_tick(r->conn, client_conn_next_deadline(r->conn), &r->text);
}

static void busy_mechanism_is_polled(void **state)
{
    struct conn_fixture *r = *state;
    exchange_versions(r);
    is_busy = true;
    assert_int_equal(handshake(r, KAFKA_NONE), ERR_NONE);
    assert_int_equal(tick_when_due(r), ERR_NONE);
    assert_true(client_conn_sasl_is_busy(r->conn));
    is_busy = false;
    assert_int_equal(tick_when_due(r), ERR_NONE);
    is_busy = true;
    assert_int_equal(authenticate(r, "hello", "who", KAFKA_NONE, NULL), ERR_NONE);
    enum err error = ERR_NONE;
    while (error == ERR_NONE) {
        error = tick_when_due(r);
    }
    assert_int_equal(error, ERR_TIMEOUT);
    assert_string_equal(r->text.text, "b:9092: still waiting");
}

static void unsupported_mechanism_is_reported(void **state)
{
    struct conn_fixture *r = *state;
    exchange_versions(r);
    assert_int_equal(handshake(r, KAFKA_UNSUPPORTED_SASL_MECHANISM), ERR_UNSUPPORTED);
    assert_string_equal(r->text.text,
                        "b:9092: sasl.mechanism TWO was rejected (UNSUPPORTED_SASL_MECHANISM); the "
                        "broker supports PLAIN, SCRAM-SHA-256");
}

static void wrong_password_is_reported(void **state)
{
    struct conn_fixture *r = *state;
    exchange_versions(r);
    handshake(r, KAFKA_NONE);
    assert_int_equal(
        authenticate(r, "hello", "", KAFKA_SASL_AUTHENTICATION_FAILED, "no \x1b[2J such thing"),
        ERR_ACCESS);
    assert_string_equal(r->text.text, "b:9092: authentication failed for user alice: "
                                      "SASL_AUTHENTICATION_FAILED: no ?[2J such thing");
}

static void missing_server_proof_is_rejected(void **state)
{
    struct conn_fixture *r = *state;
    exchange_versions(r);
    handshake(r, KAFKA_NONE);
    authenticate(r, "hello", "who", KAFKA_NONE, NULL);
    assert_int_equal(authenticate(r, "me", "", KAFKA_NONE, NULL), ERR_ACCESS);
    assert_string_equal(r->text.text, "b:9092: expected the challenge ok");
    assert_int_equal(r->ready, 0);
}

static void listener_without_sasl_is_detected(void **state)
{
    struct conn_fixture *r = *state;
    exchange_versions(r);
    assert_int_equal(handshake(r, KAFKA_ILLEGAL_SASL_STATE), ERR_UNSUPPORTED);
    assert_non_null(strstr(r->text.text, "the listener does not use SASL"));
}

static void broker_without_sasl_is_detected(void **state)
{
    struct conn_fixture *r = *state;
    fake_versions_remove(&r->versions, WIRE_SASL_HANDSHAKE);
    assert_int_equal(exchange_versions(r), ERR_UNSUPPORTED);
    assert_non_null(strstr(r->text.text, "the listener does not use SASL"));
}

static void timeout_names_the_handshake_step(void **state)
{
    struct conn_fixture *r = *state;
    exchange_versions(r);
    assert_int_equal(conn_tick(r, r->now_ms + 5000), ERR_TIMEOUT);
    assert_non_null(strstr(r->text.text, "no response to SaslHandshake"));
}

static void respond_authenticate(struct cluster_fixture *fx, const char *reply, int16_t code,
                                 int64_t lifetime_ms)
{
    struct sasl_authenticate_response r = {
        .error_code = code,
        .error_message = WIRE_STR_NULL,
        .auth_bytes = {(const uint8_t *)reply, (int32_t)strlen(reply)},
        .session_lifetime_ms = lifetime_ms};
    fixture_respond(fx, "a:1", WIRE_SASL_AUTHENTICATE, &r);
}

static void run_sasl_exchange(struct cluster_fixture *fx, int16_t code, int64_t lifetime_ms)
{
    struct sasl_handshake_response named = {.error_code = KAFKA_NONE};
    fixture_accept(fx, "a:1");
    fixture_respond(fx, "a:1", WIRE_SASL_HANDSHAKE, &named);
    respond_authenticate(fx, "who", code, 0);
    if (code == KAFKA_NONE) {
        respond_authenticate(fx, "ok", code, lifetime_ms);
    }
}

static void reauthenticates_before_session_expires(void **state)
{
    struct cluster_fixture *fx = fixture_new_sasl("a:1", fake_mechanism_new, NULL);
    struct completion t[4] = {{0}};
    (void)state;
    fixture_send(fx, cluster_any(), &t[0], 5000);
    run_sasl_exchange(fx, KAFKA_NONE, 60000);
    fixture_respond_describe(fx, "a:1", "c");
    fixture_run_until(fx, fx->now_ms + 44000);
    fixture_send(fx, cluster_any(), &t[1], 5000);
    fixture_respond_describe(fx, "a:1", "c");
    assert_int_equal(fx->conn_count, 1);
    fixture_run_until(fx, fx->now_ms + 2000);
    fixture_send(fx, cluster_any(), &t[2], 5000);
    /* A request that times out while it is held back is never sent. */
    fixture_send(fx, cluster_any(), &t[3], 100);
    fixture_run_until(fx, fx->now_ms + 200);
    assert_completed(&t[3], ERR_TIMEOUT, "");
    fixture_respond(fx, "a:1", WIRE_SASL_HANDSHAKE, &(struct sasl_handshake_response){0});
    respond_authenticate(fx, "who", KAFKA_NONE, 0);
    respond_authenticate(fx, "ok", KAFKA_NONE, 60000);
    fixture_respond_describe(fx, "a:1", "c");
    fixture_run_until(fx, fx->now_ms + 2 * CLIENT_SILENCE_TIMEOUT_MS);
    t[3] = (struct completion){0};
    fixture_send(fx, cluster_any(), &t[3], 5000);
    fixture_respond_describe(fx, "a:1", "c");
    assert_completed(&t[3], ERR_NONE, "");
    assert_int_equal(fx->conn_count, 1);
    for (int i = 0; i < 3; i++) {
        assert_completed(&t[i], ERR_NONE, "");
    }
    fixture_free(fx);
    assert_int_equal(live_sessions, 0);
}

static void authentication_failure_backs_off(void **state)
{
    struct cluster_fixture *fx = fixture_new_sasl("a:1", fake_mechanism_new, NULL);
    struct completion t = {0}, u = {0};
    (void)state;
    fixture_send(fx, cluster_any(), &t, 5000);
    assert_false(cluster_auth_failed(fx->cluster));
    run_sasl_exchange(fx, KAFKA_SASL_AUTHENTICATION_FAILED, 0);
    assert_true(cluster_auth_failed(fx->cluster));
    assert_completed(&t, ERR_ACCESS, "a:1: authentication failed for user alice");
    for (int i = 0; i < 29; i++) {
        struct completion v = {0};
        fixture_send(fx, cluster_any(), &v, 500);
        fixture_run_until(fx, fx->now_ms + 1000);
        assert_completed(&v, ERR_TIMEOUT, "a:1: authentication failed for user alice");
    }
    assert_int_equal(fx->conn_count, 1);
    fixture_send(fx, cluster_any(), &u, 5000);
    fixture_run_until(fx, fx->now_ms + 1000);
    assert_int_equal(fx->conn_count, 2);
    fixture_free(fx);
    assert_int_equal(live_sessions, 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(connection_is_ready_after_authentication, setup, teardown),
        cmocka_unit_test_setup_teardown(unsupported_mechanism_is_reported, setup, teardown),
        cmocka_unit_test_setup_teardown(busy_mechanism_is_polled, setup, teardown),
        cmocka_unit_test_setup_teardown(wrong_password_is_reported, setup, teardown),
        cmocka_unit_test_setup_teardown(missing_server_proof_is_rejected, setup, teardown),
        cmocka_unit_test_setup_teardown(listener_without_sasl_is_detected, setup, teardown),
        cmocka_unit_test_setup_teardown(broker_without_sasl_is_detected, setup, teardown),
        cmocka_unit_test_setup_teardown(timeout_names_the_handshake_step, setup, teardown),
        cmocka_unit_test(reauthenticates_before_session_expires),
        cmocka_unit_test(authentication_failure_backs_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
