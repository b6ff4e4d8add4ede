/* Tests when a broker, a disk or an in-sync follower is reported as slow, and how a full disk and
 * the groups that an outage blocks are described. Time is simulated. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "broker/metrics/metric_table.h"
#include "common/base/buf.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/node_conditions.h"
#include "console/core/health/broker_pauses.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/health/health_conditions.h"
#include "console/core/model/derive.h"
#include "console/core/poller/responses/broker_statistics.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/poller/responses/statistics.h"
#include "console/core/recording/codec.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/text/causes.h"
#include "tests/support/test_main.h"

enum { BROKERS = 3, START_MS = 1000000 };

/* Broker 1 leads the only partition of each topic. All three brokers are in its ISR. */
static struct model *new_cluster(void)
{
    struct model *m = model_new();
    m->taken_ms = START_MS;
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        m->parts[i] = (struct model_part){MODEL_READ, START_MS, .error = NULL};
    }
    m->quorum.leader = 1;
    struct model_broker *b = model_set_brokers(m, BROKERS);
    struct model_topic *t = model_set_topics(m, 2);
    t[0].name = "orders";
    t[1].name = "__consumer_offsets";
    t[1].internal = true;
    for (int i = 0; i < 2; i++) {
        struct model_partition *p = model_set_partitions(m, &t[i], 1);
        struct model_replica *r = model_set_replicas(m, p, BROKERS);
        t[i].min_insync = 2;
        p->leader = 1;
        for (int k = 0; k < BROKERS; k++) {
            b[k].id = r[k].broker = k + 1;
            b[k].alive = r[k].in_sync = true;
        }
    }
    model_sort(m);
    return m;
}

/* Returns one line for each cause, as a recording of the snapshot shows them. */
static const char *causes_of(const struct model *draft)
{
    static char lines[TEXT_MAX];
    struct model_cause causes[MODEL_MAX_CAUSES];
    char text[TEXT_MAX];
    struct bytes encoded = {0};
    const struct model *replayed = NULL;
    struct model *m = model_copy(draft);
    model_freeze(m);
    recording_encode(m, &encoded);
    assert_int_equal(recording_decode(encoded.data, encoded.size, &replayed), ERR_NONE);
    lines[0] = '\0';
    int count = model_causes(replayed, causes);
    for (int i = 0; i < count; i++) {
        text_add(lines, "%s%s", i == 0 ? "" : "\n", model_cause_text(&causes[i], text));
    }
    assert_int_equal(model_evaluate_health(replayed) >= MODEL_HEALTH_WARNING,
                     count > 0 && causes[0].severity >= MODEL_HEALTH_WARNING);
    bytes_free(&encoded);
    model_unref(replayed);
    model_unref(m);
    return lines;
}

/* Polls once after 2 s. Broker 2 answers in `slow_ms`, and the others in `usual_ms`. */
static void respond(struct model *m, int64_t usual_ms, int64_t slow_ms)
{
    m->taken_ms += 2000;
    for (int i = 0; i < BROKERS; i++) {
        broker_add_response_time(m, &m->brokers[i], (i == 1 ? slow_ms : usual_ms) * 1000,
                                 m->taken_ms);
    }
    broker_status_update(m, NULL);
}

