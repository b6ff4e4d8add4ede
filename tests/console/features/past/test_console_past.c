/* Tests how the console adds up the brokers' past, and what the pages then say. The stores are the
 * broker's own. The expectations come from monitoring.md and from a plain array of all writes. */
#include <jansson.h>
#include <setjmp.h>
#include <time.h>

#include "console/core/app/output/json_output.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/features/past/day.h"
#include "tests/console/fixtures/past_fixture.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

#include <cmocka.h>

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS, BROKERS = 3 };
static constexpr int64_t START_MS = INT64_C(20000) * ACTIVITY_DAY_MS; /* Midnight in UTC. */

static struct activity_store *stores[BROKERS];
static struct model *m;

/* The topic "pay" has replicas on brokers 1 and 2. */
static int set_up(UNUSED void **state)
{
    m = model_new();
    model_set_brokers(m, BROKERS);
    for (int i = 0; i < BROKERS; i++) {
        m->brokers[i].id = i + 1;
        m->brokers[i].alive = true;
        stores[i] = activity_store_new(1 << 20, START_MS);
    }
    struct model_topic *t = model_set_topics(m, 1);
    t->name = "pay";
    t->id = uuid_from_number(1);
    struct model_partition *p = model_set_partitions(m, t, 1);
    model_set_replicas(m, p, 2);
    p->leader = p->replicas[0].broker = 1;
    p->replicas[1].broker = 2;
    model_set_groups(m, 1)->group = "billing";
    return 0;
}

static int tear_down(UNUSED void **state)
{
    model_unref(m);
    FOR_EACH_MUTABLE(store, stores, BROKERS) {
        RELEASE_AND_NULL(activity_store_free, *store);
    }
    return 0;
}

static void write_at(int broker, int64_t records, int64_t at_ms)
{
    activity_store_add_write(stores[broker - 1],
                             &(struct activity_write){uuid_from_number(1), records, 100, 1,
                                                      "User:gw", "10.0.0.7", "payment-gw"},
                             at_ms);
}

static void write_steadily(int broker, int64_t from_ms, int64_t until_ms)
{
    for (int64_t at_ms = from_ms; at_ms < until_ms; at_ms += 5000) {
        write_at(broker, 5, at_ms);
    }
}

static void read_at(int64_t now_ms)
{
    m->taken_ms = now_ms;
    past_fixture_read(m, stores, BROKERS, now_ms, (const char *[]){"pay", "billing", nullptr});
}

static struct past_value hour_at(int hour)
{
    return past_value_at(past_topic_series(m, m->topics, ACTIVITY_RECORDS_WEEK),
                         START_MS + ((int64_t)hour * HOUR_MS));
}

static void expect_hour(int hour, int64_t amount, bool is_complete)
{
    assert_int_equal(hour_at(hour).amount, amount);
    assert_int_equal(hour_at(hour).is_complete, is_complete);
}

static void test_moved_leader_keeps_one_past(UNUSED void **state)
{
    write_steadily(1, START_MS, START_MS + (90L * MINUTE_MS));
    write_steadily(2, START_MS + (90L * MINUTE_MS), START_MS + (3L * HOUR_MS));
    read_at(START_MS + (4L * HOUR_MS));
    expect_hour(-1, 0, false);
    expect_hour(1, 3600, true);
    expect_hour(3, 0, true);
    const struct topic_past *past = past_of_topic(m, m->topics);
    assert_int_equal(past->steady_since_ms, START_MS);
    assert_int_equal(past->observed_since_ms, START_MS);
    assert_int_equal(past->last_write_ms, START_MS + (3L * HOUR_MS) - 5000);
    assert_int_equal(past->writer_count, 1);
    assert_int_equal(past->writers[0].records, 3 * 3600);
    assert_int_equal(
        past_value_at(past_topic_series(m, m->topics, ACTIVITY_PAUSE_WEEK), START_MS + HOUR_MS)
            .amount,
        5000);
}

