/* Follows broker 3 through stops, returns and disk faults, one poll each second, and compares the
 * health panel's first line. Time is simulated, and each line is read from a recording. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/buf.h"
#include "console/core/health/blocked_writes.h"
#include "console/core/health/broker_pauses.h"
#include "console/core/health/broker_restart.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/model/derive.h"
#include "console/core/recording/codec.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/text/causes.h"
#include "tests/support/test_main.h"

enum { BROKERS = 3, START_MS = 10000000, POLL_MS = 1000 };

/* The state of broker 3. */
enum {
    LISTED = 1,
    IN_SYNC = 2,
    FETCHES = 4,
    REFUSES = 8,
    ANSWERS = 16,
    UNREACHED = 32, /* Node 1 cannot connect to its controller listener. */
    HEALTHY = LISTED | IN_SYNC | FETCHES | ANSWERS,
    REPLICATING = LISTED | FETCHES | ANSWERS,
    STOPPED = REFUSES | UNREACHED
};

static struct model *m;
static struct model_cause first; /* Zeroed if there is none. */
static int problem_count;

/* Each broker is a voter, and leads one of three partitions. */
static int create_cluster(UNUSED void **state)
{
    m = model_new();
    m->taken_ms = m->first_ms = START_MS;
    m->quorum = (struct model_quorum){.leader = 1, .node_count = BROKERS};
    m->quorum.nodes = arena_array(&m->arena, BROKERS, sizeof *m->quorum.nodes);
    struct model_broker *b = model_set_brokers(m, BROKERS);
    struct model_topic *t = model_set_topics(m, 1);
    struct model_partition *p = model_set_partitions(m, t, BROKERS);
    t->name = "orders";
    t->min_insync = 2;
    for (int i = 0; i < BROKERS; i++) {
        struct model_replica *r = model_set_replicas(m, &p[i], BROKERS);
        b[i].id = p[i].leader = i + 1;
        b[i].alive = true;
        p[i].partition = i;
        m->quorum.nodes[i] = (struct model_voter){i + 1, true, .last_fetch_ms = START_MS};
        for (int k = 0; k < BROKERS; k++) {
            r[k].broker = (i + k) % BROKERS + 1;
            r[k].in_sync = true;
        }
    }
    m->link_reports = arena_alloc(&m->arena, sizeof *m->link_reports);
    m->link_reports->problems = arena_alloc(&m->arena, sizeof *m->link_reports->problems);
    m->link_reports->node = m->link_report_count = 1;
    m->link_reports->state = LINKS_READ;
    return 0;
}

static int free_cluster(UNUSED void **state)
{
    model_unref(m);
    return 0;
}

static void apply_state(int state)
{
    struct model_broker *b = &m->brokers[2];
    b->alive = (state & LISTED) != 0;
    b->fenced = !b->alive;
    b->unresponsive_since_ms = b->alive && (state & ANSWERS) == 0 ? m->taken_ms : 0;
    broker_status_set(m, b)->contact = (state & REFUSES) != 0   ? CONTACT_REFUSED
                                       : b->alive               ? CONTACT_UNKNOWN
                                       : (state & ANSWERS) != 0 ? CONTACT_WHILE_FENCED
                                                                : CONTACT_SILENT;
    FOR_EACH_MUTABLE(p, m->topics->partitions, BROKERS) {
        model_find_replica(p, 3)->in_sync = (state & IN_SYNC) != 0;
    }
    m->topics->partitions[2].leader = (state & IN_SYNC) != 0 ? 3 : 1;
    for (int i = 0; i < BROKERS - ((state & FETCHES) == 0); i++) {
        m->quorum.nodes[i].last_fetch_ms = m->taken_ms;
    }
    *m->link_reports->problems = (struct model_link){
        1, 3, true, .state = LINK_REFUSED, .address = "h:9093", .probed_ms = m->taken_ms - 500};
    m->link_reports->problem_count = (state & UNREACHED) != 0;
}

static void judge()
{
    struct model_cause causes[MODEL_MAX_CAUSES];
    LOCAL_BYTES(encoded);
    const struct model *replayed = nullptr;
    struct model *copy = model_copy(m);
    model_freeze(copy);
    recording_encode(copy, &encoded);
    assert_int_equal(recording_decode(encoded.data, encoded.size, &replayed), ERR_NONE);
    int count = model_causes(replayed, causes);
    first = count > 0 ? causes[0] : (struct model_cause){.severity = MODEL_HEALTH_OK};
    problem_count = ARRAY_SUM(int, c, causes, count, c->severity > MODEL_HEALTH_OK);
    assert_int_equal(model_evaluate_health(replayed), first.severity);
    model_unref(replayed);
    model_unref(copy);
}

