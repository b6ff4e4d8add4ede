/* Tests the action journal and audit log, and resuming and undoing journaled actions. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <cmocka.h>
#include <jansson.h>

#include "common/wire/kafka_error.h"
#include "console/actions/journal_files.h"
#include "console/actions/journal.h"
#include "console/model/clock.h"
#include "console/app/journal_lookup.h"
#include "tests/unit/console/acting.h"
#include "tests/unit/console/stand.h"
#include "common/base/utf8.h"

static struct stand stand;
static struct action action;
static struct ledger *ledger;
static char root[128];
static struct err_text why;

static int start(void **state)
{
    (void)state;
    folder_make();
    snprintf(root, sizeof root, "%s/a/barnabas", folder);
    char state_home[128];
    snprintf(state_home, sizeof state_home, "%s/a", folder);
    setenv("XDG_STATE_HOME", state_home, 1);
    setenv("SSH_CONNECTION", "192.0.2.1 50000 192.0.2.2 22", 1);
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

/* Parses the first or last line of a journal file. The caller releases the result. */
static json_t *line_of(const char *name, bool last)
{
    char path[256];
    char line[8192];
    json_t *found = NULL;
    snprintf(path, sizeof path, "%s/%s", root, name);
    FILE *in = fopen(path, "re");
    assert_non_null(in);
    while ((last || found == NULL) && fgets(line, sizeof line, in) != NULL) {
        json_decref(found);
        found = json_loads(line, 0, NULL);
        assert_non_null(found);
    }
    fclose(in);
    return found;
}

static void assert_word(const json_t *o, const char *name, const char *word)
{
    const char *s = json_string_value(json_object_get(o, name));
    assert_non_null(s);
    assert_string_equal(s, word);
}

static void evacuate(void)
{
    struct action_wish wish;
    action_wish_evacuate(&wish, 1);
    stand_agree(&stand, &action, &wish);
}

static const struct action_answer fine = {.why = ""};

/* Journals and applies one request, then delivers its response and a new snapshot. */
static void step(int64_t now_ms)
{
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    stand_obey(&stand, &action);
    ledger_answered(ledger, &action, &fine);
    action_answered(&action, &fine, now_ms);
    stand_show(&stand, &action, now_ms);
    ledger_follow(ledger, &action);
}

static void run(void)
{
    while (action.state == ACTION_READY) {
        step(ANSWERED_MS);
    }
}

static int mode_of(const char *name)
{
    char path[256];
    struct stat st;
    snprintf(path, sizeof path, "%s/%s", root, name);
    assert_int_equal(stat(path, &st), 0);
    return (int)(st.st_mode & 0777);
}

static void test_all_is_written_before_it_is_sent(void **state)
{
    (void)state;
    char name[80];
    struct action_record *r = NULL;
    evacuate();
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    assert_true(action.record_id[0] != '\0');
    json_t *line = line_of("audit.jsonl", true);
    assert_word(line, "event", "sending");
    assert_word(line, "id", action.record_id);
    assert_word(line, "ssh_connection", "192.0.2.1 50000 192.0.2.2 22");
    assert_word(line, "cluster_id", "5L6g3nShT-eMCtK--X86sw");
    assert_non_null(json_string_value(json_object_get(line, "user")));
    assert_non_null(strstr(json_string_value(json_object_get(line, "inverse")), action.record_id));
    const json_t *change = json_array_get(json_object_get(line, "changes"), 0);
    assert_word(change, "topic", "orders");
    assert_int_equal(json_integer_value(json_array_get(json_object_get(change, "old"), 0)), 1);
    assert_int_equal(json_integer_value(json_array_get(json_object_get(change, "new"), 0)), 2);
    json_decref(line);
    assert_int_equal(ledger_read(root, action.record_id, &r, &why), ERR_NONE);
    assert_int_equal(r->row_count, 3);
    assert_int_equal(r->rows[1].partition, 3);
    assert_int_equal(r->rows[1].before, 1);
    assert_int_equal(r->rows[1].after, 3);
    assert_int_equal(r->rows[1].replicas.ids[0], 1);
    assert_int_equal(r->rows[1].to_replicas.ids[2], 1);
    assert_true(uuid_equal(&r->rows[1].topic_id, &action.plan.rows[1].topic_id));
    assert_string_equal(r->ending, "");
    assert_string_equal(r->kind, "evacuate");
    assert_int_equal(r->broker, 1);
    record_free(r);
    assert_int_equal(mode_of(""), 0700);
    assert_int_equal(mode_of("plans"), 0700);
    assert_int_equal(mode_of("audit.jsonl"), 0600);
    snprintf(name, sizeof name, "plans/%s.jsonl", action.record_id);
    assert_int_equal(mode_of(name), 0600);
}

