/* Tests resuming and undoing journaled actions, repeatedly and from several processes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/app/command_table.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/undo.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/ui/commands.h"
#include "console/features/brokers/kinds.h"
#include "console/features/partitions/kinds.h"
#include "console/features/settings/kinds.h"
#include "console/features/topics/bulk_delete.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/support/test_main.h"

/* The cluster id that bulk_snapshot() reports. */
static const char fake_cluster_id[] = "5L6g3nShT-eMCtK--X86sw";
static const struct action_response success = {.why = ""};
static struct cluster_state cluster;
static struct action action;
static struct change_journal *journal;
static struct err_text why;

static int setup(void **state)
{
    (void)state;
    state_dir_create();
    bulk_init(&cluster, 9);
    memset(&action, 0, sizeof action);
    journal = change_journal_new();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    action_free(&action);
    change_journal_free(journal);
    return state_dir_remove();
}

static void evacuate(void)
{
    struct action_spec spec;
    spec = spec_of(&action_evacuate, "1");
    bulk_confirm(&cluster, &action, &spec);
}

static void reply(const struct action_response *with)
{
    change_journal_write_response(journal, &action, with);
    action_on_response(&action, with, RESPONSE_MS);
    change_journal_write_outcome(journal, &action);
}

static void step(void)
{
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    bulk_apply_batch(&cluster, &action);
    reply(&success);
    bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS);
    change_journal_write_outcome(journal, &action);
}

static void run(void)
{
    while (action.state == ACTION_READY) {
        step();
    }
    assert_int_equal(action.result, ACTION_DONE);
}

static struct action_spec parse_spec(struct change_entry *entry, bool back)
{
    struct action_spec spec;
    assert_non_null(entry);
    assert_int_equal(action_spec_replay(&spec, entry, back, &why), ERR_NONE);
    return spec;
}

static void replay(const char *id, bool back)
{
    struct change_entry *entry = NULL;
    assert_int_equal(change_journal_load(journal, id, &entry, &why), ERR_NONE);
    struct action_spec spec = parse_spec(entry, back);
    action_free(&action);
    bulk_confirm(&cluster, &action, &spec);
}

/* A failed resume leaves the action half applied, so it must stay resumable. */
static void test_failed_resume_stays_resumable(void **state)
{
    static const struct action_response refused = {
        .error = ERR_REFUSED, .why = "refused", .not_sent = true};
    (void)state;
    bulk_init(&cluster, 180);
    evacuate();
    step();
    step();
    change_journal_free(journal); /* Simulate a console crash. */
    journal = change_journal_new();
    replay("last", false);
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    action_sent(&action);
    reply(&refused);
    assert_int_equal(action.result, ACTION_NOT_SENT);
    struct change_entry *r = change_journal_find_unfinished(journal, fake_cluster_id);
    assert_non_null(r);
    change_entry_free(r);
    r = change_journal_find_in_effect(journal, fake_cluster_id, "evacuate", 1);
    assert_non_null(r);
    change_entry_free(r);
}

/* An evacuation that was undone and then run again can be undone a second time. */
static void test_undo_after_redo(void **state)
{
    char id[ACTION_ENTRY_ID_BYTES];
    (void)state;
    evacuate();
    run();
    snprintf(id, sizeof id, "%s", action.entry_id);
    replay(id, true);
    run();
    assert_null(change_journal_find_in_effect(journal, fake_cluster_id, "evacuate", 1));
    replay(id, false);
    run();
    struct change_entry *r = change_journal_find_in_effect(journal, fake_cluster_id, "evacuate", 1);
    assert_non_null(r);
    change_entry_free(r);
    replay(id, true);
    run();
    assert_int_equal(cluster.p[0].leader, 1);
}

/* A second console must not undo an action that the first is still running, or their requests would
 * conflict. */
static void test_running_action_cannot_be_undone(void **state)
{
    char id[ACTION_ENTRY_ID_BYTES];
    struct change_journal *other = journal;
    struct action running;
    (void)state;
    bulk_init(&cluster, 180);
    evacuate();
    step();
    step();
    running = action;
    memset(&action, 0, sizeof action);
    snprintf(id, sizeof id, "%s", running.entry_id);
    journal = change_journal_new();
    replay(id, true);
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_BUSY);
    assert_non_null(strstr(why.text, "is running in another barnabas process"));
    change_journal_free(other);
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    action_free(&running);
}

