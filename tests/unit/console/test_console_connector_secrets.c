/* Checks which parts of a connector's config, and of the worker's messages, are masked. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/model/connector_secrets.h"

static void test_masks_values(UNUSED void **state)
{
    /* The key, the value, and the result if it differs. */
    static const char *const cases[][3] = {
        {"connection.password", "a b", "[hidden]"},
        {"aws.secretAccessKey", "x", "[hidden]"},
        {"value.converter.basic.auth.user.info", "u:p", "[hidden]"},
        {"value.converter.basic.auth.user.info", "${env:U}:${env:P}"},
        {"value.converter.basic.auth.credentials.source", "USER_INFO"},
        {"key.converter", "org.example.Converter"},
        {"password", ""},
        {"password", "${file:/etc/secrets:password}"},
        {"password", "${env:P}x", "[hidden]"},
        {"password", "${plain}", "[hidden]"},
        {"a.sasl.jaas.config", "M required pin=\"x\";", "[hidden]"},
        {"a.sasl.jaas.config", "M required password=\"${env:P}\";"},
        {"a.sasl.jaas.config", "M u=\"${env:U}\" password=\"a\\\" b\";",
         "M u=\"${env:U}\" password=\"[hidden]\";"},
        {"uri", "mongodb://u:p@s/s@h:1/d?w=1", "mongodb://u:[hidden]@h:1/d?w=1"},
        {"uri", "mongodb://${env:U}:${env:P}@h"},
        {"url", "https://key@h/", "https://[hidden]@h/"},
        {"url", "https://token-server:8443/a"},
        {"url", "jdbc:x://h:1/d?password=p&ssl=true", "jdbc:x://h:1/d?password=[hidden]&ssl=true"},
        {"url", "x://h:1;user=a@b;Password={c@;d};e=f", "x://h:1;user=a@b;Password={[hidden]};e=f"},
        {"url", "jdbc:oracle:thin:u/p@h:1", "jdbc:oracle:thin:u/[hidden]@h:1"},
        {"headers", "Authorization: Bearer x,A: b", "Authorization: [hidden],A: b"},
        {"body", "{\"api_key\": \"x\"}", "{\"api_key\": \"[hidden]\"}"},
        {"", "a.BadTokenException: expired\n\tat a.B.c(Token.java:12)"},
    };
    LOCAL_ARENA(arena);
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        const char *masked = connector_secret_mask(&arena, cases[i][0], cases[i][1], false);
        assert_string_equal(masked, cases[i][cases[i][2] != NULL ? 2 : 1]);
        assert_int_equal(masked == cases[i][1], cases[i][2] == NULL);
    }
    assert_string_equal(connector_secret_mask(&arena, "salt", "x", true), "[hidden]");
}

static void test_scrubs_messages(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    json_auto_t *config = json_pack("{ss ss ss}", "salt", "in", "url", "x://u:tiger@h", "a", "for");
    json_auto_t *passwords = json_pack("{sb}", "salt", true);
    assert_string_equal(connector_secret_scrub(&arena, "invalid 'in' for tiger", config, passwords),
                        "invalid '[hidden]' for [hidden]");
    assert_null(connector_secret_scrub(&arena, NULL, config, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_masks_values),
                                       cmocka_unit_test(test_scrubs_messages)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
