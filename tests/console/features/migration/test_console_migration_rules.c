/* Compares the rules of `barnabas cluster check --migration` with the broker's own validation. If a
 * test fails after a setting or feature was reclassified, update the feature's rules.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "broker/config/broker_config.h"
#include "common/wire/features.h"
#include "console/features/migration/rules.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

/* Evaluates a NULL-terminated list of KEY=VALUE configs. */
static enum migration_severity evaluate(enum config_resource type, int8_t source,
                                        const char *const *assignments)
{
    LOCAL_ARENA(arena);
    struct admin_config configs[16];
    struct admin_resource result = {.type = type, .configs.items = configs};
    for (; *assignments != NULL; assignments++) {
        char *value = arena_strdup(&arena, *assignments);
        const char *name = strsep(&value, "=");
        configs[result.configs.count++] = (struct admin_config){name, value, source, .type = 2};
    }
    struct migration_report report = {0};
    migration_check_configs(&report, "object", &result);
    enum migration_severity worst = report.worst;
    arena_free(&report.arena);
    return worst;
}

static void expect_blocker(enum config_resource type, int8_t source, const char *prefix,
                           const char *name, const char *value, bool expected)
{
    struct arena arena = {0};
    const char *list[] = {arena_printf(&arena, "%s%s=%s", prefix, name, value), NULL};
    if ((evaluate(type, source, list) == MIGRATION_BLOCKER) != expected) {
        fail_msg("%s must %sbe a blocker in console/features/migration/rules.c", list[0],
                 expected ? "" : "not ");
    }
    arena_free(&arena);
}

/* The broker accepts only some values of these implemented settings. */
static const char *const partly_supported[][3] = {
    {"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "a.B"},
    {"group.consumer.assignors", "range,uniform", "range,a.B"},
    {"group.share.assignors", "simple", "a.B"},
    {"group.streams.assignors", "sticky", "a.B"},
    {"remote.log.storage.manager.class.name", "io.aiven.kafka.tieredstorage.RemoteStorageManager",
     "a.B"},
    {"replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector", "a.B"},
    {"sasl.login.callback.handler.class",
     "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler", "a.B"},
    {"sasl.oauthbearer.jwt.retriever.class",
     "org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever", "a.B"},
    {"sasl.server.callback.handler.class",
     "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler", "a.B"},
    {"sasl.login.class", "org.apache.kafka.common.security.authenticator.DefaultLogin", "a.B"},
    {"ssl.provider", "SunJSSE", "BC"},
    {"ssl.trustmanager.algorithm", "SunX509", "Other"},
};
enum { PARTLY_SUPPORTED = sizeof partly_supported / sizeof *partly_supported };

static void compare_table(const struct settings_table *table, enum config_resource type,
                          int8_t source)
{
    for (size_t i = 0; i < settings_table_count(table); i++) {
        const struct setting_def *def = settings_table_at(table, i);
        /* A mirror topic and the groups of users block the way back to Kafka. */
        bool rejected = def->effect == EFFECT_UNSUPPORTED ||
                        str_equal(def->name, "mirror.source") ||
                        str_equal(def->name, "sasl.oauthbearer.groups.claim.name");
        for (int k = 0; k < PARTLY_SUPPORTED; k++) {
            rejected |= strcmp(def->name, partly_supported[k][0]) == 0;
        }
        expect_blocker(type, source, "", def->name,
                       def->default_text != NULL ? def->default_text : "", false);
        expect_blocker(type, source, "", def->name, "other", rejected);
        if (def->flags & SETTING_SCOPED) {
            expect_blocker(type, source, "listener.name.a.plain.", def->name, "other", rejected);
        }
    }
}

static void test_every_setting(void **state)
{
    struct broker_settings *bs = broker_settings_new();
    (void)state;
    compare_table(bs->broker_table, CONFIG_RESOURCE_BROKER, CONFIG_SOURCE_STATIC_BROKER);
    compare_table(bs->topic_table, CONFIG_RESOURCE_TOPIC, CONFIG_SOURCE_TOPIC);
    compare_table(bs->group_table, CONFIG_RESOURCE_GROUP, CONFIG_SOURCE_GROUP);
    broker_settings_free(bs);
}

static void test_dynamic_settings(void **state)
{
    static const char *const cases[][2] = {{"listeners", "PLAINTEXT://a:1"},
                                           {"advertised.listeners", "PLAINTEXT://a:1"},
                                           {"listener.security.protocol.map", "A:SSL"},
                                           {"config.providers", "file"},
                                           {"max.connections.per.ip", "0"},
                                           {"max.connections.per.ip", "1"}};
    struct broker_settings *bs = broker_settings_new();
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        enum err error = broker_settings_override_check(bs, cases[i][0], SETTING_LAYER_BROKER,
                                                        cases[i][1], NULL);
        expect_blocker(CONFIG_RESOURCE_BROKER, CONFIG_SOURCE_DYNAMIC_BROKER, "", cases[i][0],
                       cases[i][1], error != ERR_NONE);
    }
    broker_settings_free(bs);
}

