/* Tests ssl.principal.mapping.rules, max.connections.per.ip.overrides and listener prefixes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/config/broker_config.h"
#include "broker/security/ssl_principal_mapper.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

/* The expected results come from running SslPrincipalMapper of Apache Kafka 4.4.0. */
static void mapping_rules_match_kafka(void **state)
{
    (void)state;
    static const char *const CASES[][3] = {
        {"RULE:^CN=(.*?),OU=(.*?)$/$1@$2/U", "CN=J\u00f6rg,OU=ops", "J\u00d6RG@OPS"},
        {"RULE:^CN=x$/y/, DEFAULT", "CN=xx", "CN=xx"},
        {"RULE:CN=(.*?)/<$1>/", "CN=ab", "<>ab"},
        {"RULE:(.*)/$1x/", "CN=a", "CN=axx"},
        {"RULE:^CN=(a)$/$12$4\\$1\\//", "CN=a", "a2$4$1/"},
        {"RULE:^CN=(?<n>[^,]+)(,O=b)?$/${n}$2/L", "CN=A", "a"},
        {"RULE:^CN=(?!admin)(\\w{1,3})\\/b$/$1/", "CN=a/b", "a"},
        {"RULE:CN=a/x/", "CN=ab", "(rejected)"},
        {"", "CN=a", "(rejected)"},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct ssl_principal_mapper *mapper = ssl_principal_mapper_new(CASES[i][0], NULL);
        assert_non_null(mapper);
        struct principal *principal = ssl_principal_mapper_apply(mapper, CASES[i][1], NULL);
        assert_string_equal(principal != NULL ? principal->name : "(rejected)", CASES[i][2]);
        principal_unref(principal);
        ssl_principal_mapper_free(mapper);
    }
    assert_null(ssl_principal_mapper_new("RULE:^CN=(.*)$/$1,DEFAULT", NULL));
    assert_null(ssl_principal_mapper_new("RULE:a/b/X", NULL));
}

static void address_limits_match_any_spelling(void **state)
{
    (void)state;
    static const char LIMITS[] =
        "10.0.0.1:0, [0:0::1]:1 ,FE80::2:2,a-1.example : 9,::ffff:10.0.0.3:3";
    static const char *const ADDRESSES[] = {"10.0.0.1", "::1", "fe80::2", "10.0.0.3"};
    static const char *const MALFORMED[] = {"10.0.0.256:1", "a b:1",       "10.0.0.1",
                                            "10.0.0.1:",    "10.0.0.1:-1", "10.0.0.1:2147483648",
                                            "10.0.0.1:1x",  "[:1",         "10.0.0.1:1,:2"};
    int32_t limit = -1;
    for (int i = 0; i < 4; i++) {
        assert_int_equal(address_limit_find(LIMITS, ADDRESSES[i], &limit), ERR_NONE);
        assert_int_equal(limit, i);
    }
    assert_int_equal(address_limit_find(LIMITS, "10.0.0.10", &limit), ERR_NOT_FOUND);
    for (size_t i = 0; i < sizeof MALFORMED / sizeof MALFORMED[0]; i++) {
        assert_int_equal(address_limit_find(MALFORMED[i], "10.0.0.1", &limit), ERR_INVALID);
    }
}

static void the_longest_prefix_applies(void **state)
{
    (void)state;
    static const char NAME[] = "sasl.jaas.config";
    struct broker_settings *bs = broker_settings_new();
    broker_settings_set(bs, "listener.name.a.plain.sasl.jaas.config=mechanism", NULL);
    broker_settings_set(bs, "listener.name.a.sasl.jaas.config=listener", NULL);
    assert_string_equal(settings_string(bs->values, listener_setting_key(bs, "A", "PLAIN", NAME)),
                        "mechanism");
    assert_string_equal(settings_string(bs->values, listener_setting_key(bs, "A", "OTHER", NAME)),
                        "listener");
    assert_string_equal(listener_setting_key(bs, "B", "PLAIN", NAME), NAME);
    broker_settings_free(bs);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(mapping_rules_match_kafka),
        cmocka_unit_test(address_limits_match_any_spelling),
        cmocka_unit_test(the_longest_prefix_applies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
