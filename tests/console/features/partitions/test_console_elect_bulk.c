/* Tests bulk preferred leader elections. Topics a and b have three partitions each, with preferred
 * leaders 1, 2 and 3. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/elect_leaders.h"
#include "console/core/engine/admin_request.h"
#include "console/core/engine/change_entry.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/features/partitions/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/support/test_main.h"

struct cluster_state {
    int64_t read_ms;
    int32_t leaders[6];
    int32_t down;        /* The id of a broker that is down, or 0. */
    int32_t out_of_sync; /* A broker that is in no ISR. */
};

/* Broker 1 leads all of topic a, and broker 3 leads all of topic b. */
static const struct cluster_state defaults = {.read_ms = BEFORE_MS, .leaders = {1, 1, 1, 3, 3, 3}};

static const struct model *model_of(struct cluster_state s)
{
    struct model *m = model_new();
    m->parts[MODEL_CLUSTER] = (struct model_part){MODEL_READ, s.read_ms, .error = NULL};
    m->parts[MODEL_REASSIGNMENTS] = m->parts[MODEL_CLUSTER];
    struct model_broker *b = model_set_brokers(m, 3);
    for (int i = 0; i < 3; i++) {
        b[i] = (struct model_broker){.id = i + 1, .host = "h", .alive = s.down != i + 1};
    }
    struct model_topic *t = model_set_topics(m, 2);
    for (int i = 0; i < 6; i++) {
        t[i / 3].name = i / 3 == 0 ? "a" : "b";
        struct model_partition *p =
            i % 3 == 0 ? model_set_partitions(m, &t[i / 3], 3) : t[i / 3].partitions;
        p[i % 3].partition = i % 3;
        p[i % 3].leader = s.leaders[i];
        struct model_replica *r = model_set_replicas(m, &p[i % 3], 3);
        for (int k = 0; k < 3; k++) {
            r[k].broker = (i % 3 + k) % 3 + 1;
            r[k].in_sync = r[k].broker != s.out_of_sync && r[k].broker != s.down;
        }
    }
    model_sort(m);
    model_freeze(m);
    return m;
}

static void deliver_snapshot(struct action *a, struct cluster_state s)
{
    const struct model *m = model_of(s);
    action_on_snapshot(a, m);
    model_unref(m);
}

static void open_for(struct action *a, struct cluster_state s, const char *topic, int32_t broker)
{
    struct action_spec spec;
    struct err_text why;
    const struct model *m = model_of(s);
    spec = spec_of(&action_elect, "%s", topic);
    spec.broker = broker;
    assert_int_equal(action_open(a, m, "127.0.0.1:9092", &spec, &why), ERR_NONE);
    model_unref(m);
}

