/* Tests connection settings: properties and JAAS parsing, precedence, validation and address
 * mapping. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <cmocka.h>
#include <uv.h>

#include "common/base/properties.h"
#include "console/client/config/client_config.h"
#include "console/client/config/cluster_context.h"
#include "console/client/config/connection_options.h"
#include "tests/support/test_main.h"

static char folder[64];
static struct err_text why;

static int setup(void **state)
{
    (void)state;
    why.text[0] = '\0';
    snprintf(folder, sizeof folder, "/tmp/barnabas-connection-XXXXXX");
    assert_non_null(mkdtemp(folder));
    setenv("XDG_CONFIG_HOME", folder, 1);
    return 0;
}

static int teardown(void **state)
{
    char command[128];
    (void)state;
    snprintf(command, sizeof command, "rm -r %s", folder);
    return system(command);
}

/* Writes a file and returns its path. The two most recently returned paths remain valid. */
static const char *write_file(const char *name, const char *text)
{
    static char paths[2][128];
    static int slot;
    char *path = paths[slot = 1 - slot];
    snprintf(path, sizeof paths[0], "%s/%s", folder, name);
    FILE *out = fopen(path, "we");
    assert_non_null(out);
    fputs(text, out);
    fclose(out);
    return path;
}

static void assert_error_contains(const char *message)
{
    if (strstr(why.text, message) == NULL) {
        fail_msg("error '%s' does not contain '%s'", why.text, message);
    }
}

static enum err on_pair(void *ctx, int line, const char *key, const char *value,
                        struct err_text *text)
{
    struct bytes *all = ctx;
    (void)text;
    bytes_printf(all, "%d[%s|%s]", line, key, value);
    return ERR_NONE;
}

