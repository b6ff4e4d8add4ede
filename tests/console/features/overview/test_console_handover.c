/* Tests the hand-over: a night with a stuck group, a colleague's changes and a note. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "console/core/health/incidents.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/past.h"
#include "console/core/snapshot/shared_entries.h"
#include "console/core/text/planned_work.h"
#include "console/features/overview/handover.h"
#include "tests/support/test_main.h"

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS };
static const int64_t now_ms = INT64_C(1767254400000); /* 08:00 UTC */

static struct model *new_morning()
{
    struct model *m = model_new();
    m->taken_ms = m->first_ms = now_ms;
    m->shared = arena_alloc(&m->arena, sizeof *m->shared);
    *m->shared = (struct shared_entries){.is_read = true, .principal = "User:bob"};
    return m;
}

static void add_stall(struct model *m)
{
    static struct past_stall stall = {.group = "billing", .topic = "payments", .offset = 812};
    static struct past_group_entry group = {
        .past = {"billing", .stalls = &stall, .stall_count = 1}};
    stall.kind = ACTIVITY_STALL_STUCK;
    stall.from_ms = now_ms - (5L * HOUR_MS);
    stall.until_ms = stall.from_ms + (32L * MINUTE_MS);
    m->past = MEM_NEW(struct cluster_past, .refs = 1, .groups = &group, .group_count = 1);
}

static struct shared_entry *add_entry(struct model *m, enum shared_kind kind, int hours_ago,
                                      const char *summary)
{
    static struct shared_object billing = {ACL_GROUP, .group = "billing"};
    struct shared_writer ann = {"User:ann", "10.0.0.7", "ann",
                                now_ms - ((int64_t)hours_ago * HOUR_MS)};
    struct shared_entry *entry = ARENA_PUSH(&m->arena, m->shared->items, m->shared->count);
    *entry = (struct shared_entry){.id = arena_printf(&m->arena, "20260101-%02d", hours_ago),
                                   .kind = kind,
                                   .author = ann,
                                   .editor = ann,
                                   .summary = summary,
                                   .objects = &billing,
                                   .object_count = 1};
    return entry;
}

static void test_unfinished_work_precedes_the_night(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    struct model *m = new_morning();
    add_stall(m);
    add_entry(m, SHARED_CHANGE, 4, "{\"title\":\"Skip\",\"reversible\":true,\"end\":\"done\"}");
    add_entry(m, SHARED_NOTE, 3, "fix ships at 09:00");
    add_entry(m, SHARED_CHANGE, 2, "{\"title\":\"Refused\",\"end\":\"nothing was changed\"}");
    add_entry(m, SHARED_CHANGE, 1, "(redacted)");
    add_entry(m, SHARED_CHANGE, 25, "{\"title\":\"Yesterday\",\"end\":\"done\"}");
    add_entry(m, SHARED_CHANGE, 30, "{\"title\":\"Restart\",\"progress\":\"2 of 4 done\"}")->lease =
        SHARED_LEASE_HELD;

    struct handover list = handover_list(m, now_ms - HANDOVER_DEFAULT_MS, &arena);
    assert_int_equal(list.count, 4);
    assert_string_equal(list.items[0].text, "Restart (running, 2 of 4 done)");
    assert_string_equal(list.items[1].text, "Note on group billing: \"fix ships at 09:00\"");
    assert_string_equal(list.items[2].author, "ann@10.0.0.7 as User:ann");
    assert_true(list.items[2].can_undo && !list.items[0].can_undo);
    assert_true(starts_with(list.items[3].text, "group billing was stuck for 32m, until "));
    assert_true(ends_with(list.items[3].text, ", at offset 812 of payments-0"));
    assert_string_equal(handover_summarize(m, false, TEXT_BUFFER),
                        "1 failure; 2 changes and 1 note by ann");
    model_unref(m);
}

static void add_request(struct model *m, int64_t ago_ms, const char *requester)
{
    enum { MAX_REQUESTS = 16 };
    if (m->timeline == nullptr) {
        m->timeline = MEM_NEW(struct timeline, .refs = 1);
        m->timeline->events =
            arena_array(&m->timeline->arena, MAX_REQUESTS, sizeof *m->timeline->events);
    }
    struct timeline *t = m->timeline;
    t->events[t->event_count] = (struct model_event){
        .at_ms = now_ms - ago_ms,
        .severity = MODEL_HEALTH_OK,
        .object = "orders",
        .what = arena_printf(&t->arena, "changed the configs, by %s", requester),
        .id = t->event_count + 1,
        .kind = HISTORY_CONFIG_CHANGE,
        .node_ms = now_ms - ago_ms};
    t->event_count++;
}

