/* Tests `partition move-leader`, the selections that it takes, and elections that are refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/engine/election_retry.h"
#include "console/core/engine/marked.h"
#include "console/features/partitions/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/support/test_main.h"

static struct cluster_state cluster;
static struct action action;

static int clean_up(UNUSED void **state)
{
    action_free(&action);
    return 0;
}

static enum err open_preview(struct action_spec spec, struct err_text *why)
{
    const struct model *m = bulk_snapshot(&cluster);
    action_free(&action);
    enum err e = action_open(&action, m, "127.0.0.1:9092", &spec, why);
    model_unref(m);
    return e;
}

static void preview(struct action_spec spec)
{
    struct err_text why;
    assert_int_equal(open_preview(spec, &why), ERR_NONE);
}

static void run(struct action_spec spec)
{
    action_free(&action);
    cluster.read_ms = BEFORE_MS;
    bulk_confirm(&cluster, &action, &spec);
    bulk_run(&cluster, &action);
}

/* Also checks that automatic rebalancing would leave those leaders alone. */
static int count_leaders(int32_t broker)
{
    int count = 0;
    FOR_EACH(p, cluster.p, cluster.count) {
        assert_true(p->leader != broker || p->replicas[0] == broker);
        count += p->leader == broker;
    }
    return count;
}

static struct action_spec mark_first(struct action_spec spec, int count)
{
    spec.marks = arena_array(&spec.arena, (size_t)count, sizeof *spec.marks);
    for (; spec.mark_count < count; spec.mark_count++) {
        spec.marks[spec.mark_count] = (struct action_mark){"orders", spec.mark_count};
    }
    return spec;
}

static void test_leaders_go_to_a_broker_off_it_and_back_to_even(UNUSED void **state)
{
    bulk_init(&cluster, 120);
    run(spec_of(&action_move_leaders_to, "orders 2"));
    assert_string_equal(action.headline, "Moved 80 leaders.");
    assert_int_equal(count_leaders(2), 120);

    run(spec_of(&action_move_leaders_off, "ord* 2"));
    assert_int_equal(count_leaders(1), 60);
    assert_int_equal(count_leaders(3), 60);
    assert_true(ARRAY_ALL(p, cluster.p, cluster.count, p->replicas[2] == 2));

    run(spec_of(&action_spread_leaders, "orders"));
    assert_string_equal(action.headline, "Moved 40 leaders.");
    assert_int_equal(count_leaders(1), 40);
    assert_int_equal(count_leaders(2), 40);
    preview(spec_of(&action_spread_leaders, "orders"));
    assert_true(action.plan.already_applied);
}

static void test_a_spread_moves_no_more_than_it_must(UNUSED void **state)
{
    bulk_init(&cluster, 9);
    for (int i = 0; i < 9; i++) {
        cluster.p[i] = i < 3 ? (struct bulk_partition){2, .replicas = {2, 3, 1}}
                             : (struct bulk_partition){1, .replicas = {1, 2, 3}};
    }
    run(spec_of(&action_spread_leaders, "orders"));
    assert_string_equal(action.headline, "Moved 3 leaders.");
    assert_int_equal(count_leaders(3), 3);
}

static void test_only_marked_rows_move(UNUSED void **state)
{
    bulk_init(&cluster, 12);
    run(mark_first(spec_of(&action_elect_to, MARKED_ARGUMENT " 1"), 6));
    assert_string_equal(action.plan.title,
                        "Move the leaders of 6 partitions of topic orders to broker 1");
    assert_int_equal(count_leaders(1), 8);
    assert_int_equal(cluster.p[7].leader, 2);
}

static void test_the_preview_says_what_cannot_move(UNUSED void **state)
{
    bulk_init(&cluster, 6);
    cluster.p[0].out_of_sync = 3;
    cluster.p[1] = (struct bulk_partition){2, .replicas = {2, 1, 4}};
    cluster.p[3].leaving = 2;
    preview(spec_of(&action_move_leaders_to, "orders 3"));
    assert_true(panel_contains(&action, "1 to change, 2 already right, 3 cannot move"));
    assert_true(panel_contains(&action, "orders-0  leader 1, skipped: broker 3 is not in the ISR"));
    assert_true(panel_contains(&action, "orders-1  leader 2, skipped: broker 3 has no replica"));
    assert_true(panel_contains(&action, "orders-3  leader 1, skipped: a reassignment is in"));
    assert_false(panel_contains(&action, "possible")); /* Nearly every change can be undone. */
    assert_int_equal(action.plan.load_count, BULK_BROKERS);
}

static void test_a_missing_object_is_an_error(UNUSED void **state)
{
    static const char *const cases[][2] = {
        {"orders 9", "broker 9: not found"},
        {"orders:7 1,2", "partition orders-7: not found"},
        {"pay* 1", "no topic matches pay*"},
        {MARKED_ARGUMENT " 1", "no topic or partition is marked"}};
    bulk_init(&cluster, 3);
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct err_text why;
        assert_int_equal(open_preview(spec_of(&action_move_leaders_to, "%s", (*c)[0]), &why),
                         ERR_NOT_FOUND);
        assert_string_equal(why.text, (*c)[1]);
    }
}

static void test_the_replicas_of_marked_rows_move(UNUSED void **state)
{
    bulk_init(&cluster, 12);
    run(mark_first(spec_of(&action_reassign, MARKED_ARGUMENT " 2,3,4"), 5));
    for (int i = 0; i < 12; i++) {
        assert_int_equal(ARRAY_CONTAINS(cluster.p[i].replicas, 3, 4), i < 5);
    }
    preview(spec_of(&action_reassign, "orders 2,3"));
    assert_true(panel_contains(&action, "orders-0 has 3 replicas, so list at least 3 brokers"));
    cluster.p[7].joining = cluster.p[8].joining = 3;
    preview(spec_of(&action_reassign, "orders cancel"));
    assert_int_equal(action.plan.change_count, 2);
}