static void test_properties_are_read_as_java_does(void **state)
{
    static const struct {
        const char *text, *pairs;
    } rows[] = {
        {"", ""},
        {"a=b", "1[a|b]"},
        {"# no=1\n! no=2\n\n  a = b c \r\nd:e\rf g\n", "4[a|b c ]5[d|e]6[f|g]"},
        {"a\\ b\\=c=d=e", "1[a b=c|d=e]"},
        {"a=1\\\n   2\\\r\n\t3\nb=4", "1[a|123]4[b|4]"},
        {"a=\\u0041\\u00fc\\t\\q\\\\", "1[a|A\xc3\xbc\tq\\]"},
        {"a=\\ud83d\\ude00", "1[a|\xf0\x9f\x98\x80]"},
        {"a=\xfc", "1[a|\xc3\xbc]"},
        {"a", "1[a|]"},
        {"a=b\\", "1[a|b]"},
        {"a = = b", "1[a|= b]"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct bytes all = {0};
        assert_int_equal(
            properties_read("f", rows[i].text, strlen(rows[i].text), on_pair, &all, &why),
            ERR_NONE);
        bytes_append(&all, "", 1);
        assert_string_equal((char *)all.data, rows[i].pairs);
        bytes_free(&all);
    }
    struct bytes none = {0};
    assert_int_equal(properties_read("f", "\na=\\u12x4", 9, on_pair, &none, &why), ERR_INVALID);
    assert_error_contains("f:2: four hexadecimal digits");
    bytes_free(&none);
}

#define KAFKA "org.apache.kafka.common.security."

static enum err apply(struct target *o, struct context *c)
{
    return context_apply(o, c, &why);
}

static void test_setting_precedence(void **state)
{
    char text[400];
    struct context c;
    (void)state;
    const char *file = write_file("a.properties", "security.protocol=SSL\nsasl.mechanism=PLAIN\n"
                                                  "sasl.mechanism=SCRAM-SHA-512\nacks=all\n"
                                                  "bootstrap.servers=file:1\nsocks5=x:1\n"
                                                  "security.protocl=SSL\n");
    snprintf(text, sizeof text,
             "[prod]\ncommand.config = %s\nsecurity.protocol = sasl_ssl\n"
             "map = a=b\n  c:1=d:2\nsocks5 = here:1\n",
             file);
    char command[200];
    snprintf(command, sizeof command, "mkdir -p %s/barnabas", folder);
    assert_int_equal(system(command), 0);
    write_file("barnabas/console.ini", text);
    struct target o = {.context = "prod"};
    assert_int_equal(apply(&o, &c), ERR_NONE);
    assert_string_equal(o.bootstrap, "file:1");
    assert_string_equal(settings_string(c.settings, "security.protocol"), "SASL_SSL");
    assert_string_equal(settings_string(c.settings, "sasl.mechanism"), "SCRAM-SHA-512");
    assert_string_equal(settings_string(c.settings, "socks5"), "here:1");
    assert_int_equal(settings_list(c.settings, "map").count, 2);
    assert_non_null(
        strstr(o.notice, "a.properties: ignored properties: socks5 (set it in console.ini), acks, "
                         "security.protocl (did you mean security.protocol?)"));
    context_free(&c);
    o = (struct target){.context = "prod",
                        .bootstrap = "b:1",
                        .set = {{"command-config", "command.config", file},
                                {"map", "map", "x=y"},
                                {"map", "map", "z=y"}},
                        .set_count = 3};
    assert_int_equal(apply(&o, &c), ERR_NONE);
    assert_string_equal(settings_string(c.settings, "security.protocol"), "SSL");
    assert_string_equal(settings_list(c.settings, "map").items[1], "z=y");
    assert_string_equal(o.bootstrap, "b:1");
    context_free(&c);
}

static void test_secret_files(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        mode_t mode;
        enum err error;
        bool warns;
    } rows[] = {
        {"ssl.key.password=hush", 0644, ERR_NONE, true},
        {"ssl.key.password=hush", 0640, ERR_NONE, false},
        {"sasl.jaas.config=a.PlainLoginModule required password=hush;", 0604, ERR_NONE, true},
        {"sasl.jaas.config=a.PlainLoginModule required username=a;", 0644, ERR_NONE, false},
        {"basic.auth.user.info=a:${file:/s:k}", 0600, ERR_INVALID, false}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const char *file = write_file("secret.properties", rows[i].text);
        assert_int_equal(chmod(file, rows[i].mode), 0);
        struct context c;
        struct target o = {.bootstrap = "b:1",
                           .set = {{"command-config", "command.config", file}},
                           .set_count = 1};
        assert_int_equal(apply(&o, &c), rows[i].error);
        assert_int_equal(strstr(o.notice, "secret.properties holds a secret") != NULL,
                         rows[i].warns);
        context_free(&c);
    }
}

static struct connection_options *options_of(const char *const *pairs, enum err expected)
{
    struct settings *s = client_config_new();
    struct connection_options *w = NULL;
    for (; pairs[0] != NULL; pairs += 2) {
        assert_int_equal(settings_set(s, pairs[0], pairs[1], SETTING_FROM_ARGUMENT, "here", &why),
                         ERR_NONE);
    }
    assert_int_equal(connection_options_new(s, &w, &why), expected);
    client_config_free(s);
    return w;
}

#define OPTIONS(expected, ...) options_of((const char *const[]){__VA_ARGS__, NULL}, expected)

