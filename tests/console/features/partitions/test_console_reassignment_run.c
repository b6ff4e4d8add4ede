/* Tests a running drain: its health checks, progress, estimate and throttle. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "console/core/engine/replication_throttle.h"
#include "console/core/engine/throttle_batches.h"
#include "console/core/snapshot/draft.h"
#include "console/features/brokers/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/support/test_main.h"

static struct cluster_state cluster;
static struct action action;
static const struct action_spec drain = {.ops = &action_drain, .partition = -1, .broker = 1};

/* Twelve partitions of 1 MiB move from brokers 2,1 to brokers 2,4, in two batches. */
static int setup(void **state)
{
    (void)state;
    bulk_init(&cluster, 13);
    cluster.absent = 3;
    for (int i = 0; i < 13; i++) {
        cluster.p[i] = (struct bulk_partition){.leader = 2, .replicas = {2, i < 12 ? 1 : 4}};
    }
    cluster.min_isr = 1;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    action_free(&action);
    return 0;
}

static void respond(int16_t code)
{
    static const bool failed[BULK_MAX_PARTITIONS];
    if (action.throttle.updating || code != KAFKA_NONE) {
        action_sent(&action);
    } else {
        bulk_apply_batch(&cluster, &action);
    }
    action_on_response(&action,
                       &(struct action_response){
                           .why = "", .code = code, .failed = code == KAFKA_NONE ? failed : NULL},
                       cluster.read_ms);
}

static void poll_after(int64_t ms)
{
    bulk_deliver_snapshot(&cluster, &action, cluster.read_ms + ms);
}

static void keep_copying(int partition, bool listed_by_controller)
{
    cluster.p[partition] = (struct bulk_partition){
        .leader = 2, .replicas = {2, 1, 4}, .out_of_sync = 4, .moving = listed_by_controller};
}

/* A broker's Metadata can show the new replica outside the ISR after the controller has stopped
 * listing the reassignment. This stopped drains on Barnabas 0.1.0 and on Apache Kafka 4.4.0. */
static void test_own_copies_do_not_degrade_health(void **state)
{
    (void)state;
    bulk_confirm(&cluster, &action, &drain);
    respond(KAFKA_NONE);
    keep_copying(0, false);
    poll_after(500);
    assert_int_equal(action.state, ACTION_VERIFYING);
    assert_string_equal(action.moves.pause_reason, "");
}

/* A Barnabas 0.1.0 leader that a reassignment removes briefly reports LEADER_NOT_AVAILABLE. */
static void test_leader_handover_does_not_stop(void **state)
{
    (void)state;
    bulk_confirm(&cluster, &action, &drain);
    respond(KAFKA_NONE);
    cluster.p[0].leader = MODEL_NO_BROKER;
    poll_after(500);
    assert_int_equal(action.state, ACTION_VERIFYING);
    cluster.p[0].leader = 2;
    poll_after(500);
    assert_int_equal(action.state, ACTION_READY);
}

static void test_warning_pauses_and_then_stops(void **state)
{
    for (int lasting = 0; lasting < 2; lasting++) {
        setup(state);
        action_free(&action);
        bulk_confirm(&cluster, &action, &drain);
        respond(KAFKA_NONE);
        cluster.p[12].out_of_sync = 4;
        poll_after(500);
        assert_true(panel_contains(&action, "Paused: cluster health degraded to warning"));
        cluster.p[12].out_of_sync = lasting ? 4 : 0;
        poll_after(ACTION_PAUSE_MS + 1);
        assert_int_equal(action.state, lasting ? ACTION_OUTCOME : ACTION_READY);
    }
    assert_true(panel_contains(&action, "10 done, 0 failed, 2 not attempted."));
}

static void test_health_is_checked_if_unknown_at_the_start(void **state)
{
    (void)state;
    cluster.health_unknown = true;
    bulk_confirm(&cluster, &action, &drain);
    respond(KAFKA_NONE);
    cluster.health_unknown = false;
    cluster.p[12].out_of_sync = 4;
    poll_after(500);
    assert_true(panel_contains(&action, "Paused: cluster health degraded to warning"));
}

static void test_destination_goes_down(void **state)
{
    (void)state;
    bulk_confirm(&cluster, &action, &drain);
    respond(KAFKA_NONE);
    keep_copying(0, true);
    cluster.down = 4;
    poll_after(500);
    assert_true(panel_contains(&action, "Waiting: broker 4 is down"));
    assert_true(panel_contains(&action, "ETA unknown"));
    cluster.down = 0;
    poll_after(500);
    assert_string_equal(action.moves.wait_reason, "");
}

static void test_other_throttled_replicas_are_kept(void **state)
{
    (void)state;
    const struct action_plan *update = &action.throttle.update;
    cluster.rate = "51200";
    cluster.throttled_replicas[THROTTLE_LEADER] = "*";
    cluster.throttled_replicas[THROTTLE_FOLLOWER] = "1:4, 12:4";
    bulk_confirm(&cluster, &action, &drain);
    for (int batch = 0; batch < 2; batch++) {
        respond(KAFKA_NONE);
        respond(KAFKA_NONE);
        poll_after(500);
        assert_string_equal(update->rows[0].to_text, "*");
        assert_string_equal(update->rows[0].detail, batch == 0 ? "10:4,11:4,12:4" : "12:4");
    }
}