static void test_what_came_of_it_is_written(void **state)
{
    (void)state;
    char name[80];
    bool failed[3] = {false, true, false};
    struct action_answer partly = {.why = "",
                                   .code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                                   .message = "words",
                                   .done = 2,
                                   .failed = failed};
    evacuate();
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    action_sent(&action);
    ledger_answered(ledger, &action, &partly);
    json_t *line = line_of("audit.jsonl", true);
    assert_word(line, "event", "answered");
    assert_word(line, "result", "partly");
    assert_word(line, "error", "UNKNOWN_TOPIC_OR_PARTITION");
    assert_word(line, "message", "words");
    const json_t *changes = json_object_get(line, "changes");
    assert_true(json_is_false(json_object_get(json_array_get(changes, 0), "failed")));
    assert_true(json_is_true(json_object_get(json_array_get(changes, 1), "failed")));
    json_decref(line);
    action_answered(&action, &partly, ANSWERED_MS);
    ledger_follow(ledger, &action);
    snprintf(name, sizeof name, "plans/%s.jsonl", action.record_id);
    line = line_of(name, true); /* A resumable action has no final status. */
    assert_null(json_object_get(line, "end"));
    json_decref(line);
}

/* The controller may still apply a request after it has timed out. */
static void test_what_is_not_known_is_no_refusal(void **state)
{
    (void)state;
    struct action_answer late = {.why = "", .code = KAFKA_REQUEST_TIMED_OUT};
    evacuate();
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    action_sent(&action);
    ledger_answered(ledger, &action, &late);
    json_t *line = line_of("audit.jsonl", true);
    assert_word(line, "result", "unknown");
    json_decref(line);
    for (int not_sent = 0; not_sent <= 1; not_sent++) {
        struct action_answer lost = {.error = ERR_UNREACHABLE, .why = "lost", .not_sent = not_sent};
        ledger_answered(ledger, &action, &lost);
        line = line_of("audit.jsonl", true);
        assert_word(line, "result", not_sent ? "not sent" : "unknown");
        json_decref(line);
    }
}

static void test_what_cannot_be_written_is_not_done(void **state)
{
    (void)state;
    char path[128];
    evacuate();
    snprintf(path, sizeof path, "%s/a", folder);
    /* A regular file blocks the creation of the directory. */
    int fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
    close(fd);
    assert_int_not_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    assert_non_null(strstr(why.text, "cannot write the action journal: mkdir"));
    assert_non_null(strstr(why.text, "Set XDG_STATE_HOME to a writable directory"));
    action_refuse(&action, why.text);
    assert_int_equal(action.result, ACTION_NOT_SENT);
    assert_true(says(&action, "Nothing was sent: cannot write the action journal"));
    unsetenv("XDG_STATE_HOME");
    unsetenv("HOME");
    action_free(&action);
    evacuate();
    assert_int_not_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    assert_non_null(strstr(why.text, "set XDG_STATE_HOME or HOME"));
}

/* Completes the first batch of a 60-row evacuation, then simulates a console crash. */
static void cut_off(void)
{
    stand_make(&stand, 180);
    evacuate();
    step(ANSWERED_MS);
    step(ANSWERED_MS);
    assert_int_equal(action_tally(&action).done, ACTION_BATCH_ROWS);
    ledger_free(ledger);
    ledger = ledger_new();
    action_free(&action);
}

