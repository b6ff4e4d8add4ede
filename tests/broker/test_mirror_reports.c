/* Tests the summary of mirrors' reports, and what the statistics, the metrics and the expiry of
 * offsets make of a mirror's commits. */
#include "tests/broker/single_broker_fixture.h"

#include "broker/coordinator/group/group_internal.h"
#include "broker/coordinator/group/mirror_reports.h"
#include "broker/server/scrape/scrape.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/statistics.h"
#include "tests/support/test_main.h"

#define SOURCE    "source/AAAAAAAAAAAAAAAAAAAAAQ"
#define FOLLOWING "following copied=90 epoch=0 end=100 seen=0 lag=1500 first=5;"

static struct arena arena;
static struct one_broker *node;
static struct raw_conn *conn;

static void start(const char *const *settings)
{
    node = one_broker_new(1, settings);
    conn = raw_conn_new(node);
}

static int stop(UNUSED void **state)
{
    raw_conn_free(conn);
    one_broker_free(node);
    arena_free(&arena);
    return 0;
}

#define START(...)                                                                                 \
    start((const char *[]){"metrics.listener=:9404", "offsets.topic.num.partitions=2",             \
                           "connections.max.idle.ms=36000000", __VA_ARGS__})

static void create_offsets_topic(void)
{
    raw_conn_call(conn, WIRE_FIND_COORDINATOR, 1,
                  &(struct find_coordinator_request){.key = wire_str("g")}, &arena);
    one_broker_run(node, 2000);
}

static void create_mirror(const char *name, int32_t partitions)
{
    struct create_topics_request *request = request_new(WIRE_CREATE_TOPICS, &arena);
    ALLOC_ITEMS(&arena, request->topics, 1);
    request->topics.items->name = wire_str(name);
    request->topics.items->num_partitions = partitions;
    request->topics.items->replication_factor = 1;
    ALLOC_ITEMS(&arena, request->topics.items->configs, 1);
    request->topics.items->configs.items->name = wire_str(MIRROR_SOURCE_SETTING);
    request->topics.items->configs.items->value = wire_str(SOURCE);
    const struct create_topics_response *response =
        raw_conn_call(conn, WIRE_CREATE_TOPICS, 4, request, &arena);
    assert_int_equal(response->topics.items->error_code, KAFKA_NONE);
    one_broker_run(node, 2000);
}

static void promote(const char *name)
{
    enum { DELETE = 1 };
    struct incremental_alter_configs_request *request =
        request_new(WIRE_INCREMENTAL_ALTER_CONFIGS, &arena);
    ALLOC_ITEMS(&arena, request->resources, 1);
    request->resources.items->resource_type = IMAGE_RESOURCE_TOPIC;
    request->resources.items->resource_name = wire_str(name);
    ALLOC_ITEMS(&arena, request->resources.items->configs, 1);
    request->resources.items->configs.items->name = wire_str(MIRROR_SOURCE_SETTING);
    request->resources.items->configs.items->config_operation = DELETE;
    request->resources.items->configs.items->value = WIRE_STR_NULL;
    const struct incremental_alter_configs_response *response =
        raw_conn_call(conn, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, request, &arena);
    assert_int_equal(response->responses.items->error_code, KAFKA_NONE);
    one_broker_run(node, 1000);
}

/* Commits the same value for the first `count` partitions. */
static void commit(const char *group, const char *name, int32_t count, int64_t offset,
                   const char *metadata, bool is_mirror)
{
    struct offset_commit_request *request = request_new(WIRE_OFFSET_COMMIT, &arena);
    request->group_id = wire_str(group);
    request->mirror = is_mirror ? arena_alloc(&arena, sizeof *request->mirror) : NULL;
    ALLOC_ITEMS(&arena, request->topics, 1);
    request->topics.items->topic_id = image_topic_by_name(node->broker->image, name)->id;
    ALLOC_ITEMS(&arena, request->topics.items->partitions, count);
    for (int32_t i = 0; i < count; i++) {
        request->topics.items->partitions.items[i].partition_index = i;
        request->topics.items->partitions.items[i].committed_offset = offset;
        request->topics.items->partitions.items[i].committed_metadata = wire_str(metadata);
    }
    const struct offset_commit_response *response =
        raw_conn_call(conn, WIRE_OFFSET_COMMIT, 10, request, &arena);
    assert_int_equal(response->topics.items->partitions.items->error_code, KAFKA_NONE);
}

