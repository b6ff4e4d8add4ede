/* Merging the nodes' events, and grouping them into incidents. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include <cmocka.h>

#include "console/core/health/timeline_merge.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/text/timeline_text.h"
#include "tests/support/test_main.h"

#define AT(seconds) (INT64_C(1798686720000) + INT64_C(1000) * (seconds)) /* From 03:12 UTC. */

static struct model_event event(int seconds, enum history_kind kind, int32_t node, int64_t count)
{
    static const char *const objects[] = {"cluster", "broker 1", "broker 2", "broker 3",
                                          "broker 4"};
    static int64_t id;
    return (struct model_event){.at_ms = AT(seconds),
                                .severity = MODEL_HEALTH_OK,
                                .object = kind == HISTORY_RECORDS_LOST ? "clicks-0" : objects[node],
                                .what = "text",
                                .id = ++id,
                                .kind = (int32_t)kind,
                                .node = node,
                                .reporter = MODEL_NO_BROKER,
                                .count = count,
                                .key = seconds,
                                .node_ms = AT(seconds),
                                .clock_node = node};
}

static const struct model no_nodes;

/* The result must not depend on the order of arrival, or on copies. */
static void check(const char *expected, const struct model_event *events, int count)
{
    struct timeline *late =
        timeline_merge(NULL, events + count / 2, count - count / 2, &no_nodes, 100);
    struct timeline *t = timeline_merge(late, events, count, &no_nodes, 100);
    char text[TEXT_MAX] = "";
    timeline_unref(late);
    FOR_EACH(incident, t->incidents, t->incident_count) {
        text_add(text, "[%s %s]", incident->object, incident->what);
    }
    assert_string_equal(text, expected);
    assert_int_equal(t->event_count, count);
    timeline_unref(t);
}

#define CHECK(expected, ...)                                                                       \
    check(expected, (struct model_event[]){__VA_ARGS__},                                           \
          (int)ARRAY_LENGTH(((struct model_event[]){__VA_ARGS__})))

static void test_a_late_recovery_joins_its_incident(UNUSED void **state)
{
    CHECK(
        "[broker 2 crashed; 41 leaders moved; in sync again at 04:14][cluster text][broker 1 text]",
        event(0, HISTORY_NODE_CRASHED, 2, 1), event(9, HISTORY_BROKER_FENCED, 2, 1),
        event(9, HISTORY_LEADERS_MOVED, 2, 40), event(9, HISTORY_ISR_SHRANK, 2, 90),
        event(10, HISTORY_CONFIG_CHANGE, 0, 1), event(11, HISTORY_LEADERS_MOVED, 2, 1),
        event(1800, HISTORY_LOG_WARNING, 1, 1), event(3600, HISTORY_NODE_STARTED, 2, 1),
        event(3601, HISTORY_BROKER_UNFENCED, 2, 1), event(3700, HISTORY_ISR_EXPANDED, 2, 90),
        event(3720, HISTORY_IN_SYNC, 2, 1));
}

static void test_a_problem_after_a_recovery_is_another_incident(UNUSED void **state)
{
    CHECK("[cluster quorum lost; recovered at 03:12][nodes 1,3 fenced; not recovered yet]",
          event(0, HISTORY_QUORUM_LOST, 1, 1), event(1, HISTORY_QUORUM_LOST, 2, 1),
          event(20, HISTORY_QUORUM_LEADER, 3, 1), event(21, HISTORY_BROKER_FENCED, 1, 1),
          event(22, HISTORY_BROKER_FENCED, 3, 1), event(23, HISTORY_BROKER_UNFENCED, 3, 1));
}

static void test_the_losses_of_replicas_are_not_added(UNUSED void **state)
{
    CHECK("[clicks-0 at least 500 records lost]", event(0, HISTORY_RECORDS_LOST, 1, 480),
          event(1, HISTORY_RECORDS_LOST, 2, 500));
}

static void test_a_time_is_corrected_once(UNUSED void **state)
{
    struct history_source source = {.node = 2, .complete_from_ms = 1, .clock_offset_ms = 3600000};
    struct model m = {.taken_ms = AT(60), .history_sources = &source, .history_source_count = 1};
    struct model_event events[] = {event(5, HISTORY_QUORUM_LOST, 1, 1),
                                   event(3600, HISTORY_NODE_CRASHED, 2, 1)};
    struct timeline *first = timeline_merge(NULL, events, 2, &m, 100);
    source.clock_offset_ms = 0;
    struct timeline *t = timeline_merge(first, events, 2, &m, 100);
    assert_int_equal(t->incident_count, 1);
    assert_int_equal(t->incidents[0].at_ms, AT(0));
    timeline_unref(first);
    timeline_unref(t);
}

