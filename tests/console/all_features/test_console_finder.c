/* Tests finding by a part of a name at the `:` prompt. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "console/core/change_journal/change_journal.h"
#include "console/core/feature.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/term/screen.h"
#include "console/core/text/name_match.h"
#include "console/features/brokers/screens.h"
#include "console/features/changes/screens.h"
#include "console/features/clients/screens.h"
#include "console/features/connect/facts.h"
#include "console/features/groups/screens.h"
#include "console/features/overview/screens.h"
#include "console/features/partitions/screens.h"
#include "console/features/quorum/screens.h"
#include "console/features/records/screens.h"
#include "console/features/records/screens/record_view.h"
#include "console/features/schemas/screens.h"
#include "console/features/transactions/screens.h"
#include "console/features/what_if/screens.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

static void press(int key)
{
    ui_key(&ui, key, screen_rows(screen));
}

static void show(struct model *m)
{
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
}

static void test_ranking(UNUSED void **state)
{
    static const struct {
        const char *query;
        enum name_match match;
    } cases[] = {
        {"topic alter-config", NAME_MATCH_EXACT},
        {" TOPIC Alter-config", NAME_MATCH_EXACT},
        {"", NAME_MATCH_PREFIX},
        {"topic al", NAME_MATCH_PREFIX},
        {"CONF", NAME_MATCH_WORD},
        {"c", NAME_MATCH_WORD},
        {"config  top", NAME_MATCH_WORD},
        {"fig", NAME_MATCH_SUBSTRING},
        {"fig topic", NAME_MATCH_SUBSTRING},
        {"retent", NAME_MATCH_HELP},
        {"retention topic", NAME_MATCH_HELP},
        {"tention", NAME_MATCH_NONE},
        {"topic group", NAME_MATCH_NONE},
        {".*", NAME_MATCH_NONE},
        {"t t t t t t t t", NAME_MATCH_WORD},
        {"t t t t t t t t t t", NAME_MATCH_NONE},
    };
    LOCAL_ARENA(arena);
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct name_query q = name_match_parse(&arena, c->query);
        assert_int_equal(name_match_rank(&q, "topic alter-config", "change retention"), c->match);
    }
}

static void test_enter_opens_or_fills_in(UNUSED void **state)
{
    /* The keys, and the line that has run or, if it ends with a space, has been filled in. */
    static const char *const cases[][2] = {
        {":retention", "topic alter "},
        {":lag", "groups"},
        {":undelete", "topic undelete "},
        {":drain", "broker drain "},
        {":healing", "healing describe"},
        {":self-h", "self-healing"},
        {":backup", "backups"},
        {":chang", "changes"},
        {":undo", "change undo "},
        {":move leader", "partition move-leader "},
        {":pause connector", "connector pause "},
        {":qui", "quit "},
        {":forget", "change forget "},
        {":RDERS", "topic describe --flow orders"},
        {":orders topic", "topic describe --flow orders"},
        {":work", "group describe workers"},
        {":2", "broker describe --leaders 2"},
        {":broker 2", "broker describe --leaders 2"},
        {":alpha", "broker describe --leaders 2"},
        {":west", "broker describe --leaders 3"},
        {":members", "group describe --members "},
        {"5:members", "group describe --members"},
        {"3/orders\n:retention\n", "topic alter orders "},
        {":barnabas cluster check", "barnabas cluster check"},
        {":bundle", "cluster bundle"},
    };
    struct model *m = model_copy(model);
    m->brokers[0].rack = "2";
    m->brokers[1].host = "alpha.example";
    m->brokers[2].rack = "eu-west";
    show(m);
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        keys(TEXT_FORMAT("\033:quorum\n%s\n", cases[i][0]));
        assert_string_equal(ui.prompt.text, cases[i][1]);
        assert_int_equal(ui.prompt.open, cases[i][1][strlen(cases[i][1]) - 1] == ' ');
        assert_int_equal(ui.action.state, ACTION_CLOSED);
    }
    assert_true(shows("in a shell: barnabas cluster bundle FILE"));
    assert_false(ui.quit);
}

static void test_arguments_start_from_the_selected_row(UNUSED void **state)
{
    ui_show(&ui, model);
    keys("2j:evacu\n");
    check("find-argument");
    keys("\n");
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    assert_string_equal(ui.action.plan.title, "Evacuate the leaders of broker 2");
    keys(":evacu\n");
    press(KEY_CODE_DOWN);
    keys("\n");
    assert_string_equal(ui.action.plan.title, "Evacuate the leaders of broker 1");
    keys(":groups\n:mute\n\n");
    assert_true(ui.prompt.open || ui.message[0] != '\0');
    assert_int_equal(mismatches, 0);
}

