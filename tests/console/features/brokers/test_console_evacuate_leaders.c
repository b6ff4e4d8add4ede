/* Tests moving all leaderships off a broker in batches of partitions: the choice of new leaders,
 * completion, and stopping early. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/metadata.h"
#include "console/core/app/command_table.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/executor/action_executor.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/healing.h"
#include "console/core/ui/ui.h"
#include "console/features/brokers/kinds.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/replica_logs.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/support/test_main.h"

static struct cluster_state cluster;
static struct action action;

static int setup(void **state)
{
    (void)state;
    bulk_init(&cluster, 9);
    memset(&action, 0, sizeof action);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    action_free(&action);
    return 0;
}

static void evacuate(int32_t broker)
{
    struct action_spec spec;
    spec = spec_of(&action_evacuate, "%d", (int)broker);
    bulk_confirm(&cluster, &action, &spec);
}

static void preview(int32_t broker)
{
    struct action_spec spec;
    struct err_text why;
    const struct model *m = bulk_snapshot(&cluster);
    action_free(&action);
    spec = spec_of(&action_evacuate, "%d", (int)broker);
    assert_int_equal(action_open(&action, m, "127.0.0.1:9092", &spec, &why), ERR_NONE);
    model_unref(m);
}

static void test_preview_lists_the_busiest_partition_first(UNUSED void **state)
{
    struct action_spec spec = spec_of(&action_evacuate, "1");
    const struct model *snapshot = bulk_snapshot(&cluster);
    struct model *m = model_copy(snapshot);
    model_find_topic(m, "orders")->partitions[3].rate_milli = 120000;
    model_freeze(m);
    assert_int_equal(action_open(&action, m, "127.0.0.1:9092", &spec, NULL), ERR_NONE);
    const char *first = action_row_text(&action, 0, TEXT_BUFFER);
    assert_true(starts_with(first, "orders-3 ") && ends_with(first, "  120 rec/s"));
    assert_int_equal(action.plan.rows[0].partition, 0); /* The order of execution stays. */
    model_unref(m);
    model_unref(snapshot);
}

static void test_preview(void **state)
{
    (void)state;
    preview(1);
    assert_true(panel_contains(&action, "Evacuate the leaders of broker 1"));
    assert_false(panel_contains(&action, "5L6g3nShT-eMCtK--X86sw"));
    assert_true(panel_contains(&action, "broker 2 gets 2 leaders, broker 3 gets 1 leader"));
    assert_true(
        panel_contains(&action, "3 to reorder, 3 to change leader, 0 skipped; no data is copied"));
    assert_true(panel_contains(&action, "orders-0  leader 1 -> 2; replicas 1,2,3 -> 2,3,1"));
    assert_true(panel_contains(&action, "orders-3  leader 1 -> 3; replicas 1,2,3 -> 3,2,1"));
    action_mark_drawn(&action, true, 3);
    assert_true(panel_contains(&action, "y: evacuate"));
    preview(4);
    assert_true(panel_contains(&action,
                               "Nothing to do: the broker is not the current or preferred leader"));
    assert_true(action.plan.already_applied);
    struct action_spec spec;
    struct err_text why;
    const struct model *m = bulk_snapshot(&cluster);
    action_free(&action);
    spec = spec_of(&action_evacuate, "9");
    assert_int_equal(action_open(&action, m, "x", &spec, &why), ERR_NOT_FOUND);
    model_unref(m);
}

/* Broker 3 already leads the most partitions, so broker 2 receives all leaderships of broker 1. */
static void test_leaders_are_spread(void **state)
{
    (void)state;
    for (int i = 0; i < 9; i++) {
        cluster.p[i].leader = i % 3 == 1 ? 3 : cluster.p[i].leader;
    }
    evacuate(1);
    bulk_run(&cluster, &action);
    int leads[5] = {0};
    for (int i = 0; i < 9; i++) {
        leads[cluster.p[i].leader]++;
    }
    assert_int_equal(leads[1], 0);
    assert_int_equal(leads[2], 3);
    assert_int_equal(leads[3], 6);
}

