/* Tests the self-healing view, and the actions that the controller runs, with scripted reports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_self_healing.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/intent.h"
#include "console/core/model/derive.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/recording/codec.h"
#include "console/core/recording/redact.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/healing.h"
#include "console/core/text/broker_advice.h"
#include "console/core/text/causes.h"
#include "console/features/brokers/kinds.h"
#include "console/features/partitions/controller_plan.h"
#include "console/features/partitions/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

static struct cluster_state cluster;
static struct action action;
static struct describe_self_healing_response report;
static struct describe_self_healing_response_goal goals[2];
static struct describe_self_healing_response_blocked blocked;
static int64_t report_age_ms;
static bool hides_replicas; /* Broker 1 stores more replicas than this user may describe. */
static struct list_deleted_topics_response held;

static int setup(void **state)
{
    bulk_init(&cluster, 3);
    cluster.read_ms = FIXTURE_NOW_MS;
    report_age_ms = 0;
    hides_replicas = false;
    held.topics.count = 0;
    report = (struct describe_self_healing_response){.rebuild_delay_ms = 900000,
                                                     .disk_threshold_percent = 80,
                                                     .max_bytes_per_second = 20 << 20,
                                                     .max_moves_per_broker = 5,
                                                     .goals.items = goals};
    blocked =
        (struct describe_self_healing_response_blocked){.cause = wire_str("no broker has space"),
                                                        .remedy = wire_str("add disks"),
                                                        .partition_count = 2,
                                                        .topic = wire_str("orders")};
    goals[0] =
        (struct describe_self_healing_response_goal){.trigger = HEALING_DRAIN,
                                                     .broker_id = 1,
                                                     .state = HEALING_GOAL_RUNNING,
                                                     .requested = true,
                                                     .reason = wire_str("an operator requested it"),
                                                     .moves_done = 1,
                                                     .moves_running = 1,
                                                     .moves_waiting = 1,
                                                     .bytes_done = 1 << 20,
                                                     .bytes_left = 2 << 20,
                                                     .bytes_per_second = 4096,
                                                     .max_bytes_per_second = 8192,
                                                     .time_left_ms = 512000,
                                                     .blocked.items = &blocked};
    return start(state);
}

static int teardown(void **state)
{
    action_free(&action);
    return stop(state);
}

static void poll_after(int64_t ms)
{
    cluster.read_ms += ms;
    const struct model *plain = bulk_snapshot(&cluster);
    struct model *draft = model_copy(plain);
    model_unref(plain);
    apply_part_status(draft, MODEL_HEALING, "", KAFKA_NONE, cluster.read_ms);
    apply_healing(draft, &report, cluster.read_ms - report_age_ms);
    if (cluster.full != 0) {
        draft->brokers[cluster.full - 1].total_bytes = 100 << 20;
        draft->brokers[cluster.full - 1].usable_bytes = 15 << 20;
    }
    if (hides_replicas) {
        draft->security.restricted = true;
        draft->security.allowed_operations = 1 << ACL_ALTER | 1 << ACL_DESCRIBE;
        draft->brokers->dirs = arena_alloc(&draft->arena, sizeof *draft->brokers->dirs);
        *draft->brokers->dirs = (struct model_dir){"/data", .replicas = 1000};
        draft->brokers->dir_count = 1;
    }
    model_freeze(draft);
    model_unref(model);
    model = draft;
    action_on_snapshot(&action, model);
}

static void preview(const struct action_ops *ops, int broker, struct action_copy_options options)
{
    struct err_text why;
    struct action_spec spec = spec_of(ops, "%d", broker);
    spec.copy = options;
    action_free(&action);
    poll_after(0);
    assert_int_equal(action_open(&action, model, "", &spec, &why), ERR_NONE);
    if (action_spec_query(&action.spec) != NULL) { /* This result never becomes stale. */
        action.query = MEM_NEW(struct action_query, .started_ms = INT64_MAX);
        action.spec.queried = &held;
        poll_after(0);
    }
}

static void confirm(void)
{
    action_confirm(&action, cluster.read_ms);
    poll_after(500);
}

static void accept_request(enum healing_operation operation)
{
    assert_int_equal(action.state, ACTION_READY);
    assert_int_equal(action.batch.phase, ACTION_PHASE_HEALING);
    assert_false(action.throttle.updating);
    assert_int_equal(action.plan.healing->operation, operation);
    action_sent(&action);
    action_on_response(&action, &(struct action_response){.why = ""}, cluster.read_ms);
}

