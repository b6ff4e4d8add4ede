/* Tests the on-disk change journal and audit log of the console's admin actions, and using the
 * journal to resume or undo an action. */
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

#include "common/base/utf8.h"
#include "common/wire/kafka_error.h"
#include "console/core/app/command_table.h"
#include "console/core/change_journal/change_file.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/change_journal/change_list.h"
#include "console/core/ui/commands.h"
#include "console/features/brokers/kinds.h"
#include "console/features/changes/kinds.h"
#include "console/features/partitions/kinds.h"
#include "tests/console/driver/simulated_clock.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/support/test_main.h"

static struct cluster_state cluster;
static struct action action;
static struct change_journal *journal;
static char root[128];
static struct err_text why;

static int setup(void **state)
{
    (void)state;
    state_dir_create();
    snprintf(root, sizeof root, "%s/a/barnabas", state_dir);
    char state_home[128];
    snprintf(state_home, sizeof state_home, "%s/a", state_dir);
    setenv("XDG_STATE_HOME", state_home, 1);
    setenv("SSH_CONNECTION", "192.0.2.1 50000 192.0.2.2 22", 1);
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
    struct action_spec spec;
    spec = spec_of(&action_evacuate, "1");
    bulk_confirm(&cluster, &action, &spec);
}

static const struct action_response success = {.why = ""};

/* Runs the action's next admin request: writes it to the journal, applies it to the fake cluster,
 * and delivers the response and fresh metadata. */
static void step(int64_t now_ms)
{
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    bulk_apply_batch(&cluster, &action);
    change_journal_write_response(journal, &action, &success);
    action_on_response(&action, &success, now_ms);
    bulk_deliver_snapshot(&cluster, &action, now_ms);
    change_journal_write_outcome(journal, &action);
}