static void test_a_mostly_frozen_broker_is_one_steady_warning(void **state)
{
    (void)state;
    /* A request arrives at any point of a freeze of 2.5 s. */
    static const int64_t waits_ms[] = {2500, 1800, 1100, 400, 1, 2400, 700, 100, 1600, 900};
    struct model *m = new_cluster();
    m->parts[MODEL_OFFSETS] = (struct model_part){
        MODEL_FAILED, START_MS, .error = "ListOffsets, broker 2: no response yet"};
    m->parts[MODEL_LOG_DIRS] = (struct model_part){
        MODEL_FAILED, START_MS, .error = "DescribeLogDirs, broker 2: no response yet"};
    broker_status_set(m, &m->brokers[1])->waiting_ms = 1500;
    assert_string_equal(causes_of(m), "ListOffsets, broker 2: no response yet");
    for (int i = 0; i < 100; i++) {
        respond(m, 1, waits_ms[i % 10]);
        if (i >= 2) {
            assert_non_null(strstr(causes_of(m), "broker 2 answers in "));
            assert_null(strchr(causes_of(m), '\n'));
        }
        if (i == 2) {
            assert_string_equal(causes_of(m), "broker 2 answers in 2.5 s");
        }
    }
    for (int i = 0; i < 5; i++) {
        assert_string_equal(model_broker_state(&m->brokers[1]), "slow");
        respond(m, 1, 1);
    }
    assert_string_equal(model_broker_state(&m->brokers[1]), "up");
    model_unref(m);
}

