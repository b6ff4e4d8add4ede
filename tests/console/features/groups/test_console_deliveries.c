/* Tests the diagnosis of a share group, from the broker's own delivery table to the explanation.
 * Release 0.12.0 said of all these groups that they were keeping up, or that they were stalled.
 *
 * Source: common/docs/share-groups.md, "Failing workers". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "broker/share/delivery_table.h"
#include "common/wire/statistics.h"
#include "console/core/health/group_causes.h"
#include "console/core/model/derive.h"
#include "console/core/model/rate_and_lag_trends.h"
#include "console/core/model/recent_samples.h"
#include "console/core/poller/responses/delivery_tracker.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/deliveries.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/text/causes.h"
#include "tests/support/test_main.h"

enum { BROKERS = 2, LIMIT = 5, LOCK_MS = 30000, START_MS = 1000000000 };

/* What the workers do once in every period. */
struct workload {
    int period_s;
    int accepted;
    int rejected;
    int retried; /* Deliveries that end with `failure`, and are repeated. */
    int discarded;
    enum delivery_event failure;
    int discard_period_s; /* If set, one more record is discarded this often. */
    int arrived;          /* Records that no worker takes. */
};

struct queue {
    struct leader {
        struct delivery_table table;
        struct delivery_entry *entry;
        struct change_cursor cursor;
    } brokers[BROKERS];
    int leader; /* An index. */
    bool has_dead_letters;
    bool is_on_kafka;
    int second;
    int64_t finished_count;
    int64_t lag;
    struct delivery_tracker tracker;
    struct trends *trends;
    const struct model *last;
    struct recent_samples *samples; /* For the first poll, or NULL. */
};

static int64_t now_ms_of(const struct queue *q)
{
    return START_MS + q->second * INT64_C(1000);
}

static void start_broker(struct queue *q, struct leader *b)
{
    *b = (struct leader){0};
    delivery_table_init(&b->table);
    b->entry = delivery_table_open(&b->table, "g", &(struct share_partition_key){0}, now_ms_of(q));
}

static void stop_broker(struct queue *q, struct leader *b)
{
    delivery_table_set_backlog(&b->table, b->entry, (struct delivery_backlog){0});
    delivery_table_close(&b->table, b->entry, now_ms_of(q));
    delivery_table_free(&b->table);
}

static void stop_console(struct queue *q)
{
    delivery_tracker_free(&q->tracker);
    trends_free(q->trends);
    model_unref(q->last);
}

static void restart_console(struct queue *q)
{
    stop_console(q);
    q->last = NULL;
    q->trends = trends_new();
    q->brokers[0].cursor = q->brokers[1].cursor = (struct change_cursor){0};
}

static struct queue *queue_new(void)
{
    struct queue *q = MEM_NEW(struct queue, .trends = trends_new());
    FOR_EACH_MUTABLE(b, q->brokers, BROKERS) {
        start_broker(q, b);
    }
    return q;
}

static void queue_free(struct queue *q)
{
    FOR_EACH_MUTABLE(b, q->brokers, BROKERS) {
        stop_broker(q, b);
    }
    stop_console(q);
    mem_free(q);
}

static void count(struct queue *q, enum delivery_event event, int records)
{
    struct leader *b = &q->brokers[q->leader];
    if (records > 0) {
        delivery_table_count(&b->table, b->entry, event, records, now_ms_of(q));
    }
}

static void work(struct queue *q, const struct workload *w)
{
    int runs = w->period_s > 0 && q->second % w->period_s == 0;
    int discarded =
        runs * w->discarded + (w->discard_period_s > 0 && q->second % w->discard_period_s == 0);
    int failed = runs * w->retried + discarded * LIMIT;
    count(q, DELIVERY_STARTED, runs * (w->accepted + w->rejected) + failed);
    count(q, DELIVERY_ACCEPTED, runs * w->accepted);
    count(q, DELIVERY_REJECTED, runs * w->rejected);
    count(q, w->failure, failed);
    count(q, DELIVERY_DISCARDED, discarded);
    q->finished_count += runs * (w->accepted + w->rejected) + discarded;
    q->lag += runs * w->arrived;
    if (discarded > 0) {
        q->brokers[q->leader].entry->discarded_offset = q->finished_count - 1;
    }
}