static void poll_for(int seconds, int state)
{
    for (int i = 0; i < seconds; i++) {
        m->taken_ms += POLL_MS;
        FOR_EACH_MUTABLE(part, m->parts, MODEL_PART_COUNT) {
            *part = (struct model_part){MODEL_READ, m->taken_ms, .error = nullptr};
        }
        apply_state(state);
        model_derive(m);
        broker_status_update(m, nullptr);
        judge();
    }
}

/* The line must be the only problem in each of the polls. */
static void expect_for(int seconds, int state, const char *what)
{
    for (int i = 0; i < seconds; i++) {
        poll_for(1, state);
        assert_string_equal(first.what, what);
        assert_int_equal(problem_count, what[0] != '\0');
    }
}

static void stop_broker()
{
    expect_for(1, HEALTHY, "");
    expect_for(3, REFUSES, "broker 3 is down"); /* A node confirms a failed link after 3 s. */
    expect_for(9, STOPPED, "broker 3 is down");
}

static void test_a_crash_is_one_line_with_one_age(UNUSED void **state)
{
    expect_for(1, HEALTHY, "");
    int64_t crashed_ms = m->taken_ms + POLL_MS;
    poll_for(2, LISTED | IN_SYNC | REFUSES);
    expect_for(7, LISTED | IN_SYNC | STOPPED, "broker 3 is down");
    assert_non_null(strstr(first.symptoms, "1 partition without a reachable leader"));
    expect_for(5, STOPPED, "broker 3 is down");
    expect_for(2, FETCHES | STOPPED, "broker 3 is starting");
    expect_for(5, FETCHES, "broker 3 is starting");
    expect_for(1, FETCHES | ANSWERS, "broker 3 is starting");
    expect_for(1, LISTED | FETCHES | REFUSES, "broker 3 is starting");
    expect_for(2, REPLICATING, "broker 3 is catching up");
    expect_for(3, HEALTHY, "broker 3 is back");
    assert_int_equal(first.since_ms, crashed_ms);
    assert_true(first.is_restart_step);
    expect_for(3, HEALTHY, "");
    broker_pauses_add(broker_pauses_set(m, &m->brokers[2]), m->taken_ms, PAUSE_LONG_MS);
    expect_for(30, HEALTHY, "");
}

/* Source: the order of a controlled shutdown on Apache Kafka 4.4.0. */
static void test_planned_stops_leave_no_warning(UNUSED void **state)
{
    for (int i = 0; i < 3; i++) {
        expect_for(2, HEALTHY, "");
        expect_for(2, REPLICATING, "broker 3 is stopping");
        expect_for(1, FETCHES, "broker 3 is stopping");
        expect_for(2, FETCHES | REFUSES, "broker 3 is stopping");
        poll_for(2, REFUSES);
        expect_for(10, STOPPED, "broker 3 is down");
        expect_for(3, FETCHES | REFUSES, "broker 3 is starting");
        expect_for(1, REPLICATING, "broker 3 is catching up");
    }
    expect_for(1, HEALTHY, "");
}

static void test_repeated_crashes_are_counted(UNUSED void **state)
{
    stop_broker();
    expect_for(30, HEALTHY, "");
    stop_broker();
    expect_for(1, HEALTHY, "broker 3 is back");
    assert_string_equal(first.symptoms, "down 2 times within minutes");
}

/* Adds what broker 3 reports after its return: how its process ended, and its start. */
static void report_restart(enum history_kind end)
{
    const int32_t kinds[] = {(int32_t)end, HISTORY_NODE_STARTED};
    m->timeline = m->timeline != nullptr ? m->timeline : MEM_NEW(struct timeline, .refs = 1);
    struct timeline *t = m->timeline;
    FOR_EACH(kind, kinds, ARRAY_LENGTH(kinds)) {
        int64_t id = t->event_count + 1;
        *ARENA_PUSH(&t->arena, t->events, t->event_count) = (struct model_event){
            m->taken_ms, .object = "broker 3", .what = "", .id = id, .kind = *kind, .node = 3};
    }
}

/* The metadata shows no controlled shutdown of a broker that leads nothing. */
static void test_an_unannounced_clean_stop_is_no_crash(UNUSED void **state)
{
    stop_broker();
    report_restart(HISTORY_NODE_CRASHED);
    expect_for(10, HEALTHY, "");
    stop_broker();
    report_restart(HISTORY_NODE_STOPPED);
    expect_for(10, HEALTHY, "");
    stop_broker(); /* The earlier clean stop does not excuse this outage. */
    expect_for(1, HEALTHY, "broker 3 is back");
    report_restart(HISTORY_NODE_CRASHED);
    expect_for(1, HEALTHY, "broker 3 is back");
    assert_string_equal(first.symptoms, "down 2 times within minutes");
}