static void run(void)
{
    while (action.state == ACTION_READY) {
        step(RESPONSE_MS);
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

static void test_plan_is_written_before_sending(void **state)
{
    (void)state;
    char name[80];
    struct change_entry *r = NULL;
    evacuate();
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    assert_true(action.entry_id[0] != '\0');
    json_t *line = line_of("audit.jsonl", true);
    assert_word(line, "event", "request");
    assert_word(line, "id", action.entry_id);
    assert_word(line, "ssh_connection", "192.0.2.1 50000 192.0.2.2 22");
    assert_word(line, "cluster_id", "5L6g3nShT-eMCtK--X86sw");
    assert_non_null(json_string_value(json_object_get(line, "user")));
    assert_non_null(
        strstr(json_string_value(json_object_get(line, "undo_command")), action.entry_id));
    const json_t *change = json_array_get(json_object_get(line, "changes"), 0);
    assert_word(change, "topic", "orders");
    assert_int_equal(json_integer_value(json_array_get(json_object_get(change, "old"), 0)), 1);
    assert_int_equal(json_integer_value(json_array_get(json_object_get(change, "new"), 0)), 2);
    json_decref(line);
    assert_int_equal(change_file_read(root, action.entry_id, &r, &why), ERR_NONE);
    assert_int_equal(r->row_count, 3);
    assert_int_equal(r->rows[1].partition, 3);
    assert_int_equal(r->rows[1].before, 1);
    assert_int_equal(r->rows[1].after, 3);
    assert_int_equal(r->rows[1].replicas.ids[0], 1);
    assert_int_equal(r->rows[1].to_replicas.ids[2], 1);
    assert_true(uuid_equal(&r->rows[1].topic_id, &action.plan.rows[1].topic_id));
    assert_string_equal(r->status, "");
    assert_string_equal(r->kind, "evacuate");
    assert_int_equal(r->broker, 1);
    change_entry_free(r);
    assert_int_equal(mode_of(""), 0700);
    assert_int_equal(mode_of("plans"), 0700);
    assert_int_equal(mode_of("audit.jsonl"), 0600);
    snprintf(name, sizeof name, "plans/%s.jsonl", action.entry_id);
    assert_int_equal(mode_of(name), 0600);
}

static void test_response_is_journaled(void **state)
{
    (void)state;
    char name[80];
    bool failed[3] = {false, true, false};
    struct action_response partly = {.why = "",
                                     .code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                                     .message = "words",
                                     .done = 2,
                                     .failed = failed};
    evacuate();
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    action_sent(&action);
    change_journal_write_response(journal, &action, &partly);
    json_t *line = line_of("audit.jsonl", true);
    assert_word(line, "event", "response");
    assert_word(line, "result", "partial");
    assert_word(line, "error", "UNKNOWN_TOPIC_OR_PARTITION");
    assert_word(line, "message", "words");
    const json_t *changes = json_object_get(line, "changes");
    assert_true(json_is_false(json_object_get(json_array_get(changes, 0), "failed")));
    assert_true(json_is_true(json_object_get(json_array_get(changes, 1), "failed")));
    json_decref(line);
    action_on_response(&action, &partly, RESPONSE_MS);
    change_journal_write_outcome(journal, &action);
    snprintf(name, sizeof name, "plans/%s.jsonl", action.entry_id);
    /* A partly failed action must have no "end" record in its journal file, so that it can be
     * resumed. */
    line = line_of(name, true);
    assert_null(json_object_get(line, "end"));
    json_decref(line);
}

/* A timeout must be logged as an unknown outcome, because the controller may still apply the
 * request. */
static void test_timeout_is_journaled_as_unknown(void **state)
{
    (void)state;
    struct action_response late = {.why = "", .code = KAFKA_REQUEST_TIMED_OUT};
    evacuate();
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    action_sent(&action);
    change_journal_write_response(journal, &action, &late);
    json_t *line = line_of("audit.jsonl", true);
    assert_word(line, "result", "unknown");
    json_decref(line);
    for (int not_sent = 0; not_sent <= 1; not_sent++) {
        struct action_response lost = {
            .error = ERR_UNREACHABLE, .why = "lost", .not_sent = not_sent};
        change_journal_write_response(journal, &action, &lost);
        line = line_of("audit.jsonl", true);
        assert_word(line, "result", not_sent ? "not sent" : "unknown");
        json_decref(line);
    }
}

static void test_write_failure_blocks_request(void **state)
{
    (void)state;
    char path[128];
    evacuate();
    snprintf(path, sizeof path, "%s/a", state_dir);
    /* A regular file blocks the creation of the directory. */
    int fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
    close(fd);
    assert_int_not_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    assert_non_null(strstr(why.text, "cannot write the change journal: mkdir"));
    assert_non_null(strstr(why.text, "Set XDG_STATE_HOME to a writable directory"));
    action_abort(&action, why.text);
    assert_int_equal(action.result, ACTION_NOT_SENT);
    assert_true(panel_contains(&action, "Nothing was sent: cannot write the change journal"));
    unsetenv("XDG_STATE_HOME");
    unsetenv("HOME");
    action_free(&action);
    evacuate();
    assert_int_not_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    assert_non_null(strstr(why.text, "set XDG_STATE_HOME or HOME"));
}

/* Starts moving 60 leaderships off broker 1, then simulates a console crash after the first batch
 * of partitions. */
static void interrupt_evacuation(void)
{
    bulk_init(&cluster, 180);
    evacuate();
    step(RESPONSE_MS);
    step(RESPONSE_MS);
    assert_int_equal(action_progress(&action).done, ACTION_BATCH_ROWS);
    change_journal_free(journal);
    journal = change_journal_new();
    action_free(&action);
}

static void test_interrupted_action_is_found(void **state)
{
    (void)state;
    bulk_init(&cluster, 9);
    evacuate();
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    /* An action that is still running must not be reported as interrupted. */
    assert_null(change_journal_find_unfinished(journal, "5L6g3nShT-eMCtK--X86sw"));
    change_journal_free(journal);
    journal = change_journal_new();
    struct change_entry *r = change_journal_find_unfinished(journal, "5L6g3nShT-eMCtK--X86sw");
    assert_non_null(r);
    assert_string_equal(r->title, "Evacuate the leaders of broker 1");
    assert_null(change_journal_find_unfinished(journal, "another"));
    assert_int_equal(change_journal_forget(journal, r->id, &why), ERR_NONE);
    change_entry_free(r);
    assert_null(change_journal_find_unfinished(journal, "5L6g3nShT-eMCtK--X86sw"));
    assert_int_equal(change_journal_load(journal, "last", &r, &why), ERR_NONE);
    assert_string_equal(r->status, "forgotten");
    change_entry_free(r);
}

/* The dialog that offers to resume an interrupted action must not open while the user is typing a
 * command, or it would consume the keys. */
static void test_resume_prompt_waits_for_typing(void **state)
{
    struct ui ui;
    (void)state;
    interrupt_evacuation();
    const struct model *m = bulk_snapshot(&cluster);
    ui_init(&ui, command_table(), "", 2000);
    ui.journal = journal;
    ui_key(&ui, ':', 24);
    ui_show(&ui, m);
    model_unref(m);
    assert_false(action_dialog_offer_resume(&ui));
    ui_key(&ui, 'c', 24);
    assert_string_equal(ui.prompt.text, "c");
    ui_key(&ui, KEY_CODE_ESCAPE, 24);
    assert_true(action_dialog_offer_resume(&ui));
    assert_int_equal(ui.action.state, ACTION_RESUME_PROMPT);
    ui_free(&ui);
}

static void test_resume(void **state)
{
    (void)state;
    struct action_spec spec;
    interrupt_evacuation();
    struct change_entry *r = change_journal_find_unfinished(journal, "5L6g3nShT-eMCtK--X86sw");
    assert_non_null(r);
    char id[ACTION_ENTRY_ID_BYTES];
    snprintf(id, sizeof id, "%s", r->id);
    assert_int_equal(action_spec_replay(&spec, r, false, &why), ERR_NONE);
    bulk_confirm(&cluster, &action, &spec);
    assert_int_equal(action.plan.change_count, 10);
    run();
    assert_int_equal(action.result, ACTION_DONE);
    /* The resumed action continues its original journal entry instead of creating a new one. */
    assert_string_equal(action.entry_id, id);
    assert_null(change_journal_find_unfinished(journal, "5L6g3nShT-eMCtK--X86sw"));
    for (int i = 0; i < 180; i++) {
        assert_int_not_equal(cluster.p[i].leader, 1);
    }
    assert_int_equal(change_journal_load(journal, id, &r, &why), ERR_NONE);
    assert_string_equal(r->status, "done");
    change_entry_free(r);
}

static void assert_initial_state(void)
{
    struct cluster_state first;
    bulk_init(&first, cluster.count);
    for (int i = 0; i < cluster.count; i++) {
        assert_int_equal(cluster.p[i].leader, first.p[i].leader);
        assert_memory_equal(cluster.p[i].replicas, first.p[i].replicas, sizeof first.p[i].replicas);
    }
}

static void test_undo(void **state)
{
    (void)state;
    struct action_spec spec;
    interrupt_evacuation();
    struct change_entry *r = change_journal_find_unfinished(journal, "5L6g3nShT-eMCtK--X86sw");
    assert_int_equal(action_spec_replay(&spec, r, true, &why), ERR_NONE);
    bulk_confirm(&cluster, &action, &spec);
    assert_int_equal(action.plan.change_count, ACTION_BATCH_ROWS);
    run();
    assert_int_equal(action.result, ACTION_DONE);
    assert_true(panel_contains(&action, "Undone: 50 partitions."));
    assert_initial_state();
    assert_null(change_journal_find_unfinished(journal, "5L6g3nShT-eMCtK--X86sw"));
    assert_null(change_journal_find_in_effect(journal, "5L6g3nShT-eMCtK--X86sw", "evacuate", 1));
}

static void test_restore(void **state)
{
    (void)state;
    struct action_spec spec;
    evacuate();
    run();
    assert_int_equal(action.result, ACTION_DONE);
    action_free(&action);
    assert_null(change_journal_find_in_effect(journal, "5L6g3nShT-eMCtK--X86sw", "evacuate", 2));
    assert_null(change_journal_find_in_effect(journal, "another", "evacuate", 1));
    struct change_entry *r =
        change_journal_find_in_effect(journal, "5L6g3nShT-eMCtK--X86sw", "evacuate", 1);
    assert_non_null(r);
    char id[ACTION_ENTRY_ID_BYTES];
    snprintf(id, sizeof id, "%s", r->id);
    assert_int_equal(action_spec_replay(&spec, r, true, &why), ERR_NONE);
    bulk_confirm(&cluster, &action, &spec);
    run();
    assert_initial_state();
    assert_null(change_journal_find_in_effect(journal, "5L6g3nShT-eMCtK--X86sw", "evacuate", 1));
    assert_int_equal(change_journal_load(journal, id, &r, &why), ERR_NONE);
    assert_string_equal(r->undone_by, action.entry_id);
    assert_int_equal(action_spec_replay(&spec, r, true, &why), ERR_UNSUPPORTED);
    assert_non_null(strstr(why.text, "was already undone by"));
    change_entry_free(r);
    /* An undo can itself be undone. */
    assert_int_equal(change_journal_load(journal, "last", &r, &why), ERR_NONE);
    action_free(&action);
    assert_int_equal(action_spec_replay(&spec, r, true, &why), ERR_NONE);
    bulk_confirm(&cluster, &action, &spec);
    run();
    assert_int_equal(cluster.p[0].leader, 2);
}

static void undo_last(void)
{
    struct action_spec spec;
    struct change_entry *r = NULL;
    action_free(&action);
    assert_int_equal(change_journal_load(journal, "last", &r, &why), ERR_NONE);
    assert_int_equal(action_spec_replay(&spec, r, true, &why), ERR_NONE);
    const struct model *m = bulk_snapshot(&cluster);
    assert_int_equal(action_open(&action, m, "x", &spec, &why), ERR_NONE);
    model_unref(m);
}

/* An undo cancels the ongoing reassignment instead of waiting for the copy to finish. */
static void test_undo_cancels_ongoing_reassignment(void **state)
{
    (void)state;
    struct action_spec spec;
    const struct bulk_partition before = {.leader = 2, .replicas = {1, 2}};
    cluster.p[0] = before;
    spec = spec_of(&action_reassign, "orders-0 4,2");
    bulk_confirm(&cluster, &action, &spec);
    step(RESPONSE_MS);
    /* The reassignment cannot be undone while the partition is offline, because there is no leader
     * to copy from. */
    cluster.p[0] = (struct bulk_partition){.leader = MODEL_NO_BROKER, .replicas = {4, 2}};
    undo_last();
    assert_true(panel_contains(&action, "the partition is offline"));
    /* A reassignment started by another client is left alone. */
    cluster.p[0] = (struct bulk_partition){.leader = 2, .replicas = {3, 2, 1}, .leaving = 1};
    undo_last();
    assert_true(panel_contains(&action, "a reassignment is in progress"));
    assert_false(action.plan.possible);
    cluster.p[0] =
        (struct bulk_partition){.leader = 2, .replicas = {4, 2, 1}, .leaving = 1, .joining = 4};
    undo_last();
    assert_true(panel_contains(&action, "orders-0  leader 2; replicas 4,2 -> 1,2"));
    action_mark_drawn(&action, true, 1);
    assert_true(action_handle_key(&action, 'y', CONFIRMED_MS));
    bulk_deliver_snapshot(&cluster, &action, AFTER_MS);
    run();
    assert_int_equal(action.result, ACTION_DONE);
    assert_memory_equal(&cluster.p[0], &before, sizeof before);
    undo_last(); /* The undo can itself be undone. */
    assert_true(panel_contains(&action, "orders-0  leader 2; replicas 1,2 -> 4,2"));
}

/* A cancellation cannot be undone, because it discards the reassignment's target replica list. */
static void test_cancellation_cannot_be_undone(void **state)
{
    (void)state;
    struct action_spec spec;
    struct change_entry *r = NULL;
    cluster.p[0].replicas[0] = 4;
    cluster.p[0].leaving = 3;
    spec = spec_of(&action_reassign, "orders-0 cancel");
    bulk_confirm(&cluster, &action, &spec);
    step(RESPONSE_MS);
    assert_int_equal(action.result, ACTION_DONE);
    assert_false(panel_contains(&action, "barnabas change undo"));
    assert_int_equal(change_journal_load(journal, "last", &r, &why), ERR_NONE);
    assert_int_equal(action_spec_replay(&spec, r, true, &why), ERR_UNSUPPORTED);
    change_entry_free(r);
}

/* Undo must skip the partitions that have changed since the original action. */
static void test_undo_skips_modified_partitions(void **state)
{
    (void)state;
    struct action_spec spec;
    evacuate();
    run();
    action_free(&action);
    cluster.p[0].replicas[1] = 4; /* Another client reassigns partition 0 to brokers 2,4,1. */
    cluster.p[3].out_of_sync = 1; /* The original leader is out of the ISR. */
    struct change_entry *r = NULL;
    assert_int_equal(change_journal_load(journal, "last", &r, &why), ERR_NONE);
    assert_int_equal(action_spec_replay(&spec, r, true, &why), ERR_NONE);
    const struct model *m = bulk_snapshot(&cluster);
    assert_int_equal(action_open(&action, m, "x", &spec, &why), ERR_NONE);
    model_unref(m);
    assert_true(panel_contains(&action, "orders-0  left out: the replicas have changed since"));
    assert_true(panel_contains(&action, "orders-3  left out: the target leader is not in the ISR"));
    assert_true(panel_contains(&action, "orders-6  leader 2 -> 1; replicas 2,3,1 -> 1,2,3"));
    assert_true(panel_contains(&action, "3 in total: 1 to change, 0 already done, 2 left out"));
    action_free(&action);
    cluster.recreated = 8;
    assert_int_equal(change_journal_load(journal, "last", &r, &why), ERR_NONE);
    assert_int_equal(action_spec_replay(&spec, r, true, &why), ERR_NONE);
    m = bulk_snapshot(&cluster);
    assert_int_equal(action_open(&action, m, "x", &spec, &why), ERR_NONE);
    model_unref(m);
    assert_true(panel_contains(&action, "the topic was deleted and recreated"));
    assert_false(action.plan.possible);
}

/* An incomplete or malformed plan file is reported as corrupt and never offered for resuming. */
static void test_incomplete_files(void **state)
{
    (void)state;
    static const char *const lines[] = {
        "",
        "{\"plan\":\"x\",\"rows\":2}\n{\"row\":0}\n{\"planned\":2}\n",
        "{\"plan\":\"x\",\"rows\":1}\n{\"row\":0}\n",
        "{\"plan\":\"x\",\"rows\":-5}\n{\"row\":0}\n{\"planned\":1}\nnonsense\n",
        "{\"row\":0}\n{\"planned\":1}\n",
    };
    struct change_entry *r = NULL;
    assert_int_equal(change_file_create_dirs(root, &why), ERR_NONE);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        char id[ACTION_ENTRY_ID_BYTES];
        int fd = -1;
        assert_int_equal(change_file_create(root, CHANGE_ID_LOCAL, id, &fd, &why), ERR_NONE);
        assert_int_equal(write(fd, lines[i], strlen(lines[i])), (int)strlen(lines[i]));
        close(fd);
        assert_int_equal(change_journal_load(journal, id, &r, &why), ERR_CORRUPT);
        assert_non_null(strstr(why.text, "nothing was sent"));
    }
    assert_null(change_journal_find_unfinished(journal, ""));
    assert_int_equal(change_journal_load(journal, "../audit", &r, &why), ERR_NOT_FOUND);
    assert_int_equal(change_journal_load(journal, "missing", &r, &why), ERR_NOT_FOUND);
    assert_non_null(strstr(why.text, "action missing is not in the change journal"));
}

static void test_excessive_row_count(void **state)
{
    (void)state;
    char id[ACTION_ENTRY_ID_BYTES];
    int fd = -1;
    struct change_entry *r = NULL;
    assert_int_equal(change_file_create_dirs(root, &why), ERR_NONE);
    assert_int_equal(change_file_create(root, CHANGE_ID_LOCAL, id, &fd, &why), ERR_NONE);
    dprintf(fd, "{\"plan\":\"x\",\"rows\":10000001}\n");
    for (int i = 0; i < 20000; i++) {
        dprintf(fd, "{\"row\":%d}\n", i);
    }
    close(fd);
    assert_int_equal(change_file_read(root, id, &r, &why), ERR_CORRUPT);
}

/* A full disk can leave a partial line in the journal. Records appended after it must still be
 * readable. */
static void test_append_after_torn_line(void **state)
{
    (void)state;
    static const char torn[] = "{\"plan\":\"x\",\"rows\":0}\n{\"planned\":0}\n{\"answered\":\"";
    char id[ACTION_ENTRY_ID_BYTES];
    int fd = -1;
    struct change_entry *r = NULL;
    assert_int_equal(change_file_create_dirs(root, &why), ERR_NONE);
    assert_int_equal(change_file_create(root, CHANGE_ID_LOCAL, id, &fd, &why), ERR_NONE);
    assert_int_equal(write(fd, torn, sizeof torn - 1), (int)sizeof torn - 1);
    assert_int_equal(change_file_append(fd, json_pack("{s:s}", "end", "done"), id, &why), ERR_NONE);
    close(fd);
    assert_int_equal(change_journal_load(journal, id, &r, &why), ERR_NONE);
    assert_string_equal(r->status, "done");
    change_entry_free(r);
}

/* `barnabas change undo last` must find the newest entry even if the clock was set back. */
static void test_ids_increase_when_clock_goes_back(void **state)
{
    (void)state;
    static const int64_t clocks[] = {1900000000000, 1800000000000, 1800000001000, 1900000000500};
    char last[ACTION_ENTRY_ID_BYTES] = "";
    assert_int_equal(change_file_create_dirs(root, &why), ERR_NONE);
    for (size_t i = 0; i < sizeof clocks / sizeof *clocks; i++) {
        char id[ACTION_ENTRY_ID_BYTES];
        int fd = -1;
        clock_freeze(clocks[i]);
        assert_int_equal(change_file_create(root, CHANGE_ID_LOCAL, id, &fd, &why), ERR_NONE);
        close(fd);
        assert_true(strcmp(id, last) > 0);
        snprintf(last, sizeof last, "%s", id);
    }
}

static const struct unplanned_change produce = {"produce", "Produce", "it is final", "id",
                                                .bootstrap = "host:1"};

static void assert_undo_last_fails(const char *reason)
{
    struct action_spec spec;
    assert_int_not_equal(
        action_parse(&spec, &action_undo, (const char *[]){"last"}, 1, 0, journal, &why), ERR_NONE);
    assert_non_null(strstr(why.text, reason));
    assert_non_null(strstr(why.text, "to undo an earlier change"));
}

/* All entries are from the same millisecond. */
static void test_last_passes_over_no_change(UNUSED void **state)
{
    char id[ACTION_ENTRY_ID_BYTES];
    int fd = -1;
    struct change_entry *r = NULL;
    struct action_spec spec;
    clock_freeze(1900000000000);
    evacuate();
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    change_journal_free(journal);
    journal = change_journal_new();
    change_journal_end_direct(change_journal_begin_direct(&produce, &why), ACTION_REJECTED, "");
    assert_int_equal(change_journal_load(journal, "last", &r, &why), ERR_NONE);
    assert_string_equal(r->id, action.entry_id);

    change_journal_free(
        change_journal_begin_direct(&produce, &why)); /* As if the process were killed. */
    assert_undo_last_fails("(Produce) cannot be undone: it is final");
    assert_int_equal(change_file_create(root, CHANGE_ID_LOCAL, id, &fd, &why), ERR_NONE);
    close(fd);
    assert_undo_last_fails("damaged");

    assert_string_equal(change_journal_resolve_unfinished(journal, "last", id), r->id);
    action_free(&action);
    assert_int_equal(action_spec_replay(&spec, r, false, &why), ERR_NONE);
    bulk_confirm(&cluster, &action, &spec);
    run();
    assert_int_equal(change_journal_load(journal, "last", &r, &why), ERR_NONE);
    assert_string_equal(r->id, id);
    change_entry_free(r);
}

static void test_direct_writes_displace_no_action(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    char **ids = NULL;
    struct change_list history = {0};
    evacuate();
    run();
    change_journal_end_direct(change_journal_begin_direct(&produce, &why), ACTION_DONE, "");
    assert_int_equal(change_file_list(root, &arena, &ids), 2);
    for (int i = 0; i < CHANGE_FILES_MAX + 50; i++) {
        assert_int_equal(
            link(TEXT_FORMAT("%s/plans/%s.jsonl", root, ids[0]),
                 TEXT_FORMAT("%s/plans/20990101-0000%02d-%02dw.jsonl", root, i / 100, i % 100)),
            0);
    }
    change_journal_end_direct(change_journal_begin_direct(&produce, &why), ACTION_DONE, "");
    assert_int_equal(change_file_list(root, &arena, &ids), CHANGE_FILES_MAX + 2);
    change_list_update(&history, NULL, NULL);
    assert_int_equal(history.count, CHANGE_LIST_MAX_DIRECT + 1);
    change_list_free(&history);
    struct change_entry *r =
        change_journal_find_in_effect(journal, action.cluster_id, "evacuate", 1);
    assert_non_null(r);
    change_entry_free(r);
}

/* A group id that contains a NUL must be read back from the journal unchanged, or undo would act on
 * a different group. */
static void test_group_id_with_nul_round_trips(void **state)
{
    (void)state;
    struct change_entry *r = NULL;
    evacuate();
    snprintf(action.spec.group, sizeof action.spec.group, "a" UTF8_INTERNAL_NUL "b");
    assert_int_equal(change_journal_write_request(journal, &action, &why), ERR_NONE);
    assert_int_equal(change_file_read(root, action.entry_id, &r, &why), ERR_NONE);
    assert_string_equal(r->group, action.spec.group);
    change_entry_free(r);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_plan_is_written_before_sending, setup, teardown),
        cmocka_unit_test_setup_teardown(test_response_is_journaled, setup, teardown),
        cmocka_unit_test_setup_teardown(test_timeout_is_journaled_as_unknown, setup, teardown),
        cmocka_unit_test_setup_teardown(test_write_failure_blocks_request, setup, teardown),
        cmocka_unit_test_setup_teardown(test_interrupted_action_is_found, setup, teardown),
        cmocka_unit_test_setup_teardown(test_resume_prompt_waits_for_typing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_resume, setup, teardown),
        cmocka_unit_test_setup_teardown(test_undo, setup, teardown),
        cmocka_unit_test_setup_teardown(test_restore, setup, teardown),
        cmocka_unit_test_setup_teardown(test_undo_cancels_ongoing_reassignment, setup, teardown),
        cmocka_unit_test_setup_teardown(test_cancellation_cannot_be_undone, setup, teardown),
        cmocka_unit_test_setup_teardown(test_undo_skips_modified_partitions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_incomplete_files, setup, teardown),
        cmocka_unit_test_setup_teardown(test_excessive_row_count, setup, teardown),
        cmocka_unit_test_setup_teardown(test_group_id_with_nul_round_trips, setup, teardown),
        cmocka_unit_test_setup_teardown(test_append_after_torn_line, setup, teardown),
        cmocka_unit_test_setup_teardown(test_ids_increase_when_clock_goes_back, setup, teardown),
        cmocka_unit_test_setup_teardown(test_last_passes_over_no_change, setup, teardown),
        cmocka_unit_test_setup_teardown(test_direct_writes_displace_no_action, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