static void test_silent_broker_does_not_look_like_a_silent_writer(UNUSED void **state)
{
    write_steadily(1, START_MS, START_MS + HOUR_MS);
    write_steadily(2, START_MS + HOUR_MS, START_MS + (2L * HOUR_MS));
    RELEASE_AND_NULL(activity_store_free, stores[2]);
    read_at(START_MS + (2L * HOUR_MS));
    expect_hour(1, 3600, true); /* Broker 3 has no replica. */
    RELEASE_AND_NULL(activity_store_free, stores[1]);
    read_at(START_MS + (2L * HOUR_MS));
    expect_hour(0, 3600, false);
    expect_hour(1, 0, false);
    assert_int_equal(past_of_topic(m, m->topics)->observed_since_ms, 0);
}

static void add_gap(int broker, int from_minute, int until_minute, bool is_stop)
{
    activity_store_add_gap(
        stores[broker - 1],
        (struct activity_coverage_gap){START_MS + ((int64_t)from_minute * MINUTE_MS),
                                       START_MS + ((int64_t)until_minute * MINUTE_MS), is_stop});
}

static void test_stop_is_a_gap_only_without_another_replica(UNUSED void **state)
{
    write_at(1, 1, START_MS);
    add_gap(1, 70, 100, true);
    add_gap(2, 130, 132, false);
    add_gap(1, 190, 220, true);
    add_gap(2, 200, 230, true);
    read_at(START_MS + (5L * HOUR_MS));
    expect_hour(1, 0, true);
    expect_hour(2, 0, false);
    expect_hour(3, 0, false);
    expect_hour(4, 0, true);
    assert_int_equal(past_of_topic(m, m->topics)->observed_since_ms, START_MS + (220L * MINUTE_MS));
}

static void test_wrong_clock_of_a_broker_is_corrected(UNUSED void **state)
{
    int64_t year_ms = 365L * ACTIVITY_DAY_MS;
    int64_t now_ms = START_MS + (3L * HOUR_MS);
    activity_store_free(stores[0]);
    stores[0] = activity_store_new(1 << 20, START_MS + year_ms);
    write_at(1, 7, START_MS + year_ms + HOUR_MS + 9);
    LOCAL_ARENA(arena);
    struct describe_statistics_request_past query = {.series = 1 << ACTIVITY_RECORDS_WEEK};
    struct past_merge *merge = past_merge_new(&query, now_ms, m->max_bytes);
    for (int i = 0; i < BROKERS; i++) {
        struct describe_statistics_response_past page =
            past_fixture_page(stores[i], &query, now_ms + (i == 0 ? year_ms : 0), &arena);
        assert_true(past_merge_add(merge, i + 1, &page, now_ms, now_ms));
    }
    m->past = past_merge_finish(merge, m);
    expect_hour(1, 7, true);
    assert_int_equal(past_of_topic(m, m->topics)->last_write_ms, START_MS + HOUR_MS + 9);
}