/* A broker that is unresponsive but not yet fenced becomes the new leader only if there is no
 * alternative. */
static void test_unresponsive_broker_is_chosen_last(void **state)
{
    (void)state;
    cluster.unresponsive = 2;
    preview(1);
    assert_true(panel_contains(&action, "broker 3 gets 3"));
    cluster.down = 3;
    preview(1);
    assert_true(panel_contains(&action, "broker 2 gets 3"));
}

static void test_only_isr_members_are_chosen(void **state)
{
    (void)state;
    cluster.p[0].out_of_sync = 2;
    cluster.p[3].out_of_sync = 2;
    cluster.p[6].out_of_sync = 2;
    preview(1);
    assert_true(panel_contains(&action, "broker 3 gets 3"));
    cluster.down = 3;
    preview(1);
    assert_true(panel_contains(&action, "leader 1, skipped: no other replica is in sync"));
    assert_true(panel_contains(&action, "Cannot evacuate any partition"));
    assert_false(action.plan.possible);
    bulk_init(&cluster, 9);
    cluster.p[0].replicas[1] = 0;
    cluster.p[3].moving = true;
    preview(1);
    assert_true(
        panel_contains(&action, "orders-0  leader 1, skipped: the replication factor is 1"));
    assert_true(
        panel_contains(&action, "orders-3  leader 1, skipped: a reassignment is in progress"));
    assert_true(panel_contains(&action, "2 partitions cannot be evacuated; see the reasons above"));
    assert_true(action.plan.possible);
}

/* If the evacuated broker is a partition's preferred leader but not its current leader, the
 * replicas are reordered without an election. */
static void test_preferred_leader_is_reordered(void **state)
{
    (void)state;
    cluster.p[0].leader = 3;
    evacuate(1);
    assert_true(action_row_needs(&action.plan, &action.plan.rows[0], ACTION_PHASE_REPLICAS));
    assert_false(action_row_needs(&action.plan, &action.plan.rows[0], ACTION_PHASE_LEADERS));
    bulk_run(&cluster, &action);
    assert_int_equal(cluster.p[0].leader, 3);
    assert_int_equal(cluster.p[0].replicas[0], 3);
    assert_int_equal(cluster.p[0].replicas[2], 1);
}

static const struct action_response success = {.why = ""};

static void test_all_batches_complete(void **state)
{
    (void)state;
    bulk_init(&cluster, 180); /* Broker 1 leads 60 of the partitions. */
    evacuate(1);
    assert_int_equal(action.batch.phase, ACTION_PHASE_REPLICAS);
    assert_int_equal(action.batch.to, ACTION_BATCH_ROWS);
    bulk_apply_batch(&cluster, &action);
    assert_true(panel_contains(&action, "0 of 60"));
    action_on_response(&action, &success, RESPONSE_MS);
    assert_int_equal(action.state, ACTION_VERIFYING);
    assert_true(action_wants_snapshot(&action, RESPONSE_MS));
    /* Metadata fetched before the reassignment response must not count as verification. */
    bulk_deliver_snapshot(&cluster, &action, AFTER_MS);
    assert_int_equal(action.state, ACTION_VERIFYING);
    bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS + 1);
    assert_int_equal(action.state, ACTION_READY);
    assert_int_equal(action.batch.phase, ACTION_PHASE_LEADERS);
    assert_int_equal(action.batch.from, 0);
    bulk_apply_batch(&cluster, &action);
    action_on_response(&action, &success, LATER_MS);
    bulk_deliver_snapshot(&cluster, &action, LATER_MS + 1);
    assert_true(panel_contains(&action, "50 of 60"));
    assert_int_equal(action.batch.from, ACTION_BATCH_ROWS);
    assert_int_equal(action.batch.to, 60);
    bulk_run(&cluster, &action);
    assert_int_equal(action.result, ACTION_DONE);
    assert_true(panel_contains(
        &action,
        "Evacuated: 60 partitions. When broker 1 is back, run: barnabas broker return-leaders 1"));
    assert_true(panel_contains(&action, "broker 1 leads 0 partitions"));
}

