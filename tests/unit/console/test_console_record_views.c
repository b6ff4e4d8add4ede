/* Tests the screens that show a partition's records, and the screen that lists the configured
 * clusters. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "console/term/screen.h"
#include "tests/unit/console/screen_fixture.h"
#include "tests/unit/console/cluster_snapshot_fixture.h"

/* Gives the message browser three records, as if they had been fetched from a broker. */
static void read_messages(void)
{
    static const uint8_t key[] = "k1";
    static const uint8_t value[] = "{\"order\":1,\"items\":[{\"sku\":\"a1\"}]}";
    static const uint8_t raw[] = "\x00\x01\xff\033[2J";
    struct view *v = ui_view(&ui);
    assert_int_equal(v->id, VIEW_MESSAGES);
    assert_true(v->wants_messages);
    struct record_page *m = record_page_new(v->scope.topic, v->scope.partition, v->from);
    m->log_start = 0;
    m->log_end = 100;
    /* calloc() is safe here, because the page frees this array with mem_free(), which wraps
     * free(). */
    m->items = calloc(3, sizeof *m->items);
    m->count = 3;
    m->items[0] = (struct message){.offset = 97,
                                   .timestamp_ms = FIXTURE_NOW_MS - 2000,
                                   .codec = "zstd",
                                   .key = {key, 2, 2},
                                   .value = {value, sizeof value - 1, sizeof value - 1}};
    m->items[1] = (struct message){.offset = 98,
                                   .timestamp_ms = FIXTURE_NOW_MS - 1000,
                                   .key = {NULL, -1, -1},
                                   .value = {raw, sizeof raw - 1, sizeof raw - 1}};
    m->items[2] = (struct message){
        .offset = 99, .timestamp_ms = FIXTURE_NOW_MS, .marker = "transaction commit marker"};
    view_set_messages(v, m);
    record_page_unref(m);
    v->wants_messages = false;
}

static void test_messages(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4g\n");
    read_messages();
    check("messages");
    keys("g\n");
    check("message");
    /* Switch to JSON format (ff) and go back (-). The list of messages must keep that format. */
    keys("ff-");
    check("messages-json");
    keys("fj\n");
    check("message-hex");
    assert_int_equal(mismatches, 0);
}

/* The view ignores records that were fetched for an earlier start position. */
static void test_outdated_fetch_is_ignored(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4g\n");
    struct view *v = ui_view(&ui);
    struct record_page *late = record_page_new("orders", 0, v->from);
    keys(":from soon\n");
    assert_true(shows(":from expects earliest, latest"));
    keys("a-20\n");
    assert_int_equal(v->from.value, 20);
    view_set_messages(v, late);
    assert_null(v->messages);
    record_page_unref(late);
    keys("-:messages orders:2 earliest\n");
    assert_int_equal(ui_view(&ui)->scope.partition, 2);
    assert_int_equal(ui_view(&ui)->from.kind, RECORD_PAGE_EARLIEST);
    keys("-:messages orders\n");
    assert_true(shows("usage: messages TOPIC:PARTITION"));
    keys("f");
    assert_true(shows("the f key works only in the messages view"));
    ui_show_recorded(&ui, model, 1, 2);
    keys("4g\n"); /* Messages cannot be opened during playback. */
    assert_int_equal(ui_view(&ui)->id, VIEW_PARTITIONS);
    assert_true(shows("recordings do not contain messages"));
}

static void test_contexts_view(void **state)
{
    (void)state;
    static const struct view_context items[] = {
        {"prod", "a:9092,b:9092", "partitions offline: 3", MODEL_HEALTH_CRITICAL, 12000, false},
        {"far", "c:9092", "connect to c:9092: Connection refused", MODEL_HEALTH_UNKNOWN,
         MODEL_UNKNOWN, true}};
    static const struct view_contexts contexts = {items, 2};
    ui_show(&ui, model);
    keys(":ctx\n");
    assert_true(shows("reading console.ini"));
    ui_show_contexts(&ui, &contexts);
    check("contexts");
    keys("j\n");
    assert_true(ui.quit);
    assert_string_equal(ui.switch_to, "far");
    assert_int_equal(mismatches, 0);
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_messages, start, stop),
        cmocka_unit_test_setup_teardown(test_contexts_view, start, stop),
        cmocka_unit_test_setup_teardown(test_outdated_fetch_is_ignored, start, stop),
    };
    return screen_rows(screen) < UI_MIN_ROWS ? 0
                                             : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

int main(void)
{
    return screen_fixture_run(run);
}
