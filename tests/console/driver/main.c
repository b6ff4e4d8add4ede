/* The console, with a simulated cluster or a script in place of the real cluster or the keyboard.
 *
 *   console_driver [--mock FILE] [--script FILE] [OPTION...]
 *   console_driver --parse-only ARGUMENT...     checks a command line, and runs nothing
 *
 * mock.h and script.h describe the two files. Everything else is the console's own code: the
 * build renames main() and app_run() in its main.c, so this file runs first. With both options the
 * clock is frozen between steps, so the output is deterministic.
 *
 * The exit status is the console's, or 1 if a step fails, or 2 if a file is invalid. */
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "console/core/app/interactive/interactive_main_loop.h"
#include "tests/console/driver/headless_screen.h"
#include "tests/console/driver/script.h"
#include "tests/console/driver/simulated_clock.h"
#include "tests/console/mock/mock.h"

/* Scripts use long timeouts, so that their output does not depend on machine load. */
enum { ROWS = 24, COLUMNS = 80, REQUEST_TIMEOUT_MS = 30000, STEP_TIMEOUT_MS = 120000 };
static const int64_t frozen_start_ms = 1767225600000; /* 2026-01-01 00:00 UTC. */

static const char *mock_path;
static const char *script_path;
static struct mock *mock;
static char mock_bootstrap[MOCK_BOOTSTRAP_BYTES];
static struct script *script;
static uv_timer_t step_timer;
static struct err_text script_error;

int console_main(int argc, char **argv);
int driver_app_run(struct options *o, char next[APP_NEXT_BYTES]);

static enum err start(uv_loop_t *loop, struct options *o, struct err_text *text)
{
    uv_timer_init(loop, &step_timer);
    enum err e = script_path == NULL ? ERR_NONE : script_open(script_path, &script, text);
    if (e != ERR_NONE || mock_path == NULL) {
        return e;
    }
    o->target.bootstrap = mock_bootstrap;
    o->target.address_from_context = false;
    o->no_recording = true;
    return mock_start(loop, mock_path, 0, &mock, mock_bootstrap, text);
}

static void stop(void)
{
    script_free(script);
    mock_free(mock);
    script = NULL;
    mock = NULL;
}

static void on_step_timeout(uv_timer_t *timer)
{
    (void)timer;
    script_format_error(script, "timed out waiting for a response from the cluster", &script_error);
    fprintf(stderr, "barnabas: %s\n", script_error.text);
    exit(1);
}

static enum app_input next_input(struct ui *ui, struct screen *screen)
{
    uv_timer_start(&step_timer, on_step_timeout, STEP_TIMEOUT_MS, 0);
    enum script_state state = script_step(script, ui, screen, &script_error);
    if (state == SCRIPT_FAILED) {
        screen_dump(screen, stderr);
        fprintf(stderr, "barnabas: %s\n", script_error.text);
    }
    return state == SCRIPT_RUNNING   ? APP_INPUT_GIVEN
           : state == SCRIPT_WAITING ? APP_INPUT_LATER
                                     : APP_INPUT_ENDED;
}

int driver_app_run(struct options *o, char next[APP_NEXT_BYTES])
{
    struct app_driver driver = {.start = start, .stop = stop};
    if (script_path != NULL) {
        driver.next_input = next_input;
        driver.rows = ROWS;
        driver.columns = COLUMNS;
        driver.timeout_ms = REQUEST_TIMEOUT_MS;
        driver.polls_on_demand = mock_path != NULL;
    }
    if (driver.polls_on_demand) {
        clock_freeze(frozen_start_ms);
    }
    int status = app_run_with_driver(o, &driver, next);
    /* If the user switches to another cluster, the console runs again on its own. */
    mock_path = script_path = NULL;
    return script_error.text[0] != '\0' ? 1 : status;
}

static int parse_only(int argc, char **argv)
{
    LOCAL_ARENA(arena);
    struct options options;
    struct err_text why;
    if (options_parse(argc, argv, &arena, &options, &why) != ERR_NONE) {
        PRINT_ERROR("%s", why.text);
        return 2;
    }
    return 0;
}

int main(int argc, char **argv)
{
    if (argc > 1 && str_equal(argv[1], "--parse-only")) {
        return parse_only(argc - 1, argv + 1);
    }
    int kept = 1;
    for (int i = 1; i < argc; i++) {
        if (i + 1 < argc && strcmp(argv[i], "--mock") == 0) {
            mock_path = argv[++i];
        } else if (i + 1 < argc && strcmp(argv[i], "--script") == 0) {
            script_path = argv[++i];
        } else {
            argv[kept++] = argv[i];
        }
    }
    argv[kept] = NULL;
    int status = console_main(kept, argv);
    if (status == 0 && (mock_path != NULL || script_path != NULL)) {
        fprintf(stderr, "console_driver: --mock and --script have no effect on a command\n");
        return 2;
    }
    return status;
}
