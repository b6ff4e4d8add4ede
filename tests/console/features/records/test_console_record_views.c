/* Tests the screens that show a partition's records, and the screen that lists the configured
 * clusters. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "console/core/term/screen.h"
#include "console/features/partitions/screens.h"
#include "console/features/records/screens.h"
#include "console/features/records/screens/record_view.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

/* Gives the message browser three records, as if they had been fetched from a broker. */
static void read_messages(void)
{
    static const uint8_t key[] = "k1";
    static const uint8_t value[] = "{\"order\":1,\"items\":[{\"sku\":\"a1\"}]}";
    static const uint8_t raw[] = "\x00\x01\xff\033[2J";
    struct view *v = ui_view(&ui);
    assert_ptr_equal(v->ops, &view_messages);
    const struct message records[] = {{.offset = 97,
                                       .timestamp_ms = FIXTURE_NOW_MS - 2000,
                                       .codec = BATCH_ZSTD,
                                       .key.raw = {key, 2},
                                       .value.raw = {value, sizeof value - 1}},
                                      {.offset = 98,
                                       .timestamp_ms = FIXTURE_NOW_MS - 1000,
                                       .status = MESSAGE_UNCOMMITTED,
                                       .key.raw = {NULL, -1},
                                       .value.raw = {raw, sizeof raw - 1}},
                                      {.offset = 99,
                                       .timestamp_ms = FIXTURE_NOW_MS,
                                       .is_marker = true,
                                       .status = MESSAGE_ABORTED}};
    for (int i = 0; i < 3; i++) {
        record_list_add(record_view_list(v), &records[i]);
    }
    record_view_list(v)->report =
        (struct scan_report){.counts = {.bytes = 250, .records = 2, .matches = 2},
                             .caught_up = true,
                             .partitions = 1,
                             .first_offset = 97,
                             .offsets_read = 3};
    view_reload(v);
}

static void test_republish_requires_a_drawn_preview(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4g\nt");
    read_messages();
    keys("arep\n");
    assert_true(shows("it is a transaction marker"));
    for (const char *key = "karep\n\ny"; *key != '\0'; key++) {
        ui_key(&ui, *key, screen_rows(screen));
    }
    assert_null(record_view_ui(&ui)->outgoing);
    assert_true(shows("The original is aborted"));
    keys("y");
    assert_int_equal(record_view_ui(&ui)->outgoing->offset, 98);
}

static void test_messages(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4g\nt");
    read_messages();
    check("messages");
    record_view_list(ui_view(&ui))->report.offsets_total = 5003;
    assert_true(shows("at least 5,000 offsets behind"));
    record_view_list(ui_view(&ui))->report.offsets_total = 3;
    keys("g\n");
    check("message");
    /* Switch to JSON format (ff) and go back (-). The list of messages must keep that format. */
    keys("ff-");
    check("messages-json");
    keys("fj\n");
    check("message-hex");
    assert_int_equal(mismatches, 0);
}

static void test_start_position(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4g\nt");
    struct view *v = ui_view(&ui);
    keys(":from soon\n");
    assert_true(shows(":from expects earliest, latest"));
    keys("o-20\n");
    assert_int_equal(record_view_list(v)->query.from.value, 20);
    keys("-:messages orders:2 earliest\n");
    assert_int_equal(ui_view(&ui)->scope.partition, 2);
    assert_int_equal(record_view_list(ui_view(&ui))->query.from.kind, POSITION_EARLIEST);
    keys("-:quorum\n:messages\n");
    assert_true(shows("usage: topic tail TOPIC[-PARTITION]"));
    keys("f");
    assert_true(shows("f does not apply here; press a"));
    ui_show_recorded(&ui, model, 1, 2);
    keys("4g\nt"); /* Messages cannot be opened during playback. */
    assert_ptr_equal(ui_view(&ui)->ops, &view_partition);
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
        cmocka_unit_test_setup_teardown(test_republish_requires_a_drawn_preview, start, stop),
        cmocka_unit_test_setup_teardown(test_contexts_view, start, stop),
        cmocka_unit_test_setup_teardown(test_start_position, start, stop),
    };
    return screen_rows(screen) < UI_MIN_ROWS ? 0
                                             : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