static void test_a_noisy_class_displaces_only_itself(UNUSED void **state)
{
    struct model_event events[50];
    for (int i = 0; i < 50; i++) {
        events[i] = event(i, i == 0 ? HISTORY_NODE_CRASHED : HISTORY_CLIENT_PROBLEM, 1, 1);
    }
    struct model m = {.timeline = timeline_merge(NULL, events, 50, &no_nodes, 10)};
    assert_int_equal(m.timeline->event_count, 11);
    assert_int_equal(m.timeline->events[0].kind, HISTORY_NODE_CRASHED);
    assert_non_null(strstr(timeline_describe_start(&m, 0, TEXT_BUFFER), "03:12:39 are omitted"));
    assert_string_equal(timeline_describe_start(&m, AT(40), TEXT_BUFFER), "");
    timeline_unref(m.timeline);
}

static void test_reach_of_a_user(UNUSED void **state)
{
    struct history_source sources[] = {
        {.node = 1, .logins_from_ms = AT(5), .topic_uses_from_ms = -1, .complete_from_ms = AT(50)},
        {.node = 2, .logins_from_ms = -1, .topic_uses_from_ms = -1}};
    FOR_EACH_MUTABLE(s, sources, ARRAY_LENGTH(sources)) {
        s->state = HISTORY_READ;
        s->access = HISTORY_ACCESS_READ;
    }
    struct model m = {.history_sources = sources, .history_source_count = 2};
    assert_string_equal(timeline_describe_reach(&m, TEXT_BUFFER),
                        "the history of node 1 reaches back to 2026-12-31 03:12:05");
    assert_string_equal(timeline_describe_access_gap(&m, ACCESS_GAP_TOO_SHORT, AT(9), TEXT_BUFFER),
                        "");

    /* The console has a limit of its own. */
    struct model_event events[30];
    for (int i = 0; i < 30; i++) {
        events[i] = event(i, HISTORY_READ_TOPIC, 1, 1);
    }
    m.timeline = timeline_merge(NULL, events, 30, &no_nodes, 10);
    assert_non_null(strstr(timeline_describe_reach(&m, TEXT_BUFFER), "03:12:19"));
    assert_non_null(strstr(
        timeline_describe_access_gap(&m, ACCESS_GAP_TOO_SHORT, AT(9), TEXT_BUFFER), "03:12:19"));
    timeline_unref(m.timeline);
}

static void test_a_noisy_client_has_one_row_and_displaces_only_itself(UNUSED void **state)
{
    struct model_event events[50];
    for (int i = 0; i < 50; i++) {
        events[i] = event(i, HISTORY_CHANGE, 0, 1);
        events[i].activity = i == 0 ? 1 : 2;
    }
    struct timeline *t = timeline_merge(NULL, events, 50, &no_nodes, 10);
    assert_int_equal(t->incident_count, 2);
    assert_int_equal(t->incidents[0].at_ms, AT(0));
    assert_string_equal(t->incidents[1].what, "text; 8 more events");
    timeline_unref(t);
}

static void test_a_rebuild_ends_an_incident(UNUSED void **state)
{
    CHECK("[broker 2 fenced; replicas reassigned at 03:32][cluster text]",
          event(0, HISTORY_BROKER_FENCED, 2, 1), event(0, HISTORY_ISR_SHRANK, 2, 90),
          event(900, HISTORY_HEALING, 0, 1), event(1200, HISTORY_REPLICAS_REPLACED, 2, 1));
}

static struct model_event change(int seconds, const char *text, int64_t count)
{
    struct model_event e = event(seconds, HISTORY_CHANGE, 0, count);
    e.what = text;
    return e;
}

#define BY(user) ", by User:" user " at 10.0.0.7"

#define ELECTION(verb, id) verb " broker " #id " as the leader of t-0 in a preferred election"

#define MOVED(seconds, from, count) event(seconds, HISTORY_LEADERS_MOVED, from, count)

static void test_an_evacuation_and_its_return_are_two_rows(UNUSED void **state)
{
    CHECK("[broker 2 97 leaders moved off broker 2, by alice]"
          "[partitions 97 leaders moved to broker 2, by alice]",
          change(0, "began the maintenance of broker 2" BY("alice"), 1),
          change(1, "reassigned t-0 to brokers 1,3,2 (was 2,1,3)" BY("alice"), 97),
          change(2, ELECTION("requested", 1) BY("alice"), 50), MOVED(3, 2, 20), MOVED(4, 2, 30),
          change(5, ELECTION("requested", 3) BY("alice"), 47), MOVED(9, 2, 47),
          change(10, "reassigned t-0 to brokers 2,1,3 (was 1,3,2)" BY("alice"), 97),
          MOVED(11, 1, 50), MOVED(11, 3, 47), change(12, ELECTION("elected", 2) BY("alice"), 97));
}

