/* Tests replica placement and execution for drain, spread, balance and replication factor
 * changes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/mem.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/broker_load.h"
#include "console/core/engine/kafka_command.h"
#include "console/features/brokers/kinds.h"
#include "console/features/partitions/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/support/test_main.h"

static struct cluster_state cluster;
static struct action action;
static const struct action_response success = {.why = ""};

static int setup(void **state)
{
    (void)state;
    bulk_init(&cluster, 12); /* Brokers 1 to 3 have 12 replicas each, and broker 4 has none. */
    memset(&action, 0, sizeof action);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    action_free(&action);
    return 0;
}

static void preview(const struct action_ops *ops, const char *of)
{
    struct action_spec spec = spec_of(ops, "%s", of);
    struct err_text why;
    const struct model *m = bulk_snapshot(&cluster);
    action_free(&action);
    assert_int_equal(action_open(&action, m, "127.0.0.1:9092", &spec, &why), ERR_NONE);
    model_unref(m);
}

static int count_replicas(int32_t broker)
{
    int count = 0;
    for (int i = 0; i < cluster.count; i++) {
        for (int k = 0; k < 3; k++) {
            count += cluster.p[i].replicas[k] == broker;
        }
    }
    return count;
}

static void test_parsing(void **state)
{
    (void)state;
    static const char *const bad[] = {"x", "", "-1"};
    struct action_spec spec;
    struct err_text why;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_int_equal(action_parse(&spec, &action_drain, &bad[i], 1, 0, NULL, &why),
                         ERR_INVALID);
        assert_non_null(strstr(why.text, "expected a broker id"));
    }
}

static void test_drain(void **state)
{
    (void)state;
    preview(&action_drain, "1");
    assert_true(panel_contains(&action, "Drain broker 1 of all replicas"));
    assert_true(panel_contains(&action, "12 replicas, 12.0 MiB in total, 10 partitions per batch"));
    assert_true(panel_contains(&action, "orders-0  1,2,3 -> 4,2,3; 1.0 MiB"));
    assert_true(panel_contains(
        &action, "1          ############ 12.0 MiB    ............ 0 B         12 -> 0    4 -> 0"));
    struct action_spec spec = spec_of(&action_drain, "1");
    action_free(&action);
    bulk_confirm(&cluster, &action, &spec);
    assert_int_equal(action.batch.to, 10);
    bulk_run(&cluster, &action);
    assert_int_equal(action.result, ACTION_DONE);
    assert_int_equal(count_replicas(1), 0);
    assert_int_equal(count_replicas(4), 12);
    preview(&action_drain, "1");
    assert_true(panel_contains(&action, "Nothing to do"));
}

static void test_kafka_command_elects_after_the_copy(void **state)
{
    (void)state;
    preview(&action_drain, "1");
    char *command = action_kafka_command(&action);
    assert_non_null(strstr(command, "}]}') && until kafka-reassign-partitions.sh "));
    assert_non_null(strstr(command, " --list | grep 'No partition reassignments'; do sleep 5; done "
                                    "&& kafka-leader-election.sh "));
    mem_free(command);
}

static void test_no_destination_broker(void **state)
{
    (void)state;
    cluster.down = 4;
    preview(&action_drain, "1");
    assert_true(panel_contains(&action, "1,2,3, skipped: every live broker already has a replica"));
    assert_true(panel_contains(&action, "Cannot reassign any partition"));
    assert_false(action.plan.possible);
    preview(&action_spread, "4");
    assert_true(panel_contains(&action, "broker 4 is down"));
    assert_false(action.plan.possible);
}

/* Offline partitions must be skipped: without a leader their reassignment would never finish, and
 * would block the remaining partitions. */