static void report(const char *name, int32_t count, const char *text)
{
    commit(MIRROR_REPORT_GROUP, name, count, -1, text, true);
}

static const struct offset_fetch_response_partition *fetch_offset(const char *group,
                                                                  const char *name)
{
    struct offset_fetch_request request = {.group_id = wire_str(group), .topics.count = -1};
    const struct offset_fetch_response *response =
        raw_conn_call(conn, WIRE_OFFSET_FETCH, 7, &request, &arena);
    assert_int_equal(response->error_code, KAFKA_NONE);
    FOR_EACH_ITEM(topic, response->topics) {
        if (wire_str_is(topic->name, name)) {
            return topic->partitions.items;
        }
    }
    return NULL;
}

static const struct describe_statistics_response *describe(struct raw_conn *c, int32_t sections,
                                                           struct wire_bytes cursor)
{
    struct describe_statistics_request request = {.sections = sections, .cursor = cursor};
    return raw_conn_call(c, WIRE_DESCRIBE_STATISTICS, 0, &request, &arena);
}

static const struct describe_statistics_response_mirror_section *mirrors_of(struct raw_conn *c)
{
    return describe(c, STATISTICS_MIRRORS, (struct wire_bytes){0})->mirrors;
}

/* Returns text such as "a following 2, b silent 1", with the partitions that have the status. */
static const char *statuses_of(struct raw_conn *c)
{
    const struct describe_statistics_response_mirror_section *section = mirrors_of(c);
    const char *text = "";
    assert_non_null(section);
    FOR_EACH_ITEM(topic, section->topics) {
        text = arena_printf(&arena, "%s%s%s %s %d", text, text[0] != '\0' ? ", " : "",
                            wire_str_dup(&arena, topic->name),
                            mirror_status_name((enum mirror_status)topic->status),
                            topic->status_partitions);
    }
    return text;
}

static void ignore_post(UNUSED struct env_post *post)
{
}

static const char *scrape(void)
{
    struct samples samples = {0};
    struct env_post done;
    LOCAL_BYTES(text);
    env_post_init(&done, ignore_post);
    scrape_start(node->broker, &samples, &done);
    one_broker_run(node, 100);
    assert_null(node->broker->scrape);
    samples_render(&samples, &(struct samples_cursor){0}, &text, SIZE_MAX);
    arena_free(&samples.arena);
    return arena_printf(&arena, "%.*s", (int)text.size, (const char *)text.data);
}

static void add(struct mirror_summary *summary, int32_t partition, const char *text, int64_t age_ms)
{
    struct mirror_report parsed;
    assert_true(text == NULL || mirror_report_parse(text, &parsed));
    mirror_reports_add(summary, partition, text != NULL ? &parsed : NULL, age_ms);
}