static void read_statistics(struct queue *q, struct leader *b)
{
    int64_t now_ms = now_ms_of(q);
    struct describe_statistics_response r = {0};
    struct describe_statistics_response_delivery_count events[DELIVERY_EVENTS];
    const struct delivery_entry *e = b->entry;
    for (int i = 0; i < DELIVERY_EVENTS; i++) {
        events[i] = (struct describe_statistics_response_delivery_count){
            e->totals[i], e->previous.counts[i] + e->current.counts[i],
            e->totals[i] > 0 ? now_ms - e->last_ms[i] : -1};
    }
    struct describe_statistics_response_delivery entry = {
        .group_id = wire_str("g"),
        .topic = wire_str("jobs"),
        .events = {events, DELIVERY_EVENTS},
        .recent_age_ms = now_ms - e->previous.start_ms,
        .discarded_offset = e->discarded_offset,
        .delivery_count_limit = LIMIT,
        .lock_duration_ms = LOCK_MS,
        .has_dead_letters = q->has_dead_letters,
        .acquired_count = e->backlog.acquired_count,
        .oldest_offset = e->backlog.delivery_count > 0 ? e->backlog.offset : -1,
        .oldest_age_ms = e->backlog.delivery_count > 0 ? now_ms - e->backlog.delivered_ms : -1,
        .oldest_delivery_count = e->backlog.delivery_count,
        .oldest_lock = (int8_t)e->backlog.lock};
    (void)change_table_begin(&b->table.entries, &b->cursor);
    r.reset_sections = b->cursor.since == 0 ? STATISTICS_DELIVERIES : 0;
    r.deliveries.items = &entry;
    while (change_table_next(&b->table.entries, &b->cursor) != NULL) {
        r.deliveries.count++;
    }
    delivery_tracker_apply(&q->tracker, (int32_t)(b - q->brokers) + 1, &r, now_ms, 1 << 20);
}

static struct model *first_draft(void)
{
    struct model *m = model_new();
    model_set_brokers(m, BROKERS);
    for (int i = 0; i < BROKERS; i++) {
        m->brokers[i].id = i + 1;
        m->brokers[i].alive = true;
    }
    model_set_topics(m, 1)->name = "jobs";
    model_set_replicas(m, model_set_partitions(m, m->topics, 1), 1)->in_sync = true;
    struct model_group *g = model_set_groups(m, 1);
    g->group = "g";
    g->type = "share";
    g->state = "Stable";
    g->members_state = g->offsets_state = MODEL_READ;
    g->activity =
        arena_dup(&m->arena, &(struct group_activity){.is_reported = true}, sizeof *g->activity);
    g->members = arena_alloc(&m->arena, sizeof *g->members);
    *g->members = (struct model_member){.member_id = "m", .client_id = "worker", .host = "h"};
    g->offsets = arena_alloc(&m->arena, sizeof *g->offsets);
    *g->offsets = model_offset_of("jobs", 0);
    g->offsets->member = 0;
    g->member_count = g->offset_count = 1;
    return m;
}