static void test_the_controllers_moves_belong_to_the_evacuation(UNUSED void **state)
{
    CHECK("[broker 2 97 leaders moved off broker 2, by alice]"
          "[broker 3 20 leaders moved off broker 3, by alice]"
          "[partitions 97 leaders moved to broker 2, by bob]",
          change(1, "began the evacuation of broker 2 for maintenance" BY("alice"), 1),
          MOVED(2, 2, 50), change(3, "began the evacuation of broker 3" BY("alice"), 1),
          MOVED(4, 2, 47), MOVED(5, 3, 20),
          change(10, "began the return of leaders to broker 2 after its maintenance" BY("bob"), 1),
          MOVED(11, 1, 50), MOVED(12, 4, 47));
}

static void test_a_move_has_only_what_its_user_requested(UNUSED void **state)
{
    CHECK("[broker 2 1 leader moved off broker 2 to broker 1, by alice (2 requested)]"
          "[broker 3 5 leaders moved off broker 3 to broker 1, by bob][broker 3 text]",
          change(0, ELECTION("requested", 1) BY("alice"), 2), MOVED(1, 2, 1), MOVED(2, 3, 5),
          change(3, ELECTION("elected", 1) BY("bob"), 5), MOVED(6, 3, 500));
    static const char *const others[] = {
        "reassigned t-0 to brokers 1,4 (was 2,3)" BY("alice"),
        "elected broker 1 as the leader of t-0 in an unclean election" BY("alice")};
    FOR_EACH(text, others, ARRAY_LENGTH(others)) {
        CHECK(
            TEXT_FORMAT("[broker 2 1 leader moved off broker 2 to broker 1, by alice][cluster %s]",
                        *text),
            change(0, ELECTION("requested", 1) BY("alice"), 1), MOVED(1, 2, 1),
            change(2, *text, 1));
    }
}

static void test_a_shutdown_in_batches_is_one_incident(UNUSED void **state)
{
    CHECK("[broker 1 out of sync; in sync again at 03:15]"
          "[broker 2 shut down; 60 leaders moved; in sync again at 03:15]"
          "[broker 3 40 leaders moved off broker 3 to broker 1, by alice]",
          event(0, HISTORY_ISR_SHRANK, 1, 1), event(200, HISTORY_BROKER_SHUTTING_DOWN, 2, 1),
          MOVED(201, 2, 20), event(201, HISTORY_ISR_SHRANK, 2, 20),
          event(202, HISTORY_IN_SYNC, 1, 1), change(203, ELECTION("requested", 1) BY("alice"), 40),
          MOVED(204, 2, 40), event(204, HISTORY_ISR_SHRANK, 2, 40), MOVED(205, 3, 40),
          event(206, HISTORY_BROKER_FENCED, 2, 1), event(210, HISTORY_BROKER_UNFENCED, 2, 1),
          event(211, HISTORY_IN_SYNC, 2, 1));
}

static void test_a_stop_does_not_join_the_drain_before_it(UNUSED void **state)
{
    CHECK("[broker 4 3 leaders moved][broker 4 stopped; not recovered yet]",
          event(0, HISTORY_HEALING, 0, 1), MOVED(1, 4, 3), event(9, HISTORY_BROKER_FENCED, 4, 1),
          event(10, HISTORY_NODE_STOPPED, 4, 1));
}

static void test_an_unregistered_broker_is_not_awaited(UNUSED void **state)
{
    const char *request = "unregistered broker 4" BY("alice");
    CHECK(TEXT_FORMAT("[broker 4 stopped; unregistered at 03:13][cluster %s]", request),
          event(0, HISTORY_NODE_STOPPED, 4, 1), event(0, HISTORY_BROKER_FENCED, 4, 1),
          change(60, request, 1));
    CHECK(TEXT_FORMAT("[broker 4 fenced; not recovered yet][cluster %s]", request),
          event(0, HISTORY_BROKER_FENCED, 4, 1), event(0, HISTORY_ISR_SHRANK, 4, 9),
          change(60, request, 1));
    CHECK(TEXT_FORMAT("[broker 3 stopped; not recovered yet][cluster %s]", request),
          event(0, HISTORY_NODE_STOPPED, 3, 1), event(0, HISTORY_BROKER_FENCED, 3, 1),
          change(60, request, 1));
}