/* A crash is a gap in which the writes are missing from the store. */
static void run_random_day(uint64_t seed)
{
    enum { INTERVALS = 140, INTERVAL_MS = 10 * MINUTE_MS };
    struct rng rng;
    rng_seed(&rng, seed);
    int64_t written[INTERVALS + 1] = {};
    int64_t lost_from_ms[2] = {};
    int64_t now_ms = START_MS;
    while ((now_ms += (int64_t)rng_below(&rng, 2L * MINUTE_MS)) <
           START_MS + ((int64_t)INTERVALS * INTERVAL_MS)) {
        int index = (int)rng_below(&rng, 2);
        int64_t records = 1 + (int64_t)rng_below(&rng, 20);
        if (lost_from_ms[index] != 0 && rng_below(&rng, 3) == 0) {
            activity_store_add_gap(
                stores[index], (struct activity_coverage_gap){lost_from_ms[index], now_ms, false});
            lost_from_ms[index] = 0;
        } else if (lost_from_ms[index] == 0 && rng_below(&rng, 100) == 0) {
            lost_from_ms[index] = now_ms;
        }
        written[(now_ms - START_MS) / INTERVAL_MS] += records;
        if (lost_from_ms[index] == 0) {
            write_at(index + 1, records, now_ms);
        }
    }
    for (int i = 0; i < 2; i++) {
        if (lost_from_ms[i] != 0) {
            activity_store_add_gap(stores[i],
                                   (struct activity_coverage_gap){lost_from_ms[i], now_ms, false});
        }
    }
    read_at(now_ms);
    int complete_count = 0;
    for (int i = 0; i < INTERVALS; i++) {
        struct past_value value =
            past_value_at(past_topic_series(m, m->topics, ACTIVITY_RECORDS_DAY),
                          START_MS + ((int64_t)i * INTERVAL_MS));
        assert_in_range(value.amount, value.is_complete ? written[i] : 0, written[i]);
        complete_count += value.is_complete;
    }
    assert_true(complete_count > INTERVALS / 2);
}

static void test_sum_lacks_records_only_where_it_is_marked(void **state)
{
    for (uint64_t seed = 1; seed <= 50; seed++) {
        run_random_day(seed);
        tear_down(state);
        set_up(state);
    }
}

static struct activity_position position;

/* Samples "billing" on one coordinator, with 100 new records each time. */
static void coordinate(int broker, int from_minute, int until_minute, int members, bool reads)
{
    for (int64_t at_ms = START_MS + ((int64_t)from_minute * MINUTE_MS);
         at_ms < START_MS + ((int64_t)until_minute * MINUTE_MS); at_ms += ACTIVITY_SAMPLE_MS) {
        position.topic_id = uuid_from_number(1);
        position.end_offset = 100 * (at_ms - START_MS) / ACTIVITY_SAMPLE_MS;
        position.offset = reads ? position.end_offset : position.offset;
        position.unmoved_ms = reads ? 0 : position.unmoved_ms + ACTIVITY_SAMPLE_MS;
        activity_store_add_sample(
            stores[broker - 1],
            &(struct activity_group_sample){"billing", .member_count = members,
                                            .positions = &position, .position_count = 1},
            at_ms);
    }
}

static const char *describe(const char *view, const char *topic, const char *group,
                            char out[TEXT_MAX])
{
    struct view *v = view_new(
        &VIEW_TARGET(view_named(view), .topic = topic, .partition = ANY_PARTITION, .group = group));
    view_show(v, m);
    struct view_head head = {};
    view_extend_head(v->ops, v, &head);
    FOR_EACH(line, head.lines, head.count) {
        text_add(out, "%s\n", line->text);
    }
    view_free(v);
    return out;
}

static void test_next_operator_sees_the_night(UNUSED void **state)
{
    coordinate(1, 0, 191, 1, true);
    coordinate(1, 191, 200, 1, false);
    coordinate(3, 200, 222, 1, false);
    coordinate(3, 222, 480, 1, true);
    write_steadily(2, START_MS, START_MS + (6L * HOUR_MS));
    read_at(START_MS + (8L * HOUR_MS));
    model_derive(m);
    model_freeze(m);
    assert_string_equal(describe("group", nullptr, "billing", TEXT_BUFFER),
                        "last 8h: _________:##____________ peak lag 6,200 at 03:40, 95,900 read\n"
                        "was stuck 03:10-03:42 (32m) at pay-0 offset 38100\n");
    assert_string_equal(describe("partitions", "pay", nullptr, TEXT_BUFFER),
                        "last 8h: ##################______ peak 1.0/s at 00:00, 21,600 records\n"
                        "last write: 05:59, 2h ago, by payment-gw at 10.0.0.7\n");
    json_t *groups = json_document(m, &VIEW_TARGET(view_named("group"), .group = "billing"));
    json_t *past = json_object_get(json_array_get(groups, 0), "past");
    json_t *stall = json_array_get(json_object_get(past, "stalls"), 0);
    assert_string_equal(json_string_value(json_object_get(stall, "kind")), "stuck");
    assert_int_equal(json_integer_value(json_object_get(stall, "until_ms")),
                     START_MS + (222L * MINUTE_MS));
    assert_int_equal(json_integer_value(json_array_get(json_object_get(past, "lag"), 22)), 6200);
    json_decref(groups);
}

