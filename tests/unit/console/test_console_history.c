/* Rates, trends, time behind, verdicts on groups, events: snapshot after snapshot, by the clock of
 * the test. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "console/model/trends.h"
#include "console/model/time_series.h"
#include "tests/unit/console/fixture.h"

enum { TICK_MS = 2000 };

/* ---- trails -------------------------------------------------------------------------------------
 */

static void test_a_trail_stays_small_and_keeps_its_shape(void **state)
{
    (void)state;
    struct trail t = {0};
    for (int64_t i = 0; i < 10000; i++) {
        trail_add(&t, i * 1000, i * 10, TRAIL_POINTS);
        assert_true(t.count <= TRAIL_POINTS);
    }
    assert_int_equal(trail_last(&t)->value, 99990);
    assert_true(t.points[0].at_ms < 100000); /* the beginning is still there */
    for (int i = 1; i < t.count; i++) {
        assert_true(t.points[i].at_ms > t.points[i - 1].at_ms);
    }
    assert_int_equal(t.points[t.count - 2].value, 99980); /* the end is as it came */
    trail_add(&t, 5, 7, TRAIL_POINTS);                    /* not newer: left out */
    assert_int_equal(trail_last(&t)->value, 99990);
    trail_add(&t, 20000000, 7, TRAIL_MIN_POINTS); /* from here on there is less room */
    assert_true(t.count <= TRAIL_MIN_POINTS);
    assert_int_equal(trail_last(&t)->value, 7);
    trail_free(&t);
}

static void test_a_rate_is_read_off_the_window(void **state)
{
    (void)state;
    struct trail t = {0};
    assert_int_equal(trail_rate_milli(&t, 10000), MODEL_UNKNOWN);
    trail_add(&t, 1000, 100, TRAIL_POINTS);
    assert_int_equal(trail_rate_milli(&t, 10000), MODEL_UNKNOWN);
    trail_add(&t, 1400, 200, TRAIL_POINTS); /* too close to tell */
    assert_int_equal(trail_rate_milli(&t, 10000), MODEL_UNKNOWN);
    trail_add(&t, 3000, 300, TRAIL_POINTS);
    assert_int_equal(trail_rate_milli(&t, 10000), 100000); /* 200 in 2 s */
    for (int i = 1; i <= 10; i++) {
        trail_add(&t, 3000 + i * 2000, 300, TRAIL_POINTS); /* nothing more is written */
    }
    assert_int_equal(trail_rate_milli(&t, 10000), 0);
    trail_add(&t, 30000, 5, TRAIL_POINTS); /* went back */
    assert_int_equal(trail_rate_milli(&t, 10000), MODEL_UNKNOWN);
    trail_free(&t);
}

static void test_when_an_end_was_where_a_reader_is(void **state)
{
    (void)state;
    struct trail t = {0};
    assert_int_equal(trail_time_of(&t, 5), MODEL_UNKNOWN);
    trail_add(&t, 1000, 100, TRAIL_POINTS);
    trail_add(&t, 2000, 100, TRAIL_POINTS);
    trail_add(&t, 4000, 300, TRAIL_POINTS);
    assert_int_equal(trail_time_of(&t, 99), MODEL_UNKNOWN); /* before it began */
    assert_int_equal(trail_time_of(&t, 100), 2000);         /* the last time it was there */
    assert_int_equal(trail_time_of(&t, 200), 3000);
    assert_int_equal(trail_time_of(&t, 300), 4000);
    assert_int_equal(trail_time_of(&t, 301), MODEL_UNKNOWN); /* nowhere yet */
    trail_free(&t);
}

/* ---- a cluster of one partition and one group --------------------------------------------------
 */

struct stage {
    struct history *history;
    const struct model *last;
    int64_t now_ms;
    int64_t end;
    int64_t follower;       /* where it is */
    int64_t follower_early; /* how long before the leader it was asked */
    int64_t committed;
    int32_t leader;
    int members;
    bool rebalancing; /* the members have nothing meanwhile */
    bool follower_out;
    bool broker_gone;
    bool follower_unread;
    int64_t arrived;   /* bytes of the follower, which is being added; 0: it is not */
    int64_t stable;    /* up to which transactions have ended; 0: not told */
    int64_t record_ms; /* of what the group reads next; 0: nobody has looked */
    bool marker;       /* ... which is one */
};

