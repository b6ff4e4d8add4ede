/* Checks which parts of a connector's config, and of the worker's messages, are masked. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/features/connect/connector_secrets.h"
#include "tests/support/test_main.h"

#define RANDOM           "f4k3F4K3f4k3F4K3f4k3F4K3"
#define PEM(label, body) "-----BEGIN " label "-----" body "-----END " label "-----"

/* The key, the value, and the result if it differs. */
static const char *const values[][3] = {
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
    {"url", "jdbc:oracle:oci:u/p@h", "jdbc:oracle:oci:u/[hidden]@h"},
    {"db.pw", "x", "[hidden]"},
    {"tls.psk", "x", "[hidden]"},
    {"options", "password\t=\tx", "password\t=\t[hidden]"},
    {"body", "[\"{\\\"password\\\":\\\"x,y\\\"}\",1]", "[\"{\\\"password\\\":\\\"[hidden]\",1]"},
    {"a", "basic FAKE1fake2FAKE3fake4FAKE5", "basic [hidden]"},
    {"a", "sk-proj-fake-fake-fake-fake", "[hidden]"},
    {"headers", "Authorization=Token x,A=b", "Authorization=[hidden],A=b"},
    {"headers", "Authorization: Bearer x,A: b", "Authorization: [hidden],A: b"},
    {"", "{\"resume_token\":\"x\"}"},
    {"body", "{\"api_key\": \"x\"}", "{\"api_key\": \"[hidden]\"}"},
    {"", "a.BadTokenException: expired\n\tat a.B.c(Token.java:12)"},
    {"tls.client.key", PEM("EC PRIVATE KEY", "\nfake\n"), PEM("EC PRIVATE KEY", "[hidden]")},
    {"", "cut: -----BEGIN PRIVATE KEY-----\nfa", "cut: -----BEGIN PRIVATE KEY-----[hidden]"},
    {"tls.ca", PEM("CERTIFICATE", "\nfake\n")},
    {"tls.client.key", "/etc/tls/client2.key"},
    {"eventhubs.sas.key", "x", "[hidden]"},
    {"eventhubs.sas.key.name", "sender"},
    {"eventhubs.sas.key", "${file:/etc/s:key}"},
    {"vendor.key", RANDOM "==", "[hidden]"},
    {"partition.key", "customerAccountRegionIdV2"},
    {"key.converter", "org.example.s3.Base64ToUtf8V2Converter"},
    {"client.id", RANDOM},
    {"header", "Bearer fake", "Bearer [hidden]"},
    {"header", "Bearer ${env:T}"},
    {"header", "Basic ZmFrZQ==", "Basic [hidden]"},
    {"header", "Token " RANDOM, "Token [hidden]"},
    {"headers", "Authorization=Bearer fake1", "Authorization=[hidden]"},
    {"", "Bearer token has expired. Use Basic Authentication."},
    {"", "got eyJhbGciFAKE.FAKEFAKE.FAKE, not", "got [hidden], not"},
    {"headers", "Cookie: a=b; c=d,A: b", "Cookie: [hidden],A: b"},
    {"headers", "Cookie=a=b; c=d", "Cookie=[hidden]"},
    {"cookie.policy", "none"},
    {"headers", "Ocp-Apim-Subscription-Key:x", "Ocp-Apim-Subscription-Key:[hidden]"},
    {"headers", "{\"X-Key\":\"" RANDOM "\"}", "{\"X-Key\":\"[hidden]\"}"},
    {"url", "https://h/a?key=x&code=y&n=1", "https://h/a?key=[hidden]&code=[hidden]&n=1"},
    {"url", "https://h/a?key=${key}&sort_key=id&code=${env:C}"},
    {"", "Record(key=7) failed with code=500"},
    {"url", "https://hooks.example/services/a/b", "https://hooks.example/[hidden]"},
    {"url", "https://h/api/webhooks/1/x?a=b", "https://h/api/webhooks/[hidden]?a=b"},
    {"url", "https://h/v1/" RANDOM "/send", "https://h/v1/[hidden]"},
    {"chat.webhook.url", "https://h/x", "[hidden]"},
    {"chat.webhook.url", "https://hooks.example/services/${env:P}"},
    {"url", "https://hooks.example/"},
    {"url", "https://h/1a2b3c4d-1a2b-1a2b-1a2b-1a2b3c4d5e6f/oauth2/v2.0/token"},
};

static void test_masks_values(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    for (size_t i = 0; i < ARRAY_LENGTH(values); i++) {
        const char *masked = secret_text_mask(&arena, values[i][0], values[i][1]);
        assert_string_equal(masked, values[i][values[i][2] != NULL ? 2 : 1]);
        assert_int_equal(masked == values[i][1], values[i][2] == NULL);
        /* A bundle masks the output of commands again. */
        assert_string_equal(secret_text_mask(&arena, values[i][0], masked), masked);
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
        const char *masked = secret_text_mask(&arena, "", text);
        assert_null(strstr(masked, "tiger"));
        assert_int_equal(str_equal(masked, "[hidden]"), count == 257);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_masks_values), cmocka_unit_test(test_classifies_settings),
        cmocka_unit_test(test_scrubs_messages),
        cmocka_unit_test(test_masks_whole_message_with_too_many_secrets)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