static const struct model_group *poll_queue(struct queue *q)
{
    struct model *m = q->last == NULL ? first_draft() : model_copy(q->last);
    struct model_partition *p = m->topics->partitions;
    struct model_group *g = m->groups;
    m->taken_ms = p->sampled_ms = g->offsets_read_ms = g->members_read_ms = now_ms_of(q);
    FOR_EACH_MUTABLE(part, m->parts, MODEL_PART_COUNT) {
        *part = (struct model_part){.state = MODEL_READ, .read_ms = m->taken_ms};
    }
    p->leader = p->replicas->broker = q->leader + 1;
    p->log_start_offset = 0;
    p->high_watermark = q->finished_count + q->lag;
    g->offsets->committed = q->finished_count;
    g->offsets->lag = q->lag;
    FOR_EACH_MUTABLE(b, q->brokers, q->is_on_kafka ? 0 : BROKERS) {
        read_statistics(q, b);
    }
    delivery_tracker_publish(&q->tracker, m, m->taken_ms);
    model_derive(m);
    if (q->samples != NULL) {
        p->reporter = p->leader;
        trends_update_with_samples(q->trends, m, q->samples);
    } else {
        trends_update(q->trends, m);
    }
    model_freeze(m);
    trends_keep_snapshot(q->trends, m);
    model_unref(q->last);
    return (q->last = m)->groups;
}

/* Runs for `to_s` seconds, and expects the cause in each of them from `from_s` on. */
static void run(struct queue *q, struct workload w, int from_s, int to_s, enum group_cause cause)
{
    for (int second = 1; second <= to_s; second++) {
        q->second++;
        work(q, &w);
        enum group_cause found = group_diagnosis_of(poll_queue(q))->cause;
        if (second >= from_s && found != cause) {
            fail_msg("after %d s, at %d s: the cause is %s instead of %s", second, q->second,
                     text_or(group_diagnosis_name(found), "none"),
                     text_or(group_diagnosis_name(cause), "none"));
        }
    }
}

static void expect_text(const struct queue *q, const char *part)
{
    struct group_explanation texts;
    group_diagnosis_explain(q->last->groups, &texts);
    const char *text = TEXT_FORMAT("%s: %s; %s", texts.what, texts.evidence, texts.remedy);
    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", text, part);
    }
}

static const struct workload healthy = {1, 100, .rejected = 5, .retried = 20, 0, DELIVERY_RELEASED};
static const struct workload releases_all = {1, .discarded = 20, DELIVERY_RELEASED};

static void test_faults_are_named_steadily_and_end(UNUSED void **state)
{
    const struct {
        struct workload workload;
        int within_s;
        enum group_cause cause;
        const char *text;
    } faults[] = {
        {releases_all, 1, GROUP_CAUSE_DISCARDS_RECORDS,
         "/s) reached the limit of 5 deliveries, because workers released them; it has no dead"},
        {{30, .discarded = 50, DELIVERY_EXPIRED},
         30,
         GROUP_CAUSE_DISCARDS_RECORDS,
         "their locks expired after 30s; it has no dead-letter topic; lower the workers' max.poll"},
        {{14, 10, .discarded = 1, DELIVERY_ABANDONED},
         120,
         GROUP_CAUSE_DISCARDS_RECORDS,
         "crashes"},
        {{1, 100, .failure = DELIVERY_RELEASED, 25},
         120,
         GROUP_CAUSE_DISCARDS_RECORDS,
         "see the last one: barnabas topic consume --from "},
        {{120, .discarded = 1, DELIVERY_RELEASED}, 360, GROUP_CAUSE_DISCARDS_RECORDS, "released"},
        {{1, .rejected = 100}, 90, GROUP_CAUSE_REJECTS_RECORDS, "were rejected by its workers"},
        {{30, 20, .retried = 80, .failure = DELIVERY_EXPIRED},
         150,
         GROUP_CAUSE_LOCKS_EXPIRE,
         "outlasted the lock of 30s"},
    };
    FOR_EACH(fault, faults, ARRAY_LENGTH(faults)) {
        struct queue *q = queue_new();
        run(q, healthy, 0, 200, GROUP_CAUSE_NONE);
        run(q, fault->workload, fault->within_s, 1800, fault->cause);
        expect_text(q, fault->text);
        assert_string_equal(model_describe_symptoms(q->last, TEXT_BUFFER),
                            fault->cause == GROUP_CAUSE_LOCKS_EXPIRE
                                ? "applications: 1 at risk"
                                : "applications: 1 losing records");
        run(q, healthy, fault == faults ? 30 : 125, 300, GROUP_CAUSE_NONE);
        queue_free(q);
    }
}

