/* Tests resuming and undoing journaled actions, repeatedly and from several processes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/actions/journal.h"
#include "console/app/journal_lookup.h"
#include "tests/unit/console/acting.h"
#include "tests/unit/console/stand.h"

static const char cluster[] = "5L6g3nShT-eMCtK--X86sw"; /* The fake cluster's id. */
static const struct action_answer fine = {.why = ""};
static struct stand stand;
static struct action action;
static struct ledger *ledger;
static struct err_text why;

static int start(void **state)
{
    (void)state;
    folder_make();
    stand_make(&stand, 9);
    memset(&action, 0, sizeof action);
    ledger = ledger_new();
    return 0;
}

static int stop(void **state)
{
    (void)state;
    action_free(&action);
    ledger_free(ledger);
    return folder_remove();
}

static void evacuate(void)
{
    struct action_wish wish;
    action_wish_evacuate(&wish, 1);
    stand_agree(&stand, &action, &wish);
}

static void answer(const struct action_answer *with)
{
    ledger_answered(ledger, &action, with);
    action_answered(&action, with, ANSWERED_MS);
    ledger_follow(ledger, &action);
}

static void step(void)
{
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    stand_obey(&stand, &action);
    answer(&fine);
    stand_show(&stand, &action, ANSWERED_MS);
    ledger_follow(ledger, &action);
}

static void run(void)
{
    while (action.state == ACTION_READY) {
        step();
    }
    assert_int_equal(action.result, ACTION_DONE);
}

static struct action_wish wish_of(struct action_record *record, bool back)
{
    struct action_wish wish;
    assert_non_null(record);
    assert_int_equal(action_wish_replay(&wish, record, back, &why), ERR_NONE);
    return wish;
}

static void replay(const char *id, bool back)
{
    struct action_record *record = NULL;
    assert_int_equal(ledger_load(ledger, id, &record, &why), ERR_NONE);
    struct action_wish wish = wish_of(record, back);
    action_free(&action);
    stand_agree(&stand, &action, &wish);
}

/* A failed resume leaves the action half applied, so it must stay resumable. */
static void test_what_cannot_be_resumed_now_can_be_later(void **state)
{
    static const struct action_answer refused = {
        .error = ERR_REFUSED, .why = "refused", .not_sent = true};
    (void)state;
    stand_make(&stand, 180);
    evacuate();
    step();
    step();
    ledger_free(ledger); /* Simulate a console crash. */
    ledger = ledger_new();
    replay("last", false);
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    action_sent(&action);
    answer(&refused);
    assert_int_equal(action.result, ACTION_NOT_SENT);
    struct action_record *r = ledger_unfinished(ledger, cluster);
    assert_non_null(r);
    record_free(r);
    r = ledger_evacuation(ledger, cluster, 1);
    assert_non_null(r);
    record_free(r);
}

/* Evacuates, undoes, resumes the original entry, and undoes again. */
static void test_what_is_done_again_can_be_taken_back_again(void **state)
{
    char id[ACTION_RECORD_ID_BYTES];
    (void)state;
    evacuate();
    run();
    snprintf(id, sizeof id, "%s", action.record_id);
    replay(id, true);
    run();
    assert_null(ledger_evacuation(ledger, cluster, 1));
    replay(id, false);
    run();
    struct action_record *r = ledger_evacuation(ledger, cluster, 1);
    assert_non_null(r);
    record_free(r);
    replay(id, true);
    run();
    assert_int_equal(stand.p[0].leader, 1);
}

/* The action and its undo would otherwise run concurrently. */
static void test_what_another_carries_out_is_not_taken_back(void **state)
{
    char id[ACTION_RECORD_ID_BYTES];
    struct ledger *other = ledger;
    struct action his;
    (void)state;
    stand_make(&stand, 180);
    evacuate();
    step();
    step();
    his = action;
    memset(&action, 0, sizeof action);
    snprintf(id, sizeof id, "%s", his.record_id);
    ledger = ledger_new();
    replay(id, true);
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_BUSY);
    assert_non_null(strstr(why.text, "is running in another barnabas process"));
    ledger_free(other);
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    action_free(&his);
}