static void add_group(struct model *m, const struct stage *s)
{
    struct model_group *g = model_set_groups(m, 1);
    g->group = "readers";
    g->state = s->rebalancing ? "PreparingRebalance" : s->members > 0 ? "Stable" : "Empty";
    g->members_state = g->offsets_state = MODEL_READ;
    g->offsets_read_ms = s->now_ms;
    g->member_count = s->members;
    g->members = arena_array(&m->arena, 4, sizeof *g->members);
    g->offset_count = 1;
    g->offsets = arena_array(&m->arena, 1, sizeof *g->offsets);
    g->offsets[0] = model_offset_of("orders", 0);
    g->offsets[0].committed = s->committed;
    g->offsets[0].member = s->members > 0 && !s->rebalancing ? 0 : -1;
    if (s->record_ms != 0) {
        g->offsets[0].record_offset = s->committed;
        g->offsets[0].record_ms = s->record_ms;
        g->offsets[0].record_marker = s->marker;
    }
}

static struct model *draft_of(const struct stage *s)
{
    struct model *m = s->last == NULL ? model_new() : model_copy(s->last);
    m->taken_ms = s->now_ms;
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        m->parts[i].state = MODEL_READ;
        m->parts[i].read_ms = s->now_ms;
    }
    struct model_broker *b = model_set_brokers(m, 2);
    b[0].id = 1;
    b[1].id = 2;
    b[0].alive = true;
    b[1].alive = !s->broker_gone;
    struct model_topic *t = model_set_topics(m, 1);
    t->name = "orders";
    struct model_partition *p = model_set_partitions(m, t, 1);
    p->leader = s->leader;
    p->high_watermark = s->end;
    p->log_start_offset = 0;
    p->sampled_ms = s->now_ms;
    struct model_replica *r = model_set_replicas(m, p, 2);
    for (int i = 0; i < 2; i++) {
        bool leads = i + 1 == s->leader;
        r[i].broker = i + 1;
        r[i].in_sync = leads || !s->follower_out;
        r[i].end_offset = leads ? s->end : s->follower_unread ? MODEL_UNKNOWN : s->follower;
        r[i].sampled_ms = leads ? s->now_ms : s->now_ms - s->follower_early;
    }
    if (s->arrived > 0) {
        r[1].adding = true;
        r[1].size_bytes = s->arrived;
        model_set_pace(m, &r[1])->size_ms = s->now_ms;
    }
    p->stable_offset = s->stable == 0 ? MODEL_UNKNOWN : s->stable;
    add_group(m, s);
    return m;
}

static void show(struct stage *s)
{
    struct model *m = draft_of(s);
    model_derive(m);
    history_note(s->history, m);
    model_freeze(m);
    history_keep(s->history, m);
    model_unref(s->last);
    s->last = m;
}

static void step(struct stage *s, int64_t written, int64_t replicated, int64_t consumed)
{
    s->now_ms += TICK_MS;
    s->end += written;
    s->follower += replicated;
    s->committed += consumed;
    show(s);
}

static struct stage begin_with(int64_t committed)
{
    struct stage s = {.history = history_new(),
                      .now_ms = 1000000,
                      .end = 1000,
                      .follower = 1000,
                      .committed = committed,
                      .leader = 1,
                      .members = 1};
    show(&s);
    return s;
}

static struct stage begin(void)
{
    return begin_with(1000);
}

static void end(struct stage *s)
{
    history_free(s->history);
    model_unref(s->last);
}

static const struct model_partition *partition(const struct stage *s)
{
    return &s->last->topics[0].partitions[0];
}

/* Of the follower. */
static struct model_lag lag(const struct stage *s)
{
    return model_lag_of(partition(s), &partition(s)->replicas[1]);
}

