/* Tests what DescribeStatistics and the metrics say about tiered storage. */
#include "broker/server/scrape/scrape.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/statistics.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/support/test_main.h"

#define TOPIC_METRIC(name) "kafka_server_brokertopicmetrics_" name

static struct arena arena;

struct report {
    struct describe_statistics_response_remote_storage storage;
    struct describe_statistics_response_remote_log log; /* Zeroed if it was not listed. */
    int64_t local_bytes;
    struct describe_statistics_response_backup backup;
    struct wire_bytes cursor;
};

/* Reads the changes since the cursor of the previous report. Only the sizes of strings are valid.
 */
static void read_changes(struct three_brokers *t, struct report *report)
{
    struct raw_conn *c = raw_conn_new(brokers_get(t, 1));
    struct describe_statistics_request request = {
        .sections = STATISTICS_BROKER | STATISTICS_PARTITIONS, .cursor = report->cursor};
    const struct describe_statistics_response *r =
        raw_conn_call(c, WIRE_DESCRIBE_STATISTICS, 0, &request, &arena);
    *report = (struct report){
        .storage = *r->broker->remote_storage,
        .cursor = {arena_dup(&arena, r->cursor.data, (size_t)r->cursor.size), r->cursor.size}};
    for (int32_t i = 0; i < r->topics.count; i++) {
        const struct describe_statistics_response_partition *p =
            r->topics.items[i].partitions.items;
        assert_int_equal(p->remote_log != NULL, wire_str_is(r->topics.items[i].name, "orders"));
        if (p->remote_log != NULL) {
            report->log = *p->remote_log;
            report->backup = *p->backup;
            report->local_bytes = p->size_bytes;
        }
    }
    raw_conn_free(c);
}

static void ignore_post(struct env_post *post)
{
    (void)post;
}

/* Returns the value of a series, or -1 if it is absent. */
static int64_t metric_of(struct three_brokers *t, const char *series)
{
    struct samples samples = {0};
    struct bytes text = {0};
    struct env_post done;
    env_post_init(&done, ignore_post);
    scrape_start(brokers_get(t, 1)->broker, &samples, &done);
    brokers_run(t, 10);
    samples_render(&samples, &(struct samples_cursor){0}, &text, SIZE_MAX);
    bytes_printf(&text, "\n");
    const char *line = strstr((const char *)text.data, arena_printf(&arena, "\n%s ", series));
    int64_t value = line != NULL ? strtoll(line + 1 + strlen(series), NULL, 10) : -1;
    bytes_free(&text);
    arena_free(&samples.arena);
    return value;
}

