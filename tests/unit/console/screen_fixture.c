#include "tests/unit/console/screen_fixture.h"

#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <cmocka.h>

#include "console/base/text_format.h"
#include "console/core/app/command_table.h"
#include "console/core/term/screen.h"
#include "tests/console/driver/headless_screen.h"
#include "tests/unit/console/cluster_snapshot_fixture.h"

struct screen *screen;
struct ui ui;
const struct model *model;
int mismatches;

static const char *charset;

char *dump(void)
{
    char *text = NULL;
    size_t size = 0;
    ui_draw(&ui, screen, FIXTURE_NOW_MS + 1500);
    FILE *to = open_memstream(&text, &size);
    screen_dump(screen, to);
    fclose(to);
    return text;
}

static char *read_file(const char *path)
{
    FILE *in = fopen(path, "re");
    char *text = calloc(1, 1 << 16);
    if (in != NULL) {
        size_t got = fread(text, 1, (1 << 16) - 1, in);
        text[got] = '\0';
        fclose(in);
    }
    return text;
}

void check(const char *name)
{
    char path[512];
    char *actual = dump();
    if (screen_columns(screen) > 80 || strcmp(charset, "C") == 0) {
        for (const char *c = actual; *c != '\0' && strcmp(charset, "C") == 0; c++) {
            assert_true((unsigned char)*c < 128);
        }
        free(actual);
        return;
    }
    snprintf(path, sizeof path, "%s/%s-%dx%d.txt", GOLDEN_DIR, name, screen_columns(screen),
             screen_rows(screen));
    if (getenv("REGENERATE") != NULL) {
        FILE *out = fopen(path, "we");
        assert_non_null(out);
        fputs(actual, out);
        fclose(out);
    }
    char *expected = read_file(path);
    if (strcmp(actual, expected) != 0) {
        fprintf(stderr, "---- %s, expected:\n%s---- drawn:\n%s", path, expected, actual);
        mismatches++;
    }
    free(expected);
    free(actual);
}

void keys(const char *text)
{
    for (; *text != '\0'; text++) {
        ui_key(&ui, *text, screen_rows(screen));
    }
}

int start(void **state)
{
    (void)state;
    model = fixture_model();
    ui_init(&ui, command_table(), "127.0.0.1:9092", 2000);
    mismatches = 0;
    return 0;
}

int stop(void **state)
{
    (void)state;
    ui_free(&ui);
    model_unref(model);
    return 0;
}

bool shows(const char *what)
{
    char *text = dump();
    bool found = strstr(text, what) != NULL;
    free(text);
    return found;
}

int screen_fixture_run(int (*run)(const char *name))
{
    static const struct size {
        int rows;
        int columns;
    } sizes[] = {{24, 80}, {40, 120}, {10, 40}, {15, 60}};
    int failed = 0;
    setenv("TZ", "UTC", 1);
    tzset();
    for (int locale = 0; locale < 2; locale++) {
        charset = locale == 0 ? "C" : "UTF-8";
        if (setlocale(LC_ALL, locale == 0 ? "C" : "C.UTF-8") == NULL) {
            fprintf(stderr, "the C.UTF-8 locale is missing; cannot test UTF-8 screens\n");
            failed++;
            continue;
        }
        text_init();
        for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
            char name[64];
            snprintf(name, sizeof name, "screens %dx%d %s", sizes[i].columns, sizes[i].rows,
                     charset);
            screen = screen_open_headless(THEME_MONO, sizes[i].rows, sizes[i].columns);
            failed += run(name);
            screen_close(screen);
        }
    }
    return failed;
}