static void test_a_few_failures_are_only_numbers(UNUSED void **state)
{
    struct queue *q = queue_new();
    struct workload poisoned = healthy;
    poisoned.discard_period_s = 300;
    run(q, poisoned, 0, 1000, GROUP_CAUSE_NONE);
    assert_int_equal(deliveries_of_group(q->last->groups).sum.totals[DELIVERY_DISCARDED], 3);
    q->has_dead_letters = true;
    poisoned.discard_period_s = 1;
    run(q, poisoned, 0, 300, GROUP_CAUSE_NONE);
    run(q, releases_all, 30, 60, GROUP_CAUSE_DISCARDS_RECORDS);
    expect_text(q, "a dead-letter topic is configured for them");
    queue_free(q);
}

static void test_a_new_console_sees_a_past_burst(UNUSED void **state)
{
    struct queue *q = queue_new();
    run(q, releases_all, 1, 10, GROUP_CAUSE_DISCARDS_RECORDS);
    q->second += 240;
    restart_console(q);
    run(q, (struct workload){0}, 0, 300, GROUP_CAUSE_DISCARDS_RECORDS);
    expect_text(q, "200 of 200 records in 9s");
    expect_text(q, "until 9m ago");
    run(q, (struct workload){0}, 60, 100, GROUP_CAUSE_NONE);
    queue_free(q);
}

static void test_a_new_console_dates_the_failures(UNUSED void **state)
{
    const struct {
        int idle_s;
        int failing_s;
        bool is_dated;
    } rows[] = {{0, 40, true}, {0, 900, true}, {900, 40, false}};
    FOR_EACH(row, rows, ARRAY_LENGTH(rows)) {
        struct model_cause causes[MODEL_MAX_CAUSES];
        struct queue *q = queue_new();
        run(q, healthy, 1, 10, GROUP_CAUSE_NONE);
        int64_t accepted_ms = now_ms_of(q);
        q->second += row->idle_s;
        run(q, releases_all, 1, row->failing_s, GROUP_CAUSE_DISCARDS_RECORDS);
        restart_console(q);
        poll_queue(q);
        int count = model_causes(q->last, causes);
        const struct model_cause *cause = ARRAY_FIND(c, causes, count, c->group != NULL);
        assert_int_equal(cause->since_ms, row->is_dated ? accepted_ms : now_ms_of(q));
        queue_free(q);
    }
}

static void test_leaders_change_and_restart(UNUSED void **state)
{
    struct queue *q = queue_new();
    run(q, (struct workload){1, .accepted = 10000}, 0, 100, GROUP_CAUSE_NONE);
    q->leader = 1;
    run(q, (struct workload){1, .rejected = 1}, 61, 100, GROUP_CAUSE_REJECTS_RECORDS);
    run(q, releases_all, 1, 100, GROUP_CAUSE_DISCARDS_RECORDS);
    delivery_tracker_interrupt(&q->tracker, 2);
    q->leader = 0;
    run(q, (struct workload){0}, 0, 5, GROUP_CAUSE_DISCARDS_RECORDS);
    run(q, releases_all, 0, 10, GROUP_CAUSE_DISCARDS_RECORDS);
    assert_int_equal(q->last->groups->offsets->deliveries->totals[DELIVERY_DISCARDED], 2200);
    stop_broker(q, &q->brokers[1]);
    start_broker(q, &q->brokers[1]);
    run(q, releases_all, 0, 10, GROUP_CAUSE_DISCARDS_RECORDS);
    assert_int_equal(q->last->groups->offsets->deliveries->totals[DELIVERY_DISCARDED], 400);
    queue_free(q);
}

static void hold_next_record(struct queue *q, int16_t delivery_count, enum delivery_lock lock)
{
    struct leader *b = &q->brokers[q->leader];
    q->lag = 1;
    delivery_table_set_backlog(
        &b->table, b->entry,
        (struct delivery_backlog){1, q->finished_count, now_ms_of(q), delivery_count, lock});
}

