/* Tests leader evacuation and batch execution: the choice of leaders, completion and early
 * stops. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "console/actions/requests/executor.h"
#include "console/ui/ui.h"
#include "tests/unit/console/acting.h"
#include "tests/unit/console/stand.h"

static struct stand stand;
static struct action action;

static int start(void **state)
{
    (void)state;
    stand_make(&stand, 9);
    memset(&action, 0, sizeof action);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    action_free(&action);
    return 0;
}

static void evacuate(int32_t broker)
{
    struct action_wish wish;
    action_wish_evacuate(&wish, broker);
    stand_agree(&stand, &action, &wish);
}

static void preview(int32_t broker)
{
    struct action_wish wish;
    struct err_text why;
    const struct model *m = stand_model(&stand);
    action_free(&action);
    action_wish_evacuate(&wish, broker);
    assert_int_equal(action_open(&action, m, "127.0.0.1:9092", &wish, &why), ERR_NONE);
    model_unref(m);
}

static void test_the_preview(void **state)
{
    (void)state;
    preview(1);
    assert_true(says(&action, "Evacuate the leaders of broker 1"));
    assert_true(says(&action, "5L6g3nShT-eMCtK--X86sw at 127.0.0.1:9092"));
    assert_true(says(&action, "broker 2 gets 2 leaders, broker 3 gets 1 leader"));
    assert_true(says(&action, "3 to reorder, 3 to change leader, 0 skipped; no data is copied"));
    assert_true(says(&action, "orders-0  leader 1 -> 2; replicas 1,2,3 -> 2,3,1"));
    assert_true(says(&action, "orders-3  leader 1 -> 3; replicas 1,2,3 -> 3,2,1"));
    action_drawn(&action, true, 3);
    assert_true(says(&action, "y: evacuate"));
    preview(4);
    assert_true(says(&action, "Nothing to do: the broker is not the current or preferred leader"));
    assert_true(action.plan.already);
    struct action_wish wish;
    struct err_text why;
    const struct model *m = stand_model(&stand);
    action_free(&action);
    action_wish_evacuate(&wish, 9);
    assert_int_equal(action_open(&action, m, "x", &wish, &why), ERR_NOT_FOUND);
    model_unref(m);
}

/* Broker 3 already leads the most partitions, so broker 2 receives all leaderships of broker 1. */
static void test_leaders_are_spread(void **state)
{
    (void)state;
    for (int i = 0; i < 9; i++) {
        stand.p[i].leader = i % 3 == 1 ? 3 : stand.p[i].leader;
    }
    evacuate(1);
    stand_run(&stand, &action);
    int leads[5] = {0};
    for (int i = 0; i < 9; i++) {
        leads[stand.p[i].leader]++;
    }
    assert_int_equal(leads[1], 0);
    assert_int_equal(leads[2], 3);
    assert_int_equal(leads[3], 6);
}

/* Broker 2 is unresponsive but has not been fenced yet. */
static void test_who_does_not_answer_is_chosen_last(void **state)
{
    (void)state;
    stand.silent = 2;
    preview(1);
    assert_true(says(&action, "broker 3 gets 3"));
    stand.down = 3;
    preview(1);
    assert_true(says(&action, "broker 2 gets 3"));
}

static void test_only_who_is_in_sync_is_chosen(void **state)
{
    (void)state;
    stand.p[0].out_of_sync = 2;
    stand.p[3].out_of_sync = 2;
    stand.p[6].out_of_sync = 2;
    preview(1);
    assert_true(says(&action, "broker 3 gets 3"));
    stand.down = 3;
    preview(1);
    assert_true(says(&action, "leader 1, skipped: no other replica is in sync"));
    assert_true(says(&action, "Cannot evacuate any partition"));
    assert_false(action.plan.possible);
    stand_make(&stand, 9);
    stand.p[0].replicas[1] = 0;
    stand.p[3].moving = true;
    preview(1);
    assert_true(says(&action, "orders-0  leader 1, skipped: the replication factor is 1"));
    assert_true(says(&action, "orders-3  leader 1, skipped: a reassignment is in progress"));
    assert_true(says(&action, "2 partitions cannot be evacuated; see the reasons above"));
    assert_true(action.plan.possible);
}