static void start_drain(struct action_copy_options options)
{
    preview(&action_drain, 1, options);
    confirm();
    accept_request(HEALING_START);
    report.goals.count = 1;
}

/* Broker 1 leads orders-0, and the controller has accepted its evacuation. */
static void start_evacuation(void)
{
    static struct describe_self_healing_response_maintenance mark = {.broker_id = 1};
    static struct describe_self_healing_response_evacuation row = {1, EVACUATION_MAINTENANCE};
    report.has_evacuations = true;
    preview(&action_evacuate, 1, (struct action_copy_options){0});
    assert_true(panel_contains(&action, "orders-0  leader 1 -> 2"));
    confirm();
    accept_request(HEALING_EVACUATE);
    report.maintenance = (__typeof__(report.maintenance)){&mark, 1};
    report.evacuations = (__typeof__(report.evacuations)){&row, 1};
    poll_after(1000);
    assert_int_equal(action.state, ACTION_VERIFYING);
    assert_false(action_has_more(&action));
}

static void test_the_controllers_evacuation_is_followed(UNUSED void **state)
{
    start_evacuation();
    cluster.p[0].leader = 3;
    poll_after(1000);
    assert_true(action.state == ACTION_OUTCOME && action.result == ACTION_DONE);
    assert_int_equal(action.plan.rows[0].after, 3);
    assert_int_equal(action.sent_count, 1);
}

static void test_an_evacuation_without_progress_is_no_success(UNUSED void **state)
{
    start_evacuation();
    poll_after(ACTION_VERIFY_TIMEOUT_MS);
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_non_null(strstr(action.headline, "orders-0. The controller keeps trying"));
    assert_false(action.plan_completed); /* A rolling restart must not go on. */
}

static void test_an_evacuation_that_another_operator_ends_is_no_success(UNUSED void **state)
{
    start_evacuation();
    report.maintenance.count = report.evacuations.count = 0;
    poll_after(1000);
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_non_null(strstr(action.headline, "another request has changed the mark of broker 1"));
}

static void test_a_partition_that_loses_its_successors_is_left_out(UNUSED void **state)
{
    start_evacuation();
    cluster.p[0].out_of_sync = 2;
    cluster.down = 3;
    poll_after(1000);
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_non_null(strstr(action.advice, "orders-0  left out: no other replica is in sync"));
}

static void test_drain_is_followed_to_its_end(void **state)
{
    (void)state;
    start_drain((struct action_copy_options){0});
    poll_after(500);
    assert_true(panel_contains(&action, "1 of 3 done, 1 copying"));
    assert_false(action_has_more(&action));
    action_on_poll_error(&action, "refused", cluster.read_ms);
    action_on_poll_error(&action, "refused", cluster.read_ms + 100000);
    goals[0].state = HEALING_GOAL_DONE;
    poll_after(100000);
    poll_after(500);
    assert_int_equal(action.state, ACTION_VERIFYING); /* The metadata still shows replicas. */
    for (int i = 0; i < cluster.count; i++) {
        cluster.p[i] = (struct bulk_partition){.leader = 2, .replicas = {2, 3, 4}};
    }
    poll_after(500);
    assert_true(
        panel_contains(&action, "Done: 3 partitions reassigned. The broker can be switched off."));
    FOR_EACH(row, action.plan.rows, 3) {
        assert_int_equal(row->to_replicas.ids[2], 4);
    }
}

static void test_drain_names_stranded_topics(void **state UNUSED)
{
    struct list_deleted_topics_response_topic topics[] = {
        {.name = wire_str("safe")}, {.name = wire_str("single"), .stranded_partition_count = 1}};
    held.topics.items = topics;
    held.topics.count = 2;
    preview(&action_drain, 1, (struct action_copy_options){0});
    assert_non_null(strstr(action.plan.notice, "1 held topic cannot be fully undeleted: single."));
    char *headline = TEXT_BUFFER;
    action_drain.outcome.done(&action, headline);
    assert_true(strstr(headline, "single") != NULL && strstr(headline, "switched off") == NULL);
    topics[0].stranded_partition_count = -1; /* The response does not count them. */
    preview(&action_drain, 1, (struct action_copy_options){0});
    assert_non_null(strstr(action.plan.notice, "Held topics may need broker 1"));
}

