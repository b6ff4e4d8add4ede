/* Tests the menu and the keys against the tables of views, row actions, commands and keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/app/command_table.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/security.h"
#include "console/core/snapshot/shared_entries.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/set_aside_report.h"
#include "console/core/snapshot/transactions.h"
#include "console/core/ui/row_actions.h"
#include "console/core/ui/ui_internal.h"
#include "console/features/backups/facts.h"
#include "console/features/backups/screens.h"
#include "console/features/brokers/kinds.h"
#include "console/features/changes/screens.h"
#include "console/features/connect/facts.h"
#include "console/features/groups/screens.h"
#include "console/features/partitions/screens.h"
#include "console/features/records/formats/message.h"
#include "console/features/records/screens.h"
#include "console/features/security/screens.h"
#include "console/features/set_aside/screens.h"
#include "console/features/settings/screens.h"
#include "console/features/topics/kinds.h"
#include "console/features/what_if/screens.h"
#include "tests/console/driver/headless_screen.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

enum { MAX_ROWS = 512 };
#define CHANGE_ID "20260101-000000-1"

static struct change_journal *journal;
static bool has_stopped_broker;

static void press(int key)
{
    ui_key(&ui, key, screen_rows(screen));
}

static void show(struct model *draft)
{
    model_freeze(draft);
    ui_show(&ui, draft);
    model_unref(draft);
}

static void test_the_first_help_page_shows_all_of_at_most_25_letters(UNUSED void **state)
{
    int count = 0;
    int letters = 0;
    const struct key_binding *table = keys_table(&count);
    ui_show(&ui, model);
    keys("?");
    FOR_EACH(b, table, count) {
        FOR_EACH(key, b->keys, ARRAY_LENGTH(b->keys)) {
            if (*key < 128 && isalpha(*key)) {
                letters++;
                assert_true(shows(TEXT_FORMAT(" %c %s", *key, b->label)));
            }
        }
        assert_true(b->input < INPUT_FIRST_OF_OBJECT || b->input == INPUT_DELETE ||
                    b->keys[0] > ' ');
    }
    assert_in_range(letters, 20, 25);
}

static bool applies_to(const struct row_action *a, const struct object_kind *kind)
{
    return kind != NULL &&
           (ARRAY_CONTAINS(a->kinds, ARRAY_LENGTH(a->kinds), kind) || applies_to(a, kind->base));
}

static void test_a_key_has_one_meaning_for_each_kind(UNUSED void **state)
{
    bool is_used[INPUT_COUNT] = {false};
    for (const struct row_action *a = row_actions_all(); a->label != NULL; a++) {
        for (const struct row_action *b = row_actions_all(); b->label != NULL; b++) {
            /* The object's state chooses among actions that share a key, and the hint says which.
             */
            bool follows_state = a->find_obstacle != NULL && b->find_obstacle != NULL &&
                                 a->hint != NULL && b->hint != NULL;
            assert_true(a == b || a->input == INPUT_NONE || a->input != b->input || follows_state ||
                        !ARRAY_ANY(kind, a->kinds, ARRAY_LENGTH(a->kinds), applies_to(b, *kind)));
        }
        is_used[a->input] = true;
    }
    for (int input = INPUT_FIRST_OF_OBJECT; input < INPUT_COUNT; input++) {
        assert_true(is_used[input]);
    }
}

/* Shows the fixture with a reassignment, a restore, a connector and a streams group that a
 * transaction blocks. */
