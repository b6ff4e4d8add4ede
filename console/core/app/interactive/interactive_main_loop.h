/* The interactive console: connects the terminal, the poller and the UI on one event loop. */
#pragma once

#include "console/core/app/options.h"

enum { APP_NEXT_BYTES = 64 };

/* Runs the console until the user quits. If the user chose to switch clusters, `next` receives that
 * cluster's name in console.ini; otherwise "". Returns the exit status: 0 on success, 1 if the
 * terminal was lost, or 2 if startup failed. The display in o->own receives the user's
 * changes. */
int app_run(struct options *o, char next[APP_NEXT_BYTES]);

struct uv_loop_s;
enum app_input { APP_INPUT_GIVEN, APP_INPUT_LATER, APP_INPUT_ENDED };

/* The hooks through which tests/console/driver runs the console. Each member may be zero. */
struct app_driver {
    /* Called before the console connects, and before its loop closes, even if `start` failed. */
    enum err (*start)(struct uv_loop_s *loop, struct options *o, struct err_text *text);
    void (*stop)(void);
    /* Replaces the terminal with a headless screen. Called after each frame, if no request is
     * pending. */
    enum app_input (*next_input)(struct ui *ui, struct screen *screen);
    int rows;
    int columns;
    int64_t timeout_ms;   /* Replaces the timeouts of polls and record requests. */
    bool polls_on_demand; /* See poll_on_demand(). */
};
int app_run_with_driver(struct options *o, const struct app_driver *driver,
                        char next[APP_NEXT_BYTES]);
