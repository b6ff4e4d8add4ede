/* Tests how DescribeConfigs responses are applied, including for deleted and recreated topics. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/metadata.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/snapshot/draft.h"
#include "tests/support/test_main.h"

static void set_topic(struct model *m, uint64_t id, int64_t now_ms)
{
    struct metadata_response_topic topic = {.name = wire_str("orders"),
                                            .topic_id = uuid_from_number(id)};
    struct metadata_response r = {.cluster_id = WIRE_STR_NULL, .topics = {&topic, 1}};
    apply_metadata(m, &r, now_ms);
}

static void set_configs(struct model *m, int16_t error, int64_t now_ms)
{
    struct describe_configs_response_config configs[] = {
        {.name = wire_str("min.insync.replicas"), .value = wire_str("2")},
        {.name = wire_str("leader.replication.throttled.replicas"), .value = wire_str("*")}};
    struct describe_configs_response_result orders = {.resource_name = wire_str("orders"),
                                                      .error_code = error};
    orders.configs.items = configs;
    orders.configs.count = error == KAFKA_NONE ? 2 : 0;
    struct describe_configs_response r = {.results = {&orders, 1}};
    apply_health_configs(m, &r, now_ms);
}

static void test_recreated_topic_forgets_configs(void **state)
{
    (void)state;
    struct model *m = model_new();
    set_topic(m, 7, 1000);
    set_configs(m, KAFKA_NONE, 1000);
    set_topic(m, 7, 2000);
    assert_int_equal(m->topics[0].min_insync, 2);
    assert_true(m->topics[0].throttled);
    set_topic(m, 8, 3000);
    assert_int_equal(m->topics[0].min_insync, MODEL_UNKNOWN);
    assert_false(m->topics[0].throttled);
    model_unref(m);
}

/* A topic can be deleted between the Metadata and DescribeConfigs requests. */
static void test_deleted_topic_is_not_an_error(void **state)
{
    (void)state;
    struct model *m = model_new();
    set_topic(m, 7, 1000);
    set_configs(m, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, 1000);
    assert_int_equal(m->parts[MODEL_CONFIGS].state, MODEL_READ);
    assert_null(m->parts[MODEL_CONFIGS].error);
    set_configs(m, KAFKA_TOPIC_AUTHORIZATION_FAILED, 1000);
    assert_int_equal(m->parts[MODEL_CONFIGS].state, MODEL_UNAUTHORIZED);
    assert_int_equal(m->topics[0].min_insync, MODEL_DENIED);
    model_unref(m);
}

static struct wire_str text(const char *s)
{
    return s == NULL ? WIRE_STR_NULL : wire_str(s);
}

static void put_config(struct describe_configs_response_config *c, const char *name,
                       const char *value, int8_t source)
{
    memset(c, 0, sizeof *c);
    c->name = text(name);
    c->value = text(value);
    c->config_source = source;
}

static void test_settings_of_a_topic_and_of_brokers(void **state)
{
    (void)state;
    struct model *m = model_new();
    struct describe_configs_response_config configs[3];
    struct describe_configs_response_synonym synonyms[2] = {
        {.name = text("cleanup.policy"), .value = text("compact"), .source = 1},
        {.name = text("log.cleanup.policy"), .value = text("delete"), .source = 5}};
    /* Source 4 is a static broker config, not a topic override. */
    put_config(&configs[0], "retention.ms", "5", 4);
    put_config(&configs[1], "cleanup.policy", "compact", 1);
    configs[1].synonyms.items = synonyms;
    configs[1].synonyms.count = 2;
    put_config(&configs[2], "secret", "leaked", 1);
    configs[2].is_sensitive = true;
    struct describe_configs_response_result results[2] = {
        {.resource_type = 2, .resource_name = text("orders"), .configs = {configs, 3}},
        {.resource_type = 4, .resource_name = text("7"), .error_code = 29}};
    struct describe_configs_response r = {.results = {results, 2}};
    apply_all_configs(m, &r, 9000);
    const struct model_settings *s = model_find_settings(m, "orders", MODEL_NO_BROKER);
    assert_non_null(s);
    assert_int_equal(s->read_ms, 9000);
    assert_int_equal(s->count, 3);
    assert_string_equal(s->settings[0].name, "cleanup.policy"); /* Configs are sorted by name. */
    assert_string_equal(s->settings[0].fallback, "delete");
    assert_string_equal(s->settings[0].source, "topic");
    assert_true(s->settings[0].set);
    assert_false(model_find_setting(s, "retention.ms")->set);
    /* A sensitive value is dropped even if the broker sends it. */
    assert_null(model_find_setting(s, "secret")->value);
    s = model_find_settings(m, NULL, 7);
    assert_string_equal(s->error, "DescribeConfigs 7: TOPIC_AUTHORIZATION_FAILED");
    assert_int_equal(m->parts[MODEL_SETTINGS].state, MODEL_UNAUTHORIZED);
    /* Describing the same topic again must replace its configs rather than add a second entry. */
    r.results.count = 1;
    apply_all_configs(m, &r, 9500);
    assert_int_equal(m->settings_count, 2);
    assert_int_equal(model_find_settings(m, "orders", MODEL_NO_BROKER)->read_ms, 9500);

    /* The inherited log.retention.hours=168 must be shown in the unit of retention.ms. */
    put_config(&configs[0], "retention.ms", "5", 1);
    synonyms[0] = (struct describe_configs_response_synonym){
        .name = text("log.retention.hours"), .value = text("168"), .source = 5};
    configs[0].synonyms.items = synonyms;
    configs[0].synonyms.count = 1;
    apply_all_configs(m, &r, 9600);
    s = model_find_settings(m, "orders", MODEL_NO_BROKER);
    assert_string_equal(model_find_setting(s, "retention.ms")->fallback, "604800000");
    model_unref(m);
}

/* `topic list` reads the configs of every topic, so memory use must grow only linearly. */
static void test_config_memory_is_linear(void **state)
{
    enum { MANY = 3000 };
    static char names[MANY][16];
    static struct describe_configs_response_result results[MANY];
    struct describe_configs_response r = {0};
    (void)state;
    for (int i = 0; i < MANY; i++) {
        snprintf(names[i], sizeof names[i], "t-%d", i);
        results[i] = (struct describe_configs_response_result){.resource_type = 2,
                                                               .resource_name = text(names[i])};
    }
    r.results.items = results;
    r.results.count = MANY;
    struct model *m = model_new();
    apply_all_configs(m, &r, 1000);
    assert_int_equal(m->settings_count, MANY);
    assert_string_equal(model_find_settings(m, "t-2999", MODEL_NO_BROKER)->topic, "t-2999");
    assert_true(m->arena.used_bytes < (size_t)MANY * 1000);
    /* In a copy of the cluster snapshot, the array of configs is exactly full. Check that it grows
     * when the configs of one more topic are added. */
    struct model *copy = model_copy(m);
    names[7][0] = 'u';
    apply_all_configs(copy, &r, 2000);
    assert_int_equal(copy->settings_count, MANY + 1);
    model_unref(copy);
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_recreated_topic_forgets_configs),
        cmocka_unit_test(test_deleted_topic_is_not_an_error),
        cmocka_unit_test(test_settings_of_a_topic_and_of_brokers),
        cmocka_unit_test(test_config_memory_is_linear),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
