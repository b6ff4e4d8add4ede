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
        {"", "{\"resume_token\":\"x\"}"},
        {"body", "{\"api_key\": \"x\"}", "{\"api_key\": \"[hidden]\"}"},
        {"", "a.BadTokenException: expired\n\tat a.B.c(Token.java:12)"},
    };
    LOCAL_ARENA(arena);
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        const char *masked = connector_secret_mask(&arena, cases[i][0], cases[i][1], NULL);
        assert_string_equal(masked, cases[i][cases[i][2] != NULL ? 2 : 1]);
        assert_int_equal(masked == cases[i][1], cases[i][2] == NULL);
    }
}

static void test_scrubs_messages(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    json_auto_t *config =
        json_pack("{ss ss ss ss ss ss}", "connector.class", "P", "salt", " in ", "url",
                  "x://u:tiger@h", "a", "for", "pwd", "abcdefgh", "token", "abcdefgh-2");
    json_auto_t *types = json_pack("{s{sb}}", "P", "salt", true);
    struct connector_secrets s = {types, {config}};
    assert_string_equal(connector_secret_scrub(&arena, "abcdefgh-2: invalid 'in' for tiger", &s),
                        "[hidden]: invalid '[hidden]' for [hidden]");
    assert_null(connector_secret_scrub(&arena, NULL, &s));
}

static void test_classifies_settings(UNUSED void **state)
{
    static const struct {
        const char *key, *value;
        enum connector_secrecy secrecy;
    } cases[] = {
        {"connector.class", " P ", CONNECTOR_PLAIN},
        {"salt", "x", CONNECTOR_PASSWORD},
        {"transforms.a.type", "P", CONNECTOR_PLAIN},
        {"transforms.a.salt", "x", CONNECTOR_PASSWORD},
        {"transforms.a.target.type", "unix", CONNECTOR_PLAIN},
        {"transforms.a.target.unit", "x", CONNECTOR_PLAIN},
        {"transforms.b.c.type", "P", CONNECTOR_PLAIN},
        {"transforms.b.c.salt", "x", CONNECTOR_PASSWORD},
        {"transforms.removed.salt", "x", CONNECTOR_UNTYPED},
        {"key.converter", "Absent", CONNECTOR_PLAIN},
        {"key.converter.pin", "x", CONNECTOR_UNTYPED},
        {"value.converter.schemas.enable", "false", CONNECTOR_PLAIN},
    };
    json_auto_t *config = json_object();
    json_auto_t *types = json_pack("{s{sb}}", "P", "salt", true);
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        json_object_set_new(config, c->key, json_string(c->value));
        assert_int_equal(
            connector_secret_classify(&(struct connector_secrets){types, {config}}, c->key),
            c->secrecy);
    }
    assert_true(json_is_null(json_object_get(types, "Absent")));
}

/* A trace can quote a record, so a producer chooses how many secrets it appears to have. */
static void test_masks_whole_message_with_too_many_secrets(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    const char *text = "";
    for (int count = 1; count <= 257; count++) {
        text = arena_printf(&arena, "%spwd=tiger;", text);
        const char *masked = connector_secret_mask(&arena, "", text, NULL);
        assert_null(strstr(masked, "tiger"));
        assert_int_equal(str_equal(masked, "[hidden]"), count == 257);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_masks_values), cmocka_unit_test(test_classifies_settings),
        cmocka_unit_test(test_scrubs_messages),
        cmocka_unit_test(test_masks_whole_message_with_too_many_secrets)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