static void test_offline_partitions_are_skipped(void **state)
{
    (void)state;
    cluster.down = 1;
    cluster.p[0].leader = MODEL_NO_BROKER;
    preview(&action_drain, "1");
    assert_true(panel_contains(&action, "orders-0  1,2,3, skipped: the partition is offline"));
    assert_true(panel_contains(&action, "11 replicas, 11.0 MiB in total"));
    assert_true(panel_contains(&action, "1 partition will be skipped; see the reasons above."));
    preview(&action_spread, "4");
    assert_false(panel_contains(&action, "orders-0"));
    bulk_init(&cluster, 12);
    preview(&action_drain, "1");
    action_mark_drawn(&action, true, 12);
    assert_true(action_handle_key(&action, 'y', CONFIRMED_MS));
    cluster.p[0].leader = MODEL_NO_BROKER; /* The partition goes offline after confirmation. */
    bulk_deliver_snapshot(&cluster, &action, AFTER_MS);
    assert_int_equal(action.state, ACTION_PREVIEW);
}

static void test_spread(void **state)
{
    (void)state;
    struct action_spec spec = spec_of(&action_spread, "4");
    bulk_confirm(&cluster, &action, &spec);
    bulk_run(&cluster, &action);
    for (int32_t broker = 1; broker <= 4; broker++) {
        assert_int_equal(count_replicas(broker), 9);
    }
    int first = 0; /* Broker 4 must not become the preferred leader of all its new partitions. */
    for (int i = 0; i < cluster.count; i++) {
        first += cluster.p[i].replicas[0] == 4;
    }
    assert_int_equal(first, 3);
}

/* A single-replica partition can fall below min.insync.replicas while its new replica is being
 * copied. The confirmation dialog must warn about this, and the drain must continue when it
 * happens. */
static void test_expected_under_min_isr_does_not_stop(void **state)
{
    (void)state;
    struct action_spec spec = spec_of(&action_drain, "1");
    for (int i = 0; i < 12; i++) {
        cluster.p[i] = (struct bulk_partition){.leader = 1, .replicas = {1}};
    }
    preview(&action_drain, "1");
    assert_true(panel_contains(&action,
                               "12 partitions will reject writes until the new replicas"));
    action_free(&action);
    bulk_confirm(&cluster, &action, &spec);
    bulk_apply_batch(&cluster, &action);
    action_on_response(&action, &success, RESPONSE_MS);
    int32_t to = action.plan.rows[0].to_replicas.ids[0];
    cluster.p[0] = (struct bulk_partition){
        .leader = 1, .replicas = {1, to}, .leaving = 1, .out_of_sync = to, .moving = true};
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    assert_int_equal(action.state, ACTION_VERIFYING);
    cluster.p[11] = (struct bulk_partition){.leader = 3, .replicas = {3, 2}, .out_of_sync = 2};
    /* An ISR shrink that the reassignment did not cause must stop the drain. */
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    bulk_deliver_snapshot(&cluster, &action, LATER_MS + ACTION_CRITICAL_PAUSE_MS + 1);
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_true(panel_contains(&action, "Stopped: 1 more partition fell under min ISR"));
}

/* Once the last reassignment request has been sent, the drain waits for it to finish even if
 * cluster health degrades, since stopping would prevent nothing. */
static void test_last_batch_is_awaited(void **state)
{
    (void)state;
    struct action_spec spec = spec_of(&action_drain, "1");
    bulk_init(&cluster, 3);
    bulk_confirm(&cluster, &action, &spec);
    bulk_apply_batch(&cluster, &action);
    action_on_response(&action, &success, RESPONSE_MS);
    struct bulk_partition copied = cluster.p[0];
    cluster.p[0].moving = true;
    /* An existing follower drops out of the ISR, as can happen under a replication throttle. */
    cluster.p[0].out_of_sync = copied.replicas[1];
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    assert_int_equal(action.state, ACTION_VERIFYING);
    cluster.p[0] = copied;
    bulk_deliver_snapshot(&cluster, &action, LATER_MS + 1);
    assert_int_equal(action.result, ACTION_DONE);
}

/* A drain must be rejected if it would fill the destination broker's disk, which would also stop
 * writes to its existing partitions. */
