/* Tests the JAAS parser, whose escapes and comments are those of java.io.StreamTokenizer in Java
 * 17, and the startup checks of the SASL settings. */
#include "broker/config/sasl_config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "broker/config/kerberos_rules.h"
#include "common/base/mem.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"
#include "tests/unit/config/load_fixture.h"

#define PLAIN "x.PlainLoginModule required "

static void assert_message(const struct err_text *text, const char *expected)
{
    if (strstr(text->text, expected) == NULL || strstr(text->text, "hush") != NULL) {
        fail_msg("expected \"%s\" and no secret in \"%s\"", expected, text->text);
    }
}

static void jaas_values_are_decoded(void **state)
{
    (void)state;
    struct jaas jaas;
    assert_int_equal(
        jaas_read(" x.ScramLoginModule  Optional\n a=\"al ice ;\" b=1 b = 'a\"b\\'c\\\\' "
                  "/* c=1 */ // c=2\n d=\"//\\t\\101\\351\";",
                  &jaas, NULL),
        ERR_NONE);
    assert_int_equal(jaas.module, JAAS_SCRAM);
    assert_string_equal(jaas_option(&jaas, "a"), "al ice ;");
    assert_string_equal(jaas_option(&jaas, "b"), "a\"b'c\\");
    assert_null(jaas_option(&jaas, "c"));
    assert_string_equal(jaas_option(&jaas, "d"), "//\tA\xc3\xa9");
    jaas_free(&jaas);
}

static void invalid_jaas_is_explained(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"", "must be Kafka's PlainLoginModule"},
        {"x.ScramLoginModule password=hush;", "'required' is missing"},
        {PLAIN "username=\"a password=hush;", "not closed"},
        {PLAIN "password=\"hush\\0\";", "malformed"},
        {PLAIN "password hush;", "must have the form NAME="},
        {PLAIN "/* user_a=hush;", "must have the form NAME="},
        {PLAIN "user_a=a;hush", "follows the final"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct jaas jaas;
        struct err_text text;
        assert_int_equal(jaas_read(cases[i][0], &jaas, &text), ERR_INVALID);
        assert_message(&text, cases[i][1]);
    }
}

#define ENABLE   "sasl.enabled.mechanisms="
#define JAAS     "listener.name.sasl_plaintext.plain.sasl.jaas.config="
#define KERBEROS "listener.name.sasl_plaintext.gssapi.sasl.jaas.config=x.Krb5LoginModule required "
#define JWKS     ENABLE "OAUTHBEARER\nsasl.oauthbearer.jwks.endpoint.url="
#define BETWEEN                                                                                    \
    ENABLE "SCRAM-SHA-256\ninter.broker.listener.name=SASL_PLAINTEXT\nsasl.mechanism.inter."       \
           "broker.protocol="

static void incomplete_settings_stop_the_start(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"", "sasl.enabled.mechanisms is not set, so GSSAPI (Kerberos, Kafka's default) applies"},
        {ENABLE "GSSAPI", "set listener.name.sasl_plaintext.gssapi.sasl.jaas.config = com.sun."},
        {ENABLE "NTLM", "NTLM is not supported"},
        {KERBEROS "useKeyTab=true keyTab=k;", "needs keyTab=\"PATH\" and principal"},
        {KERBEROS "keyTab=k principal=p;", "needs useKeyTab=true"},
        {KERBEROS
         "useKeyTab=true keyTab=k principal=p serviceName=a;\nsasl.kerberos.service.name=b",
         "differs"},
        {BETWEEN "GSSAPI\n" KERBEROS "useKeyTab=true keyTab=k principal=p;",
         "needs sasl.kerberos.service.name"},
        {ENABLE "PLAIN", "set listener.name.sasl_plaintext.plain.sasl.jaas.config"},
        {"sasl.jaas.config=" PLAIN "user_a=hush;", "listener.name.LISTENER.MECHANISM"},
        {ENABLE "OAUTHBEARER", "unsigned tokens are never accepted"},
        {JWKS "ftp://a", "to start with https://"},
        {JWKS "file:/a", "expected.issuer"},
        {JWKS "file:/a\nsasl.oauthbearer.allow.unverified.issuer=true", "expected.audience"},
        {BETWEEN "NTLM", "NTLM is not supported"},
        {BETWEEN "OAUTHBEARER", "set sasl.oauthbearer.token.endpoint.url"},
        {BETWEEN "OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=https://a", "client.secret"},
        {BETWEEN "SCRAM-SHA-256", "username=\"NAME\""},
        {BETWEEN "PLAIN\n" JAAS PLAIN "username=a password=hush;", "add that mechanism"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct broker_settings *bs = broker_settings_new();
        struct err_text text;
        load_file(bs, "b.ini", cases[i][0]);
        assert_int_equal(
            broker_settings_set(bs, "listeners=PLAINTEXT://a:1,SASL_PLAINTEXT://a:2", &text),
            ERR_NONE);
        assert_int_equal(broker_settings_check(bs, &text), ERR_INVALID);
        assert_message(&text, cases[i][1]);
        broker_settings_free(bs);
    }
}

