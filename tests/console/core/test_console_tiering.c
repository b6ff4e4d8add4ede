/* Tests what the console makes of tiered topics. Broker 1 leads orders-0, broker 2 follows, and
 * broker 3 is empty. The log spans offsets 0 to 10,000, with 1 KiB for each. The local logs start
 * at 9,000, and remote storage ends at 9,900. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/buf.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/metadata.h"
#include "console/core/model/derive.h"
#include "console/core/poller/responses/broker_statistics.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/poller/responses/statistics.h"
#include "console/core/poller/responses/tiering.h"
#include "console/core/recording/codec.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/text/causes.h"
#include "console/core/views/view.h"
#include "console/features/partitions/screens.h"
#include "console/features/topics/screens.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/command_fixture.h"
#include "tests/support/test_main.h"

enum { KIB = 1024, NOW_MS = 1000000, UPTIME_MS = 100000 };

static void apply_cluster(struct model *m)
{
    static int32_t replicas[] = {1, 2};
    struct metadata_response_broker brokers[3];
    for (int i = 0; i < 3; i++) {
        brokers[i] = (struct metadata_response_broker){
            .node_id = i + 1, .host = wire_str("h"), .rack = WIRE_STR_NULL};
    }
    struct metadata_response_partition partition = {
        .leader_id = 1, .replica_nodes = {replicas, 2}, .isr_nodes = {replicas, 2}};
    struct metadata_response_topic topics[] = {
        {.name = wire_str("orders"), .partitions = {&partition, 1}},
        {.name = wire_str(TIERING_METADATA_TOPIC)}};
    apply_metadata(m,
                   &(struct metadata_response){
                       .cluster_id = wire_str("c"), .brokers = {brokers, 3}, .topics = {topics, 2}},
                   NOW_MS);
}

static struct describe_configs_response *config_response(struct model *m, const char *name,
                                                         const char *value)
{
    struct describe_configs_response_config config = {
        .name = wire_str(name), .value = wire_str(value), .config_source = 1};
    struct describe_configs_response_result result = {
        .resource_type = CONFIG_RESOURCE_TOPIC,
        .resource_name = wire_str("orders"),
        .configs = {arena_dup(&m->arena, &config, sizeof config), 1}};
    struct describe_configs_response r = {
        .results = {arena_dup(&m->arena, &result, sizeof result), 1}};
    return arena_dup(&m->arena, &r, sizeof r);
}

static void apply_offset(struct model *m, int64_t timestamp, int64_t offset)
{
    struct list_offsets_response_partition partition = {.offset = offset};
    struct list_offsets_response_topic topic = {wire_str("orders"), {&partition, 1}};
    apply_tiered_offsets(m, timestamp, &(struct list_offsets_response){.topics = {&topic, 1}});
}

static struct model_partition *orders(const struct model *m)
{
    return model_find_partition(m, "orders", 0);
}

/* Returns the cluster as Kafka's APIs show it. */
static struct model *new_cluster(void)
{
    struct model *m = model_new();
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        m->parts[i] = (struct model_part){MODEL_READ, NOW_MS, .error = NULL};
    }
    m->quorum.leader = 1;
    apply_cluster(m);
    apply_health_configs(m, config_response(m, "remote.storage.enable", "true"), NOW_MS);
    apply_all_configs(m, config_response(m, "remote.storage.enable", "true"), NOW_MS);
    apply_offset(m, TIMESTAMP_EARLIEST_LOCAL, 9000);
    apply_offset(m, TIMESTAMP_LATEST_TIERED, 9899);
    apply_offset(m, TIMESTAMP_LATEST, 10000);
    struct model_partition *p = orders(m);
    p->log_start_offset = 0;
    p->high_watermark = 10000;
    for (int i = 0; i < 2; i++) {
        p->replicas[i].size_bytes = 1000 * KIB;
        p->replicas[i].end_offset = 10000;
    }
    apply_cluster(m); /* Metadata must not discard any of that. */
    return m;
}