/* If the broker is only the preferred leader, the replicas are reordered without an election. */
static void test_what_it_is_to_lead_is_kept_from_it(void **state)
{
    (void)state;
    stand.p[0].leader = 3;
    evacuate(1);
    assert_true(action_row_needs(&action.plan, &action.plan.rows[0], ACTION_PHASE_REPLICAS));
    assert_false(action_row_needs(&action.plan, &action.plan.rows[0], ACTION_PHASE_LEADERS));
    stand_run(&stand, &action);
    assert_int_equal(stand.p[0].leader, 3);
    assert_int_equal(stand.p[0].replicas[0], 3);
    assert_int_equal(stand.p[0].replicas[2], 1);
}

static const struct action_answer fine = {.why = ""};

static void test_batches_come_to_their_end(void **state)
{
    (void)state;
    stand_make(&stand, 180); /* Broker 1 leads 60 of the partitions. */
    evacuate(1);
    assert_int_equal(action.batch.phase, ACTION_PHASE_REPLICAS);
    assert_int_equal(action.batch.to, ACTION_BATCH_ROWS);
    stand_obey(&stand, &action);
    assert_true(says(&action, "0 of 60"));
    action_answered(&action, &fine, ANSWERED_MS);
    assert_int_equal(action.state, ACTION_SETTLING);
    assert_true(action_wants_snapshot(&action, ANSWERED_MS));
    stand_show(&stand, &action, AFTER_MS); /* This snapshot predates the response. */
    assert_int_equal(action.state, ACTION_SETTLING);
    stand_show(&stand, &action, ANSWERED_MS + 1);
    assert_int_equal(action.state, ACTION_READY);
    assert_int_equal(action.batch.phase, ACTION_PHASE_LEADERS);
    assert_int_equal(action.batch.from, 0);
    stand_obey(&stand, &action);
    action_answered(&action, &fine, LATER_MS);
    stand_show(&stand, &action, LATER_MS + 1);
    assert_true(says(&action, "50 of 60"));
    assert_int_equal(action.batch.from, ACTION_BATCH_ROWS);
    assert_int_equal(action.batch.to, 60);
    stand_run(&stand, &action);
    assert_int_equal(action.result, ACTION_DONE);
    assert_true(
        says(&action, "Evacuated: 60 partitions. When broker 1 is back, run: barnabas restore 1"));
    assert_true(says(&action, "broker 1 leads 0 partitions"));
}

static void begin(int count)
{
    stand_make(&stand, count);
    action_free(&action);
    evacuate(1);
    stand_obey(&stand, &action);
}

/* Runs both phases of the first batch, stopping before the snapshot that completes it. */
static void first_batch_of(int count)
{
    begin(count);
    action_answered(&action, &fine, ANSWERED_MS);
    stand_show(&stand, &action, ANSWERED_MS);
    stand_obey(&stand, &action);
    action_answered(&action, &fine, LATER_MS);
}

static void first_batch(void)
{
    first_batch_of(180); /* 60 partitions change, in two batches. */
}

static void test_it_stops_when_health_is_worse(void **state)
{
    (void)state;
    first_batch();
    stand.p[1].leader = MODEL_NO_BROKER;
    stand_show(&stand, &action, LATER_MS);
    assert_int_equal(action.result, ACTION_PARTLY);
    assert_true(says(
        &action, "Stopped: 1 more partition went offline. 50 done, 0 failed, 10 not attempted."));
    first_batch();
    stand.p[1].out_of_sync = 3;
    stand_show(&stand, &action, LATER_MS);
    assert_true(says(&action, "cluster health degraded to warning (was ok)"));
    first_batch_of(90); /* Degraded health does not stop the last batch. */
    stand.p[1].out_of_sync = 3;
    stand_show(&stand, &action, LATER_MS);
    assert_int_equal(action.result, ACTION_DONE);
    /* A problem that existed before the action started does not stop it. */
    stand_make(&stand, 180);
    stand.p[1].out_of_sync = 3;
    action_free(&action);
    evacuate(1);
    stand_run(&stand, &action);
    assert_int_equal(action.result, ACTION_DONE);
}