static const struct model_pace *pace(const struct stage *s)
{
    return model_pace_of(&partition(s)->replicas[1]);
}

static const struct model_offset *offset(const struct stage *s)
{
    return &s->last->groups[0].offsets[0];
}

static const struct model_group *group(const struct stage *s)
{
    return &s->last->groups[0];
}

static const struct model_event *last_event(const struct stage *s)
{
    assert_true(s->last->event_count > 0);
    return &s->last->events[0];
}

/* ---- partitions ---------------------------------------------------------------------------------
 */

static void test_rates_need_two_snapshots(void **state)
{
    (void)state;
    struct stage s = begin();
    assert_int_equal(partition(&s)->rate_milli, MODEL_UNKNOWN);
    assert_int_equal(s.last->rate_milli, MODEL_UNKNOWN);
    assert_int_equal(s.last->spark_count, 0);
    step(&s, 100, 100, 100);
    assert_int_equal(partition(&s)->rate_milli, 50000);
    assert_int_equal(s.last->rate_milli, 50000);
    assert_int_equal(s.last->spark_count, 1);
    assert_int_equal(offset(&s)->rate_milli, 50000);
    assert_int_equal(group(&s)->rate_milli, 50000);
    for (int i = 0; i < 3 * MODEL_SPARK_POINTS; i++) {
        step(&s, i, i, i);
    }
    assert_int_equal(s.last->spark_count, MODEL_SPARK_POINTS);
    assert_true(s.last->spark[MODEL_SPARK_POINTS - 1] > s.last->spark[0]);
    end(&s);
}

/* A large cluster's partitions come in turn, and their rate is read off two samples far apart. */
static void test_a_rate_of_what_is_seldom_sampled(void **state)
{
    (void)state;
    struct stage s = begin_with(MODEL_UNKNOWN); /* nor does a group read it */
    s.now_ms += 58000;
    step(&s, 6000, 0, 0);
    assert_int_equal(partition(&s)->rate_milli, 100000);
    s.now_ms += 118000;
    step(&s, 24000, 0, 0);
    assert_int_equal(partition(&s)->rate_milli, 200000);
    end(&s);
}

static void test_a_log_made_anew_has_no_rate_of_the_old(void **state)
{
    (void)state;
    struct stage s = begin();
    step(&s, 100, 100, 0);
    step(&s, -1000, -1000, -1000);
    assert_int_equal(partition(&s)->rate_milli, MODEL_UNKNOWN);
    step(&s, 10, 10, 10);
    assert_int_equal(partition(&s)->rate_milli, 5000);
    end(&s);
}

static void test_a_lag_within_the_gap_of_the_samples_is_vague(void **state)
{
    (void)state;
    struct stage s = begin();
    s.follower_early = 500;
    for (int i = 0; i < 5; i++) {
        step(&s, 100, 100, 100); /* 50 a second */
    }
    assert_int_equal(lag(&s).records, 0);
    assert_int_equal(lag(&s).noise, 25);
    assert_int_equal(pace(&s)->lag_ms, 0);
    end(&s);
}

static void test_the_lag_of_a_silent_follower_is_no_bound(void **state)
{
    (void)state;
    struct stage s = begin();
    s.follower_early = MODEL_SILENT_MS + 1000;
    for (int i = 0; i < 5; i++) {
        step(&s, 100, i == 0 ? 100 : 0, 100); /* 50 a second: 250 in the gap */
    }
    assert_int_equal(lag(&s).records, 400);
    assert_int_equal(lag(&s).noise, 0);
    end(&s);
}