/* ann's change ran from 02:00 to 02:01, and bob undid it at 07:00. */
static void test_a_change_accounts_only_for_the_requests_of_its_runs(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    struct model *m = new_morning();
    add_entry(m, SHARED_CHANGE, 6,
              "{\"title\":\"Alter\",\"end\":\"undone\",\"first_run_ms\":60000,\"run_ms\":20,"
              "\"first_row\":\"retention.ms 7d -> 1d\"}")
        ->editor = (struct shared_writer){"User:bob", "10.0.0.8", "bob", now_ms - HOUR_MS};
    add_request(m, (6L * HOUR_MS) - 30000, "User:ann at 10.0.0.7");
    add_request(m, (6L * HOUR_MS) - 31000, "User:anna at 10.0.0.7");
    add_request(m, (6L * HOUR_MS) - 32000, "User:ann at 10.0.0.70");
    add_request(m, 4L * HOUR_MS, "User:ann at 10.0.0.7");
    add_request(m, 3L * HOUR_MS, "User:ANONYMOUS at 10.0.0.9");
    add_request(m, 2L * HOUR_MS, "User:bob at 10.0.0.8");
    add_request(m, HOUR_MS, "User:bob at 10.0.0.8");
    incidents_group(m->timeline);

    struct handover list = handover_list(m, now_ms - HANDOVER_DEFAULT_MS, &arena);
    char names[TEXT_MAX] = "";
    FOR_EACH_ITEM(e, list) {
        text_add(names, "%s:%s ", e->event.source, e->by);
    }
    assert_string_equal(
        names, "request:bob request:10.0.0.9 request:ann request:ann request:anna change:ann ");
    assert_string_equal(list.items[5].text,
                        "Alter (undone, last updated by bob): retention.ms 7d -> 1d");
    model_unref(m);
}

static void test_the_work_of_the_cluster_is_unfinished(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    struct model *m = new_morning();
    struct model_goal goals[] = {
        {HEALING_DRAIN, 4, HEALING_GOAL_RUNNING, .since_ms = now_ms - HOUR_MS, .moves_running = 2},
        {HEALING_DRAIN, 5, .state = HEALING_GOAL_DONE}};
    struct model_maintenance mark = {2, now_ms - (48L * HOUR_MS)};
    struct model_healing healing = {
        .goals = goals, .goal_count = 2, .marks = &mark, .mark_count = 1};
    m->healing = &healing;
    m->counted[MODEL_REASON_REASSIGNING] = 5;
    add_entry(m, SHARED_CHANGE, 1, "{\"title\":\"Drain broker 4\",\"end\":\"submitted\"}");

    struct handover list = handover_list(m, now_ms - HANDOVER_DEFAULT_MS, &arena);
    assert_int_equal(list.count, 4);
    assert_string_equal(list.items[0].text, "3 partitions are being reassigned");
    assert_non_null(strstr(list.items[1].text, "broker 4 is running"));
    assert_string_equal(list.items[2].text, "broker 2 is in maintenance");
    assert_true(list.items[2].is_open && !list.items[3].is_open);
    model_unref(m);
}

static void test_only_what_was_missed_is_announced(UNUSED void **state)
{
    struct model *m = new_morning();
    assert_string_equal(handover_summarize(m, true, TEXT_BUFFER), "");
    add_stall(m);
    assert_string_equal(handover_summarize(m, true, TEXT_BUFFER), "1 failure");
    m->first_ms = now_ms - (6L * HOUR_MS);
    assert_string_equal(handover_summarize(m, true, TEXT_BUFFER), "");
    model_unref(m);
}

static void test_only_a_change_of_the_cluster_withholds_advice(UNUSED void **state)
{
    static struct shared_object cluster = {ACL_CLUSTER, .operations = 1 << ACL_ALTER};
    struct model *m = new_morning();
    struct shared_entry *entry = add_entry(m, SHARED_CHANGE, 1, "{\"procedure\":true}");
    entry->lease = SHARED_LEASE_HELD;
    assert_null(planned_work_find(m));
    entry->objects = &cluster;
    assert_ptr_equal(planned_work_find(m), entry);
    entry->lease = SHARED_LEASE_LAPSED;
    assert_null(planned_work_find(m));
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unfinished_work_precedes_the_night),
        cmocka_unit_test(test_a_change_accounts_only_for_the_requests_of_its_runs),
        cmocka_unit_test(test_the_work_of_the_cluster_is_unfinished),
        cmocka_unit_test(test_only_what_was_missed_is_announced),
        cmocka_unit_test(test_only_a_change_of_the_cluster_withholds_advice),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