static void test_status_of_a_partition(UNUSED void **state)
{
    static const struct {
        const char *state; /* NULL if there is no report. */
        int64_t lag_ms;
        int64_t age_ms;
        enum mirror_status status;
        int64_t shown_lag_ms;
    } cases[] = {
        {"following", 200, 6000, MIRROR_STATUS_FOLLOWING, 200},
        {"following", 200, 59999, MIRROR_STATUS_FOLLOWING, 60199},
        {"following", 200, 60000, MIRROR_STATUS_SILENT, 60200},
        {"following", 300000, 0, MIRROR_STATUS_FOLLOWING, 300000},
        {"following", 300001, 0, MIRROR_STATUS_BEHIND, 300001},
        {"first-copy", 9000000, 0, MIRROR_STATUS_FIRST_COPY, 9000000},
        {"retrying", 9000000, 0, MIRROR_STATUS_RETRYING, 9000000},
        {"stopped", 0, 0, MIRROR_STATUS_STOPPED, 0},
        {"stopped", 0, 60000, MIRROR_STATUS_SILENT, 60000},
        {NULL, 0, 59999, MIRROR_STATUS_STARTING, 0},
        {NULL, 0, 60000, MIRROR_STATUS_SILENT, 0},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct mirror_summary summary = {0};
        char text[128];
        snprintf(text, sizeof text, "%s copied=1 epoch=0 end=1 seen=0 lag=%" PRId64 " first=0;",
                 c->state != NULL ? c->state : "", c->lag_ms);
        add(&summary, 0, c->state != NULL ? text : NULL, c->age_ms);
        assert_int_equal(summary.status, c->status);
        assert_int_equal(summary.lag_ms, c->shown_lag_ms);
        assert_int_equal(summary.unknown_partitions, c->state == NULL);
    }
}

static void test_a_topic_has_the_text_of_its_worst_partition(UNUSED void **state)
{
    struct mirror_summary summary = {0};
    add(&summary, 0, FOLLOWING "a notice", 1000);
    add(&summary, 1, "first-copy copied=10 epoch=0 end=50 seen=0 lag=7000 first=40;", 2000);
    assert_string_equal(summary.text, "a notice");
    assert_true(summary.lag_records == 50 && summary.lag_ms == 7000 &&
                summary.first_copy_records == 30 && summary.report_age_ms == 2000);
    add(&summary, 2, "stopped copied=9 epoch=0 end=3 seen=0 lag=0 first=0;truncated", 0);
    add(&summary, 3, "retrying copied=0 epoch=0 end=-1 seen=0 lag=0 first=-1;no leader", 0);
    add(&summary, 4, "stopped copied=0 epoch=0 end=0 seen=0 lag=0 first=0;later", 0);
    assert_string_equal(summary.text, "truncated");
    assert_true(summary.text_partition == 2 && summary.status == MIRROR_STATUS_STOPPED &&
                summary.status_partitions == 2 && summary.stopped_partitions == 2 &&
                summary.unknown_partitions == 1 && summary.lag_records == 50);
#define HUGE_NUMBER "4611686018427387904"
    for (int32_t i = 5; i < 10; i++) {
        add(&summary, i,
            "first-copy copied=-1 epoch=0 end=" HUGE_NUMBER " seen=0 lag=" HUGE_NUMBER
            " first=" HUGE_NUMBER ";",
            50000);
    }
    assert_true(summary.lag_records > 0 && summary.lag_ms > 0 && summary.first_copy_records > 0);
}

static void test_a_mirror_that_never_reports(UNUSED void **state)
{
    START(NULL);
    assert_string_equal(statuses_of(conn), "");
    assert_null(strstr(scrape(), "barnabas_mirror"));
    create_mirror("m", 2);
    assert_string_equal(statuses_of(conn), "m starting 2");
    one_broker_run(node, MIRROR_SILENT_MS);
    assert_string_equal(statuses_of(conn), "m silent 2");
    assert_non_null(strstr(scrape(), "\nbarnabas_mirror_topics{state=\"silent\"} 1\n"));
    assert_null(strstr(scrape(), "\nbarnabas_mirror_lag_records"));

    /* Neither an ordinary commit nor a text of another form is a report. */
    create_offsets_topic();
    commit(MIRROR_REPORT_GROUP, "m", 2, -1, FOLLOWING, false);
    assert_string_equal(statuses_of(conn), "m silent 2");
    report("m", 2, "following copied=x");
    assert_string_equal(statuses_of(conn), "m silent 2");
    report("m", 1, FOLLOWING);
    assert_string_equal(statuses_of(conn), "m silent 1");

    coordinator_resign(groups_coordinator(node->broker->groups), 0);
    coordinator_resign(groups_coordinator(node->broker->groups), 1);
    assert_null(mirrors_of(conn));
    assert_null(strstr(scrape(), "barnabas_mirror"));
}