static void test_only_the_controller_drains_hidden_replicas(void **state UNUSED)
{
    hides_replicas = true;
    preview(&action_drain, 1, (struct action_copy_options){0});
    assert_true(action.plan.possible);
    preview(&action_drain, 1, (struct action_copy_options){.is_exact = true});
    assert_false(action.plan.possible || action.plan.already_applied);
    assert_non_null(strstr(action.plan.notice, "ACLs hide some of its partitions"));
}

static void test_preview_keeps_to_the_disk_threshold(void **state)
{
    (void)state;
    cluster.full = 4;
    preview(&action_drain, 1, (struct action_copy_options){0});
    assert_false(action.plan.possible);
    assert_non_null(strstr(action.plan.notice, "raise self.healing.disk.threshold.percent"));
    report.disk_threshold_percent = 90;
    preview(&action_drain, 1, (struct action_copy_options){0});
    assert_true(action.plan.possible);
}

static void test_advice_names_the_rebuilt_broker(void **state)
{
    char advice[TEXT_MAX] = "";
    (void)state;
    cluster.down = report.goals.count = 1;
    poll_after(0);
    broker_advice_add_for_down(model, model_find_broker(model, 1), advice);
    assert_non_null(strstr(advice, "recreating the replicas of broker 1"));
}

static void test_cancelled_drain_is_no_success(void **state)
{
    (void)state;
    start_drain((struct action_copy_options){0});
    report.goals.count = 0;
    report_age_ms = 2000; /* These reports predate the request. */
    poll_after(500);
    poll_after(500);
    assert_int_equal(action.state, ACTION_VERIFYING);
    poll_after(2000);
    poll_after(500);
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_true(panel_contains(&action, "the drain of broker 1 was cancelled"));
}

static void test_blocked_drain_fails_unless_paused(void **state)
{
    (void)state;
    start_drain((struct action_copy_options){0});
    goals[0].state = HEALING_GOAL_BLOCKED;
    goals[0].moves_running = 0;
    goals[0].blocked.count = 1;
    poll_after(500);
    report.state = HEALING_PAUSED;
    poll_after(INTENT_BLOCKED_MS + 1);
    assert_int_equal(action.state, ACTION_VERIFYING);
    report.state = HEALING_ACTIVE;
    poll_after(500);
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_true(panel_contains(&action, "no broker has space (orders-0 and 1 more); add disks"));
    assert_true(panel_contains(&action, "barnabas healing cancel drain 1"));
}

static void test_intent_takes_the_throttle(void **state)
{
    (void)state;
    cluster.rate = "5000";
    start_drain((struct action_copy_options){.no_wait = true});
    assert_int_equal(action.state, ACTION_OUTCOME);
    assert_int_equal(action.plan.healing->rate, 5000);
    start_drain((struct action_copy_options){0});
    assert_int_equal(action.plan.healing->rate, goals[0].max_bytes_per_second);
    start_drain((struct action_copy_options){.rate = 7000});
    assert_int_equal(action.plan.healing->rate, 7000);
    action_handle_key(&action, 's', cluster.read_ms);
    poll_after(500);
    accept_request(HEALING_CANCEL);
}

static void test_cluster_throttle_changes_an_intent_and_lists_none_of_its_replicas(void **state)
{
    struct describe_self_healing_response_move move = {
        .topic = wire_str("orders"), .trigger = HEALING_DRAIN, .broker_id = 1, .running = true};
    struct action_spec spec = spec_of(&action_throttle, "5MB");
    struct err_text why;
    (void)state;
    cluster.p[0] = (struct bulk_partition){
        .leader = 2, .replicas = {2, 1, 4}, .out_of_sync = 4, .moving = true};
    report.goals.count = report.moves.count = 1;
    report.moves.items = &move;
    poll_after(0);
    assert_int_equal(action_open(&action, model, "", &spec, &why), ERR_NONE);
    assert_int_equal(action.plan.healing->rate, 5000000);
    assert_int_equal(action.plan.row_count, BULK_BROKERS);
}

static void test_console_runs_saved_plans_and_those_of_mixed_clusters(void **state)
{
    (void)state;
    preview(&action_drain, 1, (struct action_copy_options){.is_exact = true});
    assert_true(action.plan.possible && action.plan.healing == NULL);
    report.state = HEALING_UNSUPPORTED;
    preview(&action_drain, 1, (struct action_copy_options){0});
    assert_true(action.plan.possible && action.plan.healing == NULL);
    preview(&action_drain, 1, (struct action_copy_options){.no_wait = true});
    assert_true(!action.plan.possible && panel_contains(&action, "Cannot use --no-wait"));
}