static void test_it_stops_when_something_changed(void **state)
{
    (void)state;
    first_batch();
    stand.p[150].leader = 2; /* This partition is in the second batch. */
    stand_show(&stand, &action, LATER_MS);
    assert_true(says(
        &action,
        "Stopped: orders-150 changed after it was previewed. 50 done, 1 failed, 9 not attempted."));
    first_batch();
    /* The planned leader drops out of the ISR. */
    stand.p[153].out_of_sync = action.plan.rows[51].after == 2 ? 2 : 3;
    action.verdict = MODEL_VERDICT_WARNING;
    stand_show(&stand, &action, LATER_MS);
    assert_true(says(&action, "orders-153 changed after it was previewed"));
}

static void test_it_stops_when_it_is_refused(void **state)
{
    (void)state;
    bool failed[60] = {[1] = true};
    struct action_answer partly = {
        .why = "", .code = KAFKA_PREFERRED_LEADER_NOT_AVAILABLE, .done = 49, .failed = failed};
    begin(180);
    action_answered(&action, &fine, ANSWERED_MS);
    stand_show(&stand, &action, ANSWERED_MS);
    stand_obey(&stand, &action);
    action_answered(&action, &partly, LATER_MS);
    assert_int_equal(action.state, ACTION_OUTCOME);
    assert_true(says(
        &action, "Stopped: PREFERRED_LEADER_NOT_AVAILABLE. 49 done, 1 failed, 10 not attempted."));
    begin(180); /* The replicas are reordered, but no election follows. */
    partly.code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    action_answered(&action, &partly, ANSWERED_MS);
    assert_int_equal(action.result, ACTION_PARTLY);
    assert_true(says(&action, "0 done, 50 failed, 10 not attempted."));
    begin(180);
    action_answered(&action,
                    &(struct action_answer){.why = "", .code = KAFKA_CLUSTER_AUTHORIZATION_FAILED},
                    ANSWERED_MS);
    assert_int_equal(action.result, ACTION_REFUSED);
    assert_true(says(&action, "Evacuation failed: CLUSTER_AUTHORIZATION_FAILED"));
    first_batch();
    stand_show(&stand, &action, LATER_MS);
    stand_obey(&stand, &action);
    action_answered(&action, &(struct action_answer){.error = ERR_CLOSED, .why = "gone"}, LATER_MS);
    assert_true(says(&action, "Unknown outcome: gone; 50 earlier changes succeeded"));
    first_batch();
    stand_show(&stand, &action, LATER_MS);
    stand_obey(&stand, &action);
    action_answered(
        &action,
        &(struct action_answer){.error = ERR_REFUSED, .why = "unreachable", .not_sent = true},
        LATER_MS);
    assert_true(says(&action, "Stopped: unreachable. 50 done, 0 failed, 10 not attempted."));
}

static void test_it_does_not_wait_for_ever(void **state)
{
    (void)state;
    begin(180);
    action_answered(&action, &fine, ANSWERED_MS);
    stand.p[0].replicas[0] = 1; /* The reassignment never takes effect. */
    stand.p[0].replicas[2] = 2;
    stand_show(&stand, &action, ANSWERED_MS + ACTION_SETTLE_MS);
    assert_int_equal(action.state, ACTION_SETTLING);
    stand_show(&stand, &action, ANSWERED_MS + ACTION_SETTLE_MS + 1);
    assert_true(says(&action, "does not match the plan 30 s after the request was accepted"));
}