static void skip_tiered_segments(struct model *m)
{
    apply_follower_setting(m, 3, config_response(m, SKIPS_TIERED_SEGMENTS_SETTING, "true"));
}

/* Applies broker 1's statistics. Its partition, and optionally its store, have failed for
 * `failing_ms` unless that is negative. */
static void report(struct model *m, int64_t failing_ms, bool is_store_failing)
{
    int64_t since_ms = failing_ms < 0 ? -1 : UPTIME_MS - failing_ms;
    struct describe_statistics_response_remote_log log = {
        9000, 9900, 9900 * KIB, 120 * KIB, 64 * KIB, since_ms, wire_str("a segment is damaged")};
    struct describe_statistics_response_remote_storage storage = {is_store_failing ? since_ms : -1,
                                                                  wire_str("no such bucket"), true,
                                                                  WIRE_STR_NULL, WIRE_STR_NULL};
    struct describe_statistics_response_partition partition = {.is_leader = true,
                                                               .high_watermark = 10000,
                                                               .log_end_offset = 10000,
                                                               .size_bytes = -1,
                                                               .remote_log = &log};
    struct describe_statistics_response_topic topic = {.name = wire_str("orders"),
                                                       .partitions = {&partition, 1}};
    struct describe_statistics_response_broker broker = {.remote_storage = &storage};
    struct describe_statistics_response r = {
        .uptime_ms = UPTIME_MS, .broker = &broker, .topics = {&topic, 1}};
    apply_broker_statistics(m, &m->brokers[0], &r, NOW_MS);
    assert_true(apply_partition_statistics(m, &m->brokers[0], &r, NOW_MS));
}

/* Returns the draft as a recording shows it. */
static const struct model *replay(const struct model *draft)
{
    struct bytes encoded = {0};
    const struct model *replayed = NULL;
    struct model *m = model_copy(draft);
    model_freeze(m);
    recording_encode(m, &encoded);
    assert_int_equal(recording_decode(encoded.data, encoded.size, &replayed), ERR_NONE);
    bytes_free(&encoded);
    model_unref(m);
    return replayed;
}

/* Returns a cell of the view's first row, or "no column". */
static const char *cell_of(const struct model *draft, const struct view_ops *ops, const char *title)
{
    static struct cell cell;
    const struct model *m = replay(draft);
    struct view *v = view_new(&(struct view_target){.ops = ops, .broker = MODEL_NO_BROKER});
    view_show(v, m);
    view_reload(v);
    cell_text(&cell, "no column");
    for (int i = 0; i < v->table.column_count; i++) {
        if (strcmp(v->table.columns[i].title, title) == 0) {
            table_get_cell(&v->table, i, &v->table.rows[0], &cell);
        }
    }
    view_free(v);
    model_unref(m);
    return cell.text;
}

static const char *cause_of(const struct model *draft)
{
    static char text[TEXT_MAX];
    struct model_cause causes[MODEL_MAX_CAUSES];
    const struct model *m = replay(draft);
    int count = model_causes(m, causes);
    text[0] = '\0';
    for (int i = 0; i < count; i++) {
        if (causes[i].severity >= MODEL_HEALTH_WARNING) {
            assert_string_equal(text, "");
            model_cause_text(&causes[i], text);
        }
    }
    model_unref(m);
    return text;
}

static bool previews(const struct model *draft, const char *command, const char *words)
{
    struct action action = {0};
    struct action_spec spec;
    struct err_text why;
    struct model *m = model_copy(draft);
    model_freeze(m);
    assert_int_equal(parse_command(&spec, command, 0, &why), ERR_NONE);
    assert_int_equal(action_open(&action, m, "h:1", &spec, &why), ERR_NONE);
    bool found = panel_contains(&action, words);
    action_free(&action);
    model_unref(m);
    return found;
}