static void test_evacuation_marks_the_broker_first(void **state)
{
    (void)state;
    for (int broker = 3; broker <= 4; broker++) { /* Broker 4 leads nothing. */
        preview(&action_evacuate, broker, (struct action_copy_options){0});
        confirm();
        accept_request(HEALING_BEGIN_MAINTENANCE);
        poll_after(500);
        assert_int_equal(action.state, broker == 3 ? ACTION_READY : ACTION_OUTCOME);
    }
}

static void show_recorded(const struct model *m)
{
    struct bytes encoded = {0};
    const struct model *decoded = NULL;
    recording_encode(m, &encoded);
    assert_int_equal(recording_decode(encoded.data, encoded.size, &decoded), ERR_NONE);
    ui_show(&ui, decoded);
    model_unref(decoded);
    bytes_free(&encoded);
}

static void test_view_shows_a_recorded_report(void **state)
{
    int32_t ids[] = {1, 2, 3, 4};
    struct describe_self_healing_response_move move = {
        .topic = wire_str("orders"),
        .partition = 2,
        .trigger = HEALING_DRAIN,
        .broker_id = 1,
        .running = true,
        .original_replicas = {.items = ids, .count = 3},
        .target_replicas = {.items = ids + 1, .count = 3},
        .size_bytes = 1 << 20,
        .copied_bytes = 1 << 19};
    struct describe_self_healing_response_decision decision = {.time_ms = FIXTURE_NOW_MS - 5000,
                                                               .text = wire_str("moves orders-2")};
    (void)state;
    goals[0].blocked.count = report.moves.count = report.decisions.count = 1;
    goals[1] =
        (struct describe_self_healing_response_goal){.trigger = HEALING_RACK,
                                                     .broker_id = -1,
                                                     .state = HEALING_GOAL_PROPOSED,
                                                     .reason = wire_str("a rack has returned"),
                                                     .moves_waiting = 7};
    report.goals.count = 2;
    report.moves.items = &move;
    report.decisions.items = &decision;
    poll_after(0);
    show_recorded(model);
    check("healing-overview");
    keys(":healing describe\n");
    FOR_EACH_VIEW(view) {
        /* The golden screen has the sub-tab of the backups, which a build can leave out. */
        if (strcmp(view->name, "backups") == 0) {
            check("healing");
        }
    }
    const struct model *redacted = redact(model, (const uint8_t[REDACT_SALT_BYTES]){0});
    show_recorded(redacted);
    model_unref(redacted);
    assert_false(shows("orders"));
    keys("jaaccept\n");
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    assert_int_equal(((struct controller_plan *)ui.action.spec.data)->trigger, HEALING_RACK);
    assert_int_equal(mismatches, 0);
}

static void test_values_out_of_range_are_shown_as_unknown(void **state)
{
    (void)state;
    goals[0].trigger = goals[0].state = report.state = -7;
    goals[0].bytes_left = goals[0].since_ms = report.rebuild_delay_ms = INT64_MAX;
    goals[0].moves_done = INT32_MIN;
    report.goals.count = 1;
    poll_after(0);
    show_recorded(model);
    keys(":healing describe\n");
    assert_true(shows("unknown") || screen_rows(screen) < 15);
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            test_cluster_throttle_changes_an_intent_and_lists_none_of_its_replicas, setup,
            teardown),
        cmocka_unit_test_setup_teardown(test_drain_is_followed_to_its_end, setup, teardown),
        cmocka_unit_test_setup_teardown(test_drain_names_stranded_topics, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_the_controller_drains_hidden_replicas, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_cancelled_drain_is_no_success, setup, teardown),
        cmocka_unit_test_setup_teardown(test_advice_names_the_rebuilt_broker, setup, teardown),
        cmocka_unit_test_setup_teardown(test_preview_keeps_to_the_disk_threshold, setup, teardown),
        cmocka_unit_test_setup_teardown(test_blocked_drain_fails_unless_paused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_intent_takes_the_throttle, setup, teardown),
        cmocka_unit_test_setup_teardown(test_console_runs_saved_plans_and_those_of_mixed_clusters,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_evacuation_marks_the_broker_first, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_controllers_evacuation_is_followed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_evacuation_without_progress_is_no_success, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_evacuation_that_another_operator_ends_is_no_success,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_partition_that_loses_its_successors_is_left_out,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_view_shows_a_recorded_report, setup, teardown),
        cmocka_unit_test_setup_teardown(test_values_out_of_range_are_shown_as_unknown, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