static void test_copying_partitions_are_not_done(void **state)
{
    (void)state;
    bulk_confirm(&cluster, &action, &drain);
    respond(KAFKA_NONE);
    assert_true(panel_contains(&action, "0 of 12 done") && action_progress(&action).done == 0);
    keep_copying(0, true);
    poll_after(20000);
    assert_true(panel_contains(&action, "9 of 12 done, 1 copying"));
    assert_true(panel_contains(&action, "10.0 MiB of 12.0 MiB, 512.0 KiB/s, ETA 4 s"));
    cluster.p[12].leader = MODEL_NO_BROKER;
    poll_after(500);
    poll_after(ACTION_CRITICAL_PAUSE_MS + 1);
    assert_true(panel_contains(&action, "9 done, 1 still copying, 0 failed, 2 not attempted."));
}

static void test_estimate_uses_the_throttle(void **state)
{
    (void)state;
    struct err_text why;
    const struct model *m = bulk_snapshot(&cluster);
    assert_int_equal(action_open(&action, m, "", &drain, &why), ERR_NONE);
    model_unref(m);
    assert_true(panel_contains(&action, "About 3 s if each broker copies 50 MiB/s"));
    cluster.rate = "51200"; /* 12 MiB take 246 s. */
    poll_after(500);
    assert_true(panel_contains(
        &action, "About 4 min at the current throttle of 50.0 KiB/s. Keep the console open"));
}

static void test_preview_waits_for_the_first_poll(void **state)
{
    (void)state;
    struct err_text why;
    const struct model *whole = bulk_snapshot(&cluster);
    struct model *m = model_copy(whole);
    m->parts[MODEL_LOG_DIRS] = (struct model_part){.state = MODEL_UNREAD};
    assert_int_equal(action_open(&action, m, "", &drain, &why), ERR_NONE);
    assert_true(action.plan.pending && !action.plan.possible);
    action_on_snapshot(&action, whole);
    assert_true(panel_contains(&action, "12 replicas, 12.0 MiB in total"));
    model_unref(m);
    model_unref(whole);
}

static void test_only_the_current_batch_is_throttled(void **state)
{
    (void)state;
    const struct action_plan *update = &action.throttle.update;
    cluster.rate = "51200";
    bulk_confirm(&cluster, &action, &drain);
    assert_string_equal(update->rows[0].detail, "0:4,1:4,2:4,3:4,4:4,5:4,6:4,7:4,8:4,9:4");
    respond(KAFKA_NONE);
    respond(KAFKA_NONE);
    poll_after(500);
    assert_string_equal(update->rows[0].to_text, "10:2,10:1,11:2,11:1");
    assert_string_equal(update->rows[0].detail, "10:4,11:4");
    respond(KAFKA_NONE);
    respond(KAFKA_NONE);
    poll_after(500);
    assert_true(action.throttle.updating && update->row_count == 1);
    assert_true(update->rows[0].to_text == NULL && update->rows[0].detail == NULL);
    respond(KAFKA_NONE);
    assert_true(panel_contains(&action, "Done: 12 partitions"));
    assert_string_equal(action.advice, "");
}

static void test_throttle_is_set_during_the_run(void **state)
{
    (void)state;
    const struct action_plan *update = &action.throttle.update;
    bulk_confirm(&cluster, &action, &drain);
    respond(KAFKA_NONE);
    keep_copying(3, true);
    assert_true(throttle_request_rate(&action, 2048));
    poll_after(500);
    assert_int_equal(update->row_count, 4);
    assert_string_equal(update->rows[0].to_text, "2048");
    assert_string_equal(update->rows[3].detail, "3:4");
    respond(KAFKA_NONE);
    assert_int_equal(action.state, ACTION_VERIFYING);
    assert_true(panel_contains(&action, "2.0 KiB/s per broker"));
}

/* Whether the throttle or the reassignment is rejected, nothing moves and the lists are removed. */
static void test_rejection_leaves_no_throttle(void **state)
{
    (void)state;
    cluster.rate = "51200";
    for (int accepted = 0; accepted < 2; accepted++) {
        action_free(&action);
        bulk_confirm(&cluster, &action, &drain);
        if (accepted) {
            respond(KAFKA_NONE);
        }
        respond(KAFKA_CLUSTER_AUTHORIZATION_FAILED);
        assert_true(action.throttle.updating && action.throttle.update.rows[0].to_text == NULL);
        respond(KAFKA_NONE);
        assert_int_equal(action.state, ACTION_OUTCOME);
        assert_int_equal(action.result, accepted ? ACTION_REJECTED : ACTION_NOT_SENT);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_health_is_checked_if_unknown_at_the_start, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_destination_goes_down, setup, teardown),
        cmocka_unit_test_setup_teardown(test_other_throttled_replicas_are_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(test_leader_handover_does_not_stop, setup, teardown),
        cmocka_unit_test_setup_teardown(test_preview_waits_for_the_first_poll, setup, teardown),
        cmocka_unit_test_setup_teardown(test_own_copies_do_not_degrade_health, setup, teardown),
        cmocka_unit_test_setup_teardown(test_warning_pauses_and_then_stops, setup, teardown),
        cmocka_unit_test_setup_teardown(test_copying_partitions_are_not_done, setup, teardown),
        cmocka_unit_test_setup_teardown(test_estimate_uses_the_throttle, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_the_current_batch_is_throttled, setup, teardown),
        cmocka_unit_test_setup_teardown(test_throttle_is_set_during_the_run, setup, teardown),
        cmocka_unit_test_setup_teardown(test_rejection_leaves_no_throttle, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