static void test_topic_and_broker_filters(void **state)
{
    (void)state;
    static const struct {
        const char *topic;
        int32_t broker;
        int rows;
        const char *title;
        const char *row;
    } cases[] = {
        {"", MODEL_NO_BROKER, 4, "Elect the preferred leaders", "b-1  leader 3 -> 2"},
        {"a", MODEL_NO_BROKER, 2, "Elect the preferred leaders of topic a", "a-2  leader 1 -> 3"},
        {"", 2, 2, "Elect broker 2 wherever it is the preferred leader", "a-1  leader 1 -> 2"},
        {"b", 1, 1, "of topic b", "b-0  leader 3 -> 1"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct action a = {0};
        open_for(&a, defaults, cases[i].topic, cases[i].broker);
        assert_int_equal(action_row_count(&a), cases[i].rows);
        assert_true(panel_contains(&a, cases[i].title));
        assert_true(panel_contains(&a, cases[i].row));
        action_mark_drawn(&a, true, cases[i].rows);
        assert_true(panel_contains(&a, "y: elect"));
        action_free(&a);
    }
}

static void test_ineligible_partitions_are_skipped(void **state)
{
    (void)state;
    struct action a = {0};
    struct cluster_state s = defaults;
    s.down = 2;
    s.out_of_sync = 3;
    open_for(&a, s, "", MODEL_NO_BROKER);
    assert_true(panel_contains(&a, "a-1  leader 1, skipped: broker 2 is down"));
    assert_true(panel_contains(&a, "a-2  leader 1, skipped: broker 3 is not in the ISR"));
    assert_true(panel_contains(&a, "4 not on the preferred leader, 1 eligible for election"));
    assert_true(a.plan.possible);
    action_free(&a);
    open_for(&a, s, "a", MODEL_NO_BROKER);
    assert_true(panel_contains(&a, "Cannot elect: wait for the preferred leaders"));
    assert_false(a.plan.possible);
    action_mark_drawn(&a, true, 2);
    assert_false(action_handle_key(&a, 'y', CONFIRMED_MS));
    action_free(&a);
    struct cluster_state right = {.read_ms = BEFORE_MS, .leaders = {1, 2, 3, 1, 2, 3}};
    open_for(&a, right, "", MODEL_NO_BROKER);
    assert_true(panel_contains(&a, "Nothing to do: every partition is on its preferred leader"));
    assert_true(a.plan.already_applied);
    action_free(&a);
    struct action_spec spec;
    struct err_text why;
    const struct model *m = model_of(defaults);
    spec = spec_of(&action_elect, "c");
    assert_int_equal(action_open(&a, m, "x", &spec, &why), ERR_NOT_FOUND);
    spec = spec_of(&action_elect, "%s", "");
    spec.broker = 9;
    assert_int_equal(action_open(&a, m, "x", &spec, &why), ERR_NOT_FOUND);
    model_unref(m);
}

static void test_changed_plan_needs_confirmation(void **state)
{
    (void)state;
    struct cluster_state cases[] = {defaults, defaults, defaults};
    cases[0].leaders[3] = 2; /* Case 0: the leader of partition b-0 changes after the preview. */
    cases[1].out_of_sync = 2;
    /* Case 2: partition b-1 returns to its preferred leader after the preview. */
    cases[2].leaders[4] = 2;
    for (int i = 0; i < 3; i++) {
        struct action a = {0};
        open_for(&a, defaults, "", MODEL_NO_BROKER);
        action_mark_drawn(&a, true, 4);
        assert_true(action_handle_key(&a, 'y', CONFIRMED_MS));
        cases[i].read_ms = AFTER_MS;
        deliver_snapshot(&a, cases[i]);
        assert_int_equal(a.state, ACTION_PREVIEW);
        assert_true(panel_contains(&a, "nothing was sent. Review the updated plan."));
        action_free(&a);
    }
}

static struct action in_flight;

static void responded(void *ctx, const struct action_response *reply)
{
    assert_ptr_equal(ctx, &in_flight);
    action_on_response(&in_flight, reply, RESPONSE_MS);
}

/* Delivers an ElectLeaders response for partitions a-1, a-2, b-0 and b-1, with error `code` for
 * b-0. */
static void respond_with(int16_t code, int missing)
{
    struct elect_leaders_response_partition_result a[2] = {{.partition_id = 1},
                                                           {.partition_id = 2}};
    struct elect_leaders_response_partition_result b[2] = {
        {.partition_id = 0, .error_code = code, .error_message = wire_str("words")},
        {.partition_id = 1}};
    struct elect_leaders_response_replica_election_result results[2] = {{.topic = wire_str("a")},
                                                                        {.topic = wire_str("b")}};
    results[0].partition_result.items = a;
    results[0].partition_result.count = 2;
    results[1].partition_result.items = b;
    results[1].partition_result.count = 2 - missing;
    struct elect_leaders_response r = {.replica_election_results = {results, 2}};
    sent.done(sent.ctx, &(struct client_result){.error_message = "", .response = &r});
}

static void send(struct admin_request *e)
{
    struct cluster_state s = defaults;
    action_free(&in_flight);
    open_for(&in_flight, defaults, "", MODEL_NO_BROKER);
    action_mark_drawn(&in_flight, true, 4);
    assert_true(action_handle_key(&in_flight, 'y', CONFIRMED_MS));
    s.read_ms = AFTER_MS;
    deliver_snapshot(&in_flight, s);
    assert_int_equal(in_flight.state, ACTION_READY);
    send_partition_batch(e, NULL, &in_flight.plan, in_flight.batch, responded, &in_flight);
    assert_int_equal(sent_to.kind, CLUSTER_ANY);
    action_sent(&in_flight);
}

static void test_request_and_responses(void **state)
{
    (void)state;
    struct admin_request e = {0};
    send(&e);
    const struct elect_leaders_request *r = sent.body;
    assert_int_equal(r->topic_partitions.count, 2);
    assert_true(wire_str_is(r->topic_partitions.items[1].topic, "b"));
    assert_int_equal(r->topic_partitions.items[0].partitions.count, 2);
    assert_int_equal(r->topic_partitions.items[0].partitions.items[1], 2);
    assert_int_equal(r->topic_partitions.items[1].partitions.items[0], 0);
    respond_with(KAFKA_NONE, 0);
    assert_true(panel_contains(&in_flight, "Elected: 4 leaders."));
    struct cluster_state s = defaults;
    s.read_ms = LATER_MS;
    s.leaders[1] = 2;
    deliver_snapshot(&in_flight, s);
    assert_true(panel_contains(&in_flight, "1 of 4 partitions on the preferred leader"));
    assert_true(action_wants_snapshot(&in_flight, LATER_MS));
    struct cluster_state all = {.read_ms = LATER_MS, .leaders = {1, 2, 3, 1, 2, 3}};
    deliver_snapshot(&in_flight, all);
    assert_false(action_wants_snapshot(&in_flight, LATER_MS));

    send(&e);
    respond_with(KAFKA_ELECTION_NOT_NEEDED, 0); /* An already elected leader counts as success. */
    assert_int_equal(in_flight.result, ACTION_DONE);
    send(&e);
    respond_with(KAFKA_PREFERRED_LEADER_NOT_AVAILABLE, 0);
    assert_int_equal(in_flight.result, ACTION_PARTIAL);
    assert_true(panel_contains(
        &in_flight, "Only 3 of 4 changes succeeded: PREFERRED_LEADER_NOT_AVAILABLE: b-0: words"));
    /* A timeout for one partition makes the whole outcome unknown. */
    send(&e);
    respond_with(KAFKA_REQUEST_TIMED_OUT, 0);
    assert_int_equal(in_flight.result, ACTION_UNKNOWN);
    assert_true(panel_contains(
        &in_flight, "Unknown outcome: REQUEST_TIMED_OUT: b-0: words; 3 other changes succeeded"));
    send(&e);
    respond_with(KAFKA_NONE, 1);
    assert_int_equal(in_flight.result, ACTION_UNKNOWN);
    assert_true(panel_contains(
        &in_flight,
        "the broker returned results for 3 of 4 requested changes; 3 other changes succeeded"));
    action_free(&in_flight);
}

/* If one partition's election is rejected and another's times out, the overall outcome must be
 * unknown, since the second may have succeeded. */
static void test_timeout_overrides_rejection(void **state)
{
    (void)state;
    struct admin_request e = {0};
    struct elect_leaders_response_partition_result a[2] = {
        {.partition_id = 1, .error_code = KAFKA_PREFERRED_LEADER_NOT_AVAILABLE},
        {.partition_id = 2}};
    struct elect_leaders_response_partition_result b[2] = {
        {.partition_id = 0, .error_code = KAFKA_REQUEST_TIMED_OUT}, {.partition_id = 1}};
    struct elect_leaders_response_replica_election_result results[2] = {
        {.topic = wire_str("a"), .partition_result = {a, 2}},
        {.topic = wire_str("b"), .partition_result = {b, 2}}};
    struct elect_leaders_response r = {.replica_election_results = {results, 2}};
    send(&e);
    sent.done(sent.ctx, &(struct client_result){.error_message = "", .response = &r});
    assert_int_equal(in_flight.result, ACTION_UNKNOWN);
    assert_true(panel_contains(&in_flight, "Unknown outcome: REQUEST_TIMED_OUT: b-0"));
    action_free(&in_flight);
}

/* ELECTION_NOT_NEEDED counts as success: after the console reorders the replicas, the controller's
 * automatic rebalancing may elect the new preferred leader first. */
static void test_election_not_needed_is_success(void **state)
{
    (void)state;
    struct admin_request e = {0};
    struct action_row row = {.topic = "a", .before = 1, .after = 2};
    struct action_plan plan = {.phases = 1u << ACTION_PHASE_LEADERS,
                               .rows = &row,
                               .row_count = 1,
                               .needs_verification = true};
    struct elect_leaders_response_partition_result there = {.error_code =
                                                                KAFKA_ELECTION_NOT_NEEDED};
    struct elect_leaders_response_replica_election_result result = {
        .topic = wire_str("a"), .partition_result = {&there, 1}};
    struct elect_leaders_response r = {.replica_election_results = {&result, 1}};
    send_partition_batch(&e, NULL, &plan, (struct action_batch){ACTION_PHASE_LEADERS, 0, 1},
                         save_response, &last_response);
    sent.done(sent.ctx, &(struct client_result){.error_message = "", .response = &r});
    assert_int_equal(last_response.code, KAFKA_NONE);
    assert_int_equal(last_response.done, 1);
}

/* Builds the saved record of a leader election for two partitions, as the console would load it to
 * resume the election. */
static struct change_entry *written(const char *kind)
{
    struct change_entry *r = change_entry_new();
    r->kind = kind;
    r->phases = 1u << ACTION_PHASE_LEADERS;
    r->rows = arena_array(&r->arena, 2, sizeof *r->rows);
    r->row_count = 2;
    r->rows[0] = (struct action_row){.topic = "a", .partition = 1, .before = 1, .after = 2};
    r->rows[1] = (struct action_row){.topic = "a", .partition = 2, .before = 1, .after = 3};
    return r;
}

static void test_elections_are_resumed(void **state)
{
    (void)state;
    struct action a = {0};
    struct action_spec spec;
    struct err_text why;
    struct cluster_state s = defaults;
    s.leaders[2] = 3; /* The election for a-2 has already happened. */
    const struct model *m = model_of(s);
    assert_int_equal(action_spec_replay(&spec, written("elect-many"), false, &why), ERR_NONE);
    assert_int_equal(action_open(&a, m, "x", &spec, &why), ERR_NONE);
    assert_true(panel_contains(&a, "2 in total: 1 to change, 1 already done, 0 left out"));
    assert_true(panel_contains(&a, "a-1  leader 1 -> 2"));
    assert_true(a.plan.possible);
    action_free(&a);
    struct change_entry *r = written("elect-many");
    /* Edit the saved election so that it names broker 3, which is not the partition's preferred
     * leader. Resuming the election must then skip that partition. */
    r->rows[0].after = 3;
    assert_int_equal(action_spec_replay(&spec, r, false, &why), ERR_NONE);
    assert_int_equal(action_open(&a, m, "x", &spec, &why), ERR_NONE);
    assert_true(panel_contains(&a, "a-1  left out: the replicas have changed since"));
    assert_false(a.plan.already_applied);
    action_free(&a);
    r = written("unclean-elect"); /* An unclean election is never resumed. */
    assert_int_equal(action_spec_replay(&spec, r, false, &why), ERR_UNSUPPORTED);
    change_entry_free(r);
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_topic_and_broker_filters),
        cmocka_unit_test(test_ineligible_partitions_are_skipped),
        cmocka_unit_test(test_changed_plan_needs_confirmation),
        cmocka_unit_test(test_request_and_responses),
        cmocka_unit_test(test_timeout_overrides_rejection),
        cmocka_unit_test(test_election_not_needed_is_success),
        cmocka_unit_test(test_elections_are_resumed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