static void test_a_follower_that_stands_still_falls_behind_in_time(void **state)
{
    (void)state;
    struct stage s = begin();
    step(&s, 100, 100, 100);
    for (int i = 0; i < 6; i++) {
        step(&s, 100, 0, 100);
    }
    assert_int_equal(lag(&s).records, 600);
    assert_int_equal(pace(&s)->lag_ms, 6 * TICK_MS);
    assert_int_equal(pace(&s)->lag_trend, MODEL_GROWING);
    for (int i = 0; i < 6; i++) {
        step(&s, 100, 190, 100);
    }
    for (int i = 0; i < 12; i++) {
        step(&s, 0, 4, 0);
    }
    assert_int_equal(pace(&s)->lag_trend, MODEL_SHRINKING);
    s.follower_unread = true;
    step(&s, 0, 0, 0);
    assert_int_equal(pace(&s)->lag_ms, MODEL_UNKNOWN);
    assert_int_equal(pace(&s)->lag_trend, MODEL_STEADY);
    end(&s);
}

/* ---- groups -------------------------------------------------------------------------------------
 */

static void steps(struct stage *s, int count, int64_t written, int64_t consumed)
{
    for (int i = 0; i < count; i++) {
        step(s, written, written, consumed);
    }
}

static void test_how_groups_get_on(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        int64_t lag; /* to begin with */
        int64_t written;
        int64_t consumed;
        int members;
        enum model_progress progress;
    } cases[] = {
        {"nothing behind", 0, 100, 100, 1, MODEL_KEEPS_UP},
        {"behind, and no further", 500, 100, 100, 1, MODEL_KEEPS_UP},
        {"catching up", 5000, 100, 150, 1, MODEL_KEEPS_UP},
        {"slower than what is written", 500, 100, 60, 1, MODEL_FALLS_BEHIND},
        {"a member that commits nothing", 500, 100, 0, 1, MODEL_STALLED},
        {"the same while nothing is written", 500, 0, 0, 1, MODEL_STALLED},
        {"nobody there", 500, 100, 0, 0, MODEL_STOPPED},
        {"members that wait for each other", 500, 100, 0, 2, MODEL_STALLED},
        {"behind a marker of a transaction", 1, 0, 0, 1, MODEL_KEEPS_UP},
        {"an offset that the log has lost", -500, 0, 0, 1, MODEL_BEYOND_END},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct stage s = begin();
        s.members = cases[i].members;
        s.rebalancing = s.members > 1;
        s.end += cases[i].lag;
        s.follower += cases[i].lag;
        steps(&s, 2, cases[i].written, cases[i].consumed);
        if (cases[i].lag > 0) {
            assert_int_equal(offset(&s)->progress, MODEL_PROGRESS_UNKNOWN); /* too early to tell */
        }
        steps(&s, 20, cases[i].written, cases[i].consumed);
        if (offset(&s)->progress != cases[i].progress) {
            fail_msg("%s: %d", cases[i].name, (int)offset(&s)->progress);
        }
        assert_int_equal(group(&s)->progress, cases[i].progress);
        if (cases[i].progress == MODEL_FALLS_BEHIND) { /* who has just left commits not slowly */
            s.members = 0;
            steps(&s, 3, cases[i].written, 0);
            assert_int_equal(group(&s)->progress, MODEL_PROGRESS_UNKNOWN);
        }
        end(&s);
    }
}

static void test_a_group_set_back_is_rewound_for_a_while(void **state)
{
    (void)state;
    struct stage s = begin();
    s.end += 500;
    steps(&s, 10, 100, 100);
    step(&s, 100, 100, -800);
    assert_int_equal(group(&s)->progress, MODEL_REWOUND);
    assert_string_equal(last_event(&s)->object, "group readers");
    assert_string_equal(last_event(&s)->what, "rewound");
    steps(&s, 40, 100, 120);
    assert_int_equal(group(&s)->progress, MODEL_KEEPS_UP);
    end(&s);
}

static void test_time_behind_and_time_until_level(void **state)
{
    (void)state;
    struct stage s = begin();
    steps(&s, 10, 100, 0); /* 1000 behind: 20 s */
    assert_int_equal(group(&s)->lag_ms, 10 * TICK_MS);
    assert_int_equal(group(&s)->lag_trend, MODEL_GROWING);
    assert_int_equal(group(&s)->eta_ms, MODEL_UNKNOWN);
    steps(&s, 20, 0, 40); /* 20 a second; 200 are left */
    assert_int_equal(group(&s)->lag_trend, MODEL_SHRINKING);
    assert_in_range(group(&s)->eta_ms, 9000, 11000);
    steps(&s, 5, 0, 40);
    assert_int_equal(group(&s)->eta_ms, 0);
    assert_int_equal(group(&s)->lag_ms, 0);
    end(&s);
}