static void test_a_long_job_is_no_stall(UNUSED void **state)
{
    struct queue *q = queue_new();
    run(q, healthy, 0, 60, GROUP_CAUSE_NONE);
    hold_next_record(q, 1, DELIVERY_RENEWED);
    run(q, (struct workload){0}, 0, 900, GROUP_CAUSE_NONE);
    assert_int_equal(q->last->groups->progress, MODEL_KEEPS_UP);
    run(q, (struct workload){10, .arrived = 1}, 10, 300, GROUP_CAUSE_FALLS_BEHIND);
    expect_text(q, "(offset 6300 was delivered 1 time in 20m, under a renewed lock)");
    run(q, (struct workload){0}, 2400, 2500, GROUP_CAUSE_STUCK);
    hold_next_record(q, 2, DELIVERY_LOCKED);
    run(q, (struct workload){0}, 100, 120, GROUP_CAUSE_STUCK);
    expect_text(q, "its oldest unfinished record: barnabas topic consume --from 6300 --to 6300");
    queue_free(q);
}

/* The topic has had ten records a second for four minutes. */
static void test_a_new_console_knows_that_workers_keep_up(UNUSED void **state)
{
    enum { NOW_MS = START_MS + 240000 };
    const struct value_sample watermarks[] = {{START_MS, START_MS, 0},
                                              {START_MS + 100, NOW_MS, 2400}};
    struct past_object partition = {
        .group = "", .topic = "jobs", .broker = 1, .offsets = {watermarks, 2}};
    for (int lag = 10; lag <= 1000; lag *= 10) {
        struct queue *q = queue_new();
        while (q->second < 240) {
            q->second++;
            work(q, &(struct workload){1, .accepted = q->finished_count < 2400 - lag ? 10 : 0});
        }
        q->lag = lag;
        q->samples = &(struct recent_samples){
            .window_ms = 240000, .read_ms = NOW_MS, .objects = &partition, .object_count = 1};
        const struct model_group *g = poll_queue(q);
        assert_int_equal(g->progress, lag == 10 ? MODEL_KEEPS_UP : MODEL_PROGRESS_UNKNOWN);
        assert_true(lag == 10 ? llabs(g->rate_milli - 10000) < 500 : !model_known(g->rate_milli));
        queue_free(q);
    }
}

static void test_counts_are_unknown_on_kafka(UNUSED void **state)
{
    struct queue *q = queue_new();
    q->is_on_kafka = true;
    run(q, releases_all, 0, 60, GROUP_CAUSE_NONE);
    assert_null(q->last->groups->offsets->deliveries);
    queue_free(q);
}

static void test_a_broker_cannot_exceed_the_budget(UNUSED void **state)
{
    struct delivery_tracker tracker = {0};
    struct describe_statistics_response_delivery entry = {.group_id = wire_str("g"),
                                                          .topic = wire_str("jobs")};
    for (; entry.slot < 1000; entry.slot++) {
        struct describe_statistics_response r = {.reset_sections =
                                                     entry.slot == 0 ? STATISTICS_DELIVERIES : 0,
                                                 .deliveries = {&entry, 1}};
        delivery_tracker_apply(&tracker, 1, &r, START_MS, 10000);
        assert_in_range(tracker.used_bytes, entry.slot < 10, 10000);
    }
    assert_null(tracker.sources);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_faults_are_named_steadily_and_end),
        cmocka_unit_test(test_a_few_failures_are_only_numbers),
        cmocka_unit_test(test_a_new_console_sees_a_past_burst),
        cmocka_unit_test(test_a_new_console_dates_the_failures),
        cmocka_unit_test(test_leaders_change_and_restart),
        cmocka_unit_test(test_a_long_job_is_no_stall),
        cmocka_unit_test(test_a_new_console_knows_that_workers_keep_up),
        cmocka_unit_test(test_counts_are_unknown_on_kafka),
        cmocka_unit_test(test_a_broker_cannot_exceed_the_budget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
