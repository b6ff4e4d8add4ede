/* Tests that unsupported features return errors that clients treat as fatal. Otherwise a client
 * would retry forever without notifying its application. */
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_acls.h"
#include "common/wire/messages/sasl_handshake.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"

static void test_sasl(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(1, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct sasl_handshake_request *r = request_new(WIRE_SASL_HANDSHAKE, &arena);
    r->mechanism = wire_str("PLAIN");
    for (int16_t version = 0; version <= 1; version++) {
        const struct sasl_handshake_response *out =
            raw_conn_call(c, WIRE_SASL_HANDSHAKE, version, r, &arena);
        assert_int_equal(out->error_code, KAFKA_ILLEGAL_SASL_STATE);
        assert_int_equal(out->mechanisms.count, 0);
    }
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_acls(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(1, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct describe_acls_request *r = request_new(WIRE_DESCRIBE_ACLS, &arena);
    for (int16_t version = 1; version <= 3; version++) {
        const struct describe_acls_response *out =
            raw_conn_call(c, WIRE_DESCRIBE_ACLS, version, r, &arena);
        assert_int_equal(out->error_code, KAFKA_SECURITY_DISABLED);
        assert_int_equal(out->resources.count, 0);
    }
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_sasl), cmocka_unit_test(test_acls)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