/* A short controller outage is tolerated, but a long one must not block other actions forever. */
static void test_it_does_not_wait_for_a_controller_that_never_comes(void **state)
{
    (void)state;
    const int64_t told_ms = ANSWERED_MS + ACTION_SETTLE_MS;
    begin(180);
    action_answered(&action, &fine, ANSWERED_MS);
    stand.p[0].replicas[2] = 2;
    stand_show(&stand, &action, told_ms);
    stand.no_controller = true;
    stand_show(&stand, &action, told_ms + 1);
    stand_show(&stand, &action, told_ms + 1 + ACTION_SETTLE_MS);
    assert_int_equal(action.state, ACTION_SETTLING);
    stand_show(&stand, &action, told_ms + 2 + ACTION_SETTLE_MS);
    assert_int_equal(action.result, ACTION_UNKNOWN);
    assert_true(
        says(&action, "timed out after 30 s waiting for the active controller to report progress"));
}

static void test_it_does_not_wait_for_a_cluster_that_is_gone(void **state)
{
    (void)state;
    begin(180);
    action_answered(&action, &fine, ANSWERED_MS);
    /* Esc moves the action to the background. */
    assert_false(action_key(&action, 27, ANSWERED_MS));
    assert_true(action_trouble(&action, "refused", LATER_MS));
    assert_true(action_trouble(&action, "refused", LATER_MS + ACTION_SETTLE_MS));
    assert_int_equal(action.state, ACTION_SETTLING);
    assert_false(action_trouble(&action, "refused", LATER_MS + ACTION_SETTLE_MS + 1));
    assert_int_equal(action.state, ACTION_CLOSED);
    assert_non_null(strstr(action.headline, "to report progress: refused"));
}

/* Time during which the console was suspended does not count toward the timeout. */
static void test_it_goes_on_after_a_sleep(void **state)
{
    (void)state;
    const int64_t hour_ms = 3600000;
    begin(180);
    action_answered(&action, &fine, ANSWERED_MS);
    assert_true(action_trouble(&action, "connection lost", ANSWERED_MS + hour_ms));
    assert_int_equal(action.state, ACTION_SETTLING);
    stand_show(&stand, &action, ANSWERED_MS + hour_ms + 1000);
    assert_int_equal(action.state, ACTION_READY);
}

static void test_the_operator_can_stop_it(void **state)
{
    (void)state;
    begin(180);
    assert_true(says(&action, "s: stop after this batch"));
    assert_true(action_key(&action, 's', ANSWERED_MS));
    assert_true(says(&action, "Stopping after this batch."));
    action_answered(&action, &fine, ANSWERED_MS);
    stand_show(&stand, &action, ANSWERED_MS);
    stand_obey(&stand, &action);
    action_answered(&action, &fine, LATER_MS);
    stand_show(&stand, &action, LATER_MS);
    assert_true(
        says(&action, "Stopped: requested by the operator. 50 done, 0 failed, 10 not attempted."));
}

/* An action in the background still reports its outcome. */
static void test_it_goes_on_unseen(void **state)
{
    (void)state;
    begin(9);
    assert_false(action_key(&action, 27, ANSWERED_MS));
    assert_true(action_answered(&action, &fine, ANSWERED_MS));
    assert_true(stand_show(&stand, &action, ANSWERED_MS));
    assert_int_equal(action.state, ACTION_READY);
    stand_obey(&stand, &action);
    assert_true(action_answered(&action, &fine, LATER_MS));
    assert_false(stand_show(&stand, &action, LATER_MS));
    assert_int_equal(action.state, ACTION_CLOSED);
    assert_int_equal(action.result, ACTION_DONE);
    assert_non_null(strstr(action.headline, "Evacuated: 3 partitions"));
}

static void test_a_broker_is_made_the_leader(void **state)
{
    (void)state;
    struct action_wish wish;
    struct err_text why;
    assert_int_equal(action_wish_lead(&wish, "orders", 0, 3, &why), ERR_NONE);
    stand_agree(&stand, &action, &wish);
    assert_true(says(&action, "Make broker 3 the leader of orders-0"));
    assert_true(says(&action, "1,2,3 -> 3,1,2"));
    stand_run(&stand, &action);
    assert_true(says(&action, "Broker 3 leads orders-0."));
    assert_int_equal(stand.p[0].leader, 3);
    assert_int_equal(stand.p[0].replicas[1], 1);
    static const struct {
        int32_t broker;
        const char *words;
    } cases[] = {{4, "broker 4 has no replica of this partition"},
                 {2, "broker 2 is not in the ISR"},
                 {3, "Nothing to do: the broker is already"}};
    stand.p[0].out_of_sync = 2;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct model *m = stand_model(&stand);
        action_free(&action);
        assert_int_equal(action_wish_lead(&wish, "orders", 0, cases[i].broker, &why), ERR_NONE);
        assert_int_equal(action_open(&action, m, "x", &wish, &why), ERR_NONE);
        assert_true(says(&action, cases[i].words));
        assert_false(action.plan.possible);
        model_unref(m);
    }
}