static void show_busy_cluster(void)
{
    static struct model_transaction transaction = {"payments", .producer_id = 7,
                                                   .state = "Ongoing"};
    static struct model_goal goal = {.trigger = HEALING_RACK,
                                     .broker = MODEL_NO_BROKER,
                                     .state = HEALING_GOAL_WAITING,
                                     .reason = ""};
    static struct model_healing healing = {
        .state = HEALING_PAUSED, .goals = &goal, .goal_count = 1};
    static struct model_restore restore = {"orders", .key_prefix = "", .cluster_id = ""};
    static struct model_connector connector = {.id = "orders", .type = "sink"};
    static struct model_connect connect = {.connectors = &connector, .connector_count = 1};
    static struct model_backlog backlog = {.producer_id = 7};
    static struct shared_object cluster = {ACL_CLUSTER, .broker = MODEL_NO_BROKER};
    static struct shared_entry note = {
        "n1", SHARED_NOTE, .author = {"User:a", "h", "a", 1}, .summary = "text", &cluster, 1};
    static struct shared_entries shared = {.is_read = true, .items = &note, .count = 1};
    struct model *m = model_copy(model);
    struct model_group *g = model_find_group(m, "workers");
    model_find_partition(m, "orders", 0)->replicas[1].adding = true;
    m->brokers[0].alive = !has_stopped_broker;
    model_freeze(m);
    m->transactions = (struct model_transactions){&transaction, .count = 1};
    *backup_restores(m) = (struct backup_restores){&restore, 1};
    connect_facts_of(m)->polled = &connect;
    m->healing = &healing;
    m->shared = &shared;
    g->type = "streams";
    for (struct model_offset *o = g->offsets; o < g->offsets + g->offset_count; o++) {
        o->progress = MODEL_BLOCKED;
        o->stable_offset = backlog.next_offset = o->committed = 1;
        o->backlog = &backlog;
    }
    ui_show(&ui, m);
    model_unref(m);
}

static const struct message record = {.key.raw = {NULL, -1}, .value.raw = {NULL, -1}};

/* Gives an empty view a row of its kind, since the fixture has no object of many kinds. */
static void add_sample_row(struct view *v)
{
    static const struct damaged_range range = {.topic = "orders"};
    static const struct set_aside_entry item = {.id = "5f0c21ab", .topic = "gone"};
    static const struct security_entry acl = {.name = "acl allow User:alice Read topic:orders"};
    static const struct security_entry quota = {.kind = SECURITY_QUOTA,
                                                .name = "quota user=alice producer_byte_rate"};
    static const struct security_entry rule = {.kind = SECURITY_POLICY,
                                               .name = "policy a* total.topics",
                                               .value = "4",
                                               .quota = "total.topics",
                                               .prefix = "a"};
    static const struct {
        const struct object_kind *kind;
        const char *name;
        const void *item;
    } samples[] = {{&object_damage, "orders", &range}, {&object_set_aside, "gone", &item},
                   {&object_acl, "acl", &acl},         {&object_quota, "quota", &quota},
                   {&object_policy, "rule", &rule},    {&object_record, "orders", &record},

                   {&object_change, CHANGE_ID, NULL},  {&object_user, "User:alice", NULL},
                   {&object_token, "token1", NULL},    {&object_context, "prod", NULL},
                   {&object_logger, "root", NULL},     {&object_feature, "group.version", NULL},
                   {&object_replica, "orders", NULL},  {&object_backup, "orders", NULL}};
    const struct object_kind *kind = view_target_section(&v->scope).rows;
    int at = FIND_INDEX(i, ARRAY_LENGTH(samples), samples[i].kind == kind);
    /* A view of several kinds tells them apart by the number in the row's id. */
    int64_t number = kind == &object_token     ? MODEL_NO_BROKER - 1
                     : kind == &object_feature ? CONFIGS_FEATURE_ROW
                     : kind == &object_setting ? CONFIGS_SETTING_ROW
                                               : 1; /* Also CONFIGS_LOGGER_ROW. */
    if (at >= 0 && v->table.row_count == 0) {
        table_begin(&v->table);
        table_add(&v->table,
                  (struct row){{samples[at].name, number}, samples[at].item, model->brokers});
        table_end(&v->table);
    }
}

/* Starts a new console on the view. `owner` is the kind whose settings a view of settings shows. */
static void open_view(const struct view_ops *ops, const struct view_section *section,
                      const struct object_kind *owner)
{
    const struct object_kind *kind =
        ops->rows == &object_setting && section != &section_features ? owner : ops->object;
    const char *name = kind == &object_group       ? "workers"
                       : kind == &object_change    ? CHANGE_ID
                       : kind == &object_directory ? "/a"
                                                   : "orders";
    struct view_target to = VIEW_TARGET(ops, .section = section,
                                        .arguments = ops == &view_what_if   ? "1"
                                                     : ops == &view_message ? (const void *)&record
                                                                            : NULL);
    object_limit_target(&(struct object){kind, name, .number = 1}, &to);
    to.group = ops->rows == &object_record ? "workers" : to.group;
    ui_free(&ui);
    ui_init(&ui, command_table(), "127.0.0.1:9092", 2000);
    ui.journal = journal;
    show_busy_cluster();
    view_stack_push(&ui, &to);
    add_sample_row(ui_view(&ui));
    if (ops->rows == &object_topic || ops->rows == &object_backup) {
        keys("/orders\n");
    }
}