static void test_views_show_remote_sizes_only_with_tiering(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    assert_string_equal(cell_of(m, &view_partitions, "local start"), "9000");
    report(m, -1, false);
    assert_string_equal(cell_of(m, &view_topics, "remote"), "9.7 MiB");
    assert_string_equal(cell_of(m, &view_topics, "copy lag"), "64.0 KiB");
    assert_string_equal(cell_of(m, &view_partitions, "remote"), "9.7 MiB");
    assert_string_equal(cell_of(m, &view_topics, "state"), "ok");

    /* A leader that does not report must not inherit its predecessor's sizes. */
    forget_statistics(m, 1, ~0);
    apply_offset(m, TIMESTAMP_EARLIEST_LOCAL, 9000);
    assert_false(model_known(tiering_totals_of(orders(m)->topic).remote_bytes.number));
    apply_health_configs(m, config_response(m, "remote.storage.enable", "false"), NOW_MS);
    assert_string_equal(cell_of(m, &view_topics, "remote"), "no column");
    assert_string_equal(cell_of(m, &view_partitions, "remote"), "no column");
    model_unref(m);
}

static void test_estimates_use_the_local_log(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    assert_int_equal(tiering_bytes_of_offsets(orders(m), 10), 10 * KIB);
    orders(m)->tiering = NULL;
    assert_int_equal(tiering_bytes_of_offsets(orders(m), 10), MODEL_UNKNOWN);
    model_unref(m);
}

static void test_previews_count_the_bytes_that_are_copied(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    assert_true(previews(m, "partition reassign orders-0 1,3", "(1000.0 KiB to copy)"));
    assert_true(previews(m, "broker drain 2", "1 replica, 1000.0 KiB in total"));
    skip_tiered_segments(m);
    assert_true(previews(m, "partition reassign orders-0 1,3", "(100.0 KiB to copy)"));
    assert_true(previews(m, "broker drain 2", "1 replica, 100.0 KiB in total"));
    assert_true(previews(m, "broker drain 2", "900.0 KiB of local data"));
    report(m, -1, false);
    assert_true(previews(m, "broker drain 2", "1 replica, 120.0 KiB in total"));
    orders(m)->tiering->local_start_offset = 0;
    assert_true(previews(m, "broker drain 2", "1 replica, 1000.0 KiB in total"));
    struct describe_configs_response *r = config_response(m, SKIPS_TIERED_SEGMENTS_SETTING, "true");
    r->results.items->configs.items->config_source = 5; /* The default, as on barnabasd. */
    apply_follower_setting(m, 3, r);
    assert_true(previews(m, "broker drain 2", "1 replica, 120.0 KiB in total"));
    model_unref(m);
}

static void test_progress_counts_the_bytes_that_are_copied(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    struct model_replica *added = &orders(m)->replicas[1];
    skip_tiered_segments(m);
    *added = (struct model_replica){.broker = 3, .adding = true, .end_offset = MODEL_UNKNOWN};
    assert_string_equal(cell_of(m, &view_reassignments, "size"), "100.0 KiB");
    /* The leader has copied more segments since the replica began at offset 9,800. */
    added->size_bytes = 50 * KIB;
    added->end_offset = 9850;
    added->sampled_ms = orders(m)->replicas[0].sampled_ms = NOW_MS;
    assert_string_equal(cell_of(m, &view_reassignments, "size"), "200.0 KiB");
    model_unref(m);
}

static void test_previews_warn_of_lost_remote_records(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    assert_true(previews(m, "topic delete orders", "in remote storage"));
    assert_true(previews(m, "topic alter orders remote.storage.enable=false",
                         "deleted data does not return"));
    assert_true(
        previews(m, "topic alter orders remote.storage.enable", "deleted data does not return"));
    assert_true(previews(m, "topic delete " TIERING_METADATA_TOPIC, "Cannot delete"));
    assert_true(
        previews(m, "topic alter " TIERING_METADATA_TOPIC " --partitions 60", "Cannot add"));
    assert_false(model_topic_matches(model_find_topic(m, TIERING_METADATA_TOPIC), "*"));
    model_unref(m);
}

