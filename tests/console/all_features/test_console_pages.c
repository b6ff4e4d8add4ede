/* Tests the pages of topics, groups and brokers, their sub-tabs, and the size of the interface. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <jansson.h>

#include "common/acl/acl.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/poll_priorities.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/snapshot/security.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/page.h"
#include "console/features/overview/screens.h"
#include "console/features/settings/screens.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

static void expect(const char *what)
{
    if (!shows(what)) {
        fail_msg("the screen lacks \"%s\":\n%s", what, dump());
    }
}

static void show(struct model *draft)
{
    model_freeze(draft);
    ui_show(&ui, draft);
    model_unref(draft);
}

/* Presses Tab after finding each of the sub-tabs, which are separated by spaces. */
static void walk(const char *labels)
{
    for (char *rest = TEXT_FORMAT("%s", labels); rest != NULL; keys("\t")) {
        const char *label = strsep(&rest, " ");
        expect(TEXT_FORMAT("[%s]", label));
    }
}

static void test_the_interface_is_smaller_than_in_0_11(UNUSED void **state)
{
    enum { MAX_VIEWS = 47, FORMER_TABS = 18, MAX_LETTERS = 25 };
    bool has_tab[PAGE_MAX_TABS] = {false};
    int letters = 0;
    ui_show(&ui, model);
    keys(":connectors\n");
    expect("Connect");
    for (int column = 0; column < screen_columns(screen); column++) {
        size_t view;
        for (int row = 2; row <= 3; row++) {
            if (screen_find_target(screen, row, column, &view) == TARGET_VIEW) {
                has_tab[view] = true;
            }
        }
    }
    for (int key = 'A'; key <= 'z'; key++) {
        letters += isalpha(key) && keys_lookup(key) != INPUT_NONE;
    }
    bool has_all_tabs = screen_columns(screen) >= 80;
    assert_true(has_tab[0] == has_all_tabs && has_tab[10] &&
                str_equal(page_tab_at(10)->label, "Connect"));
    assert_in_range(ARRAY_SUM(int, has, has_tab, PAGE_MAX_TABS, *has), has_all_tabs ? 11 : 5,
                    FORMER_TABS - 1);
    int view_count = 0;
    FOR_EACH_SCREEN(ops) {
        view_count++;
    }
    assert_in_range(view_count, 1, MAX_VIEWS);
    assert_in_range(letters, 1, MAX_LETTERS);
}

static void test_tab_cycles_and_escape_leaves_the_page(UNUSED void **state)
{
    static const char *const cases[][2] = {
        {"3/orders\n", "Flow Partitions Records Settings Access Events Flow"},
        {"5/workers\n", "Partitions Members Settings Access Events Partitions"},
        {"2/broker=1\n", "Leaders Partitions Disks Settings Events Leaders"}};
    ui_show(&ui, model);
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        keys(cases[i][0]);
        const struct view *list = ui_view(&ui);
        keys("\n");
        walk(cases[i][1]);
        keys("\033");
        assert_ptr_equal(ui_view(&ui), list);
        keys("d");
        walk("Settings");
    }
}

static void test_unavailable_tabs_are_hidden(UNUSED void **state)
{
    struct model *m = model_copy(model);
    broker_status_set(m, m->brokers)->has_only_kafka_apis = true;
    m->is_recorded = true;
    show(m);
    keys("9");
    walk("Quorum Moves Disks Settings Transactions Changes Users ACLs Limits Expiry");
    keys(":backups\n");
    walk("Backups Disks");
    ui_show_recorded(&ui, ui.model, 1, 1);
    keys(":topic orders\n");
    walk("Flow Partitions Settings Access Events");

    m = model_copy(model);
    m->security.no_authorizer = true;
    show(m);
    ui_show_recorded(&ui, ui.model, 1, 1);
    keys(":group workers\n");
    walk("Partitions Members Settings Events");
}