static void begin(int count)
{
    bulk_init(&cluster, count);
    action_free(&action);
    evacuate(1);
    bulk_apply_batch(&cluster, &action);
}

/* Reorders the replicas and elects new leaders for the first batch of partitions, but does not yet
 * deliver the metadata that verifies the elections. */
static void first_batch_of(int count)
{
    begin(count);
    action_on_response(&action, &success, RESPONSE_MS);
    bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS);
    bulk_apply_batch(&cluster, &action);
    action_on_response(&action, &success, LATER_MS);
}

static void first_batch(void)
{
    first_batch_of(180); /* Broker 1 leads 60 of the 180 partitions, which takes two batches. */
}

static void test_stops_when_health_degrades(void **state)
{
    (void)state;
    first_batch();
    cluster.p[1].leader = MODEL_NO_BROKER;
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_true(panel_contains(
        &action, "Stopped: 1 more partition went offline. 50 done, 0 failed, 10 not attempted."));
    first_batch();
    cluster.p[1].out_of_sync = 3;
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    assert_true(panel_contains(&action, "cluster health degraded to warning (was ok)"));
    /* All leaders are moved in a single batch of partitions here. An ISR shrink afterwards must not
     * abort the evacuation, because no requests remain to be sent. */
    first_batch_of(90);
    cluster.p[1].out_of_sync = 3;
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    assert_int_equal(action.result, ACTION_DONE);
    /* A replica that was already out of sync before the evacuation began must not abort it. */
    bulk_init(&cluster, 180);
    cluster.p[1].out_of_sync = 3;
    action_free(&action);
    evacuate(1);
    bulk_run(&cluster, &action);
    assert_int_equal(action.result, ACTION_DONE);
}

static void test_stops_when_partition_changes(void **state)
{
    (void)state;
    first_batch();
    /* Change the leader of a partition that has not been processed yet, which must abort the
     * evacuation. */
    cluster.p[150].leader = 2;
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    assert_true(panel_contains(&action, "Stopped: partition orders-150 changed after it was "
                                        "previewed. 50 done, 1 failed, 9 not attempted."));
    first_batch();
    /* The evacuation must also stop if a partition's intended new leader drops out of the ISR. */
    cluster.p[153].out_of_sync = action.plan.rows[51].after == 2 ? 2 : 3;
    action.health_status = MODEL_HEALTH_WARNING;
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    assert_true(panel_contains(&action, "orders-153 changed after it was previewed"));
}

static void test_stops_on_error(void **state)
{
    (void)state;
    bool failed[60] = {[1] = true};
    struct action_response partly = {
        .why = "", .code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION, .done = 49, .failed = failed};
    begin(180);
    action_on_response(&action, &success, RESPONSE_MS);
    bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS);
    bulk_apply_batch(&cluster, &action);
    action_on_response(&action, &partly, LATER_MS);
    assert_int_equal(action.state, ACTION_OUTCOME);
    assert_true(panel_contains(
        &action, "Stopped: UNKNOWN_TOPIC_OR_PARTITION. 49 done, 1 failed, 10 not attempted."));
    /* Moving a leader takes two requests: a replica reordering and an election. If the reordering
     * fails for some partitions, the election is not sent, so no partition counts as done. */
    begin(180);
    partly.code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    action_on_response(&action, &partly, RESPONSE_MS);
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_true(panel_contains(&action, "0 done, 50 failed, 10 not attempted."));
    begin(180);
    action_on_response(
        &action, &(struct action_response){.why = "", .code = KAFKA_CLUSTER_AUTHORIZATION_FAILED},
        RESPONSE_MS);
    assert_int_equal(action.result, ACTION_REJECTED);
    assert_true(panel_contains(&action, "Evacuation failed: CLUSTER_AUTHORIZATION_FAILED"));
    first_batch();
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    bulk_apply_batch(&cluster, &action);
    action_on_response(&action, &(struct action_response){.error = ERR_CLOSED, .why = "gone"},
                       LATER_MS);
    assert_true(panel_contains(&action, "Unknown outcome: gone; 50 earlier changes succeeded"));
    first_batch();
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    bulk_apply_batch(&cluster, &action);
    action_on_response(
        &action,
        &(struct action_response){.error = ERR_REFUSED, .why = "unreachable", .not_sent = true},
        LATER_MS);
    assert_true(
        panel_contains(&action, "Stopped: unreachable. 50 done, 0 failed, 10 not attempted."));
}

