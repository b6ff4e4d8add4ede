/* Tests time series, rates, time lag, group status and change events over simulated cluster
 * snapshots. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "console/base/time_series.h"
#include "console/core/health/group_judge.h"
#include "console/core/health/health.h"
#include "console/core/model/change_events.h"
#include "console/core/model/derive.h"
#include "console/core/model/rate_and_lag_trends.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/timeline.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/support/test_main.h"

enum { TICK_MS = 2000 };

static void test_series_downsampling(void **state)
{
    (void)state;
    struct time_series t = {0};
    for (int64_t i = 0; i < 10000; i++) {
        time_series_add(&t, i * 1000, i * 10, TIME_SERIES_MAX_POINTS);
        assert_true(t.count <= TIME_SERIES_MAX_POINTS);
    }
    assert_int_equal(time_series_last(&t)->value, 99990);
    assert_true(t.points[0].at_ms < 100000); /* Downsampling keeps the start of the series. */
    for (int i = 1; i < t.count; i++) {
        assert_true(t.points[i].at_ms > t.points[i - 1].at_ms);
    }
    assert_int_equal(t.points[t.count - 2].value, 99980); /* Recent samples are exact. */
    time_series_add(&t, 5, 7, TIME_SERIES_MAX_POINTS);    /* An out-of-order sample is ignored. */
    assert_int_equal(time_series_last(&t)->value, 99990);
    /* Adding a sample with a lower limit on the number of points must shrink the time series. */
    time_series_add(&t, 20000000, 7, TIME_SERIES_MIN_POINTS);
    assert_true(t.count <= TIME_SERIES_MIN_POINTS);
    assert_int_equal(time_series_last(&t)->value, 7);
    time_series_free(&t);
}

static void test_series_rate(void **state)
{
    (void)state;
    struct time_series t = {0};
    assert_int_equal(time_series_rate_milli(&t, 10000), MODEL_UNKNOWN);
    time_series_add(&t, 1000, 100, TIME_SERIES_MAX_POINTS);
    assert_int_equal(time_series_rate_milli(&t, 10000), MODEL_UNKNOWN);
    /* Samples that are only 400 ms apart are too close to compute a rate. */
    time_series_add(&t, 1400, 200, TIME_SERIES_MAX_POINTS);
    assert_int_equal(time_series_rate_milli(&t, 10000), MODEL_UNKNOWN);
    time_series_add(&t, 3000, 300, TIME_SERIES_MAX_POINTS);
    /* 200 records in 2 s is 100 per second, or 100000 in thousandths. */
    assert_int_equal(time_series_rate_milli(&t, 10000), 100000);
    for (int i = 1; i <= 10; i++) {
        /* While the offset stays constant, the rate must fall to 0. */
        time_series_add(&t, 3000 + i * 2000, 300, TIME_SERIES_MAX_POINTS);
    }
    assert_int_equal(time_series_rate_milli(&t, 10000), 0);
    /* An offset that moves backwards makes the rate unknown. */
    time_series_add(&t, 30000, 5, TIME_SERIES_MAX_POINTS);
    assert_int_equal(time_series_rate_milli(&t, 10000), MODEL_UNKNOWN);
    time_series_free(&t);
}

static void test_series_interpolation(void **state)
{
    (void)state;
    struct time_series t = {0};
    assert_int_equal(time_series_time_of(&t, 5), MODEL_UNKNOWN);
    time_series_add(&t, 1000, 100, TIME_SERIES_MAX_POINTS);
    time_series_add(&t, 2000, 100, TIME_SERIES_MAX_POINTS);
    time_series_add(&t, 4000, 300, TIME_SERIES_MAX_POINTS);
    /* A value below the first sample cannot be interpolated. */
    assert_int_equal(time_series_time_of(&t, 99), MODEL_UNKNOWN);
    /* If several samples have the value, the time of the latest is returned. */
    assert_int_equal(time_series_time_of(&t, 100), 2000);
    assert_int_equal(time_series_time_of(&t, 200), 3000);
    assert_int_equal(time_series_time_of(&t, 300), 4000);
    /* A value above the last sample cannot be interpolated. */
    assert_int_equal(time_series_time_of(&t, 301), MODEL_UNKNOWN);
    time_series_free(&t);
}