static int count_listed_stalls(int64_t now_ms, const struct past_stall **stalls,
                               struct arena *arena)
{
    int count = 0;
    read_at(now_ms);
    *stalls = past_list_stalls(m, now_ms - ACTIVITY_DAY_MS, arena, &count);
    return count;
}

static void test_absence_continues_on_the_next_coordinator(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    const struct past_stall *stalls = nullptr;
    coordinate(1, 0, 30, 1, true);
    coordinate(1, 30, 40, 0, false);
    coordinate(2, 41, 60, 0, false);
    assert_int_equal(count_listed_stalls(START_MS + HOUR_MS, &stalls, &arena), 1);
    assert_int_equal(stalls->kind, ACTIVITY_STALL_NO_CONSUMERS);
    assert_true(stalls->is_ongoing);
    assert_true(stalls->from_ms <= START_MS + (30L * MINUTE_MS));
    /* Alone, the second coordinator cannot tell that the group was ever meant to run. */
    RELEASE_AND_NULL(activity_store_free, stores[0]);
    assert_int_equal(count_listed_stalls(START_MS + HOUR_MS, &stalls, &arena), 0);
}

/* Five seconds' records would otherwise look like the end of the traffic. */
static void test_chart_of_rates_omits_an_interval_that_has_just_begun(UNUSED void **state)
{
    int64_t now_ms = START_MS;
    for (int64_t age_ms = 5000; age_ms < 2L * MINUTE_MS; age_ms += MINUTE_MS) {
        write_steadily(1, now_ms, START_MS + HOUR_MS + age_ms);
        now_ms = START_MS + HOUR_MS + age_ms;
        read_at(now_ms);
        struct day day = day_of(past_topic_series(m, m->topics, ACTIVITY_RECORDS_DAY), now_ms);
        assert_int_equal(day_count_rates(&day), age_ms < MINUTE_MS ? 6 : 7);
        assert_int_equal(day_rate_milli(&day, day_count_rates(&day) - 1), 1000);
    }
}

static void test_nightly_job_is_usual(UNUSED void **state)
{
    enum { DAY_MINUTES = 24 * 60 };
    LOCAL_ARENA(arena);
    const struct past_stall *stalls = nullptr;
    for (int day = 0; day < 2; day++) {
        coordinate(1, day * DAY_MINUTES, (day * DAY_MINUTES) + 40, 1, true);
        coordinate(1, (day * DAY_MINUTES) + 40, (day + 1) * DAY_MINUTES, 0, false);
    }
    assert_int_equal(count_listed_stalls(START_MS + (2L * ACTIVITY_DAY_MS), &stalls, &arena), 0);
    assert_int_equal(past_of_group(m, "billing")->stall_count, 2);
}

#define PAST_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

TEST_MAIN()
{
    setenv("TZ", "UTC", 1);
    tzset();
    const struct CMUnitTest tests[] = {
        PAST_TEST(test_moved_leader_keeps_one_past),
        PAST_TEST(test_silent_broker_does_not_look_like_a_silent_writer),
        PAST_TEST(test_stop_is_a_gap_only_without_another_replica),
        PAST_TEST(test_wrong_clock_of_a_broker_is_corrected),
        PAST_TEST(test_sum_lacks_records_only_where_it_is_marked),
        PAST_TEST(test_next_operator_sees_the_night),
        PAST_TEST(test_absence_continues_on_the_next_coordinator),
        PAST_TEST(test_chart_of_rates_omits_an_interval_that_has_just_begun),
        PAST_TEST(test_nightly_job_is_usual),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