static void test_unapplied_batch_times_out(void **state)
{
    (void)state;
    begin(180);
    action_on_response(&action, &success, RESPONSE_MS);
    cluster.p[0].replicas[0] = 1; /* The reassignment never takes effect. */
    cluster.p[0].replicas[2] = 2;
    bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS + ACTION_VERIFY_TIMEOUT_MS);
    assert_int_equal(action.state, ACTION_VERIFYING);
    bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS + ACTION_VERIFY_TIMEOUT_MS + 1);
    assert_true(
        panel_contains(&action, "does not show the change 30 s after the request was accepted"));
}

/* The evacuation tolerates a short controller outage, but must time out during a long one so that
 * the user can run other commands. */
static void test_missing_controller_times_out(void **state)
{
    (void)state;
    const int64_t polled_ms = RESPONSE_MS + ACTION_VERIFY_TIMEOUT_MS;
    begin(180);
    action_on_response(&action, &success, RESPONSE_MS);
    cluster.p[0].replicas[2] = 2;
    bulk_deliver_snapshot(&cluster, &action, polled_ms);
    cluster.no_controller = true;
    bulk_deliver_snapshot(&cluster, &action, polled_ms + 1);
    bulk_deliver_snapshot(&cluster, &action, polled_ms + 1 + ACTION_VERIFY_TIMEOUT_MS);
    assert_int_equal(action.state, ACTION_VERIFYING);
    bulk_deliver_snapshot(&cluster, &action, polled_ms + 2 + ACTION_VERIFY_TIMEOUT_MS);
    assert_int_equal(action.result, ACTION_UNKNOWN);
    assert_true(panel_contains(
        &action, "timed out after 30 s waiting for the active controller to report progress"));
}

static void test_unreachable_cluster_times_out(void **state)
{
    (void)state;
    begin(180);
    action_on_response(&action, &success, RESPONSE_MS);
    /* Esc (27) closes the dialog while the evacuation continues in the background. */
    assert_false(action_handle_key(&action, 27, RESPONSE_MS));
    action_on_poll_error(&action, "refused", LATER_MS);
    action_on_poll_error(&action, "refused", LATER_MS + ACTION_VERIFY_TIMEOUT_MS);
    assert_int_equal(action.state, ACTION_VERIFYING);
    action_on_poll_error(&action, "refused", LATER_MS + ACTION_VERIFY_TIMEOUT_MS + 1);
    assert_true(ends_in_background(&action));
    assert_int_equal(action.state, ACTION_CLOSED);
    assert_non_null(strstr(action.headline, "to report progress: refused"));
}

/* Time during which the console was suspended does not count toward the timeout. */
static void test_continues_after_suspend(void **state)
{
    (void)state;
    const int64_t hour_ms = 3600000;
    begin(180);
    action_on_response(&action, &success, RESPONSE_MS);
    action_on_poll_error(&action, "connection lost", RESPONSE_MS + hour_ms);
    assert_int_equal(action.state, ACTION_VERIFYING);
    bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS + hour_ms + 1000);
    assert_int_equal(action.state, ACTION_READY);
}