/* Opens the menu and moves down to the action. Returns false if the menu does not have it. */
static bool select_entry(const struct row_action *a)
{
    keys("a");
    for (const struct row_action *last = NULL; ui.menu.selected != a && ui.menu.selected != last;) {
        last = ui.menu.selected;
        press(KEY_CODE_DOWN);
    }
    return ui.menu.selected == a;
}

static const struct command *resolve(const char *line)
{
    struct command_words w;
    struct command_call call;
    command_split(line, &w);
    assert_true(command_resolve(command_table(), w.words, w.count, &call));
    return call.command;
}

/* Presses Enter, and returns true if the action's prompt, preview or view appears. */
static bool choose_entry(const struct row_action *a)
{
    const struct command *c = a->line != NULL ? resolve(a->line) : NULL;
    keys("\n");
    if (ui.picker != NULL) {
        keys("\n");
    }
    if (ui.prompt.open) {
        return resolve(ui.prompt.text) == c;
    }
    if (c != NULL && c->action != NULL) {
        /* The change journal is empty here. test_undo.py previews the undo of a real change. */
        return ui.action.state == ACTION_PREVIEW || strstr(ui.message, "journal") != NULL;
    }
    if (c != NULL && !command_is_available(c, COMMAND_AT_PROMPT)) {
        return starts_with(ui.message,
                           TEXT_FORMAT("run this command in a shell: barnabas %s", c->name));
    }
    if (c != NULL && c->view != NULL) {
        return ui_view(&ui)->ops == c->view;
    }
    if (c != NULL && c->prompt_view != NULL) {
        return ui_view(&ui)->ops == c->prompt_view;
    }
    return ui.message[0] == '\0' || ui.message_style != STYLE_WARNING;
}

static bool reach_from(const struct row_action *a, struct view_target to)
{
    const struct object_kind *rows = view_target_section(&to).rows;
    if (!applies_to(a, rows) && !applies_to(a, to.ops->object) && !applies_to(a, &object_screen)) {
        return false;
    }
    open_view(to.ops, to.section, rows == &object_logger ? &object_broker : &object_topic);
    assert_true(select_entry(a));
    setenv("EDITOR", "vi", 1);
    ui.has_terminal = a->input == INPUT_EDIT; /* Without an editor, p opens the prompt. */
    return choose_entry(a);
}

static bool reach(const struct row_action *a)
{
    const struct view_target sections[] = {{&view_configs, .section = &section_loggers},
                                           {&view_configs, .section = &section_features},
                                           {&view_limits, .section = &section_policies}};
    FOR_EACH_SCREEN(ops) {
        if (reach_from(a, VIEW_TARGET(ops))) {
            return true;
        }
    }
    FOR_EACH(to, sections, ARRAY_LENGTH(sections)) {
        if (reach_from(a, *to)) {
            return true;
        }
    }
    print_error("no menu leads to \"%s\": %s\n", a->label, ui.message);
    return false;
}

static void test_a_menu_leads_to_every_action(UNUSED void **state)
{
    bool is_reached[MAX_ROWS] = {false};
    int missing = 0;
    for (const struct row_action *a = row_actions_all(); a->label != NULL; a++) {
        has_stopped_broker = str_equal(a->label, "unregister");
        missing += !reach(a);
        if (a->line != NULL) {
            is_reached[resolve(a->line) - command_table()->commands] = true;
        }
    }
    for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
        /* A menu has the verb that does the same as --off, and a picker for --to and --spread. It
         * has no entry whose preview would differ from another's only in the broker's mark. */
        if (c->action != NULL &&
            !command_list_contains("--off --to --spread --mark-only",
                                   text_or(command_form_option(c), "none")) &&
            !is_reached[c - command_table()->commands]) {
            print_error("%s has no row in any menu\n", c->name);
            missing++;
        }
    }
    assert_int_equal(missing, 0);
}