/* A simulated cluster with two brokers, one partition and one consumer group. */
struct fixture {
    struct trends *trends;
    const struct model *last;
    int64_t now_ms;
    int64_t end;
    int64_t follower;       /* The follower's log end offset. */
    int64_t follower_early; /* The follower's offset is read this many ms before the leader's. */
    int64_t committed;
    int32_t leader;
    int members;
    bool rebalancing; /* Members have no assignment during a rebalance. */
    bool follower_out;
    bool broker_gone;
    bool follower_unread;
    /* If nonzero, a reassignment is adding the follower, which has copied this many bytes so
     * far. */
    int64_t arrived;
    int64_t size_bytes; /* The size of the leader's log. */
    int32_t reporter;   /* If nonzero, the broker that has reported bytes_in. */
    int64_t bytes_in;
    int64_t stable;    /* The last stable offset, or 0 if unknown. */
    int64_t record_ms; /* Timestamp of the record at the committed offset, or 0. */
    int64_t commit_ms; /* The time of the last commit as a broker reports it, or 0. */
    int32_t commit_interval_ms;
    bool marker; /* True if the record at the committed offset is a transaction marker. */
};

static void add_group(struct model *m, const struct fixture *s)
{
    struct model_group *g = model_set_groups(m, 1);
    g->group = "readers";
    g->state = s->rebalancing ? "PreparingRebalance" : s->members > 0 ? "Stable" : "Empty";
    g->members_state = g->offsets_state = MODEL_READ;
    g->offsets_read_ms = s->now_ms;
    if (s->last != NULL) { /* The poller's draft inherits this from the last snapshot. */
        g->activity = arena_array(&m->arena, 1, sizeof *g->activity);
        g->activity->empty_since_ms = group_activity_of(s->last->groups)->empty_since_ms;
    }
    g->member_count = s->members;
    g->members = arena_array(&m->arena, 4, sizeof *g->members);
    for (int i = 0; i < g->member_count; i++) {
        g->members[i] = (struct model_member){
            .member_id = arena_printf(&m->arena, "member-%d", i), .client_id = "", .host = ""};
    }
    g->offset_count = 1;
    g->offsets = arena_array(&m->arena, 1, sizeof *g->offsets);
    g->offsets[0] = model_offset_of("orders", 0);
    g->offsets[0].committed = s->committed;
    g->offsets[0].commit_ms = s->commit_ms == 0 ? MODEL_UNKNOWN : s->commit_ms;
    g->offsets[0].commit_interval_ms = s->commit_interval_ms;
    g->offsets[0].member = s->members > 0 && !s->rebalancing ? 0 : -1;
    if (s->record_ms != 0) {
        struct model_backlog *b = model_set_backlog(m, &g->offsets[0]);
        b->next_offset = s->committed + s->marker;
        b->record_ms = s->marker ? MODEL_UNKNOWN : s->record_ms;
    }
}

static struct model *draft_of(const struct fixture *s)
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
    if (s->reporter != 0) {
        p->reporter = s->reporter;
        p->bytes_in = s->bytes_in;
    }
    r[0].size_bytes = s->size_bytes;
    b[0].dirs_read_ms = s->now_ms;
    if (s->arrived > 0) {
        r[1].adding = true;
        r[1].size_bytes = s->arrived;
        model_set_replica_progress(m, &r[1])->size_ms = s->now_ms;
    }
    p->stable_offset = s->stable == 0 ? MODEL_UNKNOWN : s->stable;
    add_group(m, s);
    return m;
}

static void take_snapshot(struct fixture *s)
{
    struct model *m = draft_of(s);
    if (s->last != NULL && s->last->group_count > 0 && m->group_count > 0) {
        m->groups->recent_lags = s->last->groups->recent_lags; /* As the poller's draft has it. */
    }
    model_derive(m);
    trends_update(s->trends, m);
    model_freeze(m);
    trends_keep_snapshot(s->trends, m);
    model_unref(s->last);
    s->last = m;
}

static void step(struct fixture *s, int64_t written, int64_t replicated, int64_t consumed)
{
    s->now_ms += TICK_MS;
    s->end += written;
    s->follower += replicated;
    s->committed += consumed;
    take_snapshot(s);
}

static struct fixture begin_with(int64_t committed)
{
    struct fixture s = {.trends = trends_new(),
                        .now_ms = 1000000,
                        .end = 1000,
                        .follower = 1000,
                        .committed = committed,
                        .leader = 1,
                        .members = 1};
    take_snapshot(&s);
    return s;
}