static void type_keys(struct ui *ui, const char *keys)
{
    const struct model *m = bulk_snapshot(&cluster);
    ui_show(ui, m);
    model_unref(m);
    ui->journal = journal;
    for (; *keys != '\0'; keys++) {
        ui_key(ui, *keys, 24);
    }
}

/* The menu returns a broker's leaders. If another operator has done that, it can evacuate again. */
static void test_obsolete_evacuation_is_ignored(void **state)
{
    struct ui ui;
    (void)state;
    evacuate();
    run();
    ui_init(&ui, command_table(), "", 2000);
    type_keys(&ui, "2areturn\n");
    assert_string_equal(ui.action.plan.title, "Undo: Evacuate the leaders of broker 1");
    ui_free(&ui);
    bulk_init(&cluster, 9);
    ui_init(&ui, command_table(), "", 2000);
    type_keys(&ui, "2aevacuate\n");
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    assert_ptr_equal(ui.action.spec.ops, &action_evacuate);
    assert_true(ui.action.plan.possible);
    ui_free(&ui);
}

/* The user confirms an undo that would only cancel a reassignment, but the reassignment completes
 * first. Undoing it now copies data, so the user must confirm again. */
static void test_completed_reassignment_changes_undo_plan(void **state)
{
    struct change_entry *entry = NULL;
    struct action_spec spec;
    (void)state;
    cluster.p[0] = (struct bulk_partition){.leader = 2, .replicas = {1, 2}};
    spec = spec_of(&action_reassign, "orders-0 4,2");
    bulk_confirm(&cluster, &action, &spec);
    step();
    action_free(&action);
    assert_int_equal(change_journal_load(journal, "last", &entry, &why), ERR_NONE);
    spec = parse_spec(entry, true);
    cluster.p[0] =
        (struct bulk_partition){.leader = 2, .replicas = {4, 2, 1}, .leaving = 1, .joining = 4};
    const struct model *m = bulk_snapshot(&cluster);
    assert_int_equal(action_open(&action, m, "x", &spec, &why), ERR_NONE);
    model_unref(m);
    action_mark_drawn(&action, true, 1);
    assert_true(action_handle_key(&action, 'y', CONFIRMED_MS));
    cluster.p[0] = (struct bulk_partition){.leader = 2, .replicas = {4, 2}};
    bulk_deliver_snapshot(&cluster, &action, AFTER_MS);
    assert_int_equal(action.state, ACTION_PREVIEW);
    assert_true(action.replanned);
}

/* A new action must not append to the plan file of the previous one. */
static void test_each_action_gets_own_entry(void **state)
{
    struct change_entry *r = NULL;
    char id[ACTION_ENTRY_ID_BYTES];
    (void)state;
    evacuate();
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    snprintf(id, sizeof id, "%s", action.entry_id);
    /* Close the evacuation before its outcome has been written to the change journal. */
    action.state = ACTION_CLOSED;
    action_offer_resume(&action, change_entry_new(), NULL);
    change_journal_write_outcome(journal, &action);
    action_free(&action);
    change_journal_write_outcome(journal, &action);
    evacuate();
    run();
    assert_string_not_equal(action.entry_id, "");
    assert_string_not_equal(action.entry_id, id);
    assert_int_equal(change_journal_load(journal, id, &r, &why), ERR_NONE);
    assert_string_equal(r->status, "");
    change_entry_free(r);
}

/* A broker config inherited from the properties file must be saved as "not set". Otherwise undo
 * would create a dynamic override with that value. */
static void test_inherited_config_is_not_an_override(void **state)
{
    struct model *m = model_new();
    struct model_setting setting = {
        .name = "log.retention.ms", .value = "5000", .source = "file", .set = true};
    struct model_settings of = {.broker = 1, .read_ms = 1, .settings = &setting, .count = 1};
    struct action_spec spec;
    static const char *const words[] = {"1", "log.retention.ms=6000"};
    (void)state;
    model_set_brokers(m, 1)->id = 1;
    m->settings = &of;
    m->settings_count = 1;
    model_freeze(m);
    assert_int_equal(action_parse(&spec, &action_broker_config, words, 2, 0, NULL, &why), ERR_NONE);
    assert_int_equal(action_open(&action, m, "x", &spec, &why), ERR_NONE);
    assert_null(action.plan.rows[0].from_text);
    assert_true(panel_contains(&action, "log.retention.ms  5000 (file) = 5s -> 6000 = 6s"));
    model_unref(m);
}