static void test_distance_load_and_single_pauses_are_not_slowness(void **state)
{
    (void)state;
    static const struct {
        int64_t usual_ms;
        int64_t broker_ms[6];
    } cases[] = {
        {200, {200, 250, 900, 210, 1100, 200}},
        {800, {800, 1500, 1700, 1600, 1400, 1500}},
        {1, {300, 600, 900, 50, 800, 700}},
        {1, {4900, 1, 1, 1, 1, 1}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct model *m = new_cluster();
        for (int k = 0; k < 60; k++) {
            respond(m, cases[i].usual_ms, cases[i].broker_ms[k % 6]);
            assert_string_equal(causes_of(m), "");
        }
        model_unref(m);
    }
}

static void test_a_replica_outside_the_isr_is_not_always_lagging(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    m->topics[0].partitions->replicas[1].in_sync = false;
    model_derive(m);
    broker_pauses_add(broker_pauses_set(m, &m->brokers[1]), m->taken_ms, 4000);
    respond(m, 1, 1);
    assert_non_null(strstr(
        causes_of(m), "broker 2 was unresponsive for 4.0 s of the last 20 s: 1 partition under-"));
    m->taken_ms += PAUSE_WINDOW_MS;
    respond(m, 1, 1);
    assert_non_null(strstr(causes_of(m), "broker 2 has lagging replicas"));
    m->topics[0].partitions->leader = MODEL_NO_BROKER;
    model_derive(m);
    assert_non_null(strstr(causes_of(m), "broker 2 waits for a leader"));
    model_unref(m);
}

static void test_only_a_repeated_outage_counts_as_a_pause(UNUSED void **state)
{
    struct model *m = new_cluster();
    for (int outages = 1; outages <= 2; outages++) {
        m->taken_ms += 60000;
        broker_pauses_add(broker_pauses_set(m, &m->brokers[1]), m->taken_ms, 8000)->is_outage =
            true;
        respond(m, 1, 1);
        assert_int_equal(strstr(causes_of(m), "broker 2 was unresponsive") != NULL, outages == 2);
    }
    model_unref(m);
}

static struct wire_bytes text_of(const char *text)
{
    return (struct wire_bytes){(const uint8_t *)text, (int32_t)strlen(text)};
}

/* Applies the statistics of a broker that has received 1000 bytes and synced once per second. */
static void report(struct model *m, int32_t broker, int64_t sync_ms, int64_t pending_ms)
{
    int64_t seconds = (m->taken_ms - START_MS) / 1000;
    int32_t bounds_us[] = {1000, 10000};
    int64_t buckets[] = {98 * seconds, 2 * seconds};
    struct wire_str settings[] = {wire_str("log.dirs"), wire_str("num.io.threads")};
    struct describe_statistics_response_log_dir dir = {
        .path = wire_str("/data"),
        .sync_latency = {.count = seconds, .sum_us = seconds * sync_ms * 1000},
        .pending_io_ms = pending_ms,
        .is_hung = pending_ms >= 60000};
    struct describe_statistics_response_broker section = {
        .version = wire_str("0.1.0+1d3f678c"),
        .restart_settings = {settings, 2},
        .numbers = text_of(
            arena_printf(&m->arena, "kafka_server_brokertopicmetrics_bytesin_total %" PRId64 "\n",
                         1000 * seconds)),
        .bucket_bounds_us = {bounds_us, 2},
        .request_latency = {100 * seconds, 50000 * seconds, {buckets, 2}},
        .log_dirs = {&dir, 1}};
    struct describe_statistics_response r = {
        .incarnation = 7, .uptime_ms = seconds * 1000, .broker = &section};
    apply_broker_statistics(m, model_find_broker(m, broker), &r, m->taken_ms);
}

static void test_rates_and_latencies_need_two_reports(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    m->taken_ms += 60000;
    report(m, 1, 3, 0);
    const struct broker_status *s = broker_status_of(&m->brokers[0]);
    assert_string_equal(s->version, "0.1.0+1d3f678c");
    assert_string_equal(s->restart_settings, "log.dirs, num.io.threads");
    assert_int_equal(s->started_ms, START_MS);
    assert_int_equal(s->bytes_per_s[TRAFFIC_IN], MODEL_UNKNOWN);
    for (int i = 0; i < 20; i++) {
        m->taken_ms += 2000;
        report(m, 1, 3, 0);
        assert_int_equal(s->bytes_per_s[TRAFFIC_IN], 1000);
        assert_int_equal(s->mean_us[LATENCY_REQUEST], 500);
        assert_int_equal(s->p99_us[LATENCY_REQUEST], 10000);
        assert_int_equal(s->mean_us[LATENCY_FSYNC], 3000);
        assert_int_equal(s->mean_us[LATENCY_PRODUCE], MODEL_NONE);
        assert_in_range(s->window_ms, 2000, 12000);
    }
    model_unref(m);
}

static void test_slow_disks(void **state)
{
    (void)state;
    static const struct {
        int64_t others_ms;
        int64_t sync_ms;
        int64_t pending_ms;
        const char *cause;
    } cases[] = {
        {2, 40, 0, ""},
        {200, 300, 0, ""}, /* The brokers share a busy disk. */
        {2, 300, 0, "broker 2 has a slow disk: a write or fsync takes 300 ms in /data"},
        {200, 800, 0, "broker 2 has a slow disk: a write or fsync takes 800 ms in /data"},
        {2, 2, 3000, "broker 2 has a slow disk: a write or fsync takes 3.0 s in /data"},
        {900, 1200, 0, "brokers 1, 2, 3 have slow disks: a write or fsync takes 1.2 s in /data"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct model *m = new_cluster();
        for (int k = 0; k < 5; k++) {
            respond(m, 1, 1);
            report(m, 1, cases[i].others_ms, 0);
            report(m, 2, cases[i].sync_ms, cases[i].pending_ms);
            report(m, 3, cases[i].others_ms, 0);
        }
        assert_string_equal(causes_of(m), cases[i].cause);
        model_unref(m);
    }
}

/* The leader of orders-0 receives 100 records between polls. Its follower on broker 2 lacks `lag`.
 */
static struct model *replicate(struct model *previous, int64_t lag, int64_t lag_ms)
{
    struct model *m = model_copy(previous);
    struct model_replica *r = m->topics[0].partitions[0].replicas;
    m->taken_ms += 2000;
    r[0].end_offset = (m->taken_ms - START_MS) / 20 + 1000;
    r[1].end_offset = r[0].end_offset - lag;
    r[0].sampled_ms = m->taken_ms;
    r[1].sampled_ms = m->taken_ms - 200;
    model_set_replica_progress(m, &r[1])->lag_ms = lag_ms;
    broker_status_update(m, previous);
    model_unref(previous);
    return m;
}

static void test_slow_follower_in_the_isr(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    /* A burst between the two samples of a distant cluster looks like a lag of one poll. */
    for (int i = 0; i < 10; i++) {
        m = replicate(m, 100, 1800);
        assert_string_equal(causes_of(m), "");
    }
    /* A short check must go on while the length of a real lag is unknown. */
    assert_false(broker_needs_samples(m, &m->brokers[1]));
    m = replicate(m, 150, MODEL_UNKNOWN);
    assert_true(broker_needs_samples(m, &m->brokers[1]));
    for (int i = 0; i < 2; i++) {
        m = replicate(m, 150, 3000);
    }
    assert_string_equal(causes_of(m), "broker 2 is a slow follower: still in the ISR, but up to "
                                      "3.0 s behind in orders-0");
    /* A leader that does not answer cannot serve its followers either. */
    broker_status_set(m, &m->brokers[0])->waiting_ms = 2000;
    for (int i = 0; i < 5; i++) {
        m = replicate(m, 150, 3000);
    }
    assert_string_equal(causes_of(m), "");
    model_unref(m);
}

static void test_a_hung_disk_is_named_at_once(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    report(m, 3, 1, 60000);
    assert_string_equal(causes_of(m), "broker 3 has a hung disk: /data does not respond");
    m->brokers[2].alive = false;
    m->brokers[2].fenced = true;
    assert_string_equal(causes_of(m), "broker 3 is down: /data was hung when last seen");
    model_unref(m);
}

static void test_a_full_disk_outlasts_fencing(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    struct model_broker *b = &m->brokers[2];
    struct model_dir dir = {.path = "/data", .total_bytes = 1 << 30, .usable_bytes = 4096};
    b->dirs = &dir;
    b->dir_count = 1;
    b->dirs_read_ms = m->taken_ms;
    assert_string_equal(causes_of(m), "broker 3 has a full disk: no space in /data");
    b->alive = false;
    b->fenced = true;
    assert_string_equal(causes_of(m), "broker 3 is fenced; its disk is full: no space in /data");
    m->taken_ms += 14000;
    assert_string_equal(causes_of(m),
                        "broker 3 is fenced; its disk was full 14s ago: no space in /data");
    dir.usable_bytes = dir.total_bytes / 20;
    assert_string_equal(causes_of(m), "broker 3 is down: 96% used in /data");
    model_unref(m);
}

static void test_groups_appear_under_their_outage(void **state)
{
    (void)state;
    struct model *m = new_cluster();
    struct model_member member = {.member_id = "m", .client_id = "c", .host = "h"};
    struct model_offset offset = model_offset_of("orders", 0);
    struct model_group *g = model_set_groups(m, 20);
    offset.member = 0;
    offset.committed = 5;
    offset.progress = MODEL_STALLED;
    for (int i = 0; i < 20; i++) {
        g[i].group = arena_printf(&m->arena, "group-%02d", i);
        g[i].members = &member;
        g[i].offsets = &offset;
        g[i].member_count = g[i].offset_count = 1;
        g[i].progress = MODEL_STALLED;
        g[i].muted = i > 0;
    }
    assert_non_null(strstr(causes_of(m), "group group-00 is stalled"));
    assert_null(strchr(causes_of(m), '\n'));
    for (int i = 0; i < 20; i++) {
        g[i].muted = i == 1;
    }
    m->brokers[2].unresponsive_since_ms = m->taken_ms;
    assert_non_null(strstr(causes_of(m), "group group-00 is stalled")); /* The ISR will shrink. */
    m->quorum.lost = true;
    assert_string_equal(causes_of(m),
                        "no controller: the brokers that respond have none, but the others may\n"
                        "broker 3 is not responding\n"
                        "19 groups are blocked by this outage: group-00, group-02 and 17 more");
    model_unref(m);
}

static void report_condition(struct model *m, int32_t node, const char *key, int64_t expires_ms)
{
    struct describe_statistics_response_condition condition = {
        .key = wire_str(text_or(key, "")), .detail = wire_str("detail"), .expires_ms = expires_ms};
    struct describe_statistics_response_broker broker = {
        .conditions = {.items = &condition, .count = key != NULL}};
    apply_node_conditions(m, node, &(struct describe_statistics_response){.broker = &broker},
                          START_MS, m->taken_ms);
}

static void test_conditions_that_nodes_report(UNUSED void **state)
{
    struct model *m = new_cluster();
    FOR_EACH(rule, node_condition_rules, NODE_CONDITION_COUNT) {
        /* Some belong to features that a build can leave out. */
        if (health_condition_find(rule->key) != MODEL_REASON_NONE) {
            report_condition(m, 9, rule->key, 0);
            assert_string_equal(causes_of(m), TEXT_FORMAT("node 9 %s: detail", rule->text));
        }
    }
    report_condition(m, 9, "certificate_expiring", START_MS + 1);
    report_condition(m, 1, "of_a_later_release", 0);
    report_condition(m, 2, "partitions_offline", 0);
    assert_string_equal(causes_of(m), "");

    report_condition(m, 9, "disk_slow", 0);
    report_condition(m, 3, "disk_slow", 0);
    assert_string_equal(causes_of(m), "node 3 has a slow disk: detail (and 1 more like this)");
    broker_status_set(m, &m->brokers[2])->hung_dir = "/data";
    assert_string_equal(
        causes_of(m),
        "broker 3 has a hung disk: /data does not respond\nnode 9 has a slow disk: detail");
    broker_status_set(m, &m->brokers[2])->hung_dir = NULL;
    report_condition(m, 3, NULL, 0);
    assert_string_equal(causes_of(m), "node 9 has a slow disk: detail");
    m->taken_ms += 31000;
    assert_string_equal(causes_of(m), "");
    model_unref(m);
}

static void test_a_forgotten_maintenance_mark_is_a_notice(UNUSED void **state)
{
    struct model *m = new_cluster();
    struct model_maintenance mark = {2, START_MS};
    m->healing = &(struct model_healing){
        .state = HEALING_ACTIVE, .state_reason = "", .marks = &mark, .mark_count = 1};
    assert_string_equal(causes_of(m), "");
    m->taken_ms += 7200000;
    assert_true(starts_with(causes_of(m), "broker 2 has been in maintenance for 2h"));
    assert_int_equal(model_evaluate_health(m), MODEL_HEALTH_OK);
    model_unref(m);
}

static const struct model_dir *read_dir(struct model *m,
                                        struct describe_log_dirs_response_result dir)
{
    dir.log_dir = wire_str("/data");
    apply_log_dirs(m, 1, &(struct describe_log_dirs_response){.results = {&dir, 1}}, START_MS);
    return m->brokers[0].dirs;
}

static void test_numbers_of_a_directory(void **state)
{
    (void)state;
    static const struct {
        const char *value;
        int64_t expected;
    } cases[] = {{"7\n", 7},
                 {"1e3\n", 1000},
                 {"7", MODEL_UNKNOWN},
                 {"7x\n", MODEL_UNKNOWN},
                 {"\n", MODEL_UNKNOWN},
                 {"-2\n", MODEL_UNKNOWN},
                 {"nan\n", MODEL_UNKNOWN},
                 {"1e300\n", MODEL_UNKNOWN}};
    struct model *m = model_new();
    model_set_brokers(m, 1)->id = 1;
    struct describe_log_dirs_response_integrity integrity = {0};
    struct describe_log_dirs_response_result dir = {.integrity = &integrity};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        dir.numbers = text_of(arena_printf(&m->arena, "barnabas_damage_found_total %s", c->value));
        const struct model_dir *d = read_dir(m, dir);
        assert_int_equal(d->integrity->found_count, c->expected);
        assert_int_equal(d->integrity->skipped_count, MODEL_UNKNOWN);
        assert_true(d->account == NULL && d->load == NULL);
    }
    dir.numbers = text_of("barnabas_of_a_later_release 1\n"
                          "barnabas_log_dir_used_bytes{use=\"live\"} 10\n"
                          "barnabas_log_dir_used_bytes{use=\"overhead\"} 4503599627370495\n"
                          "barnabas_log_dir_load_verdict 3\n"
                          "barnabas_log_dir_request_seconds 0.000249\n");
    const struct model_dir *d = read_dir(m, dir);
    assert_true(d->account->live_bytes == 10 && d->account->overhead_bytes == 4503599627370495);
    assert_true(d->load->verdict == DISK_VERDICT_UNKNOWN && d->load->wait_us == 249);
    model_unref(m);
}

static void test_fetches_of_consoles_are_not_traffic(void **state)
{
    (void)state;
    struct model *m = model_new();
    struct model_broker *b = model_set_brokers(m, 1);
    for (int seconds = 1; seconds <= 2; seconds++) {
        struct describe_statistics_response_broker section = {
            .version = wire_str("1"),
            .numbers = text_of(arena_printf(&m->arena,
                                            "kafka_server_brokertopicmetrics_bytesout_total "
                                            "%d\nbarnabas_console_bytes_out_total %d\n",
                                            900 * seconds, 200 * seconds))};
        struct describe_statistics_response r = {.uptime_ms = seconds * 1000, .broker = &section};
        apply_broker_statistics(m, b, &r, START_MS + r.uptime_ms);
    }
    assert_int_equal(broker_status_of(b)->bytes_per_s[TRAFFIC_OUT], 700);
    model_unref(m);
}

/* Returns the number of fields that name a metric, in the table and below it. */
static int check_metric_names(const struct field_table *t)
{
#define DEFINITION(id, ...) {.name = __VA_ARGS__},
    static const struct metric_def defs[] = {METRIC_TABLE(DEFINITION)};
    const struct field_table *filled[] = {&broker_status_fields, &dir_fields, &account_fields,
                                          &load_fields, &integrity_fields};
    int count = 0;
    for (const struct field *f = t->rows; f->kind != FIELD_END; f++) {
        count += f->of != NULL && f->kind != FIELD_DERIVED ? check_metric_names(f->of) : 0;
        if (f->metric == NULL) {
            continue;
        }
        const char *name = TEXT_FORMAT("%.*s", (int)strcspn(f->metric, "{"), f->metric);
        if (!ARRAY_ANY(def, defs, METRICS,
                       def->readers != METRIC_FOR_SCRAPE && strcmp(def->name, name) == 0)) {
            fail_msg("metric_table.h has no row %s with ALSO_API or API_ONLY", name);
        }
        assert_true(ARRAY_ANY(table, filled, ARRAY_LENGTH(filled), *table == t));
        count++;
    }
    return count;
}

static void test_brokers_send_the_metrics_that_fields_name(void **state)
{
    (void)state;
    assert_true(check_metric_names(&model_fields) > 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_mostly_frozen_broker_is_one_steady_warning),
        cmocka_unit_test(test_distance_load_and_single_pauses_are_not_slowness),
        cmocka_unit_test(test_rates_and_latencies_need_two_reports),
        cmocka_unit_test(test_numbers_of_a_directory),
        cmocka_unit_test(test_fetches_of_consoles_are_not_traffic),
        cmocka_unit_test(test_brokers_send_the_metrics_that_fields_name),
        cmocka_unit_test(test_a_replica_outside_the_isr_is_not_always_lagging),
        cmocka_unit_test(test_only_a_repeated_outage_counts_as_a_pause),
        cmocka_unit_test(test_slow_disks),
        cmocka_unit_test(test_conditions_that_nodes_report),
        cmocka_unit_test(test_a_forgotten_maintenance_mark_is_a_notice),
        cmocka_unit_test(test_slow_follower_in_the_isr),
        cmocka_unit_test(test_a_hung_disk_is_named_at_once),
        cmocka_unit_test(test_a_full_disk_outlasts_fencing),
        cmocka_unit_test(test_groups_appear_under_their_outage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