static void test_operator_stop(void **state)
{
    (void)state;
    begin(180);
    assert_true(panel_contains(&action, "s: stop after this batch"));
    assert_true(action_handle_key(&action, 's', RESPONSE_MS));
    assert_true(panel_contains(&action, "Stopping after this batch."));
    action_on_response(&action, &success, RESPONSE_MS);
    bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS);
    bulk_apply_batch(&cluster, &action);
    action_on_response(&action, &success, LATER_MS);
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    assert_true(panel_contains(
        &action, "Stopped: requested by the operator. 50 done, 0 failed, 10 not attempted."));
}

/* An evacuation still completes and reports its outcome after the user has closed its dialog. */
static void test_completes_in_background(void **state)
{
    (void)state;
    begin(9);
    assert_false(action_handle_key(&action, 27, RESPONSE_MS));
    action_on_response(&action, &success, RESPONSE_MS);
    assert_true(bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS));
    assert_int_equal(action.state, ACTION_READY);
    bulk_apply_batch(&cluster, &action);
    action_on_response(&action, &success, LATER_MS);
    assert_false(bulk_deliver_snapshot(&cluster, &action, LATER_MS));
    assert_int_equal(action.state, ACTION_CLOSED);
    assert_int_equal(action.result, ACTION_DONE);
    assert_non_null(strstr(action.headline, "Evacuated: 3 partitions"));
}

static void test_set_leader(void **state)
{
    (void)state;
    struct action_spec spec;
    struct err_text why;
    spec = spec_of(&action_set_leader, "orders-0 3");
    bulk_confirm(&cluster, &action, &spec);
    assert_true(panel_contains(&action, "Make broker 3 the leader of orders-0"));
    assert_true(panel_contains(&action, "1,2,3 -> 3,1,2"));
    bulk_run(&cluster, &action);
    assert_true(panel_contains(&action, "Broker 3 leads orders-0."));
    assert_int_equal(cluster.p[0].leader, 3);
    assert_int_equal(cluster.p[0].replicas[1], 1);
    static const struct {
        int32_t broker;
        const char *words;
    } cases[] = {{4, "broker 4 has no replica of this partition"},
                 {2, "broker 2 is not in the ISR"},
                 {3, "Nothing to do: the broker is already"}};
    cluster.p[0].out_of_sync = 2;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct model *m = bulk_snapshot(&cluster);
        action_free(&action);
        spec = spec_of(&action_set_leader, "orders-0 %d", (int)cases[i].broker);
        assert_int_equal(action_open(&action, m, "x", &spec, &why), ERR_NONE);
        assert_true(panel_contains(&action, cases[i].words));
        assert_false(action.plan.possible);
        model_unref(m);
    }
}

static struct executor executor;

static void on_response(void *ctx, const struct action_response *reply)
{
    assert_ptr_equal(ctx, &executor);
    action_on_response(&action, reply, RESPONSE_MS);
}

/* Responds to the pending Metadata request with the given cluster id. */
static void respond_with_cluster_id(const char *cluster_id)
{
    struct metadata_response r = {.cluster_id = wire_str(cluster_id)};
    assert_int_equal(sent.api_key, WIRE_METADATA);
    sent.done(sent.ctx, &(struct client_result){.response = &r});
}