/* ---- events -------------------------------------------------------------------------------------
 */

/* What a group reads next was written before this console began to look. */
static void test_a_timestamp_tells_what_no_sample_does(void **state)
{
    (void)state;
    struct stage s = begin();
    s.committed = 500;
    step(&s, 10, 10, 0);
    assert_int_equal(offset(&s)->lag_ms, MODEL_UNKNOWN);
    s.record_ms = s.now_ms - 60000;
    step(&s, 10, 10, 0);
    assert_int_equal(offset(&s)->lag_ms, 60000 + TICK_MS);
    assert_true(offset(&s)->lag_read);
    step(&s, 10, 10, 505); /* within what was seen */
    assert_false(offset(&s)->lag_read);
    assert_true(offset(&s)->lag_ms < 10000);
    end(&s);
}

static void test_transactions_explain_a_lag(void **state)
{
    (void)state;
    struct stage s = begin();
    s.end += 1; /* the marker, which nobody reads */
    s.record_ms = s.now_ms;
    s.marker = true;
    steps(&s, 10, 0, 0);
    assert_true(model_at_marker(offset(&s)));
    assert_int_equal(offset(&s)->progress, MODEL_KEEPS_UP);
    assert_false(model_at_open_transaction(offset(&s)));
    s.marker = false;
    s.stable = s.end; /* then somebody writes, and does not end it */
    s.committed = s.end;
    steps(&s, 10, 5, 0);
    assert_true(model_at_open_transaction(offset(&s)));
    end(&s);
}

static void test_how_fast_a_replica_comes(void **state)
{
    (void)state;
    struct stage s = begin();
    s.arrived = 1000;
    step(&s, 0, 0, 0);
    assert_int_equal(pace(&s)->size_rate, MODEL_UNKNOWN);
    for (int i = 0; i < 5; i++) {
        s.arrived += 4000;
        step(&s, 0, 0, 0);
    }
    assert_int_equal(pace(&s)->size_rate, 4000 * 1000 / TICK_MS);
    end(&s);
}

static void test_a_reason_has_its_beginning(void **state)
{
    (void)state;
    struct stage s = begin();
    const int64_t *since = s.last->since_ms;
    assert_int_equal(s.last->first_ms, s.now_ms);
    assert_int_equal(since[MODEL_REASON_OUT_OF_SYNC], 0);
    s.follower_out = true;
    step(&s, 0, 0, 0);
    int64_t began_ms = s.now_ms;
    steps(&s, 3, 0, 0);
    assert_int_equal(s.last->since_ms[MODEL_REASON_OUT_OF_SYNC], began_ms);
    s.follower_out = false;
    step(&s, 0, 0, 0);
    assert_int_equal(s.last->since_ms[MODEL_REASON_OUT_OF_SYNC], 0);
    end(&s);
}

static bool told(const struct stage *s, const char *object, const char *what)
{
    for (int i = 0; i < s->last->event_count; i++) {
        if (strcmp(s->last->events[i].object, object) == 0 &&
            strcmp(s->last->events[i].what, what) == 0) {
            return true;
        }
    }
    return false;
}