static void test_reports_through_the_life_of_a_topic(UNUSED void **state)
{
    enum { WIDE = 2 * MIRROR_SCAN_PARTITIONS + 1 };
    START(NULL);
    create_offsets_topic();
    create_mirror("a", WIDE);
    create_mirror("a.b", 1);
    one_broker_run(node, MIRROR_SILENT_MS);
    report("a", WIDE, FOLLOWING "held");
    report("a.b", 1, "stopped copied=9 epoch=0 end=9 seen=0 lag=0 first=0;truncated");
    assert_string_equal(statuses_of(conn), "a following 129, a.b stopped 1");
    const struct describe_statistics_response_mirror_topic *a = mirrors_of(conn)->topics.items;
    assert_true(wire_str_is(a->source, SOURCE) && wire_str_is(a->text, "held"));
    assert_true(a->lag_records == 10 * WIDE && a->lag_ms == 1500 && a->report_age_ms < 5000);
    assert_int_equal(fetch_offset(MIRROR_REPORT_GROUP, "a")->committed_offset, -1);
    assert_true(wire_str_is(fetch_offset(MIRROR_REPORT_GROUP, "a")->metadata, FOLLOWING "held"));
    const char *metrics = scrape();
    assert_non_null(strstr(metrics, "\nbarnabas_mirror_lag_records{topic=\"a\"} 1290\n"));
    assert_non_null(strstr(metrics, "\nbarnabas_mirror_lag_seconds{topic=\"a\"} 1.5"));
    assert_non_null(strstr(metrics, "\nbarnabas_mirror_stopped_partitions{topic=\"a.b\"} 1\n"));
    assert_null(strstr(metrics, "consumergroup=\"" MIRROR_REPORT_GROUP "\",topic="));

    /* A new partition, and the deletion of the group, each begin a period of grace. */
    struct create_partitions_request *grow = request_new(WIRE_CREATE_PARTITIONS, &arena);
    ALLOC_ITEMS(&arena, grow->topics, 1);
    *grow->topics.items = (struct create_partitions_request_topic){
        .name = wire_str("a"), .count = WIDE + 1, .assignments.count = -1, .is_from_mirror = true};
    raw_conn_call(conn, WIRE_CREATE_PARTITIONS, 3, grow, &arena);
    one_broker_run(node, 2000);
    assert_string_equal(statuses_of(conn), "a starting 1, a.b stopped 1");
    one_broker_run(node, MIRROR_SILENT_MS);
    assert_string_equal(statuses_of(conn), "a silent 130, a.b silent 1");
    struct wire_str id = wire_str(MIRROR_REPORT_GROUP);
    raw_conn_call(conn, WIRE_DELETE_GROUPS, 1, &(struct delete_groups_request){{&id, 1}}, &arena);
    assert_string_equal(statuses_of(conn), "a starting 130, a.b starting 1");
    one_broker_run(node, MIRROR_SILENT_MS);
    assert_string_equal(statuses_of(conn), "a silent 130, a.b silent 1");

    /* A topic of the same name does not inherit the report. */
    promote("a");
    report("a.b", 1, FOLLOWING);
    assert_string_equal(statuses_of(conn), "a.b following 1");
    struct wire_str name = wire_str("a.b");
    raw_conn_call(conn, WIRE_DELETE_TOPICS, 3,
                  &(struct delete_topics_request){.topic_names = {&name, 1}, .timeout_ms = 10000},
                  &arena);
    one_broker_run(node, 1000);
    assert_string_equal(statuses_of(conn), "");
    create_mirror("a.b", 1);
    assert_string_equal(statuses_of(conn), "a.b starting 1");
}

static void test_an_incomplete_copy_ranks_below_a_failure(UNUSED void **state)
{
    struct mirror_summary summary = {0};
    add(&summary, 0, "following copied=0 epoch=0 end=9 seen=0 lag=400000 first=0;", 0);
    add(&summary, 1, "retrying copied=9 epoch=0 end=9 seen=0 lag=0 first=0 incomplete=1;lacks", 0);
    assert_int_equal(summary.status, MIRROR_STATUS_INCOMPLETE);
    add(&summary, 2, "retrying copied=9 epoch=0 end=9 seen=0 lag=0 first=0;no leader", 0);
    assert_true(summary.status == MIRROR_STATUS_RETRYING && summary.status_partitions == 1);
    assert_string_equal(summary.text, "no leader");
}