static void test_what_was_cut_off_is_found(void **state)
{
    (void)state;
    stand_make(&stand, 9);
    evacuate();
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    /* The action is still running. */
    assert_null(ledger_unfinished(ledger, "5L6g3nShT-eMCtK--X86sw"));
    ledger_free(ledger);
    ledger = ledger_new();
    struct action_record *r = ledger_unfinished(ledger, "5L6g3nShT-eMCtK--X86sw");
    assert_non_null(r);
    assert_string_equal(r->title, "Evacuate the leaders of broker 1");
    assert_null(ledger_unfinished(ledger, "another"));
    assert_int_equal(ledger_forget(ledger, r->id, &why), ERR_NONE);
    record_free(r);
    assert_null(ledger_unfinished(ledger, "5L6g3nShT-eMCtK--X86sw"));
    assert_int_equal(ledger_load(ledger, "last", &r, &why), ERR_NONE);
    assert_string_equal(r->ending, "given up");
    record_free(r);
}

/* Letters typed at the command prompt must not be taken as a reply to the resume prompt. */
static void test_an_offer_waits_for_who_is_typing(void **state)
{
    struct ui ui;
    (void)state;
    cut_off();
    const struct model *m = stand_model(&stand);
    ui_init(&ui, "", 2000);
    ui_key(&ui, ':', 24);
    ui_show(&ui, m);
    model_unref(m);
    assert_false(recall_offer(&ui, ledger));
    ui_key(&ui, 'c', 24);
    assert_string_equal(ui.prompt.text, "c");
    ui_key(&ui, KEY_CODE_ESCAPE, 24);
    assert_true(recall_offer(&ui, ledger));
    assert_int_equal(ui.action.state, ACTION_OFFER);
    ui_free(&ui);
}

static void test_it_is_resumed(void **state)
{
    (void)state;
    struct action_wish wish;
    cut_off();
    struct action_record *r = ledger_unfinished(ledger, "5L6g3nShT-eMCtK--X86sw");
    assert_non_null(r);
    char id[ACTION_RECORD_ID_BYTES];
    snprintf(id, sizeof id, "%s", r->id);
    assert_int_equal(action_wish_replay(&wish, r, false, &why), ERR_NONE);
    stand_agree(&stand, &action, &wish);
    assert_int_equal(action.plan.change_count, 10);
    run();
    assert_int_equal(action.result, ACTION_DONE);
    assert_string_equal(action.record_id, id); /* The original entry is reused. */
    assert_null(ledger_unfinished(ledger, "5L6g3nShT-eMCtK--X86sw"));
    for (int i = 0; i < 180; i++) {
        assert_int_not_equal(stand.p[i].leader, 1);
    }
    assert_int_equal(ledger_load(ledger, id, &r, &why), ERR_NONE);
    assert_string_equal(r->ending, "done");
    record_free(r);
}

static void assert_as_at_first(void)
{
    struct stand first;
    stand_make(&first, stand.count);
    for (int i = 0; i < stand.count; i++) {
        assert_int_equal(stand.p[i].leader, first.p[i].leader);
        assert_memory_equal(stand.p[i].replicas, first.p[i].replicas, sizeof first.p[i].replicas);
    }
}

static void test_it_is_taken_back(void **state)
{
    (void)state;
    struct action_wish wish;
    cut_off();
    struct action_record *r = ledger_unfinished(ledger, "5L6g3nShT-eMCtK--X86sw");
    assert_int_equal(action_wish_replay(&wish, r, true, &why), ERR_NONE);
    stand_agree(&stand, &action, &wish);
    assert_int_equal(action.plan.change_count, ACTION_BATCH_ROWS);
    run();
    assert_int_equal(action.result, ACTION_DONE);
    assert_true(says(&action, "Undone: 50 partitions."));
    assert_as_at_first();
    assert_null(ledger_unfinished(ledger, "5L6g3nShT-eMCtK--X86sw"));
    assert_null(ledger_evacuation(ledger, "5L6g3nShT-eMCtK--X86sw", 1));
}

