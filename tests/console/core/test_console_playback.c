/* Tests the keys and commands that step through a recording. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/app/command_table.h"
#include "console/core/app/interactive/recording_playback.h"
#include "console/core/model/derive.h"
#include "console/core/recording/recording.h"
#include "console/core/snapshot/draft.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/support/test_main.h"

/* The test records 30 polls, 10 s apart, which is five minutes. */
enum { INTERVAL_MS = 10000, RECORDED = 30 };

static char folder[64];
static struct ui ui;
static struct playback playback;

static const struct model *make_snapshot(int index)
{
    const struct model *first = fixture_model();
    struct model *m = model_copy(first);
    model_unref(first);
    m->taken_ms = FIXTURE_NOW_MS + (int64_t)index * INTERVAL_MS;
    model_freeze(m);
    return m;
}

static int start(void **state)
{
    (void)state;
    snprintf(folder, sizeof folder, "/tmp/barnabas-rewind.XXXXXX");
    if (mkdtemp(folder) == NULL) {
        return 1;
    }
    struct recorder *r = recorder_new(folder, false);
    for (int i = 0; i < RECORDED; i++) {
        const struct model *m = make_snapshot(i);
        recorder_add(r, m, NULL);
        model_unref(m);
    }
    recorder_free(r);
    const struct model *now = make_snapshot(RECORDED);
    ui_init(&ui, command_table(), "127.0.0.1:9092", 2000);
    ui_show(&ui, now);
    ui.now_ms = now->taken_ms;
    model_unref(now);
    playback = (struct playback){.folder = mem_strdup(folder)};
    return 0;
}

static int stop(void **state)
{
    (void)state;
    char command[128];
    playback_free(&playback);
    ui_free(&ui);
    snprintf(command, sizeof command, "rm -r '%s'", folder);
    return system(command);
}

/* Types all keys in `text` before updating the display, as happens over a slow connection. Returns
 * the index of the recorded poll that is then shown, or RECORDED for live data. */
static int index_after_keys(const char *text)
{
    for (; *text != '\0'; text++) {
        ui_key(&ui, *text, 24);
    }
    playback_update(&playback, &ui);
    return ui.recorded == NULL ? RECORDED
                               : (int)((ui.recorded->taken_ms - FIXTURE_NOW_MS) / INTERVAL_MS);
}

static void test_every_press_counts(void **state)
{
    (void)state;
    assert_int_equal(index_after_keys("[[["), RECORDED - 3);
    assert_int_equal(index_after_keys("[["), RECORDED - 5);
    assert_int_equal(index_after_keys("]]]"), RECORDED - 2);
    assert_int_equal(index_after_keys("]]]]"), RECORDED);
    assert_int_equal(index_after_keys("["), RECORDED - 1);
}

static void test_minutes(void **state)
{
    (void)state;
    assert_int_equal(index_after_keys("{"), RECORDED - 6);
    assert_int_equal(index_after_keys("{{"), RECORDED - 18);
    assert_int_equal(index_after_keys("}"), RECORDED - 12);
    assert_int_equal(index_after_keys("}}}"), RECORDED);
    assert_int_equal(index_after_keys("{{{{{{{{{"), 0);
    assert_non_null(strstr(ui.message, "no earlier cluster state was recorded"));
}

static void test_seek_to_time(void **state)
{
    (void)state;
    assert_int_equal(index_after_keys(":at 2m\n"), RECORDED - 12);
    /* Polls are 10 s apart, so seeking to 35 s ago must show the one from 40 s ago. */
    assert_int_equal(index_after_keys(":at 35s\n"), RECORDED - 4);
    assert_int_equal(index_after_keys(":at 3h\n"), 0);
    assert_int_equal(index_after_keys(":at noon\n"), 0);
    assert_non_null(strstr(ui.message, "2h (ago)"));
    assert_int_equal(index_after_keys("\033"), RECORDED);
    assert_int_equal(index_after_keys(":at noon\n"), RECORDED);
    assert_int_equal(index_after_keys("]"), RECORDED);
    assert_non_null(strstr(ui.message, "press [ to go back"));
}

/* With --replay, relative times count back from the end of the recording. */
static void test_replay(void **state)
{
    (void)state;
    char path[128];
    struct err_text text;
    const struct model *m = make_snapshot(0);
    snprintf(path, sizeof path, "%s/%s", folder, m->cluster_id);
    model_unref(m);
    ui.now_ms += 864000000;
    assert_int_equal(playback_replay(&playback, path, &ui, &text), ERR_NONE);
    assert_int_equal(index_after_keys("]]"), 2);
    assert_int_equal(index_after_keys(":at 1m\n"), RECORDED - 7);
    assert_int_equal(index_after_keys("}}"), RECORDED - 1);
    assert_non_null(strstr(ui.message, "the recording ends here"));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_every_press_counts, start, stop),
        cmocka_unit_test_setup_teardown(test_minutes, start, stop),
        cmocka_unit_test_setup_teardown(test_seek_to_time, start, stop),
        cmocka_unit_test_setup_teardown(test_replay, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
