/* Tests the commands in advice, and what the console says about unfinished and lopsided changes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "console/base/advice.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/change_journal/change_notices.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/shared_entries.h"
#include "console/core/text/causes.h"
#include "console/features/brokers/kinds.h"
#include "console/features/changes/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/support/test_main.h"

static struct cluster_state cluster;
static struct action action;
static struct change_journal *journal;
static struct err_text why;
static struct shared_entry *running_change; /* Of another console, or NULL. */

/* Twelve partitions are on brokers 2 and 1, and broker 4 is empty. */
static int setup(void **state)
{
    (void)state;
    state_dir_create();
    journal = change_journal_new();
    bulk_init(&cluster, 12);
    cluster.absent = 3;
    cluster.min_isr = 1;
    for (int i = 0; i < cluster.count; i++) {
        cluster.p[i] = (struct bulk_partition){.leader = 2, .replicas = {2, 1}};
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    action_free(&action);
    change_journal_free(journal);
    return state_dir_remove();
}

static void poll_cluster(void)
{
    bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS);
    change_journal_write_outcome(journal, &action);
}

static void send_batch(void)
{
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    bulk_apply_batch(&cluster, &action);
    action_on_response(&action, &(struct action_response){.why = ""}, RESPONSE_MS);
}

static void run_until_done(int rows)
{
    while (action.state == ACTION_READY && action_progress(&action).done < rows) {
        send_batch();
        poll_cluster();
    }
}

static void preview(const struct action_ops *ops, const char *argument)
{
    struct action_spec spec;
    const struct model *m = bulk_snapshot(&cluster);
    action_free(&action);
    assert_int_equal(action_parse(&spec, ops, &argument, 1, 0, journal, &why), ERR_NONE);
    assert_int_equal(action_open(&action, m, "x", &spec, &why), ERR_NONE);
    model_unref(m);
}

static void start(const struct action_ops *ops, const char *argument)
{
    preview(ops, argument);
    action_confirm(&action, CONFIRMED_MS);
    poll_cluster();
}

static bool health_says(const char *text)
{
    static struct model_cause causes[MODEL_MAX_CAUSES];
    struct change_notices notices = {0};
    const struct model *polled = bulk_snapshot(&cluster);
    struct model *m = model_copy(polled);
    bool found = false;
    change_notices_apply(&notices, m);
    if (running_change != NULL) {
        m->shared = arena_alloc(&m->arena, sizeof *m->shared);
        *m->shared = (struct shared_entries){.is_read = true, .items = running_change, .count = 1};
    }
    model_freeze(m);
    for (int i = model_causes(m, causes) - 1; i >= 0; i--) {
        found |= strstr(TEXT_FORMAT("%s; %s", causes[i].what, causes[i].remedy), text) != NULL;
    }
    change_notices_free(&notices);
    model_unref(m);
    model_unref(polled);
    return found;
}

static void test_commands_can_be_pasted(void **state)
{
    (void)state;
    char printed[TEXT_MAX] = "";
    struct model_cause cause;
    struct model_offset offset = model_offset_of("orders", 3);
    struct model_group g = {
        .group = "-it's; $x", .offsets = &offset, .offset_count = 1, .member_count = 1};
    offset.committed = 1200;
    offset.progress = g.progress = MODEL_STALLED;
    g.diagnosis = &(struct group_diagnosis){GROUP_CAUSE_STUCK, .member = -1, .trigger = -1};
    assert_true(model_group_cause(&g, &cause));
    FILE *to = fmemopen(printed, sizeof printed, "w");
    advice_print(cause.remedy, " -b h", to);
    fclose(to);
    assert_non_null(
        strstr(printed, ": barnabas topic consume --from 1200 --limit 100 orders:3 -b h;"));
    assert_string_equal(strstr(printed, "barnabas group"),
                        "barnabas group skip -b h -- '-it'\\''s; $x' orders:3 OFFSET");
    g.group = TEXT_FORMAT("%0400d", 0);
    assert_true(model_group_cause(&g, &cause));
    assert_null(strstr(cause.remedy, "group skip"));
}