/* A resumed drain must reassign as few partitions at a time as the original drain did. */
static void test_resume_keeps_batch_size(void **state)
{
    struct action_spec spec;
    (void)state;
    bulk_init(&cluster, 180);
    spec = spec_of(&action_drain, "1");
    bulk_confirm(&cluster, &action, &spec);
    int batch_size = action.batch.to;
    assert_true(batch_size < ACTION_BATCH_ROWS);
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    change_journal_free(journal);
    journal = change_journal_new();
    replay("last", false);
    assert_int_equal(action.batch.to, batch_size);
}

/* If `barnabas change undo last` fails before it sends any request, running it again must undo the
 * original action, not the failed undo. */
static void test_last_skips_unsent_actions(void **state)
{
    static const struct action_response refused = {
        .error = ERR_REFUSED, .why = "refused", .not_sent = true};
    char id[ACTION_ENTRY_ID_BYTES];
    struct change_entry *r = NULL;
    (void)state;
    evacuate();
    run();
    snprintf(id, sizeof id, "%s", action.entry_id);
    replay("last", true);
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    action_sent(&action);
    reply(&refused);
    assert_string_not_equal(action.entry_id, id);
    assert_int_equal(change_journal_load(journal, "last", &r, &why), ERR_NONE);
    assert_string_equal(r->id, id);
    change_entry_free(r);
}

/* An offset reset that the broker rejected cannot be undone: restoring the saved offsets would
 * rewind a group that has consumed more since. */
static void test_rejected_reset_cannot_be_undone(void **state)
{
    struct change_entry *entry = change_entry_new();
    struct action_row row = {.topic = "orders", .before = 100, .after = 0};
    struct action_spec spec;
    (void)state;
    entry->kind = "reset";
    entry->group = "readers";
    entry->phases = 1u << ACTION_PHASE_OFFSETS;
    entry->reversible = true;
    entry->rows = &row;
    entry->row_count = 1;
    entry->status = "done";
    assert_int_equal(action_spec_replay(&spec, entry, true, &why), ERR_NONE);
    spec.entry = NULL;
    action_spec_free(&spec);
    entry->status = "nothing was changed";
    assert_int_equal(action_spec_replay(&spec, entry, true, &why), ERR_UNSUPPORTED);
    assert_non_null(strstr(why.text, "changed nothing"));
    change_entry_free(entry);
}

static void assert_partition(int index, int32_t leader, const int32_t replicas[3])
{
    assert_int_equal(cluster.p[index].leader, leader);
    assert_memory_equal(cluster.p[index].replicas, replicas, 3 * sizeof *replicas);
}

/* Restoring a leader that is not the preferred one takes three requests. The undo can be resumed
 * after each. */
static void test_undo_restores_a_leader_that_was_not_preferred(void **state)
{
    (void)state;
    for (int sent_before_crash = 1; sent_before_crash <= 3; sent_before_crash++) {
        cluster.p[0] = (struct bulk_partition){.leader = 4, .replicas = {1, 4, 3}};
        struct action_spec spec = spec_of(&action_set_leader, "orders-0 3");
        action_free(&action);
        bulk_confirm(&cluster, &action, &spec);
        run();
        replay("last", true);
        for (int i = 0; i < sent_before_crash; i++) {
            step();
        }
        if (action.state != ACTION_OUTCOME) {
            change_journal_free(journal);
            journal = change_journal_new();
            replay("last", false);
        }
        run();
        assert_partition(0, 4, (int32_t[]){1, 4, 3});
    }
}

/* A partial undo is finished, but can be repeated for the partitions that it left out. */
static bool plan_backed_up_topics(struct action_plan *plan, UNUSED const struct action_spec *spec,
                                  UNUSED const struct model *m, UNUSED struct err_text *text)
{
    action_resource_begin(plan, 2);
    action_resource_row(plan, "deleted", "held for 1d", NULL);
    action_resource_row(plan, "denied", "held for 1d", NULL);
    return plan->possible = plan->needs_verification = true;
}