static void test_sizes_and_an_outage(void **state)
{
    (void)state;
    static const char *const failing =
        "barnabas_remote_storage_failing_seconds{component=\"object_store\"}";
    struct three_brokers *t =
        tiered_brokers_new(1, ONE_BROKER, (const char *[]){"metrics.listener=:9404", NULL});
    struct report r = {0};
    brokers_create_topic(t, "plain");
    brokers_produce(t, "plain", 1);
    tiered_create_topic(t, "orders");
    brokers_produce(t, "orders", 2 * TIERED_SEGMENT_RECORDS + 1);
    tiered_await_local_start(t, 1, "orders", 2 * TIERED_SEGMENT_RECORDS);
    brokers_run(t, 300); /* The size counts a segment until its file is deleted. */
    read_changes(t, &r);
    int64_t segment_bytes = r.local_bytes * TIERED_SEGMENT_RECORDS;
    assert_int_equal(r.log.local_log_start_offset, 2 * TIERED_SEGMENT_RECORDS);
    assert_int_equal(r.log.remote_end_offset, 2 * TIERED_SEGMENT_RECORDS);
    assert_int_equal(r.log.remote_bytes, 2 * segment_bytes);
    assert_int_equal(r.log.local_only_bytes, r.local_bytes);
    assert_true(r.log.copy_lag_bytes == 0 && r.log.failing_since_ms == -1);
    assert_int_equal(r.storage.failing_since_ms, -1);
    assert_int_equal(metric_of(t, TOPIC_METRIC("remotelogsizebytes{topic=\"orders\"}")),
                     2 * segment_bytes);
    assert_int_equal(metric_of(t, TOPIC_METRIC("remotelogmetadatacount")), 2);
    assert_int_equal(metric_of(t, TOPIC_METRIC("remotecopybytes_total{topic=\"orders\"}")),
                     2 * segment_bytes);
    assert_int_equal(metric_of(t, TOPIC_METRIC("remotecopybytes_total{topic=\"plain\"}")), -1);
    assert_int_equal(metric_of(t, TOPIC_METRIC("remotelogsizebytes{topic=\"plain\"}")), -1);

    /* The failure and the recovery must each be reported, although no record arrives meanwhile. */
    tiered_set_outage(t, true);
    brokers_produce(t, "orders", TIERED_SEGMENT_RECORDS);
    read_changes(t, &r);
    brokers_run(t, 20000);
    r.cursor = r.log.failing_since_ms >= 0 ? (struct wire_bytes){0} : r.cursor;
    read_changes(t, &r);
    assert_int_equal(r.log.copy_lag_bytes, segment_bytes);
    assert_true(r.log.failing_since_ms > 0 && r.log.error_message.size > 0);
    assert_true(r.storage.failing_since_ms > 0 && r.storage.error_message.size > 0);
    assert_in_range(metric_of(t, failing), 10, 21);
    assert_int_equal(metric_of(t, "barnabas_tiering_failing_partitions{topic=\"orders\"}"), 1);
    assert_int_equal(metric_of(t, TOPIC_METRIC("remotecopylagsegments")), 1);
    for (int is_minimal = 0; is_minimal < 2; is_minimal++) {
        brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "metrics.detail",
                           is_minimal ? "minimal" : "reduced");
        brokers_run(t, 100);
        assert_int_equal(metric_of(t, "barnabas_tiering_failing_partitions{topic=\"orders\"}"), 1);
        assert_int_equal(metric_of(t, TOPIC_METRIC("remotecopylagsegments{topic=\"orders\"}")),
                         is_minimal ? -1 : 1);
    }

    tiered_set_outage(t, false);
    brokers_run(t, 20000);
    read_changes(t, &r);
    assert_int_equal(r.log.remote_bytes, 3 * segment_bytes);
    assert_true(r.log.failing_since_ms == -1 && r.storage.failing_since_ms == -1);
    assert_int_equal(metric_of(t, failing), 0);
    three_brokers_free(t);
    arena_free(&arena);
}

static void test_exposure(void **state)
{
    (void)state;
    static const char *const exposure = "barnabas_backup_exposure_seconds{topic=\"orders\"}";
    static const char *const overdue = "barnabas_backup_overdue_partitions{topic=\"orders\"}";
    struct three_brokers *t = tiered_brokers_new(
        1, ONE_BROKER,
        (const char *[]){"metrics.listener=:9404", "remote.backup.target.min.ms=1", NULL});
    struct report r = {0};
    tiered_create_topic(t, "orders");
    brokers_set_topic_config(t, "orders", "remote.backup.target.ms", "2000");
    brokers_run(t, 3000);
    tiered_set_outage(t, true);
    brokers_produce(t, "orders", 1);
    assert_int_equal(metric_of(t, overdue), -1);
    brokers_run(t, 5000);
    read_changes(t, &r);
    assert_true(r.backup.is_exposed && r.backup.end_offset == 0 && r.backup.target_ms == 2000);
    assert_true(r.backup.error_message.size > 0);
    assert_int_equal(metric_of(t, exposure), 5);
    assert_int_equal(metric_of(t, overdue), 1);
    tiered_set_outage(t, false);
    brokers_run(t, 5000);
    read_changes(t, &r);
    assert_true(!r.backup.is_exposed && r.backup.end_offset == 1);
    assert_int_equal(metric_of(t, exposure), 0);
    assert_int_equal(metric_of(t, overdue), -1);
    three_brokers_free(t);
    arena_free(&arena);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_exposure),
                                       cmocka_unit_test(test_sizes_and_an_outage)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