static void test_removal_of_a_broker(void **state)
{
    (void)state;
    assert_true(health_says("barnabas broker fill 4"));
    start(&action_drain, "1");
    run_until_done(cluster.count);
    assert_true(health_says("it is drained; stop it, then run: barnabas broker unregister 1"));
    assert_false(health_says("broker fill"));
    struct shared_object whole = {ACL_CLUSTER, .operations = 1 << ACL_ALTER};
    struct shared_writer ann = {"User:ann", "h", "ann", 1};
    running_change =
        &(struct shared_entry){.id = "1",
                               .kind = SHARED_CHANGE,
                               .author = ann,
                               .editor = ann,
                               .summary = "{\"title\":\"Retire node 1\",\"procedure\":true}",
                               .lease = SHARED_LEASE_HELD,
                               .objects = &whole,
                               .object_count = 1};
    assert_true(health_says("broker 1 has no replicas; wait, because"));
    assert_false(health_says("broker unregister"));
    running_change = NULL;
    cluster.down = 1;
    assert_true(health_says("or run: barnabas broker retire 1 --confirm 1"));
    cluster.down = 4;
    assert_true(health_says("or move its replicas: barnabas broker drain 4"));
    bulk_init(&cluster, 3);
    cluster.absent = 4;
    cluster.down = 3;
    assert_true(health_says("if node 3 is gone for good, replace it (\"Dead host\""));
    assert_false(health_says("broker drain"));
}

static void test_interrupted_drain(void **state)
{
    (void)state;
    struct action_spec spec;
    start(&action_drain, "1");
    run_until_done(ACTION_BATCH_COPIES);
    const char *id = TEXT_FORMAT("%s", action.entry_id);
    assert_false(health_says("interrupted"));
    change_journal_free(journal);
    journal = change_journal_new();
    assert_true(health_says(
        TEXT_FORMAT("at 10 of 12 partitions; to continue: barnabas change continue %s;", id)));

    start(&action_evacuate, "2");
    run_until_done(cluster.count);
    start(&action_undo, "last");
    run_until_done(cluster.count);
    assert_int_equal(
        action_parse(&spec, &action_undo, (const char *[]){"last"}, 1, 0, journal, &why),
        ERR_UNSUPPORTED);
    assert_non_null(strstr(why.text, "is itself an undo"));

    preview(&action_resume, "last");
    assert_string_equal(action.spec.entry->id, id);
    assert_true(panel_contains(&action, "2 to change, 10 already done"));
    assert_int_equal(action_listed_count(&action), 2);
    assert_non_null(strstr(action_row_text(&action, 0, TEXT_BUFFER), "orders-10 "));
}

static void test_stop_cancels_moves_to_a_dead_broker(void **state)
{
    (void)state;
    cluster.count = 1;
    start(&action_drain, "1");
    send_batch();
    cluster.p[0] =
        (struct bulk_partition){.leader = 2, .replicas = {2, 1, 4}, .leaving = 1, .moving = true};
    cluster.down = 4;
    poll_cluster();
    assert_true(panel_contains(&action, TEXT_FORMAT("barnabas change undo %s", action.entry_id)));
    action_handle_key(&action, 's', RESPONSE_MS);
    poll_cluster();
    send_batch();
    cluster.p[0].moving = false;
    poll_cluster();
    assert_string_equal(
        action.headline,
        "Stopped: cancelled 1 move to a broker that is down. 0 done, 0 failed, 1 not attempted.");
    assert_memory_equal(cluster.p[0].replicas, ((int32_t[]){2, 1, 0}),
                        sizeof cluster.p[0].replicas);
}

static void test_drain_cancels_moves_to_its_broker(void **state)
{
    (void)state;
    cluster.p[0] =
        (struct bulk_partition){.leader = 2, .replicas = {2, 1, 4}, .leaving = 1, .moving = true};
    cluster.down = 4;
    start(&action_drain, "4");
    assert_string_equal(action_row_text(&action, 0, TEXT_BUFFER),
                        "orders-0  2,4 -> 2,1; cancels its reassignment");
    send_batch();
    cluster.p[0].moving = false;
    poll_cluster();
    assert_non_null(strstr(action.headline, "Done: 1 partition"));
}

static void test_fill_reports_uneven_leaders(void **state)
{
    (void)state;
    bulk_init(&cluster, 60);
    preview(&action_spread, "4");
    assert_false(panel_contains(&action, "balance-leaders"));
    for (int i = 3; i < cluster.count; i++) {
        cluster.p[i] = (struct bulk_partition){.leader = 1, .replicas = {1, 2 + i % 2}};
    }
    preview(&action_spread, "4");
    assert_true(panel_contains(&action, "barnabas cluster balance-leaders"));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_commands_can_be_pasted),
        cmocka_unit_test_setup_teardown(test_removal_of_a_broker, setup, teardown),
        cmocka_unit_test_setup_teardown(test_interrupted_drain, setup, teardown),
        cmocka_unit_test_setup_teardown(test_stop_cancels_moves_to_a_dead_broker, setup, teardown),
        cmocka_unit_test_setup_teardown(test_drain_cancels_moves_to_its_broker, setup, teardown),
        cmocka_unit_test_setup_teardown(test_fill_reports_uneven_leaders, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