static void test_pages_link_to_each_other(UNUSED void **state)
{
    ui_show(&ui, model);
    keys(":orders\nj\n");
    assert_string_equal(ui_view(&ui)->scope.group, "workers");
    keys("awho\n");
    walk("Flow");
    keys("/leader=1\napage\n");
    expect("leads 2 of its 4 partitions");
    assert_int_equal(ui_view(&ui)->table.row_count, 2);
    json_auto_t *led = json_document(model, &ui_view(&ui)->scope);
    assert_int_equal(json_array_size(led), 2);
    keys("\t");
    assert_int_equal(ui_view(&ui)->table.row_count, 4);
}

/* Five applications write to two partitions, and two idle groups have the workers' offsets. */
static void show_busy_topic(void)
{
    static struct group_diagnosis idle = {GROUP_CAUSE_IDLE, -1, -1, .trigger = -1};
    static struct client_partition written[2];
    static struct model_client writers[5];
    static struct model_clients clients = {writers, 5, .brokers = 2};
    struct model *m = model_copy(model);
    struct model_group workers = *model_find_group(m, "workers");
    struct model_group *g = model_set_groups(m, 3);
    for (int i = 0; i < 5; i++) {
        written[i % 2] = (struct client_partition){"orders", i % 2, .has_written = true,
                                                   .rates.milli[CLIENT_RECORDS_IN] = 111000};
        writers[i] = (struct model_client){.user = "shop",
                                           .host = "h",
                                           .client_id = arena_printf(&m->arena, "shop-%d", i),
                                           .partitions = written,
                                           .partition_count = 2};
        clients_name(&m->arena, &writers[i]);
    }
    m->clients = &clients;
    g[0] = g[1] = g[2] = workers;
    g[0].group = "retired-1";
    g[1].group = "retired-2";
    show(m);
    g[0].diagnosis = g[1].diagnosis = &idle;
}

static void test_the_flow_folds_writers_and_idle_groups(UNUSED void **state)
{
    show_busy_topic();
    keys(":topic orders\n");
    expect(" 222 ");
    expect("2 more writers");
    expect(" 444");
    expect("2 idle groups");
    assert_false(shows("retired"));
    struct poll_scope scope = poll_scope_for_ui(&ui, screen_rows(screen));
    assert_int_equal(scope.group_count, 1);
    poll_scope_free(&scope);
    json_auto_t *flow = json_document(ui.model, &ui_view(&ui)->scope);
    assert_int_equal(json_array_size(json_object_get(flow, "clients")), 5);
    assert_int_equal(json_array_size(json_object_get(flow, "groups")), 3);
    keys("G\n");
    expect("retired-2");
    assert_int_equal(ui_view(&ui)->table.row_count, 2);
    keys(":group list __consumer_offsets\n");
    assert_int_equal(ui_view(&ui)->table.row_count, 0);
}

static void test_access_lists_only_the_acls_of_the_object(UNUSED void **state)
{
    static const struct acl resources[] = {{.resource_type = ACL_TOPIC, .resource_name = "ord"},
                                           {.resource_type = ACL_TOPIC, .resource_name = "work"},
                                           {.resource_type = ACL_GROUP, .resource_name = "work"}};
    static struct security_entry acls[3];
    struct model *m = model_copy(model);
    for (int i = 0; i < 3; i++) {
        acls[i] = (struct security_entry){.name = "", .principal = "User:a", .acl = resources[i]};
        acls[i].acl.pattern_type = ACL_PREFIXED;
        acls[i].acl.principal = "User:a";
        acls[i].acl.host = "*";
    }
    m->security.entries[SECURITY_ACL] = (struct security_list){.items = acls, .count = 3};
    show(m);
    for (int i = 0; i < 3; i += 2) {
        keys(i == 0 ? ":topic orders\n\t\t\t\t" : ":group workers\n\t\t\t");
        assert_int_equal(ui_view(&ui)->table.row_count, 1);
        assert_ptr_equal(ui_view(&ui)->table.rows->item, &acls[i]);
    }
}