static int64_t count_stored_records(void)
{
    enum kafka_error error;
    return coordinator_end_offset(
        &groups_find_shard(node->broker->groups, wire_str(MIRROR_REPORT_GROUP), &error)->base);
}

/* Reports as an idle mirror does, and returns the last report. */
static const char *report_idly(const char *name, int32_t count, int64_t duration_ms)
{
    const char *text = NULL;
    for (int64_t time_ms = 0; time_ms < duration_ms; time_ms += MIRROR_REPORT_INTERVAL_MS) {
        one_broker_run(node, MIRROR_REPORT_INTERVAL_MS);
        text = arena_printf(
            &arena, "following copied=9 epoch=0 end=9 seen=0 lag=0 first=5 time=%" PRId64 ";",
            time_ms);
        report(name, count, text);
        assert_string_equal(statuses_of(conn),
                            arena_printf(&arena, "%s following %d", name, count));
    }
    return text;
}

static void test_repeated_reports_are_rarely_stored(UNUSED void **state)
{
    enum { COUNT = 120, PASSES = MIRROR_REPORT_STORE_MS / MIRROR_REPORT_INTERVAL_MS };
    START(NULL);
    create_offsets_topic();
    create_mirror("m", COUNT);
    report_idly("m", COUNT, MIRROR_REPORT_INTERVAL_MS);
    int64_t before = count_stored_records();
    const char *last = report_idly("m", COUNT, MIRROR_REPORT_STORE_MS);
    assert_in_range(count_stored_records() - before, COUNT, COUNT * PASSES / 30);
    for (int32_t i = 0; i < COUNT; i++) {
        assert_true(wire_str_is(fetch_offset(MIRROR_REPORT_GROUP, "m")[i].metadata, last));
    }

    before = count_stored_records();
    report("m", COUNT, FOLLOWING);
    assert_int_equal(count_stored_records() - before, COUNT);
    assert_true(wire_str_is(fetch_offset(MIRROR_REPORT_GROUP, "m")[1].metadata, FOLLOWING));

    report_idly("m", COUNT, MIRROR_SILENT_MS);
    one_broker_run(node, MIRROR_SILENT_MS - MIRROR_REPORT_INTERVAL_MS);
    assert_string_equal(statuses_of(conn), "m following 120");
    one_broker_run(node, MIRROR_REPORT_INTERVAL_MS);
    assert_string_equal(statuses_of(conn), "m silent 120");
}

static void restart(void)
{
    raw_conn_free(conn);
    sim_node_crash(node->node, SIM_KILL);
    broker_free(node->broker);
    sim_node_restart(node->node);
    one_broker_start(node);
    one_broker_run(node, 3000);
    conn = raw_conn_new(node);
}

static void test_a_new_coordinator_waits_for_the_mirror_once(UNUSED void **state)
{
    START(NULL);
    create_offsets_topic();
    create_mirror("m", 60);
    report_idly("m", 60, 2 * MIRROR_SILENT_MS);
    restart();
    assert_true(starts_with(statuses_of(conn), "m starting "));
    report_idly("m", 60, 2 * MIRROR_SILENT_MS);

    restart();
    one_broker_run(node, MIRROR_SILENT_MS);
    assert_string_equal(statuses_of(conn), "m silent 60");
    one_broker_run(node, MIRROR_REPORT_STORE_MS);
    restart();
    assert_string_equal(statuses_of(conn), "m silent 60");
}