static void apply_system_setting(struct model *m, const char *broker, const char *value,
                                 int16_t error_code)
{
    struct describe_configs_response *r =
        config_response(m, "remote.log.storage.system.enable", value);
    r->results.items->resource_type = CONFIG_RESOURCE_BROKER;
    r->results.items->resource_name = wire_str(broker);
    r->results.items->error_code = error_code;
    apply_all_configs(m, r, NOW_MS);
}

static void test_tiering_a_topic_needs_the_setting_on_every_broker(void **state)
{
    (void)state;
    const char *commands[] = {"topic create new 1 1 remote.storage.enable=TRUE",
                              "topic alter orders remote.storage.enable=true"};
    for (int i = 0; i < 2; i++) {
        struct model *m = new_cluster();
        apply_all_configs(m, config_response(m, "remote.storage.enable", "false"), NOW_MS);
        apply_system_setting(m, "1", "true", KAFKA_NONE);
        apply_system_setting(m, "2", "true", KAFKA_NONE);
        assert_true(previews(m, commands[i], "Waiting for the configs of broker 3"));
        apply_system_setting(m, "3", "true", KAFKA_CLUSTER_AUTHORIZATION_FAILED);
        assert_false(previews(m, commands[i], "broker 3"));
        apply_system_setting(m, "3", "false", KAFKA_NONE);
        assert_true(previews(m, commands[i], "Cannot tier the topic: broker 3"));
        assert_false(previews(m, "topic create new 1 1 remote.storage.enable=false", "Cannot"));
        apply_system_setting(m, "3", "true", KAFKA_NONE);
        assert_false(previews(m, commands[i], "broker 3"));
        model_unref(m);
    }
}

static void test_a_warning_names_the_brokers_and_the_remedy(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    struct model_cause cause = {.remedy = "general advice"};
    for (int i = 0; i < 3; i += 2) {
        struct broker_status *s = broker_status_set(m, &m->brokers[i]);
        s->read_ms = NOW_MS;
        s->remote_storage_failure = (struct tiering_failure){1, "no such bucket; create it"};
    }
    assert_string_equal(cause_of(m),
                        "brokers 1, 3 cannot write to remote storage: on broker 1, no such bucket");
    tiering_describe_brokers(m, &cause);
    assert_string_equal(cause.remedy, "create it");
    model_unref(m);
}

static void test_a_lasting_failure_is_one_warning(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    report(m, 4000, true);
    assert_string_equal(cause_of(m), "");
    report(m, 6000, true);
    assert_string_equal(cause_of(m), "broker 1 cannot write to remote storage: no such bucket");
    report(m, 6000, false);
    assert_string_equal(cause_of(m), "tiering of orders-0 is failing: a segment is damaged");
    assert_string_equal(cell_of(m, &view_topics, "state"), "tiering failing (1)");
    assert_string_equal(cell_of(m, &view_partitions, "state"), "tiering failing");
    report(m, -1, false);
    assert_string_equal(cause_of(m), "");
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_views_show_remote_sizes_only_with_tiering),
        cmocka_unit_test(test_estimates_use_the_local_log),
        cmocka_unit_test(test_previews_count_the_bytes_that_are_copied),
        cmocka_unit_test(test_progress_counts_the_bytes_that_are_copied),
        cmocka_unit_test(test_previews_warn_of_lost_remote_records),
        cmocka_unit_test(test_tiering_a_topic_needs_the_setting_on_every_broker),
        cmocka_unit_test(test_a_warning_names_the_brokers_and_the_remedy),
        cmocka_unit_test(test_a_lasting_failure_is_one_warning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