static void test_restore(void **state)
{
    (void)state;
    struct action_wish wish;
    evacuate();
    run();
    assert_int_equal(action.result, ACTION_DONE);
    action_free(&action);
    assert_null(ledger_evacuation(ledger, "5L6g3nShT-eMCtK--X86sw", 2));
    assert_null(ledger_evacuation(ledger, "another", 1));
    struct action_record *r = ledger_evacuation(ledger, "5L6g3nShT-eMCtK--X86sw", 1);
    assert_non_null(r);
    char id[ACTION_RECORD_ID_BYTES];
    snprintf(id, sizeof id, "%s", r->id);
    assert_int_equal(action_wish_replay(&wish, r, true, &why), ERR_NONE);
    stand_agree(&stand, &action, &wish);
    run();
    assert_as_at_first();
    assert_null(ledger_evacuation(ledger, "5L6g3nShT-eMCtK--X86sw", 1));
    assert_int_equal(ledger_load(ledger, id, &r, &why), ERR_NONE);
    assert_string_equal(r->undone_by, action.record_id);
    assert_int_equal(action_wish_replay(&wish, r, true, &why), ERR_UNSUPPORTED);
    assert_non_null(strstr(why.text, "was already undone by"));
    record_free(r);
    /* An undo can itself be undone. */
    assert_int_equal(ledger_load(ledger, "last", &r, &why), ERR_NONE);
    action_free(&action);
    assert_int_equal(action_wish_replay(&wish, r, true, &why), ERR_NONE);
    stand_agree(&stand, &action, &wish);
    run();
    assert_int_equal(stand.p[0].leader, 2);
}

static void take_back_last(void)
{
    struct action_wish wish;
    struct action_record *r = NULL;
    action_free(&action);
    assert_int_equal(ledger_load(ledger, "last", &r, &why), ERR_NONE);
    assert_int_equal(action_wish_replay(&wish, r, true, &why), ERR_NONE);
    const struct model *m = stand_model(&stand);
    assert_int_equal(action_open(&action, m, "x", &wish, &why), ERR_NONE);
    model_unref(m);
}

/* An undo cancels the ongoing reassignment instead of waiting for the copy to finish. */
static void test_a_move_under_way_is_taken_back(void **state)
{
    (void)state;
    struct action_wish wish;
    const struct stand_partition before = {.leader = 2, .replicas = {1, 2}};
    stand.p[0] = before;
    assert_int_equal(action_wish_move(&wish, "orders", 0, "4,2", &why), ERR_NONE);
    stand_agree(&stand, &action, &wish);
    step(ANSWERED_MS);
    /* An offline partition has no leader to copy from. */
    stand.p[0] = (struct stand_partition){.leader = MODEL_NO_BROKER, .replicas = {4, 2}};
    take_back_last();
    assert_true(says(&action, "the partition is offline"));
    /* A reassignment started by another client is left alone. */
    stand.p[0] = (struct stand_partition){.leader = 2, .replicas = {3, 2, 1}, .leaving = 1};
    take_back_last();
    assert_true(says(&action, "a reassignment is in progress"));
    assert_false(action.plan.possible);
    stand.p[0] = (struct stand_partition){.leader = 2, .replicas = {4, 2, 1}, .leaving = 1};
    take_back_last();
    assert_true(says(&action, "orders-0  leader 2; replicas 4,2 -> 1,2"));
    action_drawn(&action, true, 1);
    assert_true(action_key(&action, 'y', AGREED_MS));
    stand_show(&stand, &action, AFTER_MS);
    run();
    assert_int_equal(action.result, ACTION_DONE);
    assert_memory_equal(&stand.p[0], &before, sizeof before);
    take_back_last(); /* The undo can itself be undone. */
    assert_true(says(&action, "orders-0  leader 2; replicas 1,2 -> 4,2"));
}