static void test_request_is_journaled_before_sending(void **state)
{
    (void)state;
    struct change_journal *journal = change_journal_new();
    state_dir_create();
    setenv("XDG_STATE_HOME", "/dev/null/nowhere", 1);
    sent_count = 0;
    evacuate(1);
    executor_init(&executor, journal, NULL, &action, on_response, &executor);
    executor_advance(&executor);
    assert_int_equal(sent_count, 0);
    assert_int_equal(action.result, ACTION_NOT_SENT);
    assert_true(panel_contains(&action, "Nothing was sent: cannot write the change journal"));
    setenv("XDG_STATE_HOME", state_dir, 1);
    action_free(&action);
    evacuate(1);
    executor_advance(&executor);
    respond_with_cluster_id("another"); /* The address now resolves to a different cluster. */
    executor_advance(&executor);
    assert_int_equal(sent_count, 1);
    assert_int_equal(action.result, ACTION_NOT_SENT);
    assert_true(panel_contains(&action, "now points to a different cluster"));
    assert_null(change_journal_find_unfinished(journal, "5L6g3nShT-eMCtK--X86sw"));
    action_free(&action);
    evacuate(1);
    executor_advance(&executor);
    respond_with_cluster_id("5L6g3nShT-eMCtK--X86sw");
    assert_int_equal(sent_count, 3);
    assert_int_equal(sent.api_key, WIRE_ALTER_PARTITION_REASSIGNMENTS);
    assert_int_equal(action.state, ACTION_IN_FLIGHT);
    /* Advancing again must not resend the request that is in flight. */
    executor_advance(&executor);
    assert_int_equal(sent_count, 3);
    sent.done(sent.ctx, &(struct client_result){.error = ERR_CLOSED, .error_message = "gone"});
    executor_advance(&executor);
    assert_int_equal(action.result, ACTION_UNKNOWN);
    struct change_entry *r = change_journal_find_unfinished(journal, "5L6g3nShT-eMCtK--X86sw");
    assert_non_null(r); /* The evacuation is saved as unfinished, so the user can resume it. */
    assert_string_equal(r->id, action.entry_id);
    change_entry_free(r);
    action_free(&action);
    evacuate(1);
    executor_advance(&executor);
    /* If the user quits during the cluster id check, no reassignment may be sent afterwards. */
    executor_stop(&executor);
    respond_with_cluster_id("5L6g3nShT-eMCtK--X86sw");
    assert_int_equal(sent_count, 4);
    executor_free(&executor);
    change_journal_free(journal);
    assert_int_equal(state_dir_remove(), 0);
}

/* Source: KIP-966, and figure 8 of the Raft paper for the high watermark. */
static void test_unclean_election(void **state)
{
    (void)state;
    struct replica_log logs[] = {
        {.end_offset = 900, .high_watermark = 500, .last_epoch = 3},
        {.end_offset = 700, .high_watermark = 500, .last_epoch = 4, .last_epoch_offset = 600},
        {.end_offset = -1, .high_watermark = -1, .last_epoch = -1}};
    struct partition_logs p = {.logs = logs, .count = 3};
    assert_true(replica_logs_is_better(&p, &logs[1], &logs[0]));
    assert_false(replica_logs_is_better(&p, &logs[2], &logs[0]));
    assert_int_equal(replica_logs_count_discarded(&p, &logs[1]), 300);
    assert_int_equal(replica_logs_count_discarded(&p, &logs[0]), 100);
    logs[0].high_watermark = 800;
    assert_true(replica_logs_is_better(&p, &logs[0], &logs[1]));
}

static void type_quit(struct ui *ui)
{
    for (const char *c = ":quit\n"; *c != '\0'; c++) {
        ui_key(ui, *c, 24);
    }
}

