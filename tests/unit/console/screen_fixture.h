/* Test fixture that draws the UI on a headless curses screen and reads the text back.
 *
 * The expected screens are in golden/. Set REGENERATE=1 to rewrite them, and review the diff before
 * committing it. */
#pragma once

#include <stdbool.h>

#include "console/core/ui/ui.h"

extern struct screen *screen;
extern struct ui ui;
extern const struct model *model; /* The cluster snapshot from fixture_model. */
extern int mismatches;

/* Calls `run` for each combination of locale and screen size. Returns the number of failures. */
int screen_fixture_run(int (*run)(const char *name));
/* Setup and teardown of each test. */
int start(void **state);
int stop(void **state);

/* Draws a frame and returns its text, which the caller frees. */
char *dump(void);
bool shows(const char *what);
void keys(const char *text);
/* Compares the screen with golden/NAME-SIZE.txt and increments `mismatches` if they differ. Wide
 * screens and ASCII screens are compared in tests/console instead. */
void check(const char *name);

/* Like FOR_EACH_VIEW, and includes the core's own views. */
#define FOR_EACH_SCREEN(each)                                                                      \
    for (const struct view_ops *each = view_all()[0]; each != NULL; each = screen_after(each))

static inline const struct view_ops *screen_after(const struct view_ops *ops)
{
    for (const struct view_ops *const *at = view_all(); *at != NULL; at++) {
        if (*at == ops) {
            return at[1] != NULL ? at[1] : &view_contexts;
        }
    }
    return ops == &view_contexts ? &view_help : NULL;
}