static struct fixture begin(void)
{
    return begin_with(1000);
}

static void end(struct fixture *s)
{
    trends_free(s->trends);
    model_unref(s->last);
}

static const struct model_partition *partition(const struct fixture *s)
{
    return &s->last->topics[0].partitions[0];
}

/* Returns the follower's lag. */
static struct model_lag lag(const struct fixture *s)
{
    return model_lag_of(partition(s), &partition(s)->replicas[1]);
}

static const struct model_replica_progress *progress(const struct fixture *s)
{
    return model_replica_progress_of(&partition(s)->replicas[1]);
}

static const struct model_offset *offset(const struct fixture *s)
{
    return &s->last->groups[0].offsets[0];
}

static const struct model_group *group(const struct fixture *s)
{
    return &s->last->groups[0];
}

static const struct model_event *last_event(const struct fixture *s)
{
    assert_true(s->last->event_count > 0);
    return &s->last->events[0];
}

static void test_rates_need_two_snapshots(void **state)
{
    (void)state;
    struct fixture s = begin();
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

/* Off-screen partitions are sampled rarely, so their rate comes from two distant samples. */
static void test_rate_from_sparse_samples(void **state)
{
    (void)state;
    struct fixture s = begin_with(MODEL_UNKNOWN); /* No group consumes the partition. */
    s.now_ms += 58000;
    step(&s, 6000, 0, 0);
    assert_int_equal(partition(&s)->rate_milli, 100000);
    s.now_ms += 118000;
    step(&s, 24000, 0, 0);
    assert_int_equal(partition(&s)->rate_milli, 200000);
    end(&s);
}

static void test_recreated_log_resets_rate(void **state)
{
    (void)state;
    struct fixture s = begin();
    step(&s, 100, 100, 0);
    step(&s, -1000, -1000, -1000);
    assert_int_equal(partition(&s)->rate_milli, MODEL_UNKNOWN);
    step(&s, 10, 10, 10);
    assert_int_equal(partition(&s)->rate_milli, 5000);
    end(&s);
}

/* Records that were written after the follower was read are no evidence against it. */
static void test_follower_read_before_leader_is_not_blamed(void **state)
{
    (void)state;
    struct fixture s = begin();
    s.follower_early = MODEL_UNRESPONSIVE_MS + 1000;
    step(&s, 3000, 0, 0);
    assert_int_equal(lag(&s).records, 3000);
    assert_int_equal(lag(&s).noise, 3000);
    s.follower_out = true;
    step(&s, 0, 0, 0);
    assert_int_equal(lag(&s).noise, 0);
    end(&s);
}

static void test_idle_partition_has_no_history(void **state)
{
    (void)state;
    struct fixture s = begin_with(MODEL_UNKNOWN);
    for (int i = 0; i < 10; i++) {
        step(&s, 0, 0, 0);
    }
    assert_int_equal(partition(&s)->rate_milli, 0);
    assert_int_equal(progress(&s)->lag_ms, 0);
    assert_int_equal(trends_bytes(s.trends), 0);
    /* The first records are averaged over the whole window of ten seconds. */
    step(&s, 100, 100, 0);
    assert_int_equal(partition(&s)->rate_milli, 10000);
    end(&s);
}

static void test_stalled_follower_time_lag(void **state)
{
    (void)state;
    struct fixture s = begin();
    step(&s, 100, 100, 100);
    for (int i = 0; i < 6; i++) {
        step(&s, 100, 0, 100);
    }
    assert_int_equal(lag(&s).records, 600);
    assert_int_equal(progress(&s)->lag_ms, 6 * TICK_MS);
    assert_int_equal(progress(&s)->lag_trend, MODEL_GROWING);
    for (int i = 0; i < 6; i++) {
        step(&s, 100, 190, 100);
    }
    for (int i = 0; i < 12; i++) {
        step(&s, 0, 4, 0);
    }
    assert_int_equal(progress(&s)->lag_trend, MODEL_SHRINKING);
    s.follower_unread = true;
    step(&s, 0, 0, 0);
    assert_int_equal(progress(&s)->lag_ms, MODEL_UNKNOWN);
    assert_int_equal(progress(&s)->lag_trend, MODEL_STEADY);
    end(&s);
}

static void steps(struct fixture *s, int count, int64_t written, int64_t consumed)
{
    for (int i = 0; i < count; i++) {
        step(s, written, written, consumed);
    }
}

/* Each job takes 58 s, and the second commit covers two of them. */
static void test_queue_of_long_jobs(UNUSED void **state)
{
    struct fixture s = begin();
    s.members = 1;
    steps(&s, 20, 0, 0);
    s.end += 4;
    s.follower += 4;
    for (int second = 2; second <= 340; second += 2) {
        s.committed += second == 58 ? 1 : second == 174 ? 2 : 0;
        steps(&s, 1, 0, 0);
        bool hangs = second >= 174 + 150;
        assert_true(hangs ? group(&s)->progress == MODEL_STALLED
                          : group(&s)->progress <= MODEL_KEEPS_UP);
    }
    end(&s);
}

static void test_group_status(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        int64_t lag; /* The initial lag. */
        int64_t written;
        int64_t consumed;
        int members;
        enum model_progress progress;
    } cases[] = {
        {"no lag", 0, 100, 100, 1, MODEL_KEEPS_UP},
        {"constant lag", 500, 100, 100, 1, MODEL_KEEPS_UP},
        {"catching up", 5000, 100, 150, 1, MODEL_KEEPS_UP},
        {"consumer slower than producer", 500, 100, 60, 1, MODEL_FALLS_BEHIND},
        {"a member that commits nothing", 500, 100, 0, 1, MODEL_STALLED},
        {"no commits on an idle partition", 500, 0, 0, 1, MODEL_STALLED},
        {"empty group", 500, 100, 0, 0, MODEL_STOPPED},
        {"stuck rebalance", 500, 100, 0, 2, MODEL_STALLED},
        {"last record never committed", 1, 0, 0, 1, MODEL_STALLED},
        {"committed offset beyond the log end", -500, 0, 0, 1, MODEL_BEYOND_END},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct fixture s = begin();
        s.members = cases[i].members;
        s.rebalancing = s.members > 1;
        s.end += cases[i].lag;
        s.follower += cases[i].lag;
        steps(&s, 2, cases[i].written, cases[i].consumed);
        if (cases[i].lag > 0 && cases[i].members > 0) {
            /* Two samples are too few to report a problem. */
            assert_true(offset(&s)->progress <= MODEL_KEEPS_UP);
        }
        steps(&s, 40, cases[i].written, cases[i].consumed);
        if (cases[i].lag == 1) { /* The record may be a long job. */
            assert_true(offset(&s)->progress <= MODEL_KEEPS_UP);
            steps(&s, 10, 0, 0);
        }
        if (offset(&s)->progress != cases[i].progress) {
            fail_msg("%s: unexpected group status %d", cases[i].name, (int)offset(&s)->progress);
        }
        assert_int_equal(group(&s)->progress, cases[i].progress);
        end(&s);
    }
}