static void test_selection_survives_a_snapshot(UNUSED void **state)
{
    keys(":tokens\n:orders");
    assert_false(shows("show who writes"));
    ui_show(&ui, model);
    assert_true(shows("show who writes"));
    keys("\t");
    struct model *m = model_copy(model);
    model_find_topic(m, "orders")->name = "orders2";
    show(m);
    keys("\n");
    assert_string_equal(ui.message, "topic orders: not found; did you mean orders2?");
    ui_show_recorded(&ui, model, 1, 1);
    keys(":rders\n");
    assert_string_equal(ui_view(&ui)->scope.topic, "orders");
    keys(":");
    press(KEY_CODE_DOWN);
    press(KEY_CODE_UP);
    check("find-views");
    press(KEY_CODE_UP);
    assert_string_equal(ui.prompt.text, "topic describe --flow orders");
    assert_int_equal(mismatches, 0);
}

static void test_hostile_names(UNUSED void **state)
{
    static const char *const cases[][2] = {{"quit", "quit"},
                                           {"topic delete orders", "delete orders"},
                                           {"zz\033[2J\n\xff", "zz"},
                                           {"zz' \"a\\' b", "zz"},
                                           {"--zz", "zz"},
                                           {" zz ", "zz"}};
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        struct model *m = model_copy(model);
        m->groups[0].group = cases[i][0];
        model_sort(m);
        show(m);
        keys(TEXT_FORMAT(":%s\t%s", cases[i][1], i == 0 ? "\t" : ""));
        assert_false(shows("\033") || shows("^["));
        keys("\n");
        assert_string_equal(ui_view(&ui)->scope.group, cases[i][0]);
        assert_false(ui.quit);
    }
}

static void test_any_selected_name_is_the_default(UNUSED void **state)
{
    static const char *const names[] = {"zz top", "zz' \"a", "--zz",     "-zz x",
                                        "@zz",    "zz*",     "zz\033[2J"};
    FOR_EACH(name, names, ARRAY_LENGTH(names)) {
        struct model *m = model_copy(model);
        m->groups[0].group = *name;
        model_sort(m);
        show(m);
        keys(":groups zz\n:group delete \n");
        assert_string_equal(ui.action.spec.group, *name);
        keys("\033o\t");
        assert_true(ends_with(ui.prompt.text, " earliest"));
        assert_false(shows("\033") || shows("^["));
        keys("\033");
    }
    keys("2j :evacu\n\n");
    assert_string_equal(ui.action.plan.title, "Evacuate the leaders of broker 2");
}

static void test_a_name_that_does_not_fit_leaves_no_default(UNUSED void **state)
{
    struct model *m = model_copy(model);
    m->groups[0].group = arena_printf(&m->arena, "zz%0*d", PROMPT_MAX_BYTES, 0);
    model_sort(m);
    show(m);
    keys(":groups zz\n:group delete ");
    assert_false(ui.prompt.choices.has_default);
}

static void test_the_best_of_many_names_is_kept(UNUSED void **state)
{
    enum { COUNT = 100000 };
    LOCAL_ARENA(arena);
    struct model large = *model;
    large.groups = arena_array(&arena, COUNT, sizeof *large.groups);
    large.group_count = COUNT;
    for (int i = 0; i < COUNT; i++) {
        large.groups[i].group = arena_printf(&arena, "a-z%d", i);
    }
    large.groups[0].group = arena_printf(&arena, "z%0500d", 0); /* Its command does not fit. */
    large.groups[COUNT - 1].group = "z";
    ui.model = &large;
    keys(":z");
    ui.model = NULL;
    assert_string_equal(ui.prompt.choices.items[0].name, "z");
    assert_string_equal(ui.prompt.choices.items[1].name, "a-z1");
    assert_true(shows("100+ found"));
}

/* Moves down the list of the empty prompt to the view, and presses Enter. */
static void choose_view(const struct view_ops *ops)
{
    /* These show a row of another view, and have no name that could be typed. */
    if (ops == &view_dir_replicas || ops == &view_client || ops == &view_incident) {
        keys(":open\n");
        return;
    }
    keys(":");
    assert_false(ui.prompt.choices.truncated);
    for (int i = 0; i < ui.prompt.choices.count; i++) {
        LOCAL_ARENA(arena);
        struct command_call call;
        press(KEY_CODE_DOWN);
        struct name_query q = name_match_parse(&arena, ui.prompt.text);
        assert_true(command_resolve(ui.grammar, q.words, q.count, &call));
        if (command_view(call.command) == ops && call.command->access != COMMAND_WRITES) {
            assert_true(shows(TEXT_FORMAT("  %s  ", ui.prompt.text)));
            keys("\n");
            return;
        }
    }
    fail_msg("no command opens the view %s", ops->name);
}

/* Views name each other by strings, which the compiler cannot check. view_named() asserts. */
static void test_every_link_leads_to_one_view(UNUSED void **state)
{
    FOR_EACH_VIEW(ops) {
        assert_ptr_equal(view_named(ops->name), ops);
        const char *const links[] = {ops->tab, ops->opens, ops->below_details};
        FOR_EACH(name, links, ARRAY_LENGTH(links)) {
            assert_true(*name == NULL || view_named(*name) != NULL);
        }
    }
    FEATURES_EACH(list, extensions) {
        for (auto x = list; *x != NULL; x++) {
            assert_true((*x)->view == NULL || view_named((*x)->view) != NULL);
        }
    }
}