/* Quitting must warn the user if an evacuation is still running in the background. */
static void test_quit_warns_about_running_action(void **state)
{
    struct ui ui;
    struct action_spec spec;
    (void)state;
    ui_init(&ui, command_table(), "", 2000);
    bulk_init(&cluster, 180);
    spec = spec_of(&action_evacuate, "1");
    bulk_confirm(&cluster, &ui.action, &spec);
    bulk_apply_batch(&cluster, &ui.action);
    ui_key(&ui, 'q', 24);
    assert_false(action_panel_is_open(&ui.panel, &ui.action));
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

static struct model *draft_with_slow_follower(int32_t broker)
{
    const struct model *base = bulk_snapshot(&cluster);
    struct model *m = model_copy(base);
    model_unref(base);
    broker_status_set(m, model_find_broker(m, broker))->slowness[SLOW_FOLLOWER].is_reported = true;
    return m;
}

static void preview_draft(struct model *m, struct action_spec spec)
{
    struct err_text why;
    model_freeze(m);
    action_free(&action);
    assert_int_equal(action_open(&action, m, "127.0.0.1:9092", &spec, &why), ERR_NONE);
    model_unref(m);
}

static void test_slow_follower_is_avoided_and_may_leave_the_isr(UNUSED void **state)
{
    bulk_init(&cluster, 180);
    preview_draft(draft_with_slow_follower(2), spec_of(&action_evacuate, "1"));
    assert_true(panel_contains(&action, "broker 3 gets 60 leaders"));
    /* The next poll sees no lag, which does not change the confirmed plan. */
    action_confirm(&action, cluster.read_ms);
    bulk_deliver_snapshot(&cluster, &action, cluster.read_ms + 1);
    assert_int_equal(action.state, ACTION_READY);
    cluster.p[0].out_of_sync = 2;
    bulk_run(&cluster, &action);
    assert_int_equal(action.result, ACTION_DONE);
}

static void test_balance_gives_a_slow_follower_no_leaders(UNUSED void **state)
{
    for (int i = 1; i < cluster.count; i++) {
        cluster.p[i] = cluster.p[0];
    }
    struct action_spec spec;
    action_spec_init(&spec, &action_balance_leaders);
    preview_draft(draft_with_slow_follower(2), spec);
    assert_true(action.plan.possible && panel_contains(&action, "broker 2 is a slow follower"));
    assert_true(ARRAY_ALL(row, action.plan.rows, action.plan.row_count, row->after == 3));
}

static void test_preview_names_the_method(UNUSED void **state)
{
    static const struct {
        struct model_healing report;
        const char *method;
    } cases[] = {
        {{.has_handovers = true, .older_node = -1}, "handover: "},
        {{.older_node = 4},
         "ordinary election (node 4 runs Apache Kafka, or has not registered yet)"},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct model *m = draft_with_slow_follower(4);
        m->healing = arena_dup(&m->arena, &c->report, sizeof c->report);
        preview_draft(m, spec_of(&action_evacuate, "1"));
        assert_true(starts_with(action.plan.consequences[0].text, c->method));
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_slow_follower_is_avoided_and_may_leave_the_isr, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_balance_gives_a_slow_follower_no_leaders, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_preview_names_the_method, setup, teardown),
        cmocka_unit_test_setup_teardown(test_preview, setup, teardown),
        cmocka_unit_test_setup_teardown(test_preview_lists_the_busiest_partition_first, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_leaders_are_spread, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unresponsive_broker_is_chosen_last, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_isr_members_are_chosen, setup, teardown),
        cmocka_unit_test_setup_teardown(test_preferred_leader_is_reordered, setup, teardown),
        cmocka_unit_test_setup_teardown(test_all_batches_complete, setup, teardown),
        cmocka_unit_test_setup_teardown(test_stops_when_health_degrades, setup, teardown),
        cmocka_unit_test_setup_teardown(test_stops_when_partition_changes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_stops_on_error, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unapplied_batch_times_out, setup, teardown),
        cmocka_unit_test_setup_teardown(test_missing_controller_times_out, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unreachable_cluster_times_out, setup, teardown),
        cmocka_unit_test_setup_teardown(test_continues_after_suspend, setup, teardown),
        cmocka_unit_test_setup_teardown(test_operator_stop, setup, teardown),
        cmocka_unit_test_setup_teardown(test_completes_in_background, setup, teardown),
        cmocka_unit_test_setup_teardown(test_request_is_journaled_before_sending, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unclean_election, setup, teardown),
        cmocka_unit_test_setup_teardown(test_quit_warns_about_running_action, setup, teardown),
        cmocka_unit_test_setup_teardown(test_set_leader, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
