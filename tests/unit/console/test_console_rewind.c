/* The screens at another time: keys and commands through what was recorded. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/app/playback.h"
#include "tests/unit/console/fixture.h"

enum { EVERY_MS = 10000, RECORDED = 30 }; /* five minutes */

static char folder[64];
static struct ui ui;
static struct rewind tape;

static const struct model *taken(int index)
{
    const struct model *first = fixture_model();
    struct model *m = model_copy(first);
    model_unref(first);
    m->taken_ms = FIXTURE_NOW_MS + (int64_t)index * EVERY_MS;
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
        const struct model *m = taken(i);
        recorder_add(r, m, NULL);
        model_unref(m);
    }
    recorder_free(r);
    const struct model *now = taken(RECORDED);
    ui_init(&ui, "127.0.0.1:9092", 2000);
    ui_show(&ui, now);
    ui.now_ms = now->taken_ms;
    model_unref(now);
    rewind_init(&tape, folder);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    char command[128];
    rewind_free(&tape);
    ui_free(&ui);
    snprintf(command, sizeof command, "rm -r '%s'", folder);
    return system(command);
}

/* All of them before anybody looks, as they come from a terminal that lags. Returns the number of
 * the snapshot that is shown then; of the present it is RECORDED. */
static int after(const char *text)
{
    for (; *text != '\0'; text++) {
        ui_key(&ui, *text, 24);
    }
    rewind_follow(&tape, &ui);
    return ui.past == NULL ? RECORDED : (int)((ui.past->taken_ms - FIXTURE_NOW_MS) / EVERY_MS);
}

static void test_every_press_counts(void **state)
{
    (void)state;
    assert_int_equal(after("[[["), RECORDED - 3);
    assert_int_equal(after("[["), RECORDED - 5);
    assert_int_equal(after("]]]"), RECORDED - 2);
    assert_int_equal(after("]]]]"), RECORDED);
    assert_int_equal(after("["), RECORDED - 1);
}

static void test_minutes(void **state)
{
    (void)state;
    assert_int_equal(after("{"), RECORDED - 6);
    assert_int_equal(after("{{"), RECORDED - 18);
    assert_int_equal(after("}"), RECORDED - 12);
    assert_int_equal(after("}}}"), RECORDED);
    assert_int_equal(after("{{{{{{{{{"), 0);
    assert_non_null(strstr(ui.message, "nothing was recorded before this"));
}

static void test_a_time_that_is_named(void **state)
{
    (void)state;
    assert_int_equal(after(":at 2m\n"), RECORDED - 12);
    assert_int_equal(after(":at 35s\n"), RECORDED - 4); /* the last one that was seen by then */
    assert_int_equal(after(":at 3h\n"), 0);
    assert_int_equal(after(":at noon\n"), 0);
    assert_non_null(strstr(ui.message, "2h (ago)"));
    assert_int_equal(after("\033"), RECORDED);
    assert_int_equal(after(":at noon\n"), RECORDED);
    assert_int_equal(after("]"), RECORDED);
    assert_non_null(strstr(ui.message, "[ steps back"));
}

/* A recording alone: times are before its end, not before now. */
static void test_a_recording(void **state)
{
    (void)state;
    char path[128];
    struct err_text text;
    const struct model *m = taken(0);
    snprintf(path, sizeof path, "%s/%s", folder, m->cluster_id);
    model_unref(m);
    ui.now_ms += 864000000;
    assert_int_equal(rewind_replay(&tape, path, &ui, &text), ERR_NONE);
    assert_int_equal(after("]]"), 2);
    assert_int_equal(after(":at 1m\n"), RECORDED - 7);
    assert_int_equal(after("}}"), RECORDED - 1);
    assert_non_null(strstr(ui.message, "the recording ends here"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_every_press_counts, start, stop),
        cmocka_unit_test_setup_teardown(test_minutes, start, stop),
        cmocka_unit_test_setup_teardown(test_a_time_that_is_named, start, stop),
        cmocka_unit_test_setup_teardown(test_a_recording, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