static void test_a_new_console_does_not_guess_the_direction(UNUSED void **state)
{
    poll_for(1, FETCHES);
    expect_for(3, FETCHES, "broker 3 is starting or stopping");
}

static void test_a_blocked_port_is_named_during_a_start(UNUSED void **state)
{
    stop_broker();
    poll_for(5, FETCHES | UNREACHED);
    assert_int_equal(problem_count, 2);
    poll_for(10, HEALTHY | UNREACHED);
    assert_string_equal(first.what, "node 1 cannot reach controller 3 at h:9093 (refused)");
}

static void test_a_start_without_the_controller_is_a_fault(UNUSED void **state)
{
    stop_broker();
    expect_for(3, 0, "broker 3 is fenced and not responding");
}

static void test_a_start_that_does_not_settle_is_a_fault(UNUSED void **state)
{
    stop_broker();
    poll_for(RESTART_SETTLE_MS / POLL_MS, FETCHES | ANSWERS);
    expect_for(3, FETCHES | ANSWERS, "broker 3 is running, but fenced");
    expect_for(3, LISTED | IN_SYNC | FETCHES | REFUSES, "broker 3 is not responding");
}

static void test_a_restart_between_two_probes_is_a_start(UNUSED void **state)
{
    struct link_report reports[] = {*m->link_reports, {3, LINKS_READ, .started_ms = START_MS - 1}};
    m->link_reports = arena_dup(&m->arena, reports, sizeof reports);
    m->link_report_count = ARRAY_LENGTH(reports);
    broker_status_set(m, &m->brokers[2])->read_ms = START_MS;
    expect_for(1, HEALTHY, "");
    expect_for(1, FETCHES | ANSWERS, "broker 3 is running, but fenced");
    m->link_reports[1].started_ms = m->taken_ms;
    expect_for(3, FETCHES | ANSWERS, "broker 3 is starting");
    poll_for(RESTART_SETTLE_MS / POLL_MS, FETCHES | ANSWERS);
    expect_for(1, FETCHES | ANSWERS, "broker 3 is running, but fenced");
}

static void test_a_long_start_asks_for_attention(UNUSED void **state)
{
    stop_broker();
    expect_for(125, FETCHES, "broker 3 is starting");
    assert_true(starts_with(first.remedy, "this has lasted 2m"));
}

static void test_a_loop_of_failed_starts_asks_for_attention(UNUSED void **state)
{
    stop_broker();
    for (int i = 0; i < 14; i++) {
        poll_for(5, REFUSES);
        assert_string_equal(first.what, "broker 3 is down");
        expect_for(5, FETCHES | REFUSES, "broker 3 is starting");
    }
    assert_true(starts_with(first.remedy, "this has lasted 2m"));
}

static void test_a_long_stop_asks_for_attention(UNUSED void **state)
{
    expect_for(2, HEALTHY, "");
    expect_for(2, REPLICATING, "broker 3 is stopping");
    assert_true(starts_with(first.remedy, "wait"));
    expect_for(125, FETCHES | REFUSES, "broker 3 is stopping");
    assert_true(starts_with(first.remedy, "this has lasted 2m"));
}

static void test_a_stop_without_a_sign_of_life_has_ended(UNUSED void **state)
{
    expect_for(2, HEALTHY, "");
    expect_for(2, REPLICATING, "broker 3 is stopping");
    m->quorum = (struct model_quorum){.leader = 1, .nodes = m->quorum.nodes}; /* It is unread. */
    poll_for(1, 0);
    assert_string_equal(first.what, "broker 3 is fenced and not responding");
}

/* The same process returns, so it may hang again. */
static void test_a_hang_leaves_a_warning(UNUSED void **state)
{
    expect_for(1, HEALTHY, "");
    poll_for(9, LISTED | IN_SYNC);
    poll_for(1, HEALTHY);
    assert_non_null(strstr(first.what, "broker 3 was unresponsive"));
}

static void test_a_refusal_of_only_the_console_is_no_stop(UNUSED void **state)
{
    expect_for(1, HEALTHY, "");
    expect_for(20, LISTED | IN_SYNC | FETCHES | REFUSES, "broker 3 is not responding");
}

static void test_catching_up_needs_progress(UNUSED void **state)
{
    stop_broker();
    struct model_partition *p = m->topics->partitions;
    for (int64_t lag = 1000; lag > 900; lag--) {
        FOR_EACH_MUTABLE(each, p, BROKERS) {
            FOR_EACH_MUTABLE(r, each->replicas, BROKERS) {
                r->end_offset = 5000 - (r->broker == 3 ? lag : 0);
                r->sampled_ms = m->taken_ms;
            }
        }
        expect_for(1, REPLICATING, "broker 3 is catching up");
    }
    assert_non_null(strstr(first.symptoms, "2,703 records behind"));
    poll_for(2 * RESTART_PROGRESS_MS / POLL_MS, REPLICATING);
    expect_for(3, REPLICATING, "broker 3 has lagging replicas");
}