static void test_invalid_settings_are_named(void **state)
{
    const char *user = KAFKA "scram.ScramLoginModule required username=alice;";
    const char *known = KAFKA "scram.ScramLoginModule required username=alice password=pw;";
    (void)state;
    assert_null(OPTIONS(ERR_NONE, "security.protocol", "PLAINTEXT"));
    assert_null(OPTIONS(ERR_INVALID, "map", "a"));
    assert_error_contains("here: map a: expected ADVERTISED=REACHABLE");
    assert_null(OPTIONS(ERR_INVALID, "map", "a:x=b"));
    assert_error_contains("here: map a:x=b: the port must be a number");
    assert_null(OPTIONS(ERR_INVALID, "socks5", "a:99999"));
    assert_error_contains("here: socks5 a:99999: the port must be");
    assert_null(OPTIONS(ERR_INVALID, "security.protocol", "SASL_PLAINTEXT"));
    assert_error_contains(
        "GSSAPI (Kerberos, Kafka's default mechanism) needs sasl.kerberos.service.name");
    assert_null(
        OPTIONS(ERR_INVALID, "security.protocol", "SASL_PLAINTEXT", "sasl.jaas.config", known));
    assert_error_contains("sasl.jaas.config is for another mechanism: set sasl.mechanism");
    assert_null(
        OPTIONS(ERR_NOT_FOUND, "security.protocol", "SSL", "ssl.truststore.location", "/none"));
    assert_error_contains("ssl.truststore.location: cannot read /none: No such file");
    assert_null(OPTIONS(ERR_NOT_FOUND, "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism",
                        "PLAIN", "sasl.jaas.config", user, "password.file", "/none"));
    assert_error_contains("/none");
    connection_options_free(OPTIONS(ERR_NONE, "security.protocol", "SASL_PLAINTEXT",
                                    "sasl.mechanism", "PLAIN", "sasl.jaas.config", user,
                                    "password.file", write_file("pw", "secret\nrest")));
    setenv("BARNABAS_PASSWORD", "secret", 1);
    connection_options_free(OPTIONS(ERR_NONE, "security.protocol", "SASL_PLAINTEXT",
                                    "sasl.mechanism", "PLAIN", "sasl.jaas.config", user));
    setenv("BARNABAS_PASSWORD", "${PASSWORD}", 1);
    assert_null(OPTIONS(ERR_INVALID, "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism",
                        "PLAIN", "sasl.jaas.config", user));
    assert_error_contains("BARNABAS_PASSWORD holds a ${...} placeholder");
    unsetenv("BARNABAS_PASSWORD");
}

/* Nothing listens on the test ports, so the connection error reveals which address was tried. */
static void on_closed(void *ctx, struct net_conn *conn, enum err reason, const char *text)
{
    (void)ctx;
    (void)conn;
    (void)reason;
    err_set(&why, "%s", text);
}

static void on_frame(void *ctx, struct net_conn *conn, struct buf *frame)
{
    (void)ctx;
    (void)conn;
    buf_unref(frame);
}

static void assert_connects_to(struct connection_options *w, const char *host, uint16_t port,
                               const char *where)
{
    static const struct net_conn_events events = {.frame = on_frame, .closed = on_closed};
    uv_loop_t loop;
    uv_loop_init(&loop);
    struct net *net = net_new(&loop, NULL);
    why.text[0] = '\0';
    connection_options_connect(w, net, host, port, 1000, &events, NULL);
    while (why.text[0] == '\0') {
        uv_run(&loop, UV_RUN_ONCE);
    }
    assert_error_contains(where);
    net_free(net);
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
}

static void test_address_mapping_and_proxy(void **state)
{
    (void)state;
    struct connection_options *w = OPTIONS(
        ERR_NONE, "map", "kafka-1:9092=127.0.0.1:2,kafka-1=127.0.0.1,[fd00::7]=127.0.0.1:3");
    assert_connects_to(w, "kafka-1", 9092, "127.0.0.1:2:");
    assert_connects_to(w, "Kafka-1", 4, "127.0.0.1:4:");
    assert_connects_to(w, "fd00::7", 9092, "127.0.0.1:3:");
    assert_connects_to(w, "127.0.0.1", 5, "127.0.0.1:5:");
    connection_options_free(w);
    w = OPTIONS(ERR_NONE, "socks5", "127.0.0.1:6");
    assert_connects_to(w, "kafka-1", 9092, "127.0.0.1:6:");
    connection_options_free(w);
    assert_connects_to(NULL, "127.0.0.1", 7, "127.0.0.1:7:");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_properties_are_read_as_java_does),
        cmocka_unit_test_setup_teardown(test_setting_precedence, setup, teardown),
        cmocka_unit_test_setup_teardown(test_secret_files, setup, teardown),
        cmocka_unit_test_setup_teardown(test_invalid_settings_are_named, setup, teardown),
        cmocka_unit_test(test_address_mapping_and_proxy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