static void test_minimal_detail_keeps_the_totals(UNUSED void **state)
{
    START("metrics.detail=minimal", NULL);
    create_offsets_topic();
    create_mirror("m", 1);
    report("m", 1, "following copied=0 epoch=0 end=9 seen=0 lag=400000 first=0;");
    const char *metrics = scrape();
    assert_non_null(strstr(metrics, "\nbarnabas_mirror_topics{state=\"behind\"} 1\n"));
    assert_non_null(strstr(metrics, "\nbarnabas_mirror_max_lag_seconds 400"));
    assert_null(strstr(metrics, "topic=\"m\""));
}

static void test_only_described_topics_are_listed(UNUSED void **state)
{
    START("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
          "super.users=User:ANONYMOUS", NULL);
    create_mirror("open", 1);
    create_mirror("secret", 1);
    struct create_acls_request_creation acl = {
        ACL_TOPIC,     wire_str("open"), ACL_LITERAL, wire_str("User:alice"),
        wire_str("*"), ACL_DESCRIBE,     ACL_ALLOW};
    raw_conn_call(conn, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}}, &arena);
    one_broker_run(node, 1000);
    struct raw_conn *alice = raw_conn_new_as(node, 9092, "alice");
    assert_string_equal(statuses_of(alice), "open starting 1");
    raw_conn_free(alice);
}

static bool is_mirrored_in(const struct describe_statistics_response *response)
{
    bool is_mirrored = false;
    int offset_count = 0;
    FOR_EACH_ITEM(group, response->groups) {
        FOR_EACH_ITEM(topic, group->topics) {
            is_mirrored = topic->offsets.items->is_mirrored;
            offset_count += topic->offsets.count;
        }
    }
    assert_int_equal(offset_count, 1); /* The report is none. */
    return is_mirrored;
}

static void test_a_standby_group_is_ordinary_after_a_promotion(UNUSED void **state)
{
    START(NULL);
    create_offsets_topic();
    create_mirror("m", 1);
    report("m", 1, FOLLOWING);
    commit("g", "m", 1, 0, "", true);
    const struct describe_statistics_response *before =
        describe(conn, STATISTICS_GROUPS, (struct wire_bytes){0});
    assert_true(is_mirrored_in(before));
    assert_null(strstr(scrape(), "\nkafka_consumergroup_lag{"));
    promote("m");
    assert_false(is_mirrored_in(describe(conn, STATISTICS_GROUPS, before->cursor)));
    assert_non_null(strstr(scrape(), "\nkafka_consumergroup_lag{consumergroup=\"g\""));
}

static void test_mirrored_offsets_outlast_their_mirror(UNUSED void **state)
{
    START("offsets.retention.minutes=1", "offsets.retention.check.interval.ms=5000", NULL);
    create_offsets_topic();
    create_mirror("m", 1);
    commit("standby", "m", 1, 0, "", true);
    commit("local", "m", 1, 0, "", false);
    one_broker_run(node, 90000);
    assert_null(fetch_offset("local", "m"));
    assert_non_null(fetch_offset("standby", "m"));
    promote("m");
    one_broker_run(node, 30000);
    assert_non_null(fetch_offset("standby", "m"));
    one_broker_run(node, 60000);
    assert_null(fetch_offset("standby", "m"));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_status_of_a_partition),
        cmocka_unit_test(test_a_topic_has_the_text_of_its_worst_partition),
        cmocka_unit_test_teardown(test_a_mirror_that_never_reports, stop),
        cmocka_unit_test_teardown(test_reports_through_the_life_of_a_topic, stop),
        cmocka_unit_test(test_an_incomplete_copy_ranks_below_a_failure),
        cmocka_unit_test_teardown(test_repeated_reports_are_rarely_stored, stop),
        cmocka_unit_test_teardown(test_a_new_coordinator_waits_for_the_mirror_once, stop),
        cmocka_unit_test_teardown(test_minimal_detail_keeps_the_totals, stop),
        cmocka_unit_test_teardown(test_only_described_topics_are_listed, stop),
        cmocka_unit_test_teardown(test_a_standby_group_is_ordinary_after_a_promotion, stop),
        cmocka_unit_test_teardown(test_mirrored_offsets_outlast_their_mirror, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