/* Kafka's consumers commit every five seconds by default (auto.commit.interval.ms). */
static void test_periodic_commits_are_healthy(void **state)
{
    (void)state;
    for (int64_t phase_ms = 0; phase_ms < 5000; phase_ms += 500) {
        /* One record arrives every 10 ms, and the consumer stays 7 records behind. */
        struct fixture s = begin_with(993 - phase_ms / 10);
        for (int64_t ms = TICK_MS; ms < 60000; ms += TICK_MS) {
            s.committed = 993 + (ms - (ms + phase_ms) % 5000) / 10;
            step(&s, TICK_MS / 10, TICK_MS / 10, 0);
            assert_in_range(group(&s)->progress, ms < 10000 ? 0 : MODEL_KEEPS_UP, MODEL_KEEPS_UP);
            assert_int_equal(group(&s)->lag_trend, MODEL_STEADY);
            assert_int_equal(group(&s)->eta_ms, MODEL_UNKNOWN);
            if (ms > 10000 || model_known(group(&s)->rate_milli)) {
                assert_in_range(group(&s)->rate_milli, 75000, 125000);
            }
        }
        end(&s);
    }
}

/* Returns the group's sparkline in ASCII, from the lowest level: _ . : - = + # */
static const char *lag_trend(const struct fixture *s, char out[TEXT_MAX])
{
    out[0] = '\0';
    sparkline_format(&group(s)->recent_lags, 1, out);
    return out;
}