/* Cancelling a reassignment discards its target. */
static void test_a_move_called_off_stays_so(void **state)
{
    (void)state;
    struct action_wish wish;
    struct action_record *r = NULL;
    stand.p[0].replicas[0] = 4;
    stand.p[0].leaving = 3;
    assert_int_equal(action_wish_move(&wish, "orders", 0, "cancel", &why), ERR_NONE);
    stand_agree(&stand, &action, &wish);
    step(ANSWERED_MS);
    assert_int_equal(action.result, ACTION_DONE);
    assert_false(says(&action, "barnabas undo"));
    assert_int_equal(ledger_load(ledger, "last", &r, &why), ERR_NONE);
    assert_int_equal(action_wish_replay(&wish, r, true, &why), ERR_UNSUPPORTED);
    record_free(r);
}

/* An undo is planned from the cluster's current state. */
static void test_what_others_changed_is_theirs(void **state)
{
    (void)state;
    struct action_wish wish;
    evacuate();
    run();
    action_free(&action);
    stand.p[0].replicas[1] = 4; /* The replicas are now 2,4,1. */
    stand.p[3].out_of_sync = 1; /* The original leader is out of the ISR. */
    struct action_record *r = NULL;
    assert_int_equal(ledger_load(ledger, "last", &r, &why), ERR_NONE);
    assert_int_equal(action_wish_replay(&wish, r, true, &why), ERR_NONE);
    const struct model *m = stand_model(&stand);
    assert_int_equal(action_open(&action, m, "x", &wish, &why), ERR_NONE);
    model_unref(m);
    assert_true(says(&action, "orders-0  leader 2, skipped: the replicas have changed since"));
    assert_true(says(&action, "orders-3  leader 3, skipped: the target leader is not in the ISR"));
    assert_true(says(&action, "orders-6  leader 2 -> 1; replicas 2,3,1 -> 1,2,3"));
    assert_true(says(&action, "3: 1 to change, 0 already done, 2 skipped"));
    action_free(&action);
    stand.remade = 8;
    assert_int_equal(ledger_load(ledger, "last", &r, &why), ERR_NONE);
    assert_int_equal(action_wish_replay(&wish, r, true, &why), ERR_NONE);
    m = stand_model(&stand);
    assert_int_equal(action_open(&action, m, "x", &wish, &why), ERR_NONE);
    model_unref(m);
    assert_true(says(&action, "the topic was deleted and recreated"));
    assert_false(action.plan.possible);
}

/* An incomplete or malformed plan file is reported as corrupt and never offered for resuming. */
static void test_files_that_are_not_whole(void **state)
{
    (void)state;
    static const char *const lines[] = {
        "",
        "{\"plan\":\"x\",\"rows\":2}\n{\"row\":0}\n{\"planned\":2}\n",
        "{\"plan\":\"x\",\"rows\":1}\n{\"row\":0}\n",
        "{\"plan\":\"x\",\"rows\":-5}\n{\"row\":0}\n{\"planned\":1}\nnonsense\n",
        "{\"row\":0}\n{\"planned\":1}\n",
    };
    struct action_record *r = NULL;
    assert_int_equal(ledger_make_folders(root, &why), ERR_NONE);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        char id[ACTION_RECORD_ID_BYTES];
        int fd = -1;
        assert_int_equal(ledger_create(root, id, &fd, &why), ERR_NONE);
        assert_int_equal(write(fd, lines[i], strlen(lines[i])), (int)strlen(lines[i]));
        close(fd);
        assert_int_equal(ledger_load(ledger, id, &r, &why), ERR_CORRUPT);
        assert_non_null(strstr(why.text, "nothing was sent"));
    }
    assert_null(ledger_unfinished(ledger, ""));
    assert_int_equal(ledger_load(ledger, "../audit", &r, &why), ERR_NOT_FOUND);
    assert_int_equal(ledger_load(ledger, "missing", &r, &why), ERR_NOT_FOUND);
    assert_non_null(strstr(why.text, "action missing is not in the journal"));
}