static void press_evacuate(struct ui *ui)
{
    const struct model *m = stand_model(&stand);
    ui_show(ui, m);
    model_unref(m);
    ui->ask = UI_ASK_EVACUATE;
    ui->ask_broker = 1;
    recall_follow(ui, ledger);
}

/* The evacuate key undoes an earlier evacuation, or starts a new one if that undo is obsolete. */
static void test_a_broker_can_be_evacuated_after_all_was_changed(void **state)
{
    struct ui ui;
    (void)state;
    evacuate();
    run();
    ui_init(&ui, "", 2000);
    press_evacuate(&ui);
    assert_int_equal(ui.action.wish.id, ACTION_REPLAY);
    ui_free(&ui);
    stand_make(&stand, 9);
    stand.remade = 8; /* The topic has been recreated. */
    ui_init(&ui, "", 2000);
    press_evacuate(&ui);
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    assert_int_equal(ui.action.wish.id, ACTION_EVACUATE);
    assert_true(ui.action.plan.possible);
    ui_free(&ui);
}

/* Undoing a completed reassignment copies data, unlike the cancellation that was previewed. */
static void test_a_move_that_ends_while_it_is_read_is_previewed_anew(void **state)
{
    struct action_record *record = NULL;
    struct action_wish wish;
    (void)state;
    stand.p[0] = (struct stand_partition){.leader = 2, .replicas = {1, 2}};
    assert_int_equal(action_wish_move(&wish, "orders", 0, "4,2", &why), ERR_NONE);
    stand_agree(&stand, &action, &wish);
    step();
    action_free(&action);
    assert_int_equal(ledger_load(ledger, "last", &record, &why), ERR_NONE);
    wish = wish_of(record, true);
    stand.p[0] = (struct stand_partition){.leader = 2, .replicas = {4, 2, 1}, .leaving = 1};
    const struct model *m = stand_model(&stand);
    assert_int_equal(action_open(&action, m, "x", &wish, &why), ERR_NONE);
    model_unref(m);
    action_drawn(&action, true, 1);
    assert_true(action_key(&action, 'y', AGREED_MS));
    stand.p[0] = (struct stand_partition){.leader = 2, .replicas = {4, 2}};
    stand_show(&stand, &action, AFTER_MS);
    assert_int_equal(action.state, ACTION_PREVIEW);
    assert_true(action.anew);
}

/* A new action must not append to the plan file of the previous one. */
static void test_each_change_is_written_under_its_own_name(void **state)
{
    char id[ACTION_RECORD_ID_BYTES];
    struct action_record *r = NULL;
    (void)state;
    evacuate();
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    snprintf(id, sizeof id, "%s", action.record_id);
    action.state = ACTION_CLOSED; /* The action closes before its final status is journaled. */
    action_offer(&action, record_new());
    ledger_follow(ledger, &action);
    assert_int_equal(action_choose(&action, 'q', &r), ACTION_LATER);
    record_free(r);
    ledger_follow(ledger, &action);
    evacuate();
    run();
    assert_string_not_equal(action.record_id, "");
    assert_string_not_equal(action.record_id, id);
    assert_int_equal(ledger_load(ledger, id, &r, &why), ERR_NONE);
    assert_string_equal(r->ending, "");
    record_free(r);
}

/* Another client may since have changed a config that the action skipped. */
static void test_only_settings_that_were_changed_are_set_back(void **state)
{
    struct action_record *record = record_new();
    struct action_row rows[] = {
        {.topic = "retention.ms", .from_text = "1", .to_text = "2"},
        {.topic = "segment.ms", .from_text = "3", .to_text = "3", .note = "unchanged"},
        {.topic = "flush.ms", .to_text = "4"},
    };
    (void)state;
    record->kind = "config";
    record->topic = "orders";
    record->reversible = true;
    record->rows = rows;
    record->row_count = 3;
    assert_string_equal(wish_of(record, true).words, "retention.ms=1\nflush.ms");
    record_free(record);
}