static void test_a_trend_is_flat_between_commits_and_climbs_in_a_stall(UNUSED void **state)
{
    static const int64_t intervals_ms[] = {5000, 30000, 60000};
    FOR_EACH(interval_ms, intervals_ms, ARRAY_LENGTH(intervals_ms)) {
        struct fixture s = begin_with(993);
        for (int64_t ms = TICK_MS; ms < 900000; ms += TICK_MS) {
            s.committed = 993 + (ms - ms % *interval_ms) / 10;
            step(&s, TICK_MS / 10, TICK_MS / 10, 0);
        }
        assert_string_equal(lag_trend(&s, TEXT_BUFFER), "________");
        for (int64_t ms = 0; ms < 300000; ms += TICK_MS) {
            step(&s, TICK_MS / 10, TICK_MS / 10, 0);
        }
        const char *trend = lag_trend(&s, TEXT_BUFFER);
        assert_true(starts_with(trend, "__") && strchr("-=+", trend[6]) != NULL && trend[7] == '#');
        end(&s);
    }
}

/* Kafka Streams commits every 30 s (commit.interval.ms) and Kafka Connect every 60 s
 * (offset.flush.interval.ms) by default, in Apache Kafka 4.4.0. */
static void test_a_stall_is_relative_to_the_commit_interval(void **state)
{
    (void)state;
    static const struct {
        int polls; /* Between two commits. */
        int64_t stall_ms;
    } cases[] = {{2, 35000}, {15, 75000}, {30, 150000}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        for (int phase = 0; phase < cases[i].polls; phase++) {
            struct fixture s = begin_with(999 - 20 * phase);
            int commits = 0;
            for (int poll = phase + 1; commits < 5; poll++) {
                commits += poll % cases[i].polls == 0;
                steps(&s, 1, 20, poll % cases[i].polls == 0 ? 20 * cases[i].polls : 0);
                assert_in_range(group(&s)->progress, commits == 0 ? 0 : MODEL_KEEPS_UP,
                                MODEL_KEEPS_UP);
                assert_int_equal(group(&s)->rate_milli, commits < 2 ? MODEL_UNKNOWN : 10000);
            }
            assert_int_equal(group(&s)->commit_interval_ms, cases[i].polls * TICK_MS);
            int64_t commit_ms = s.now_ms;
            while (group(&s)->progress <= MODEL_KEEPS_UP) {
                steps(&s, 1, 20, 0);
            }
            assert_int_equal(group(&s)->progress, MODEL_STALLED);
            assert_int_equal(group(&s)->rate_milli, 0);
            assert_in_range(s.now_ms - commit_ms, cases[i].stall_ms, cases[i].stall_ms + TICK_MS);
            end(&s);
        }
    }
}