/* No entry may assume a snapshot, a row or a single row. */
static void test_every_entry_works_in_every_state_of_a_list(UNUSED void **state)
{
    static const char *const preparations[] = {NULL, "/no such row\n", "  "};
    FOR_EACH_SCREEN(ops) {
        for (const struct row_action *a = row_actions_all(); a->label != NULL; a++) {
            FOR_EACH(typed, preparations,
                     applies_to(a, ops->rows) || applies_to(a, ops->object) ? 3 : 0) {
                open_view(ops, NULL, &object_broker);
                view_show(ui_view(&ui), *typed != NULL ? ui.model : NULL);
                keys(text_or(*typed, ""));
                assert_true(select_entry(a));
                keys("\n");
                assert_false(ui.menu.open);
                assert_true(*typed != NULL || ops->parts == 0 ||
                            strstr(ui.message, "not responded"));
            }
        }
    }
}

static void test_an_unavailable_entry_gives_the_reason(UNUSED void **state)
{
    ui_show(&ui, model);
    keys("4a");
    assert_false(shows("(no reassignment in progress)")); /* The available entries come first. */
    press(KEY_CODE_END);
    assert_true(shows("(no reassignment in progress)"));
    keys("\0332aunreg");
    assert_true(shows("(the broker is running)"));
    keys("\0332  a");
    assert_true(shows("Actions for 2 marked rows"));
    keys("log lev");
    assert_true(shows("(takes one row"));
    keys("\n");
    assert_string_equal(ui.message,
                        "cannot list the log levels: takes one row; U unmarks the rows");
    ui_show_recorded(&ui, model, 1, 2);
    keys("Ua");
    press(KEY_CODE_END);
    assert_true(shows("(in playback"));
    ui.read_only = true;
    assert_true(shows("(this console is"));
    keys("\n");
    assert_int_equal(ui.action.state, ACTION_CLOSED);
}

static void test_a_brokers_menu_leads_to_its_restart_and_retirement(UNUSED void **state)
{
    ui_show(&ui, model);
    keys("2aretire");
    assert_true(shows("in a shell: broker retire"));
    keys("\n");
    assert_string_equal(ui.message, "run this command in a shell: barnabas broker retire 1");
    keys("  arestart\n");
    assert_string_equal(ui.message,
                        "run this command in a shell: barnabas cluster restart --broker 1,2");
}

static void test_apache_kafka_is_named_and_offers_only_what_it_has(UNUSED void **state)
{
    screen_resize_headless(screen, 50, 250);
    for (int kafka_count = 0; kafka_count <= model->broker_count; kafka_count++) {
        struct model *m = model_copy(model);
        bool has_barnabas = kafka_count < m->broker_count;
        FOR_EACH_MUTABLE(b, m->brokers, m->broker_count) {
            struct broker_status *s = broker_status_set(m, b);
            b->reports_statistics = b - m->brokers >= kafka_count;
            s->has_only_kafka_apis = !b->reports_statistics;
            s->metadata_version = b->reports_statistics ? 0 : 33;
            s->version = "1.2.3+abc";
        }
        show(m);
        keys("1a");
        assert_int_equal(shows("list the links"), has_barnabas);
        keys("\0332a");
        assert_true(shows(kafka_count == 0 ? "Barnabas 1.2.3 "
                          : has_barnabas   ? "Barnabas and Apache Kafka"
                                           : "Apache Kafka 4.4-IV2"));
        assert_false(shows("maintenance"));
        assert_int_equal(shows("  uptime"), has_barnabas);
        keys("\033");
    }
    keys("\027");
    assert_false(shows("  uptime"));
    keys("4");
    assert_false(shows("LSO"));
    keys("\027");
    assert_true(shows("LSO"));
    screen_resize_headless(screen, 24, 80);
}

static void test_the_leader_key_evacuates_a_broker(UNUSED void **state)
{
    ui_show(&ui, model);
    keys("2");
    assert_true(shows("L evacuate"));
    keys("L");
    assert_true(starts_with(ui.action.plan.title, "Evacuate the leaders of broker"));
}

/* Shows the fixture with all brokers up, and with a fourth one that has no replicas. */
static void show_brokers(const struct model_healing *healing, int32_t allowed_operations)
{
    struct model *m = model_copy(model);
    const struct model_broker *others = m->brokers;
    memcpy(model_set_brokers(m, 4), others, 3 * sizeof *others);
    m->brokers[3].id = 4;
    m->brokers[3].host = "127.0.0.1";
    m->brokers[2].alive = m->brokers[3].alive = true;
    m->healing = healing != NULL ? arena_dup(&m->arena, healing, sizeof *healing) : NULL;
    m->security.restricted = allowed_operations != 0;
    m->security.allowed_operations = allowed_operations;
    show(m);
}