static void test_a_partly_failed_deletion_records_its_failed_rows(UNUSED void **state)
{
    static struct action_ops ops;
    ops = bulk_delete_topics;
    ops.plan = plan_backed_up_topics;
    ops.reads.is_fresh = NULL;
    bulk_confirm(&cluster, &action, &(struct action_spec){.ops = &ops, .broker = MODEL_NO_BROKER});
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    action_sent(&action);
    reply(&(struct action_response){.why = "",
                                    .code = KAFKA_TOPIC_AUTHORIZATION_FAILED,
                                    .done = 1,
                                    .failed = (bool[]){false, true}});
    assert_false(action_resumable(&action));
    struct change_entry *entry = NULL;
    assert_int_equal(change_journal_load(journal, "last", &entry, &why), ERR_NONE);
    assert_string_equal(entry->status, "partly done");
    assert_int_not_equal(entry->rows[0].state, ACTION_ROW_FAILED);
    assert_int_equal(entry->rows[1].state, ACTION_ROW_FAILED);
    change_entry_free(entry);
}

static void test_partial_undo_can_be_repeated(void **state)
{
    char id[ACTION_ENTRY_ID_BYTES];
    (void)state;
    evacuate();
    run();
    snprintf(id, sizeof id, "%s", action.entry_id);
    cluster.p[3].out_of_sync = 1;
    replay(id, true);
    while (action.state == ACTION_READY) {
        step();
    }
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_string_equal(action.headline, "Partly undone: 2 restored, 1 left out.");
    assert_string_equal(action.advice,
                        "orders-3  left out: the target leader is not in the ISR (broker 1).");
    assert_false(action_resumable(&action));
    assert_null(change_journal_find_unfinished(journal, fake_cluster_id));
    cluster.p[3].out_of_sync = 0;
    replay(id, true);
    run();
    assert_partition(3, 1, (int32_t[]){1, 2, 3});
}

static void test_undo_keeps_a_leader_that_was_elected_later(void **state)
{
    (void)state;
    struct action_spec spec = spec_of(&action_reassign, "orders-0 2,1,3");
    bulk_confirm(&cluster, &action, &spec);
    run();
    cluster.p[0].leader = 2;
    replay("last", true);
    step();
    assert_int_equal(action.result, ACTION_PARTIAL);
    assert_true(panel_contains(&action, "its leader, because broker 2 has been elected since"));
    assert_partition(0, 2, (int32_t[]){1, 2, 3});
}

/* Kafka 4.4.0 describes a config in its canonical form, which is not another operator's change. */
static void test_values_are_compared_as_kafka_reports_them(void **state)
{
    static const struct {
        const char *set;
        const char *current;
        bool restored;
    } cases[] = {{"0.50", "0.5", true},
                 {"TRUE", "true", true},
                 {"compact, delete", "compact,delete", true},
                 {"9223372036854775807", "9223372036854775806", false},
                 {"gzip", "GZIP", false},
                 {"5", NULL, false}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct action_plan plan = {0};
        struct action_row row = {.topic = "key", .from_text = "old", .to_text = cases[i].set};
        assert_int_equal(undo_restores_text(&plan, &row, cases[i].current), cases[i].restored);
        assert_int_equal(plan.omission_count, !cases[i].restored);
        arena_free(&plan.arena);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_partly_failed_deletion_records_its_failed_rows,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_undo_restores_a_leader_that_was_not_preferred, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_partial_undo_can_be_repeated, setup, teardown),
        cmocka_unit_test_setup_teardown(test_undo_keeps_a_leader_that_was_elected_later, setup,
                                        teardown),
        cmocka_unit_test(test_values_are_compared_as_kafka_reports_them),
        cmocka_unit_test_setup_teardown(test_failed_resume_stays_resumable, setup, teardown),
        cmocka_unit_test_setup_teardown(test_undo_after_redo, setup, teardown),
        cmocka_unit_test_setup_teardown(test_running_action_cannot_be_undone, setup, teardown),
        cmocka_unit_test_setup_teardown(test_obsolete_evacuation_is_ignored, setup, teardown),
        cmocka_unit_test_setup_teardown(test_completed_reassignment_changes_undo_plan, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_each_action_gets_own_entry, setup, teardown),
        cmocka_unit_test_setup_teardown(test_resume_keeps_batch_size, setup, teardown),
        cmocka_unit_test_setup_teardown(test_inherited_config_is_not_an_override, setup, teardown),
        cmocka_unit_test_setup_teardown(test_last_skips_unsent_actions, setup, teardown),
        cmocka_unit_test(test_rejected_reset_cannot_be_undone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