static void test_a_failed_link_ends_with_the_process_that_reported_it(UNUSED void **state)
{
    struct model_event failed = event(0, HISTORY_LINK_FAILED, 3, 1);
    failed.reporter = 1;
    CHECK("[nodes 1,2 crashed; broker 3 unreachable; recovered at 03:13]", failed,
          event(5, HISTORY_NODE_CRASHED, 1, 1), event(6, HISTORY_NODE_CRASHED, 2, 1),
          event(60, HISTORY_NODE_STARTED, 1, 1), event(61, HISTORY_NODE_STARTED, 2, 1));
    CHECK("[broker 2 crashed; broker 3 unreachable; not recovered yet]", failed,
          event(5, HISTORY_NODE_CRASHED, 2, 1), event(60, HISTORY_NODE_STARTED, 2, 1));
}

/* The events between the first and the last arrive late, as those of a stopped controller do. */
static enum model_health judge_last(const struct model_event *events, int count)
{
    const struct model_event ends[] = {events[0], events[count - 1]};
    struct timeline *early = timeline_merge(NULL, ends, 2, &no_nodes, 100);
    struct timeline *t = timeline_merge(early, events, count, &no_nodes, 100);
    enum model_health severity = t->events[count - 1].incident->severity;
    timeline_unref(early);
    timeline_unref(t);
    return severity;
}

#define IS_FAILURE(...)                                                                            \
    (judge_last((struct model_event[]){__VA_ARGS__},                                               \
                (int)ARRAY_LENGTH(((struct model_event[]){__VA_ARGS__}))) != MODEL_HEALTH_OK)

static struct model_event warning(int seconds, enum history_kind kind, int32_t node)
{
    struct model_event e = event(seconds, kind, node, 1);
    e.severity = MODEL_HEALTH_WARNING;
    return e;
}

static void test_a_stop_in_maintenance_is_no_failure(UNUSED void **state)
{
    const struct model_event fenced = warning(60, HISTORY_BROKER_FENCED, 2);
    const struct model_event shrank = warning(61, HISTORY_ISR_SHRANK, 2);
    const struct model_event begin =
        change(0, "began the evacuation of broker 2 for maintenance" BY("alice"), 1);
    assert_false(IS_FAILURE(begin, fenced, shrank));
    assert_false(IS_FAILURE(change(0, "began the maintenance of broker 2" BY("bob"), 1), fenced));
    assert_true(IS_FAILURE(change(0, "began the evacuation of broker 2" BY("bob"), 1), fenced));
    assert_true(IS_FAILURE(begin, warning(60, HISTORY_BROKER_FENCED, 3)));
    assert_true(IS_FAILURE(begin, warning(59, HISTORY_NODE_CRASHED, 2), fenced));
    assert_true(
        IS_FAILURE(begin, change(9, "ended the maintenance of broker 2" BY("bob"), 1), fenced));
    assert_true(IS_FAILURE(begin, change(9, "began the return of leaders to broker 2" BY("bob"), 1),
                           fenced));
}

static void test_the_stop_of_a_drained_broker_is_no_failure(UNUSED void **state)
{
    const struct model_event fenced = warning(60, HISTORY_BROKER_FENCED, 4);
    struct model_event drained = event(0, HISTORY_HEALING, 0, 1);
    drained.what = "self-healing finished the drain of broker 4 after 12 moves of 2.6 MiB";
    assert_false(IS_FAILURE(drained, fenced));
    assert_true(IS_FAILURE(drained, fenced, warning(61, HISTORY_ISR_SHRANK, 4)));
    assert_true(IS_FAILURE(drained, event(9, HISTORY_ISR_EXPANDED, 4, 1), fenced));
}

TEST_MAIN()
{
    setenv("TZ", "UTC", 1);
    tzset();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_late_recovery_joins_its_incident),
        cmocka_unit_test(test_a_problem_after_a_recovery_is_another_incident),
        cmocka_unit_test(test_the_losses_of_replicas_are_not_added),
        cmocka_unit_test(test_a_time_is_corrected_once),
        cmocka_unit_test(test_a_noisy_class_displaces_only_itself),
        cmocka_unit_test(test_reach_of_a_user),
        cmocka_unit_test(test_a_noisy_client_has_one_row_and_displaces_only_itself),
        cmocka_unit_test(test_a_rebuild_ends_an_incident),
        cmocka_unit_test(test_an_evacuation_and_its_return_are_two_rows),
        cmocka_unit_test(test_the_controllers_moves_belong_to_the_evacuation),
        cmocka_unit_test(test_a_move_has_only_what_its_user_requested),
        cmocka_unit_test(test_a_shutdown_in_batches_is_one_incident),
        cmocka_unit_test(test_a_stop_does_not_join_the_drain_before_it),
        cmocka_unit_test(test_an_unregistered_broker_is_not_awaited),
        cmocka_unit_test(test_a_failed_link_ends_with_the_process_that_reported_it),
        cmocka_unit_test(test_a_stop_in_maintenance_is_no_failure),
        cmocka_unit_test(test_the_stop_of_a_drained_broker_is_no_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