/* A short check must find an old stall, but not blame a consumer that had nothing to read. */
static void test_stalls_that_began_before_the_observation(void **state)
{
    (void)state;
    static const struct {
        int64_t commit_age_ms; /* 0 if the broker does not report it. */
        int32_t interval_ms;
        bool repeats_commit;
        int64_t record_age_ms;
        enum model_progress progress;
        bool may_be_stalled;
    } cases[] = {
        {600000, 5000, false, 599000, MODEL_STALLED, false},
        {1000, 5000, true, 599000, MODEL_STALLED, false},
        {600000, 5000, false, 1000, MODEL_PROGRESS_UNKNOWN, false},
        {200000, 300000, false, 199000, MODEL_PROGRESS_UNKNOWN, false},
        {0, 0, false, 599000, MODEL_PROGRESS_UNKNOWN, true},
        {0, 0, false, 40000, MODEL_PROGRESS_UNKNOWN, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct fixture s = {.trends = trends_new(),
                            .now_ms = 1000000,
                            .end = 1000,
                            .follower = 1000,
                            .committed = 500,
                            .leader = 1,
                            .members = 1,
                            .commit_interval_ms = cases[i].interval_ms};
        s.commit_ms = cases[i].commit_age_ms == 0 ? 0 : s.now_ms - cases[i].commit_age_ms;
        s.record_ms = s.now_ms - cases[i].record_age_ms;
        for (int poll = 0; poll < 6; poll++) {
            s.commit_ms += cases[i].repeats_commit ? TICK_MS : 0;
            steps(&s, 1, 10, 0);
        }
        assert_int_equal(group(&s)->progress, cases[i].progress);
        assert_int_equal(group(&s)->may_be_stalled, cases[i].may_be_stalled);
        end(&s);
    }
}

static void test_an_outage_does_not_count_towards_a_stall(void **state)
{
    (void)state;
    struct fixture s = begin_with(900);
    s.leader = 2;
    steps(&s, 10, 100, 100);
    s.broker_gone = true;
    steps(&s, 100, 0, 0);
    assert_true(group(&s)->in_outage);
    s.broker_gone = false;
    steps(&s, 10, 100, 0);
    assert_int_equal(group(&s)->progress, MODEL_PROGRESS_UNKNOWN);
    steps(&s, 10, 100, 0);
    assert_int_equal(group(&s)->progress, MODEL_STALLED);
    end(&s);
}

static void test_a_stall_outlasts_an_outage(void **state)
{
    (void)state;
    struct fixture s = begin_with(900);
    s.leader = 2;
    steps(&s, 40, 100, 0);
    assert_int_equal(group(&s)->progress, MODEL_STALLED);
    s.broker_gone = true;
    steps(&s, 10, 0, 0);
    assert_true(group(&s)->in_outage);
    s.broker_gone = false;
    for (int poll = 0; poll < 10; poll++) {
        steps(&s, 1, 100, 0);
        assert_int_equal(group(&s)->progress, MODEL_STALLED);
    }
    assert_int_equal(group(&s)->waiting_ms, 60 * TICK_MS);
    steps(&s, 2, 0, 1000);
    assert_int_not_equal(group(&s)->progress, MODEL_STALLED);
    end(&s);
}

static void test_last_member_leaves(void **state)
{
    (void)state;
    struct fixture s = begin_with(900);
    steps(&s, 10, 100, 100);
    s.members = 0;
    steps(&s, 1, 100, 100);
    assert_int_equal(group(&s)->progress, MODEL_STOPPED);
    /* Once a restart would have ended, the group is reported until it counts as idle. */
    int64_t left_ms = s.now_ms;
    for (int i = 0; i < 1000; i++) {
        steps(&s, 1, 100, 0);
        assert_int_equal(model_reason_of_group(MODEL_REASON_GROUP_BEHIND, group(&s)),
                         s.now_ms - left_ms >= GROUP_RESTART_MS);
    }
    steps(&s, GROUP_IDLE_MS / TICK_MS - 1000, 0, 0);
    assert_true(model_reason_of_group(MODEL_REASON_GROUP_IDLE, group(&s)));
    assert_false(model_reason_of_group(MODEL_REASON_GROUP_BEHIND, group(&s)));
    steps(&s, 6, 100, 100); /* A consumer that assigns partitions itself is not a member. */
    assert_int_equal(group(&s)->progress, MODEL_KEEPS_UP);
    end(&s);
}

/* The stored size of a compacted log says little about the size of new records. */
static void test_byte_rate_follows_log_growth(void **state)
{
    (void)state;
    struct fixture s = begin();
    for (int i = 0; i < 3; i++) {
        s.size_bytes += 100 * 250;
        step(&s, 100, 100, 100);
    }
    assert_int_equal(s.last->spark_bytes[s.last->spark_count - 1], 50 * 250);
    end(&s);
}

static void test_byte_rate_does_not_mix_the_counters_of_two_leaders(void **state)
{
    (void)state;
    for (int metadata_delay = 0; metadata_delay < 3; metadata_delay++) {
        struct fixture s = begin();
        for (int i = 0; i < 12; i++) {
            s.reporter = i < 4 ? 1 : 2;
            s.leader = i < 4 + metadata_delay ? 1 : 2;
            s.bytes_in = 2000 * i + (s.reporter == 2 ? 5000000 : 0);
            step(&s, 100, 100, 100);
            int64_t rate = partition(&s)->bytes_in_per_s;
            assert_true(rate == 1000 || rate == MODEL_UNKNOWN);
        }
        assert_int_equal(partition(&s)->bytes_in_per_s, 1000);
        end(&s);
    }
}

static void test_rewound_status_expires(void **state)
{
    (void)state;
    struct fixture s = begin();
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

static void test_group_time_lag_and_eta(void **state)
{
    (void)state;
    struct fixture s = begin();
    steps(&s, 10, 100, 0); /* Produce 1000 records over 20 s while the group consumes nothing. */
    assert_int_equal(group(&s)->lag_ms, 10 * TICK_MS);
    assert_int_equal(group(&s)->lag_trend, MODEL_GROWING);
    assert_int_equal(group(&s)->eta_ms, MODEL_UNKNOWN);
    steps(&s, 20, 0, 40); /* The group consumes 20 records/s until 200 remain. */
    assert_int_equal(group(&s)->lag_trend, MODEL_SHRINKING);
    assert_in_range(group(&s)->eta_ms, 9000, 11000);
    steps(&s, 5, 0, 40);
    assert_int_equal(group(&s)->eta_ms, 0);
    assert_int_equal(group(&s)->lag_ms, 0);
    end(&s);
}

/* Consumer lag in milliseconds is normally estimated from the high watermarks that the console has
 * observed. If the committed offset is older than all of them, the timestamp of the record at that
 * offset is used. */
static void test_time_lag_from_record_timestamp(void **state)
{
    (void)state;
    struct fixture s = begin();
    s.committed = 500;
    step(&s, 10, 10, 0);
    assert_int_equal(offset(&s)->lag_ms, MODEL_UNKNOWN);
    s.record_ms = s.now_ms - 60000;
    step(&s, 10, 10, 0);
    assert_int_equal(offset(&s)->lag_ms, 60000 + TICK_MS);
    assert_true(offset(&s)->lag_read);
    /* Advance the committed offset into the range of high watermarks that the console has observed.
     * The lag in milliseconds must then be estimated from those observations, not from a record's
     * timestamp. */
    step(&s, 10, 10, 505);
    assert_false(offset(&s)->lag_read);
    assert_true(offset(&s)->lag_ms < 10000);
    end(&s);
}

static void test_transactions_explain_a_lag(void **state)
{
    (void)state;
    struct fixture s = begin();
    s.end += 1; /* Append a transaction marker, which consumers never receive. */
    s.record_ms = s.now_ms;
    s.marker = true;
    steps(&s, 10, 0, 0);
    assert_true(model_at_marker(group(&s), offset(&s)));
    assert_int_equal(offset(&s)->lag_ms, 0);
    assert_int_equal(offset(&s)->progress, MODEL_KEEPS_UP);
    assert_false(model_at_open_transaction(offset(&s)));
    s.marker = false;
    s.stable = s.end; /* A producer now leaves a transaction open. */
    s.committed = s.end;
    steps(&s, 20, 5, 0);
    assert_int_equal(group(&s)->progress, MODEL_BLOCKED);
    assert_true(model_at_open_transaction(offset(&s)));
    end(&s);
}

static void test_reassignment_copy_rate(void **state)
{
    (void)state;
    struct fixture s = begin();
    s.arrived = 1000;
    step(&s, 0, 0, 0);
    assert_int_equal(progress(&s)->size_rate, MODEL_UNKNOWN);
    for (int i = 0; i < 5; i++) {
        s.arrived += 4000;
        step(&s, 0, 0, 0);
    }
    assert_int_equal(progress(&s)->size_rate, 4000 * 1000 / TICK_MS);
    end(&s);
}

static void test_health_condition_start_time(void **state)
{
    (void)state;
    struct fixture s = begin();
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

static bool has_event(const struct fixture *s, const char *object, const char *what)
{
    for (int i = 0; i < s->last->event_count; i++) {
        if (strcmp(s->last->events[i].object, object) == 0 &&
            strcmp(s->last->events[i].what, what) == 0) {
            return true;
        }
    }
    return false;
}

static void test_one_event_per_change(void **state)
{
    (void)state;
    struct fixture s = begin();
    step(&s, 1, 1, 1);
    assert_int_equal(s.last->event_count, 0);
    s.broker_gone = true;
    s.follower_out = true;
    step(&s, 1, 0, 1);
    assert_true(has_event(&s, "broker 2", "up -> down"));
    assert_true(has_event(&s, "orders-0", "ISR 1,2 -> 1"));
    assert_int_equal(s.last->event_count, 2);
    /* The broker failure must be listed before the ISR shrink that it caused. */
    assert_string_equal(last_event(&s)->object, "broker 2");
    step(&s, 1, 0, 1);
    assert_int_equal(s.last->event_count, 2); /* An unchanged state adds no events. */
    s.broker_gone = s.follower_out = false;
    s.leader = 2;
    s.members = 0;
    step(&s, 1, 1, 1);
    assert_true(has_event(&s, "broker 2", "down -> up"));
    assert_true(has_event(&s, "orders-0", "leader 1 -> 2"));
    assert_true(has_event(&s, "orders-0", "ISR 1 -> 1,2"));
    assert_false(has_event(&s, "group readers", "Stable -> Empty"));
    assert_true(has_event(&s, "group readers", "has no members any more (it had 1)"));
    assert_int_equal(last_event(&s)->at_ms, s.now_ms);
    assert_int_equal(s.last->events[s.last->event_count - 1].at_ms, s.now_ms - 2 * TICK_MS);
    for (int i = 0; i < MODEL_MAX_EVENTS; i++) {
        s.leader = 3 - s.leader;
        step(&s, 1, 1, 1);
    }
    assert_int_equal(s.last->event_count, MODEL_MAX_EVENTS);
    assert_false(has_event(&s, "broker 2", "up -> missing")); /* The oldest events were evicted. */
    end(&s);
}

/* When 1000 partitions lose their leader, a few events are listed and the rest are summarized. */
static void test_mass_changes_are_summarized(void **state)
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
    assert_string_equal(after->events[0].object, "orders-0");
    assert_string_equal(after->events[0].what, "leader 1 -> none");
    assert_int_equal(after->events[0].severity, MODEL_HEALTH_CRITICAL);
    assert_string_equal(after->events[8].what, "992 more partitions changed their leader");
    assert_int_equal(after->events[8].severity, MODEL_HEALTH_CRITICAL);
    model_unref(after);
    model_unref(before);
}

static void test_history_is_bounded_while_names_change(void **state)
{
    (void)state;
    enum { MAX_BYTES = 16 << 10 };
    struct trends *h = trends_new();
    bool has_status = false;
    for (int i = 0; i < 300; i++) {
        struct fixture s = {
            .now_ms = 1000000 + (int64_t)i * TICK_MS, .end = 10, .committed = 10, .leader = 1};
        struct model *m = draft_of(&s);
        m->max_bytes = MAX_BYTES;
        m->groups[0].group = arena_printf(&m->arena, "group-%d", i);
        model_derive(m);
        trends_update(h, m);
        assert_true(trends_bytes(h) < MAX_BYTES / 2 + 1024);
        has_status = has_status || (i > 200 && m->groups[0].progress == MODEL_KEEPS_UP);
        model_unref(m);
    }
    assert_true(has_status); /* Idle series have made room for new ones. */
    trends_free(h);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_series_downsampling),
        cmocka_unit_test(test_series_rate),
        cmocka_unit_test(test_history_is_bounded_while_names_change),
        cmocka_unit_test(test_series_interpolation),
        cmocka_unit_test(test_rates_need_two_snapshots),
        cmocka_unit_test(test_rate_from_sparse_samples),
        cmocka_unit_test(test_recreated_log_resets_rate),
        cmocka_unit_test(test_follower_read_before_leader_is_not_blamed),
        cmocka_unit_test(test_idle_partition_has_no_history),
        cmocka_unit_test(test_stalled_follower_time_lag),
        cmocka_unit_test(test_queue_of_long_jobs),
        cmocka_unit_test(test_group_status),
        cmocka_unit_test(test_a_stall_is_relative_to_the_commit_interval),
        cmocka_unit_test(test_stalls_that_began_before_the_observation),
        cmocka_unit_test(test_an_outage_does_not_count_towards_a_stall),
        cmocka_unit_test(test_a_stall_outlasts_an_outage),
        cmocka_unit_test(test_last_member_leaves),
        cmocka_unit_test(test_periodic_commits_are_healthy),
        cmocka_unit_test(test_a_trend_is_flat_between_commits_and_climbs_in_a_stall),
        cmocka_unit_test(test_byte_rate_follows_log_growth),
        cmocka_unit_test(test_byte_rate_does_not_mix_the_counters_of_two_leaders),
        cmocka_unit_test(test_rewound_status_expires),
        cmocka_unit_test(test_group_time_lag_and_eta),
        cmocka_unit_test(test_time_lag_from_record_timestamp),
        cmocka_unit_test(test_transactions_explain_a_lag),
        cmocka_unit_test(test_reassignment_copy_rate),
        cmocka_unit_test(test_health_condition_start_time),
        cmocka_unit_test(test_one_event_per_change),
        cmocka_unit_test(test_mass_changes_are_summarized),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