static void test_settings_that_cannot_arrive_are_not_awaited(UNUSED void **state)
{
    struct model *draft = model_copy(model);
    draft->is_recorded = true;
    struct view *v = view_new(&VIEW_TARGET(&view_configs, .topic = "deleted"));
    view_show(v, model);
    assert_int_equal(view_head_of(v).count, 0);
    show(draft);
    view_show(v, ui.model);
    struct view_head head = view_head_of(v);
    assert_string_equal(head.lines[0].text, "the recording does not contain these configs");
    view_free(v);
}

static void test_a_disk_lists_its_largest_replicas_first(UNUSED void **state)
{
    struct model *m = model_copy(model);
    struct model_dir_replica replicas[] = {
        {"a", .size_bytes = 10}, {"b", .size_bytes = 900}, {"c", .size_bytes = 1000}};
    struct model_dir *dir = m->brokers[0].dirs;
    dir->contents = arena_dup(&m->arena, replicas, sizeof replicas);
    dir->content_count = ARRAY_LENGTH(replicas);
    struct view_target target = VIEW_TARGET(view_named("replicas"), .directory = dir->path);
    target.broker = m->brokers[0].id;
    show(m);
    view_stack_open_target(&ui, &target);
    const struct table *t = &ui_view(&ui)->table;
    assert_int_equal(t->shown_count, 3);
    for (size_t i = 0; i < t->shown_count; i++) {
        assert_string_equal(t->rows[t->shown[i]].id.name, replicas[2 - i].topic);
    }
}

static void test_a_redirected_client_is_healthy_while_its_records_flow(UNUSED void **state)
{
    for (int64_t records_milli = 0; records_milli <= 50000; records_milli += 50000) {
        struct model *m = model_copy(model);
        struct model_client writer = {.user = "u",
                                      .host = "h",
                                      .client_id = "shop",
                                      .connections = 1,
                                      .error = "NOT_LEADER_OR_FOLLOWER",
                                      .error_api = "Produce",
                                      .rates.milli = {[CLIENT_REQUESTS] = 10000,
                                                      [CLIENT_ERRORS] = 200,
                                                      [CLIENT_RECORDS_IN] = records_milli}};
        clients_name(&m->arena, &writer);
        struct model_clients clients = {arena_dup(&m->arena, &writer, sizeof writer), 1,
                                        .brokers = 2};
        m->clients = arena_dup(&m->arena, &clients, sizeof clients);
        show(m);
        keys(":clients\n");
        const struct view *v = ui_view(&ui);
        struct column column = view_column(v->ops, "state", 0);
        struct cell cell = {0};
        column_fill(&column, v->model, &v->table.rows[0], &cell);
        assert_string_equal(cell.text, records_milli > 0 ? "active, leader moved" : "leader moved");
        assert_int_equal(v->ops->has_problem(&v->table.rows[0]), records_milli == 0);
    }
}

static void test_a_long_error_is_shown_to_its_end(UNUSED void **state)
{
    ui_show(&ui, model);
    keys(":group reset workers never\n");
    assert_true(strlen(ui.message) > 80);
    if (screen_columns(screen) >= 80) {
        expect(strrchr(ui.message, ' ') + 1);
    }
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_settings_that_cannot_arrive_are_not_awaited, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_the_interface_is_smaller_than_in_0_11, start, stop),
        cmocka_unit_test_setup_teardown(test_tab_cycles_and_escape_leaves_the_page, start, stop),
        cmocka_unit_test_setup_teardown(test_unavailable_tabs_are_hidden, start, stop),
        cmocka_unit_test_setup_teardown(test_a_disk_lists_its_largest_replicas_first, start, stop),
        cmocka_unit_test_setup_teardown(test_a_redirected_client_is_healthy_while_its_records_flow,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_a_long_error_is_shown_to_its_end, start, stop),
        cmocka_unit_test_setup_teardown(test_pages_link_to_each_other, start, stop),
        cmocka_unit_test_setup_teardown(test_the_flow_folds_writers_and_idle_groups, start, stop),
        cmocka_unit_test_setup_teardown(test_access_lists_only_the_acls_of_the_object, start, stop),
    };
    return screen_columns(screen) < UI_MIN_COLUMNS
               ? 0
               : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