/* A string of the Kafka protocol has at most 32,767 bytes, but passwords are never described. */
static void only_passwords_may_exceed_a_protocol_string(void **state)
{
    (void)state;
    for (int is_password = 0; is_password <= 1; is_password++) {
        struct broker_settings *bs = broker_settings_new();
        struct bytes file = {0};
        bytes_printf(&file, "%s=%032768d",
                     is_password ? JAAS PLAIN "user_a" : "sasl.kerberos.kinit.cmd", 0);
        assert_int_equal(load_file(bs, "b.ini", (char *)file.data), !is_password);
        assert_int_equal(broker_settings_check(bs, NULL), is_password ? ERR_NONE : ERR_INVALID);
        bytes_free(&file);
        broker_settings_free(bs);
    }
}

/* The results are those of KerberosShortNamer in Apache Kafka 4.4.0, with the default realm R. */
static void kerberos_principals_are_mapped(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"DEFAULT", "ann@R", "ann"},
        {"DEFAULT", "kafka/host@R", "kafka"},
        {"DEFAULT", "ann@OTHER", NULL},
        {"DEFAULT", "a/b/c@R", NULL},
        {"RULE:[1:$1@$0](.*@OTHER)s/@.*//", "ann@OTHER", "ann"},
        {"RULE:[1:$1@$0](.*@OTHER)s/@.*//", "ann@OTHER.ORG", NULL},
        {"RULE:[1:$1@$0]", "ann@R", NULL},
        {"RULE:[1:$1]", "kafka/host@R", NULL},
        {"RULE:[2:$2.$1]/L", "Kafka/Host@R", "host.kafka"},
        {"RULE:[1:$1]U", "ann@R", "ANN"},
        {"RULE:[1:$1]s/n/m/", "ann@R", "amn"},
        {"RULE:[1:$1]s/n/m/g/U", "ann@R", "AMM"},
        {"RULE:[1:$1]s/x/y/L", "Ann@R", "ann"},
        {"RULE:[1:$1](a.*)s/(a)(.*)/$2\\$$1/", "ann@R", "nn$a"},
        {"RULE:[1:$1]s/a/$1/", "ann@R", NULL},
        {"RULE:[1:$2]", "ann@R", NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct setting_list rules = {&cases[i][0], 1};
        struct err_text text;
        assert_int_equal(kerberos_rules_check(rules, &text), ERR_NONE);
        char *user = kerberos_rules_apply(rules, "R", cases[i][1], &text);
        assert_string_equal(user != NULL ? user : "(refused)",
                            cases[i][2] != NULL ? cases[i][2] : "(refused)");
        mem_free(user);
    }
    /* A rule that applies and fails is not followed by the next one. */
    static const char *const two[] = {"RULE:[1:$1@$0]", "DEFAULT"};
    assert_null(kerberos_rules_apply((struct setting_list){two, 2}, "R", "ann@R", NULL));
    static const char *const invalid[] = {"default",          "RULE:[:$1]",     "RULE:[1:$1",
                                          "RULE:[1:$1]((a))", "RULE:[1:$1]([)", "RULE:[1:$1]s/a/b",
                                          "RULE:[1:$1]s/a",   "RULE:[1:$1]/X",  "RULE:[1$1]"};
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        assert_int_equal(kerberos_rules_check((struct setting_list){&invalid[i], 1}, NULL),
                         ERR_INVALID);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_passwords_may_exceed_a_protocol_string),
        cmocka_unit_test(kerberos_principals_are_mapped),
        cmocka_unit_test(jaas_values_are_decoded),
        cmocka_unit_test(invalid_jaas_is_explained),
        cmocka_unit_test(incomplete_settings_stop_the_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