/* A static or cluster-wide value must not be journaled as the broker's own override. */
static void test_a_broker_keeps_no_setting_of_its_own(void **state)
{
    struct model *m = model_new();
    struct model_setting setting = {
        .name = "log.retention.ms", .value = "5000", .source = "file", .set = true};
    struct model_settings of = {.broker = 1, .read_ms = 1, .settings = &setting, .count = 1};
    struct action_wish wish;
    static const char *const words[] = {"config", "broker", "1", "log.retention.ms=6000"};
    (void)state;
    model_set_brokers(m, 1)->id = 1;
    m->settings = &of;
    m->settings_count = 1;
    model_freeze(m);
    assert_int_equal(action_wish_object(&wish, words, 4, &why), ERR_NONE);
    assert_int_equal(action_open(&action, m, "x", &wish, &why), ERR_NONE);
    assert_null(action.plan.rows[0].from_text);
    assert_true(says(&action, "log.retention.ms  5000 (file) = 5s -> 6000 = 6s"));
    model_unref(m);
}

/* A resumed drain uses the same small batches as the original. */
static void test_copies_are_resumed_a_few_at_a_time(void **state)
{
    struct action_wish wish;
    static const char *const words[] = {"drain", "1"};
    (void)state;
    stand_make(&stand, 180);
    assert_int_equal(action_wish_place(&wish, words, 2, &why), ERR_NONE);
    stand_agree(&stand, &action, &wish);
    int most = action.batch.to;
    assert_true(most < ACTION_BATCH_ROWS);
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    ledger_free(ledger);
    ledger = ledger_new();
    replay("last", false);
    assert_int_equal(action.batch.to, most);
}

/* Repeating a failed `undo last` must target the same action. */
static void test_the_last_change_is_one_that_was_made(void **state)
{
    static const struct action_answer refused = {
        .error = ERR_REFUSED, .why = "refused", .not_sent = true};
    char id[ACTION_RECORD_ID_BYTES];
    struct action_record *r = NULL;
    (void)state;
    evacuate();
    run();
    snprintf(id, sizeof id, "%s", action.record_id);
    replay("last", true);
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    action_sent(&action);
    answer(&refused);
    assert_string_not_equal(action.record_id, id);
    assert_int_equal(ledger_load(ledger, "last", &r, &why), ERR_NONE);
    assert_string_equal(r->id, id);
    record_free(r);
}

/* The group may have progressed since, so undoing a rejected reset would rewind it. */
static void test_what_was_refused_is_not_taken_back(void **state)
{
    struct action_record *record = record_new();
    struct action_row row = {.topic = "orders", .before = 100, .after = 0};
    struct action_wish wish;
    (void)state;
    record->kind = "reset";
    record->group = "readers";
    record->phases = 1u << ACTION_PHASE_OFFSETS;
    record->reversible = true;
    record->rows = &row;
    record->row_count = 1;
    record->ending = "done";
    assert_int_equal(action_wish_replay(&wish, record, true, &why), ERR_NONE);
    record->ending = "nothing was changed";
    assert_int_equal(action_wish_replay(&wish, record, true, &why), ERR_UNSUPPORTED);
    assert_non_null(strstr(why.text, "changed nothing"));
    record_free(record);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_cannot_be_resumed_now_can_be_later, start, stop),
        cmocka_unit_test_setup_teardown(test_what_is_done_again_can_be_taken_back_again, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_what_another_carries_out_is_not_taken_back, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_a_broker_can_be_evacuated_after_all_was_changed, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_a_move_that_ends_while_it_is_read_is_previewed_anew,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_each_change_is_written_under_its_own_name, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_copies_are_resumed_a_few_at_a_time, start, stop),
        cmocka_unit_test_setup_teardown(test_a_broker_keeps_no_setting_of_its_own, start, stop),
        cmocka_unit_test_setup_teardown(test_the_last_change_is_one_that_was_made, start, stop),
        cmocka_unit_test(test_what_was_refused_is_not_taken_back),
        cmocka_unit_test(test_only_settings_that_were_changed_are_set_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