static struct order orders;

static void on_answer(void *ctx, const struct action_answer *answer)
{
    assert_ptr_equal(ctx, &orders);
    action_answered(&action, answer, ANSWERED_MS);
}

/* Responds to the pending Metadata request with the given cluster id. */
static void answer_as(const char *cluster_id)
{
    struct metadata_response r = {.cluster_id = wire_str(cluster_id)};
    assert_int_equal(sent.api_key, WIRE_METADATA);
    sent.done(sent.ctx, &(struct client_answer){.response = &r});
}

static void test_nothing_is_sent_that_is_not_written(void **state)
{
    (void)state;
    struct ledger *ledger = ledger_new();
    folder_make();
    setenv("XDG_STATE_HOME", "/dev/null/nowhere", 1);
    sent_count = 0;
    evacuate(1);
    order_init(&orders, ledger, NULL, &action, on_answer, &orders);
    order_follow(&orders);
    assert_int_equal(sent_count, 0);
    assert_int_equal(action.result, ACTION_NOT_SENT);
    assert_true(says(&action, "Nothing was sent: cannot write the action journal"));
    setenv("XDG_STATE_HOME", folder, 1);
    action_free(&action);
    evacuate(1);
    order_follow(&orders);
    answer_as("another"); /* The address now resolves to a different cluster. */
    order_follow(&orders);
    assert_int_equal(sent_count, 1);
    assert_int_equal(action.result, ACTION_NOT_SENT);
    assert_true(says(&action, "now points to a different cluster"));
    assert_null(ledger_unfinished(ledger, "5L6g3nShT-eMCtK--X86sw"));
    action_free(&action);
    evacuate(1);
    order_follow(&orders);
    answer_as("5L6g3nShT-eMCtK--X86sw");
    assert_int_equal(sent_count, 3);
    assert_int_equal(sent.api_key, WIRE_ALTER_PARTITION_REASSIGNMENTS);
    assert_int_equal(action.state, ACTION_UNDER_WAY);
    order_follow(&orders); /* The batch is not sent twice. */
    assert_int_equal(sent_count, 3);
    sent.done(sent.ctx, &(struct client_answer){.error = ERR_CLOSED, .why = "gone"});
    order_follow(&orders);
    assert_int_equal(action.result, ACTION_UNKNOWN);
    struct action_record *r = ledger_unfinished(ledger, "5L6g3nShT-eMCtK--X86sw");
    assert_non_null(r); /* The action can be resumed. */
    assert_string_equal(r->id, action.record_id);
    record_free(r);
    action_free(&action);
    evacuate(1);
    order_follow(&orders);
    order_end(&orders); /* The operator quits. */
    answer_as("5L6g3nShT-eMCtK--X86sw");
    assert_int_equal(sent_count, 4);
    order_free(&orders);
    ledger_free(ledger);
    assert_int_equal(folder_remove(), 0);
}