static void block_disk(int32_t id, bool is_hung)
{
    struct model_broker *b = model_find_broker(m, id);
    struct broker_status *s = broker_status_set(m, b);
    b->reports_statistics = true;
    *(is_hung ? &s->hung_dir : &s->full_dir) = "/data";
    s->reported_blocked_dirs = 1;
}

static void test_severity_follows_whether_writes_succeed(void **state)
{
    for (int i = 0; i < 2 * BROKERS; i++) {
        int count = i / 2 + 1;
        for (int k = 0; k < count; k++) {
            block_disk(BROKERS - k, i % 2 == 0);
        }
        poll_for(1, HEALTHY);
        assert_int_equal(first.severity, count == 1 ? MODEL_HEALTH_WARNING : MODEL_HEALTH_CRITICAL);
        assert_int_equal(strstr(first.symptoms, "3 partitions unwritable") != nullptr, count > 1);
        assert_int_equal(strstr(first.remedy, "rebalance") != nullptr, i % 2 == 1 && count < 3);
        /* Broker 3 leaves the ISRs, and is fenced. */
        broker_status_set(m, &m->brokers[2])->metadata_lag_ms = POLL_MS;
        poll_for(1, FETCHES | ANSWERS);
        assert_int_equal(first.severity, count == 1 ? MODEL_HEALTH_WARNING : MODEL_HEALTH_CRITICAL);
        if (count == 1) {
            assert_int_equal(problem_count, 1);
            assert_string_equal(first.what, i == 0 ? "broker 3 is fenced; its disk is hung"
                                                   : "broker 3 is fenced; its disk is full");
        }
        free_cluster(state);
        create_cluster(state);
    }
}

static void test_a_leader_that_stays_on_a_blocked_disk_is_critical(UNUSED void **state)
{
    block_disk(3, false);
    expect_for(BLOCKED_HANDOVER_MS / POLL_MS, HEALTHY, "broker 3 has a full disk");
    assert_int_equal(first.severity, MODEL_HEALTH_WARNING);
    poll_for(1, HEALTHY);
    assert_int_equal(first.severity, MODEL_HEALTH_CRITICAL);
    assert_true(starts_with(first.symptoms, "1 partition unwritable"));
    model_find_replica(&m->topics->partitions[2], 3)->dir_number = 2;
    poll_for(1, HEALTHY);
    assert_int_equal(first.severity, MODEL_HEALTH_WARNING);
}

/* Apache Kafka reports only the free space, and takes writes until none is left. */
static void test_nearly_full_disks_still_take_writes(UNUSED void **state)
{
    struct model_dir *dir = arena_alloc(&m->arena, sizeof *dir);
    *dir = (struct model_dir){.path = "/data", .total_bytes = 1 << 30, .usable_bytes = 1 << 20};
    FOR_EACH_MUTABLE(b, m->brokers, BROKERS) {
        b->dirs = dir;
        b->dir_count = 1;
    }
    expect_for(10, HEALTHY, "brokers 1, 2, 3 have full disks");
    assert_int_equal(first.severity, MODEL_HEALTH_WARNING);
    dir->usable_bytes = 0;
    poll_for(1, HEALTHY);
    assert_int_equal(first.severity, MODEL_HEALTH_CRITICAL);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, create_cluster, free_cluster)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        CASE(test_a_crash_is_one_line_with_one_age),
        CASE(test_planned_stops_leave_no_warning),
        CASE(test_repeated_crashes_are_counted),
        CASE(test_an_unannounced_clean_stop_is_no_crash),
        CASE(test_a_new_console_does_not_guess_the_direction),
        CASE(test_a_blocked_port_is_named_during_a_start),
        CASE(test_a_start_without_the_controller_is_a_fault),
        CASE(test_a_start_that_does_not_settle_is_a_fault),
        CASE(test_a_restart_between_two_probes_is_a_start),
        CASE(test_a_long_start_asks_for_attention),
        CASE(test_a_loop_of_failed_starts_asks_for_attention),
        CASE(test_a_long_stop_asks_for_attention),
        CASE(test_a_stop_without_a_sign_of_life_has_ended),
        CASE(test_a_hang_leaves_a_warning),
        CASE(test_a_refusal_of_only_the_console_is_no_stop),
        CASE(test_catching_up_needs_progress),
        CASE(test_severity_follows_whether_writes_succeed),
        CASE(test_a_leader_that_stays_on_a_blocked_disk_is_critical),
        CASE(test_nearly_full_disks_still_take_writes),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