static void compare_startup(const char *const *assignments, bool starts)
{
    struct broker_settings *bs = broker_settings_new();
    struct err_text text = {""};
    bool valid = true;
    for (const char *const *at = assignments; valid && *at != NULL; at++) {
        valid = broker_settings_set(bs, *at, &text) == ERR_NONE;
    }
    if ((valid && broker_settings_check(bs, &text) == ERR_NONE) != starts) {
        fail_msg("unexpected result for %s: %s", assignments[0], text.text);
    }
    assert_int_equal(evaluate(CONFIG_RESOURCE_BROKER, CONFIG_SOURCE_STATIC_BROKER, assignments),
                     starts ? MIGRATION_READY : MIGRATION_BLOCKER);
    broker_settings_free(bs);
}

static void test_partly_supported_settings(void **state)
{
    struct arena arena = {0};
    (void)state;
    for (int i = 0; i < PARTLY_SUPPORTED; i++) {
        for (int k = 1; k <= 2; k++) {
            const char *list[] = {
                arena_printf(&arena, "%s=%s", partly_supported[i][0], partly_supported[i][k]),
                "remote.log.storage.system.enable=true", "rsm.config.storage.root=/", NULL};
            compare_startup(list, k == 1);
        }
    }
    arena_free(&arena);
}

#define LOGIN                                                                                      \
    ".plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "    \
    "username=\"a\" password=\"b\";"

static void test_mechanisms(void **state)
{
    static const char *const changes[] = {"listener.name.a.sasl.enabled.mechanisms=NTLM",
                                          "sasl.mechanism.inter.broker.protocol=NTLM",
                                          "sasl.mechanism.controller.protocol=NTLM"};
    const char *list[] = {"listener.name.a.sasl.enabled.mechanisms=PLAIN",
                          "sasl.mechanism.inter.broker.protocol=PLAIN",
                          "sasl.mechanism.controller.protocol=PLAIN",
                          "sasl.enabled.mechanisms=PLAIN",
                          "listeners=A://h:1,C://h:2",
                          "listener.security.protocol.map=A:SASL_PLAINTEXT,C:SASL_PLAINTEXT",
                          "inter.broker.listener.name=A",
                          "controller.listener.names=C",
                          ("listener.name.a" LOGIN),
                          ("listener.name.c" LOGIN),
                          NULL};
    (void)state;
    compare_startup(list, true);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        const char *original = list[i];
        list[i] = changes[i];
        compare_startup(list, false);
        list[i] = original;
    }
}

static void test_other_object_stores(void **state)
{
    (void)state;
    expect_blocker(CONFIG_RESOURCE_BROKER, CONFIG_SOURCE_STATIC_BROKER, "rsm.config.storage.",
                   "gcs.bucket.name", "b", true);
    expect_blocker(CONFIG_RESOURCE_BROKER, CONFIG_SOURCE_STATIC_BROKER, "rsm.config.storage.",
                   "azure.container.name", "c", false);
    expect_blocker(CONFIG_RESOURCE_BROKER, CONFIG_SOURCE_STATIC_BROKER, "rsm.config.storage.",
                   "proxy.host", "h", true);
}

static void test_feature_levels(void **state)
{
    size_t count = 0;
    const struct feature *features = feature_table(&count);
    (void)state;
    for (size_t i = 0; i < count; i++) {
        for (int level = 0; level <= features[i].max + 1; level++) {
            struct migration_report report = {0};
            migration_check_feature(&report, features[i].name, level);
            assert_int_equal(report.count, level < features[i].min || level > features[i].max);
            arena_free(&report.arena);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_setting),
        cmocka_unit_test(test_dynamic_settings),
        cmocka_unit_test(test_partly_supported_settings),
        cmocka_unit_test(test_mechanisms),
        cmocka_unit_test(test_other_object_stores),
        cmocka_unit_test(test_feature_levels),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