/* A temporarily full disk can leave a partial line. */
static void test_a_torn_line_takes_no_other_with_it(void **state)
{
    (void)state;
    static const char torn[] = "{\"plan\":\"x\",\"rows\":0}\n{\"planned\":0}\n{\"answered\":\"";
    char id[ACTION_RECORD_ID_BYTES];
    int fd = -1;
    struct action_record *r = NULL;
    assert_int_equal(ledger_make_folders(root, &why), ERR_NONE);
    assert_int_equal(ledger_create(root, id, &fd, &why), ERR_NONE);
    assert_int_equal(write(fd, torn, sizeof torn - 1), (int)sizeof torn - 1);
    assert_int_equal(ledger_append(fd, json_pack("{s:s}", "end", "done"), id, &why), ERR_NONE);
    close(fd);
    assert_int_equal(ledger_load(ledger, id, &r, &why), ERR_NONE);
    assert_string_equal(r->ending, "done");
    record_free(r);
}

/* `barnabas undo last` must find the newest entry even if the clock was set back. */
static void test_the_last_is_the_last_by_any_clock(void **state)
{
    (void)state;
    static const int64_t clocks[] = {1900000000000, 1800000000000, 1800000001000, 1900000000500};
    char last[ACTION_RECORD_ID_BYTES] = "";
    assert_int_equal(ledger_make_folders(root, &why), ERR_NONE);
    for (size_t i = 0; i < sizeof clocks / sizeof *clocks; i++) {
        char id[ACTION_RECORD_ID_BYTES];
        int fd = -1;
        clock_hold(clocks[i]);
        assert_int_equal(ledger_create(root, id, &fd, &why), ERR_NONE);
        close(fd);
        assert_true(strcmp(id, last) > 0);
        snprintf(last, sizeof last, "%s", id);
    }
}

/* Undo must find the same group again. */
static void test_group_id_with_nul_round_trips(void **state)
{
    (void)state;
    struct action_record *r = NULL;
    evacuate();
    snprintf(action.wish.group, sizeof action.wish.group, "a" UTF8_INTERNAL_NUL "b");
    assert_int_equal(ledger_sending(ledger, &action, &why), ERR_NONE);
    assert_int_equal(ledger_read(root, action.record_id, &r, &why), ERR_NONE);
    assert_string_equal(r->group, action.wish.group);
    record_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_all_is_written_before_it_is_sent, start, stop),
        cmocka_unit_test_setup_teardown(test_what_came_of_it_is_written, start, stop),
        cmocka_unit_test_setup_teardown(test_what_is_not_known_is_no_refusal, start, stop),
        cmocka_unit_test_setup_teardown(test_what_cannot_be_written_is_not_done, start, stop),
        cmocka_unit_test_setup_teardown(test_what_was_cut_off_is_found, start, stop),
        cmocka_unit_test_setup_teardown(test_an_offer_waits_for_who_is_typing, start, stop),
        cmocka_unit_test_setup_teardown(test_it_is_resumed, start, stop),
        cmocka_unit_test_setup_teardown(test_it_is_taken_back, start, stop),
        cmocka_unit_test_setup_teardown(test_restore, start, stop),
        cmocka_unit_test_setup_teardown(test_a_move_under_way_is_taken_back, start, stop),
        cmocka_unit_test_setup_teardown(test_a_move_called_off_stays_so, start, stop),
        cmocka_unit_test_setup_teardown(test_what_others_changed_is_theirs, start, stop),
        cmocka_unit_test_setup_teardown(test_files_that_are_not_whole, start, stop),
        cmocka_unit_test_setup_teardown(test_group_id_with_nul_round_trips, start, stop),
        cmocka_unit_test_setup_teardown(test_a_torn_line_takes_no_other_with_it, start, stop),
        cmocka_unit_test_setup_teardown(test_the_last_is_the_last_by_any_clock, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