static void test_insufficient_disk_space(void **state)
{
    (void)state;
    cluster.full = 4;
    preview(&action_drain, "1");
    assert_false(action.plan.possible);
    assert_true(panel_contains(
        &action, "Cannot reassign: the destination brokers do not have enough free disk space."));
    bulk_init(&cluster, 2);
    cluster.full = 4;
    preview(&action_drain, "1");
    assert_true(action.plan.possible);
}

static void test_balance_needs_all_sizes(void **state)
{
    (void)state;
    /* Broker 3 has not reported its replica sizes, so balancing by bytes must wait. */
    cluster.size_unknown = 3;
    preview(&action_balance_bytes, "");
    assert_true(panel_contains(&action, "Waiting for broker 3 to report its replica sizes."));
    assert_true(action.plan.pending);
    assert_false(action.plan.possible);
    cluster.down = 3; /* The plan does not wait for a broker that is down. */
    preview(&action_balance_bytes, "");
    assert_false(action.plan.pending);
}

static void test_balance(void **state)
{
    (void)state;
    struct action_spec spec = spec_of(&action_balance_bytes, "%s", "");
    bulk_confirm(&cluster, &action, &spec);
    bulk_run(&cluster, &action);
    for (int32_t broker = 1; broker <= 4; broker++) {
        assert_in_range(count_replicas(broker), 8, 10);
    }
    bulk_init(&cluster, 12);
    for (int i = 0; i < 12; i++) {
        cluster.p[i].leader = 1;
    }
    preview(&action_balance_leaders, "");
    assert_true(panel_contains(&action, "none; no data is copied"));
    spec = spec_of(&action_balance_leaders, "%s", "");
    action_free(&action);
    bulk_confirm(&cluster, &action, &spec);
    bulk_run(&cluster, &action);
    int leads[5] = {0};
    for (int i = 0; i < 12; i++) {
        leads[cluster.p[i].leader]++;
    }
    assert_int_equal(leads[1], 4);
    assert_int_equal(leads[2], 4);
    assert_int_equal(leads[3], 4);
}

static void test_restore_without_a_journal_entry(void **state)
{
    (void)state;
    struct action_spec spec;
    spec = spec_of(&action_evacuate, "2");
    bulk_confirm(&cluster, &action, &spec);
    bulk_run(&cluster, &action);
    preview(&action_spread, "4"); /* Other plans leave an evacuated broker without leaders. */
    assert_int_equal(action.plan.loads[1].after.leaders, 0);
    action_free(&action);
    struct change_journal *journal = change_journal_new();
    state_dir_create();
    spec = spec_of(&action_restore, "2");
    spec.journal = journal;
    bulk_confirm(&cluster, &action, &spec);
    change_journal_free(journal);
    state_dir_remove();
    assert_true(panel_contains(&action, "No active evacuation of broker 2 is recorded"));
    assert_int_equal(action.plan.change_count, 4);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(action.plan.loads[i].after.leaders, 4);
    }
}

static void test_name_typed_too_early_stays_in_the_dialog(void **state)
{
    (void)state;
    preview(&action_drain, "1");
    action.protected_name = "prod-eq";
    action_mark_drawn(&action, true, 12);
    assert_true(panel_contains(&action, "Press y, then type the name to confirm."));
    for (const char *key = "prod-eq\n"; *key != '\0'; key++) {
        assert_true(action_handle_key(&action, *key, CONFIRMED_MS));
        assert_int_equal(action.state, ACTION_PREVIEW);
    }
    assert_false(action_handle_key(&action, '\033', CONFIRMED_MS));
}

static void open_replicas(const char *count)
{
    struct action_spec spec = spec_of(&action_topic_replicas, "orders %s", count);
    struct err_text why;
    const struct model *m = bulk_snapshot(&cluster);
    action_free(&action);
    assert_int_equal(action_open(&action, m, "127.0.0.1:9092", &spec, &why), ERR_NONE);
    model_unref(m);
}