/* How the controller answers the elections of one partition. */
struct refusal {
    int partition;
    int count; /* It refuses this many. */
    enum kafka_error code;
    bool elects_anyway;
    int asked_count;
};

/* Sends the batch, and returns the response in `errors` and `failed`. */
static struct action_response answer(struct refusal *refusals, size_t count,
                                     struct action_row_error *errors, bool *failed)
{
    struct action_response response = {.why = "", .failed = failed, .row_errors = errors};
    struct cluster_state before = cluster;
    bulk_apply_batch(&cluster, &action);
    for (int i = action.batch.from; i < action.batch.to; i++) {
        const struct action_row *row = &action.plan.rows[i];
        struct refusal *r = ARRAY_FIND(it, refusals, count, it->partition == row->partition);
        if (r != nullptr && action.batch.phase == ACTION_PHASE_LEADERS &&
            r->asked_count++ < r->count) {
            failed[i] = true;
            errors[i] = (struct action_row_error){r->code, "the successor is too far behind"};
            response.code = r->code;
            cluster.p[r->partition].leader =
                (r->elects_anyway ? &cluster : &before)->p[r->partition].leader;
        }
    }
    return response;
}

static void move_with_refusals(struct refusal *refusals, size_t count, void (*meddle)())
{
    struct action_spec spec = spec_of(&action_move_leaders_to, "orders 2");
    bulk_init(&cluster, 180);
    bulk_confirm(&cluster, &action, &spec);
    for (int64_t now_ms = RESPONSE_MS; action.state != ACTION_OUTCOME; now_ms += 100) {
        assert_in_range(now_ms, 0, RESPONSE_MS + 10 * ELECTION_RETRY_PAUSE_MS);
        if (action.state == ACTION_READY) {
            struct action_row_error errors[BULK_MAX_PARTITIONS] = {};
            bool failed[BULK_MAX_PARTITIONS] = {};
            struct action_response response = answer(refusals, count, errors, failed);
            action_on_response(&action, &response, now_ms);
        }
        if (meddle != nullptr && refusals->asked_count > 0) {
            meddle();
        }
        bulk_deliver_snapshot(&cluster, &action, now_ms + 1);
    }
}

static void test_a_refused_handover_is_tried_again(UNUSED void **state)
{
    struct refusal refusals[] = {{0, 2, .code = KAFKA_PREFERRED_LEADER_NOT_AVAILABLE},
                                 {179, 1, .code = KAFKA_REQUEST_TIMED_OUT},
                                 {90, 1, KAFKA_REQUEST_TIMED_OUT, .elects_anyway = true}};
    move_with_refusals(refusals, ARRAY_LENGTH(refusals), nullptr);
    assert_string_equal(action.headline, "Moved 120 leaders.");
    assert_int_equal(count_leaders(2), 180);
    assert_int_equal(refusals[0].asked_count, 3);
    assert_int_equal(refusals[1].asked_count, 2);
    assert_int_equal(refusals[2].asked_count, 1);
}

static void test_a_lasting_refusal_is_named_at_the_end(UNUSED void **state)
{
    struct refusal refusal = {3, INT_MAX, .code = KAFKA_PREFERRED_LEADER_NOT_AVAILABLE};
    move_with_refusals(&refusal, 1, nullptr);
    assert_int_equal(refusal.asked_count, ELECTION_MAX_ATTEMPTS);
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_string_equal(action.headline, "Partly done: 119 changed, 1 left out.");
    assert_string_equal(action.advice,
                        "orders-3  left out: broker 2 was not elected in 3 attempts, but stays "
                        "preferred: the successor is too far behind.");
    assert_int_equal(count_leaders(2), 179);
}

static void reorder_first_partition()
{
    cluster.p[0] = (struct bulk_partition){1, .replicas = {3, 1, 2}};
}

static void test_a_retry_leaves_another_operators_change_alone(UNUSED void **state)
{
    struct refusal refusal = {0, 1, .code = KAFKA_PREFERRED_LEADER_NOT_AVAILABLE};
    move_with_refusals(&refusal, 1, reorder_first_partition);
    assert_int_equal(refusal.asked_count, 1);
    assert_non_null(strstr(action.advice, "its replicas changed after a refused election"));
}

static void test_another_error_still_stops_the_move(UNUSED void **state)
{
    struct refusal refusal = {0, 1, .code = KAFKA_CLUSTER_AUTHORIZATION_FAILED};
    move_with_refusals(&refusal, 1, nullptr);
    assert_true(starts_with(action.headline, "Stopped: CLUSTER_AUTHORIZATION_FAILED"));
}

TEST_MAIN()
{
#define TEST(name) cmocka_unit_test_teardown(name, clean_up)
    const struct CMUnitTest tests[] = {
        TEST(test_leaders_go_to_a_broker_off_it_and_back_to_even),
        TEST(test_a_spread_moves_no_more_than_it_must),
        TEST(test_only_marked_rows_move),
        TEST(test_the_preview_says_what_cannot_move),
        TEST(test_a_missing_object_is_an_error),
        TEST(test_the_replicas_of_marked_rows_move),
        TEST(test_a_refused_handover_is_tried_again),
        TEST(test_a_lasting_refusal_is_named_at_the_end),
        TEST(test_a_retry_leaves_another_operators_change_alone),
        TEST(test_another_error_still_stops_the_move),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
