/* Tests that unsupported settings accept only their default values, and that ignored settings
 * accept other values too. */
#include "broker/config/broker_config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"
#include "tests/unit/config/load_fixture.h"

static enum err check_file(const char *file, struct err_text *text)
{
    struct broker_settings *bs = broker_settings_new();
    size_t problems = load_file(bs, "b.ini", file);
    enum err error = broker_settings_check(bs, text);
    assert_int_equal(problems == 0, error == ERR_NONE);
    broker_settings_free(bs);
    return error;
}

static void unsupported_values_are_rejected(void **state)
{
    (void)state;
    static const char *const CASES[][2] = {
        {"ssl.provider", "Example"},
        {"sasl.login.callback.handler.class", "hush"},
        {"listener.name.plaintext.ssl.provider", "Example"},
        {"listener.name.plaintext.plain.sasl.server.callback.handler.class", "hush"},
        {"create.topic.policy.class.name", "example.Policy"},
        {"alter.config.policy.class.name", "example.Policy"},
        {"remote.log.metadata.manager.class.name", "com.example.MetadataManager"},
    };
    struct broker_settings *bs = broker_settings_new();
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct err_text text = {""};
        char file[200];
        snprintf(file, sizeof file, "%s=%s\n", CASES[i][0], CASES[i][1]);
        assert_int_equal(check_file(file, &text), ERR_UNSUPPORTED);
        assert_non_null(strstr(text.text, "b.ini:1: "));
        assert_non_null(strstr(text.text, CASES[i][0]));
        assert_non_null(strstr(text.text, "remove the setting"));
        assert_null(strstr(text.text, "hush"));
        assert_int_equal(broker_settings_override_check(bs, CASES[i][0], SETTING_LAYER_BROKER,
                                                        CASES[i][1], &text),
                         ERR_UNSUPPORTED);
    }
    broker_settings_free(bs);
}

static void each_listener_is_checked(void **state)
{
    (void)state;
    assert_int_equal(check_file("listener.name.a.ssl.provider=Example\n"
                                "listener.name.b.ssl.provider=\n",
                                NULL),
                     ERR_UNSUPPORTED);
}

static void authorizer_settings_are_checked(void **state)
{
    (void)state;
#define STANDARD "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
    static const char *const CASES[][2] = {
        {"authorizer.class.name=example.Authorizer\n", "StandardAuthorizer"},
        {STANDARD "super.users=User:a;admin\n", "\"admin\""},
        {STANDARD "early.start.listeners=OTHER\n", "not in listeners"},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct err_text text = {""};
        assert_int_not_equal(check_file(CASES[i][0], &text), ERR_NONE);
        assert_non_null(strstr(text.text, CASES[i][1]));
    }
    assert_int_equal(check_file(STANDARD "super.users=User:CN=a,O=b; User:c;\n", NULL), ERR_NONE);
}

static void defaults_are_accepted_in_any_spelling(void **state)
{
    (void)state;
    assert_int_equal(check_file("authorizer.class.name=\n"
                                "ssl.keystore.location=\n"
                                "ssl.enabled.protocols=TLSv1.2, TLSv1.3\n"
                                "max.connections=+2147483647\n"
                                "remote.log.storage.system.enable=FALSE\n",
                                NULL),
                     ERR_NONE);
}

/* The broker must accept the settings in Apache Kafka 4.3.1's sample files
 * (config/server.properties and docker/examples). */
static void quick_start_values_are_accepted(void **state)
{
    (void)state;
    assert_int_equal(
        check_file(
            "num.network.threads=3\n"
            "num.recovery.threads.per.data.dir=2\n"
            "socket.send.buffer.bytes=102400\n"
            "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL\n"
            "group.initial.rebalance.delay.ms=0\n"
            "offsets.topic.replication.factor=1\n"
            "share.coordinator.state.topic.min.isr=1\n"
            "share.coordinator.state.topic.replication.factor=1\n"
            "transaction.state.log.min.isr=1\n"
            "transaction.state.log.replication.factor=1\n",
            NULL),
        ERR_NONE);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unsupported_values_are_rejected),
        cmocka_unit_test(each_listener_is_checked),
        cmocka_unit_test(authorizer_settings_are_checked),
        cmocka_unit_test(defaults_are_accepted_in_any_spelling),
        cmocka_unit_test(quick_start_values_are_accepted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