static void test_what_changed_is_told_once(void **state)
{
    (void)state;
    struct stage s = begin();
    step(&s, 1, 1, 1);
    assert_int_equal(s.last->event_count, 0);
    s.broker_gone = true;
    s.follower_out = true;
    step(&s, 1, 0, 1);
    assert_true(told(&s, "broker 2", "up -> missing"));
    assert_true(told(&s, "orders/0", "ISR 1,2 -> 1"));
    assert_int_equal(s.last->event_count, 2);
    assert_string_equal(last_event(&s)->object, "broker 2"); /* the cause first */
    step(&s, 1, 0, 1);
    assert_int_equal(s.last->event_count, 2); /* nothing new */
    s.broker_gone = s.follower_out = false;
    s.leader = 2;
    s.members = 0;
    step(&s, 1, 1, 1);
    assert_true(told(&s, "broker 2", "missing -> up"));
    assert_true(told(&s, "orders/0", "leader 1 -> 2"));
    assert_true(told(&s, "orders/0", "ISR 1 -> 1,2"));
    assert_true(told(&s, "group readers", "Stable -> Empty"));
    assert_true(told(&s, "group readers", "members 1 -> 0"));
    assert_int_equal(last_event(&s)->at_ms, s.now_ms);
    assert_int_equal(s.last->events[s.last->event_count - 1].at_ms, s.now_ms - 2 * TICK_MS);
    for (int i = 0; i < MODEL_MAX_EVENTS; i++) {
        s.leader = 3 - s.leader;
        step(&s, 1, 1, 1);
    }
    assert_int_equal(s.last->event_count, MODEL_MAX_EVENTS);
    assert_false(told(&s, "broker 2", "up -> missing")); /* the oldest went */
    end(&s);
}

/* Every partition of a topic of a thousand loses its leader: few lines, and the sum. */
static void test_a_thousand_changes_at_once_are_summed_up(void **state)
{
    (void)state;
    struct model *before = model_new();
    before->taken_ms = 1000;
    before->parts[MODEL_CLUSTER].read_ms = 1000;
    struct model_topic *t = model_set_topics(before, 1);
    t->name = "orders";
    struct model_partition *p = model_set_partitions(before, t, 1000);
    for (int i = 0; i < 1000; i++) {
        p[i].partition = i;
        p[i].leader = 1;
        model_set_replicas(before, &p[i], 1)->broker = 1;
    }
    model_freeze(before);
    struct model *after = model_copy(before);
    for (int i = 0; i < 1000; i++) {
        after->topics[0].partitions[i].leader = MODEL_NO_BROKER;
    }
    model_derive(after);
    events_compare(before, after);
    assert_int_equal(after->event_count, 9);
    assert_string_equal(after->events[0].object, "orders/0");
    assert_string_equal(after->events[0].what, "leader 1 -> none");
    assert_int_equal(after->events[0].severity, MODEL_VERDICT_CRITICAL);
    assert_string_equal(after->events[8].what, "992 more changed leader at the same time");
    assert_int_equal(after->events[8].severity, MODEL_VERDICT_CRITICAL);
    model_unref(after);
    model_unref(before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_trail_stays_small_and_keeps_its_shape),
        cmocka_unit_test(test_a_rate_is_read_off_the_window),
        cmocka_unit_test(test_when_an_end_was_where_a_reader_is),
        cmocka_unit_test(test_rates_need_two_snapshots),
        cmocka_unit_test(test_a_rate_of_what_is_seldom_sampled),
        cmocka_unit_test(test_a_log_made_anew_has_no_rate_of_the_old),
        cmocka_unit_test(test_a_lag_within_the_gap_of_the_samples_is_vague),
        cmocka_unit_test(test_the_lag_of_a_silent_follower_is_no_bound),
        cmocka_unit_test(test_a_follower_that_stands_still_falls_behind_in_time),
        cmocka_unit_test(test_how_groups_get_on),
        cmocka_unit_test(test_a_group_set_back_is_rewound_for_a_while),
        cmocka_unit_test(test_time_behind_and_time_until_level),
        cmocka_unit_test(test_a_timestamp_tells_what_no_sample_does),
        cmocka_unit_test(test_transactions_explain_a_lag),
        cmocka_unit_test(test_how_fast_a_replica_comes),
        cmocka_unit_test(test_a_reason_has_its_beginning),
        cmocka_unit_test(test_what_changed_is_told_once),
        cmocka_unit_test(test_a_thousand_changes_at_once_are_summed_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