static void test_an_unclean_election(void **state)
{
    (void)state;
    struct action_wish wish;
    struct err_text why;
    struct admin_request e = {0};
    const struct model *m = stand_model(&stand);
    assert_int_equal(action_wish_unclean(&wish, "orders", 0, &why), ERR_NONE);
    assert_int_equal(action_open(&action, m, "x", &wish, &why), ERR_NONE);
    model_unref(m);
    assert_true(says(&action, "Cannot elect: the partition already has a leader (broker 1)."));
    assert_false(action.plan.possible);
    stand.p[0].leader = MODEL_NO_BROKER;
    stand.down = 1;
    m = stand_model(&stand);
    action_free(&action);
    assert_int_equal(action_open(&action, m, "x", &wish, &why), ERR_NONE);
    model_unref(m);
    assert_true(says(&action, "Records that the new leader lacks will be lost permanently."));
    assert_true(says(&action, "1,2,3; live: 2,3"));
    assert_true(says(&action, "--election-type unclean --topic orders --partition 0"));
    action_drawn(&action, true, 0);
    assert_true(action_key(&action, 'y', AGREED_MS));
    assert_int_equal(action.state, ACTION_TYPING);
    assert_false(action_type(&action, "orders", AGREED_MS));
    assert_true(action_type(&action, "orders-0", AGREED_MS));
    stand_show(&stand, &action, AFTER_MS);
    assert_int_equal(action.state, ACTION_READY);
    elect_send(&e, NULL, &action.plan, action.batch, done, &got);
    const struct elect_leaders_request *r = sent.body;
    assert_int_equal(r->election_type, 1);
    assert_int_equal(sent.min_version, 1);
    admin_request_free(&e);
}

static void type_quit(struct ui *ui)
{
    for (const char *c = ":quit\n"; *c != '\0'; c++) {
        ui_key(ui, *c, 24);
    }
}

/* An operator may forget a background action and quit while it is half done. */
static void test_who_leaves_in_the_middle_is_told(void **state)
{
    struct ui ui;
    struct action_wish wish;
    (void)state;
    ui_init(&ui, "", 2000);
    stand_make(&stand, 180);
    action_wish_evacuate(&wish, 1);
    stand_agree(&stand, &ui.action, &wish);
    stand_obey(&stand, &ui.action);
    ui_key(&ui, 'q', 24);
    assert_false(action_is_open(&ui.action));
    ui_key(&ui, 'q', 24);
    assert_string_equal(ui.message,
                        "an action is running (0 of 60 done); quit again to interrupt it");
    ui_key(&ui, 'j', 24);
    type_quit(&ui);
    assert_false(ui.quit);
    ui_key(&ui, 'q', 24);
    assert_false(ui.quit);
    ui_key(&ui, 'q', 24);
    assert_true(ui.quit);
    ui.quit = false;
    ui_key(&ui, 'j', 24);
    type_quit(&ui);
    assert_false(ui.quit);
    type_quit(&ui);
    assert_true(ui.quit);
    ui_free(&ui);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_preview, start, stop),
        cmocka_unit_test_setup_teardown(test_leaders_are_spread, start, stop),
        cmocka_unit_test_setup_teardown(test_who_does_not_answer_is_chosen_last, start, stop),
        cmocka_unit_test_setup_teardown(test_only_who_is_in_sync_is_chosen, start, stop),
        cmocka_unit_test_setup_teardown(test_what_it_is_to_lead_is_kept_from_it, start, stop),
        cmocka_unit_test_setup_teardown(test_batches_come_to_their_end, start, stop),
        cmocka_unit_test_setup_teardown(test_it_stops_when_health_is_worse, start, stop),
        cmocka_unit_test_setup_teardown(test_it_stops_when_something_changed, start, stop),
        cmocka_unit_test_setup_teardown(test_it_stops_when_it_is_refused, start, stop),
        cmocka_unit_test_setup_teardown(test_it_does_not_wait_for_ever, start, stop),
        cmocka_unit_test_setup_teardown(test_it_does_not_wait_for_a_controller_that_never_comes,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_it_does_not_wait_for_a_cluster_that_is_gone, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_it_goes_on_after_a_sleep, start, stop),
        cmocka_unit_test_setup_teardown(test_the_operator_can_stop_it, start, stop),
        cmocka_unit_test_setup_teardown(test_it_goes_on_unseen, start, stop),
        cmocka_unit_test_setup_teardown(test_nothing_is_sent_that_is_not_written, start, stop),
        cmocka_unit_test_setup_teardown(test_an_unclean_election, start, stop),
        cmocka_unit_test_setup_teardown(test_who_leaves_in_the_middle_is_told, start, stop),
        cmocka_unit_test_setup_teardown(test_a_broker_is_made_the_leader, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