static void test_every_view_before_the_first_snapshot(UNUSED void **state)
{
    FOR_EACH_SCREEN(ops) {
        choose_view(ops);
        assert_true(ui_view(&ui)->ops == ops || ui.prompt.open || ui.message[0] != '\0');
        free(dump());
        keys("\033");
    }
}

/* Adds the kinds of object that the fixture lacks. */
static void show_every_kind(void)
{
    static struct model_connector connector = {"archive", "default", "archive", .type = "sink"};
    static struct model_connect connect = {.connectors = &connector, .connector_count = 1};
    static struct model_client client = {"app", "User:a", .host = "h", .client_id = "app"};
    static struct model_clients clients = {.items = &client, .count = 1};
    static struct model_event event = {1, MODEL_HEALTH_OK, "broker 1", "started", .id = 1};
    struct model *m = model_copy(model);
    struct err_text why;
    model_freeze(m);
    connect_facts_of(m)->polled = &connect;
    m->clients = &clients;
    m->events = &event;
    m->event_count = 1;
    ui_show(&ui, m);
    model_unref(m);
    keys(":topic create new 1 1\n");
    ui.action.state = ACTION_READY;
    assert_int_equal(change_journal_write_request(ui.journal, &ui.action, &why), ERR_NONE);
    action_free(&ui.action);
}

static void test_every_view_is_reached(UNUSED void **state)
{
    /* A view of one object needs the keys that select a row, or else arguments. */
    static const struct {
        const char *view;
        const char *select;
        const char *arguments;
    } ways[] = {
        {"group", .select = "5"},
        {"members of group", .select = ":workers\n"},
        {"tasks of group", .select = "5"},
        {"topics of group", .arguments = "workers\n"},
        {"messages", .select = "4"},
        {"message", .select = ":messages orders\n"},
        {"schema", .select = ":schema describe s\n"},
        {"transaction", .arguments = "payments\n"},
        {"replicas", .select = ":log-dirs\n"},
        {"client", .select = ":clients\n"},
        {"partition", .select = "4"},
        {"what-if", .select = "2"},
        {"change", .arguments = "last\n"},
        {"incident", .select = ":events\n"},
        {"connector", .select = ":connectors\n"},
        {"connector-offsets", .select = ":rchiv\n"},
    };
    char directory[] = "/tmp/barnabas-finder-XXXXXX";
    assert_non_null(mkdtemp(directory));
    setenv("XDG_STATE_HOME", directory, 1);
    ui.journal = change_journal_new();
    show_every_kind();
    FOR_EACH_SCREEN(ops) {
        keys(ops == &view_quorum ? ":tokens\n" : ":quorum\n");
        int way = FIND_INDEX(i, ARRAY_LENGTH(ways), str_equal(ways[i].view, ops->name));
        keys(way < 0 ? "" : text_or(ways[way].select, ""));
        if (record_view_list(ui_view(&ui)) != NULL) {
            record_list_add(record_view_list(ui_view(&ui)),
                            &(struct message){.key.raw = message_text_bytes("k"),
                                              .value.raw = message_text_bytes("v")});
            view_reload(ui_view(&ui));
        }
        choose_view(ops);
        keys(way < 0 ? "" : text_or(ways[way].arguments, ""));
        if (ui_view(&ui)->ops != ops || ui.prompt.open) {
            fail_msg(":%s did not open %s: %s", ui.prompt.text, ops->name, ui.message);
        }
    }
    change_journal_free(ui.journal);
    assert_int_equal(system(TEXT_FORMAT("rm -r %s", directory)), 0);
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ranking),
        cmocka_unit_test_setup_teardown(test_enter_opens_or_fills_in, start, stop),
        cmocka_unit_test_setup_teardown(test_arguments_start_from_the_selected_row, start, stop),
        cmocka_unit_test_setup_teardown(test_selection_survives_a_snapshot, start, stop),
        cmocka_unit_test_setup_teardown(test_hostile_names, start, stop),
        cmocka_unit_test_setup_teardown(test_any_selected_name_is_the_default, start, stop),
        cmocka_unit_test_setup_teardown(test_a_name_that_does_not_fit_leaves_no_default, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_the_best_of_many_names_is_kept, start, stop),
        cmocka_unit_test_setup_teardown(test_every_link_leads_to_one_view, start, stop),
        cmocka_unit_test_setup_teardown(test_every_view_before_the_first_snapshot, start, stop),
        cmocka_unit_test_setup_teardown(test_every_view_is_reached, start, stop),
    };
    bool applies = screen_columns(screen) == UI_MIN_COLUMNS && text_is_utf8();
    return applies ? cmocka_run_group_tests_name(name, tests, NULL, NULL) : 0;
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