static void test_the_leader_key_follows_the_brokers_state(UNUSED void **state)
{
    static struct model_evacuation evacuation = {1, EVACUATION_MAINTENANCE};
    show_brokers(&(struct model_healing){.has_evacuations = true,
                                         .evacuations = &evacuation,
                                         .evacuation_count = 1},
                 0);
    ui.journal = journal;
    keys("2g");
    assert_true(shows("L return leaders") && !shows("e elect"));
    keys("L");
    assert_string_equal(ui.action.plan.title, "Return the leaders of broker 1");
    keys("\033j");
    assert_true(shows("L evacuate") && shows("e elect"));
    keys("G");
    assert_true(shows("L fill") && !shows("e elect"));
    keys("L");
    assert_ptr_equal(ui.action.spec.ops, &action_spread);
}

static void test_a_missing_right_hides_the_key_and_refuses_the_command(UNUSED void **state)
{
    show_brokers(NULL, 1 << ACL_DESCRIBE | 1 << ACL_ALTER_CONFIGS);
    keys("2g");
    assert_true(!shows("L evacuate") && shows("= edit"));
    keys("L");
    assert_string_equal(ui.message, "cannot evacuate: needs Alter on the cluster");
    keys(":broker evacuate 1\n");
    assert_true(ui.action.plan.is_unauthorized && shows("lacks Alter on the cluster"));
}

static void test_marked_leaders_have_one_picker_and_one_preview(UNUSED void **state)
{
    static const char *const cases[][2] = {{"3", "Move the leaders of topic orders to broker 3"},
                                           {"o1", "Move the leaders of topic orders off broker 1"},
                                           {"s", "Spread the leaders of topic orders evenly"}};
    show_brokers(NULL, 0);
    keys("4/orders\n\001");
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        keys("L");
        assert_true(shows("Move leaders to which broker?") && shows("s spread evenly"));
        keys((*c)[0]);
        assert_string_equal(ui.action.plan.title, (*c)[1]);
        assert_int_equal(ui.action.spec.mark_count, 3);
        keys("\033");
    }
    keys("m");
    assert_string_equal(ui.prompt.text, "partition reassign [selected] 1,2,3,4");
    keys("\033+6\n");
    assert_string_equal(ui.action.plan.title, "Add partitions to topic orders");
    keys("\0333/orders\nL1");
    assert_string_equal(ui.action.plan.title, "Move the leaders of topic orders to broker 1");
}

static void test_marked_brokers_share_a_plan_or_take_turns(UNUSED void **state)
{
    show_brokers(NULL, 0);
    keys("2g\001L"); /* The empty broker has nothing to evacuate. */
    assert_string_equal(ui.action.plan.title, "Evacuate the leaders of brokers 1,2,3");
    assert_int_equal(ui.action.plan.change_count, 0); /* No other broker could lead. */
    keys("nadrain\n");
    assert_string_equal(ui.action.plan.title, "Drain brokers 1,2,3,4 of all replicas");
    keys("\033=");
    assert_string_equal(ui.prompt.text, "broker alter [selected] ");
    keys("num.io.threads=4\n");
    assert_true(ui.action.spec.broker == 1 && shows("(marked row 1 of 4)"));
    keys("\033");
    assert_int_equal(ui.action.state, ACTION_CLOSED);
    assert_true(starts_with(ui.message, "skipped the other 3 marked rows"));
}

static void test_the_menu_scrolls_and_takes_clicks_and_shortcuts(UNUSED void **state)
{
    ui_show(&ui, model);
    keys("4jjO");
    assert_true(shows("O is not bound; press a") && shows("a menu  : find"));
    keys("a");
    press(KEY_CODE_END);
    assert_false(shows("title and tabs"));
    keys("title");
    assert_true(shows("title and tabs"));
    keys("\0331a");
    assert_false(shows("title and tabs"));
    press(KEY_CODE_END);
    assert_true(shows("title and tabs"));
    ui_mouse(&ui, screen, (struct mouse_event){MOUSE_CLICK, screen_rows(screen) - 3, 10});
    assert_true(ui.hide_title);
    keys("4azz\n");
    assert_true(shows("none matches"));
    keys("\177\177m\n");
    assert_string_equal(ui.prompt.text, "partition reassign orders-0 1,2,3");
    keys("\033aL");
    assert_true(ui.picker != NULL);
}