static void test_replication_factor_change(void **state)
{
    (void)state;
    open_replicas("3");
    assert_true(panel_contains(&action, "Nothing to do"));
    open_replicas("5");
    assert_true(panel_contains(&action, "not enough live brokers"));
    assert_false(action.plan.possible);
    open_replicas("4");
    assert_true(panel_contains(&action, "Set the replication factor of topic orders to 4"));
    assert_true(panel_contains(&action, "12 replicas, 12.0 MiB in total, 10 partitions per batch"));
    assert_true(panel_contains(&action, "orders-0  1,2,3 -> 1,2,3,4; 1.0 MiB"));
    open_replicas("2");
    assert_true(
        panel_contains(&action, "12 replicas (12.0 MiB); 12 partitions will have fewer copies"));
    for (int i = 0; i < action.plan.row_count; i++) {
        const struct action_row *row = &action.plan.rows[i];
        assert_int_equal(row->to_replicas.count, 2);
        assert_int_equal(row->to_replicas.ids[0], row->replicas.ids[0]);
        assert_true(row->before == row->after);
    }
    for (int i = 0; i < 3; i++) {
        assert_int_equal(action.plan.loads[i].after.replicas, 8);
    }
    action_free(&action);
    open_replicas("1");
    assert_true(panel_contains(&action, "1 of 1 in sync"));
}

/* A drain must not time out while replicas are still being copied, and must tolerate leader changes
 * in the meantime. */
static void test_slow_copy_does_not_time_out(void **state)
{
    (void)state;
    struct action_spec spec = spec_of(&action_drain, "1");
    bulk_confirm(&cluster, &action, &spec);
    bulk_apply_batch(&cluster, &action);
    action_on_response(&action, &success, RESPONSE_MS);
    cluster.p[0].moving = true;
    bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS + 10 * ACTION_VERIFY_TIMEOUT_MS);
    assert_int_equal(action.state, ACTION_VERIFYING);
    cluster.p[0].moving = false;
    cluster.p[11].leader = 2;
    cluster.p[0].leader = 4;
    bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS + 11 * ACTION_VERIFY_TIMEOUT_MS);
    assert_int_equal(action.state, ACTION_READY);
    assert_int_equal(action.batch.phase, ACTION_PHASE_LEADERS);
}

/* After the user confirms, the console must use exactly the assignment that it previewed. If that
 * is no longer possible, it shows a new preview. */
static void test_previewed_placement_is_kept(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        bulk_init(&cluster, 12);
        preview(&action_drain, "1");
        action_mark_drawn(&action, true, 12);
        assert_true(action_handle_key(&action, 'y', CONFIRMED_MS));
        cluster.p[7].leader = 2; /* A leader change does not invalidate the plan. */
        cluster.p[3].replicas[2] = i == 0 ? cluster.p[3].replicas[2] : 4;
        bulk_deliver_snapshot(&cluster, &action, AFTER_MS);
        assert_int_equal(action.state, i == 0 ? ACTION_READY : ACTION_PREVIEW);
    }
    bulk_init(&cluster, 12);
    preview(&action_drain, "1");
    action_mark_drawn(&action, true, 12);
    assert_true(action_handle_key(&action, 'y', CONFIRMED_MS));
    cluster.down = 4; /* The destination broker fails. */
    bulk_deliver_snapshot(&cluster, &action, AFTER_MS);
    assert_int_equal(action.state, ACTION_PREVIEW);
}

/* Reducing the replication factor must not remove a replica that has become the leader or the only
 * in-sync follower since the preview. */