static void test_the_menu_never_passes_to_another_row(UNUSED void **state)
{
    ui_show(&ui, model);
    keys("3adelete");
    struct model *m = model_copy(model);
    model_find_topic(m, "orders")->name = "others";
    show(m);
    keys("\n");
    assert_string_equal(ui.message, "cannot delete the topic: no row is selected");
}

static void test_the_menu_never_passes_from_a_mark_to_the_cursor(UNUSED void **state)
{
    ui_show(&ui, model);
    keys("3 adelete");
    assert_true(shows("Actions for orders"));
    struct model *m = model_copy(model);
    model_find_topic(m, "orders")->name = "others";
    show(m);
    keys("\n");
    assert_string_equal(ui.message, "cannot delete the topic: no row is selected");
}

static void test_the_menu_unmarks_and_opens_from_a_dialog(UNUSED void **state)
{
    ui_show(&ui, model);
    keys("2  aevacU\n");
    assert_string_equal(ui.action.plan.title, "Evacuate the leaders of broker 3");
    keys("aundo");
    assert_true(shows("narrow the list: undo"));
}

static void test_a_name_is_never_an_option(UNUSED void **state)
{
    struct model *m = model_copy(model);
    m->groups[0].group = "--dry-run 'x";
    show(m);
    keys("5/dry\n\004");
    assert_string_equal(ui.action.spec.group, "--dry-run 'x");
}

static void test_a_name_never_selects_a_form(UNUSED void **state)
{
    struct model *m = model_copy(model);
    m->groups[0].group = "--members";
    model_find_topic(m, "orders")->name = "--partitions";
    show(m);
    keys("5/members\nalag\n");
    assert_ptr_equal(ui_view(&ui)->ops, &view_group);
    assert_string_equal(ui_view(&ui)->scope.group, "--members");
    keys("3/-partitions\naadd\n12\n");
    assert_ptr_equal(ui.action.spec.ops, &action_topic_grow);
    assert_string_equal(ui.action.spec.topic, "--partitions");
}

TEST_MAIN()
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tables[] = {
        TEST(test_the_first_help_page_shows_all_of_at_most_25_letters),
        TEST(test_a_key_has_one_meaning_for_each_kind),
        TEST(test_a_menu_leads_to_every_action),
        SLOW_TEST(TEST(test_every_entry_works_in_every_state_of_a_list)),
        TEST(test_the_menu_never_passes_to_another_row),
        TEST(test_the_menu_never_passes_from_a_mark_to_the_cursor),
        TEST(test_the_menu_unmarks_and_opens_from_a_dialog),
        TEST(test_apache_kafka_is_named_and_offers_only_what_it_has),
        TEST(test_a_brokers_menu_leads_to_its_restart_and_retirement),
        TEST(test_the_leader_key_evacuates_a_broker),
        TEST(test_the_leader_key_follows_the_brokers_state),
        TEST(test_a_missing_right_hides_the_key_and_refuses_the_command),
        TEST(test_marked_leaders_have_one_picker_and_one_preview),
        TEST(test_marked_brokers_share_a_plan_or_take_turns),
        TEST(test_a_name_is_never_an_option),
        TEST(test_a_name_never_selects_a_form),
    };
    const struct CMUnitTest screens[] = {
        TEST(test_an_unavailable_entry_gives_the_reason),
        TEST(test_the_menu_scrolls_and_takes_clicks_and_shortcuts),
    };
    setenv("XDG_STATE_HOME", "/nonexistent", 1);
    journal = change_journal_new();
    screen = screen_open_headless(THEME_MONO, 24, 80);
    int failed = cmocka_run_group_tests(tables, NULL, NULL);
    failed += cmocka_run_group_tests(screens, NULL, NULL);
    screen_close(screen);
    screen = screen_open_headless(THEME_MONO, UI_MIN_ROWS, UI_MIN_COLUMNS);
    failed += cmocka_run_group_tests(screens, NULL, NULL);
    screen_close(screen);
    change_journal_free(journal);
    return failed;
}