static void test_needed_replica_is_not_removed(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) {
        bulk_init(&cluster, 12);
        cluster.p[0].out_of_sync = 3;
        open_replicas("2");
        assert_true(panel_contains(&action, "orders-0  1,2,3 -> 1,2; 1.0 MiB"));
        action_mark_drawn(&action, true, 12);
        assert_true(action_handle_key(&action, 'y', CONFIRMED_MS));
        assert_true(action_submit_name(&action, "orders", CONFIRMED_MS));
        cluster.p[0].out_of_sync = i == 1 ? 2 : i == 2 ? 0 : 3;
        cluster.p[0].leader = i == 2 ? 3 : 1;
        bulk_deliver_snapshot(&cluster, &action, AFTER_MS);
        assert_int_equal(action.state, i == 0 ? ACTION_READY : ACTION_PREVIEW);
    }
    /* The replicas to remove are also rechecked before each later batch of partitions is sent. */
    struct action_spec spec = spec_of(&action_topic_replicas, "orders 2");
    action_free(&action);
    /* Broker 2 is out of sync for partition 11 (replicas 3,1,2), so the console plans to remove
     * that replica. After the user confirms, broker 2 becomes the only in-sync follower and must be
     * kept. */
    bulk_init(&cluster, 12);
    cluster.p[11].out_of_sync = 2;
    bulk_confirm(&cluster, &action, &spec);
    cluster.p[11].out_of_sync = 1;
    bulk_apply_batch(&cluster, &action);
    action_on_response(&action, &success, RESPONSE_MS);
    bulk_deliver_snapshot(&cluster, &action, LATER_MS);
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_true(panel_contains(&action, "orders-11 changed after it was previewed"));
}

/* The action times out if another client cancels the reassignment or deletes the topic. */
static void test_external_cancellation_times_out(void **state)
{
    (void)state;
    struct action_spec spec = spec_of(&action_drain, "1");
    for (int i = 0; i < 2; i++) {
        const int64_t ended_ms = RESPONSE_MS + 10 * ACTION_VERIFY_TIMEOUT_MS;
        action_free(&action);
        bulk_init(&cluster, 12);
        struct cluster_state before = cluster;
        bulk_confirm(&cluster, &action, &spec);
        bulk_apply_batch(&cluster, &action);
        action_on_response(&action, &success, RESPONSE_MS);
        cluster.p[0].moving = true;
        bulk_deliver_snapshot(&cluster, &action, ended_ms);
        assert_int_equal(action.state, ACTION_VERIFYING);
        cluster.p[0] = before.p[0];
        cluster.recreated = i == 0 ? cluster.recreated : 8;
        /* The action must not fail immediately, because Metadata may briefly lag behind
         * ListPartitionReassignments. */
        bulk_deliver_snapshot(&cluster, &action, ended_ms + 1000);
        assert_int_equal(action.state, ACTION_VERIFYING);
        bulk_deliver_snapshot(&cluster, &action, ended_ms + ACTION_VERIFY_TIMEOUT_MS + 1000);
        assert_int_equal(action.state, ACTION_OUTCOME);
        assert_int_equal(action.result, ACTION_PARTIAL);
        assert_int_equal(action_progress(&action).done, i == 0 ? 9 : 0);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_external_cancellation_times_out, setup, teardown),
        cmocka_unit_test_setup_teardown(test_needed_replica_is_not_removed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_parsing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_restore_without_a_journal_entry, setup, teardown),
        cmocka_unit_test_setup_teardown(test_name_typed_too_early_stays_in_the_dialog, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_drain, setup, teardown),
        cmocka_unit_test_setup_teardown(test_kafka_command_elects_after_the_copy, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_destination_broker, setup, teardown),
        cmocka_unit_test_setup_teardown(test_offline_partitions_are_skipped, setup, teardown),
        cmocka_unit_test_setup_teardown(test_expected_under_min_isr_does_not_stop, setup, teardown),
        cmocka_unit_test_setup_teardown(test_last_batch_is_awaited, setup, teardown),
        cmocka_unit_test_setup_teardown(test_spread, setup, teardown),
        cmocka_unit_test_setup_teardown(test_balance, setup, teardown),
        cmocka_unit_test_setup_teardown(test_insufficient_disk_space, setup, teardown),
        cmocka_unit_test_setup_teardown(test_balance_needs_all_sizes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_replication_factor_change, setup, teardown),
        cmocka_unit_test_setup_teardown(test_slow_copy_does_not_time_out, setup, teardown),
        cmocka_unit_test_setup_teardown(test_previewed_placement_is_kept, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
