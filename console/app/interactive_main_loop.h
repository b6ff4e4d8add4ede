/* The interactive console: connects the terminal, the poller and the UI on one event loop. */
#ifndef CONSOLE_APP_INTERACTIVE_MAIN_LOOP_H
#define CONSOLE_APP_INTERACTIVE_MAIN_LOOP_H

#include "console/app/options.h"

enum { APP_NEXT_BYTES = 64 };

/* Runs the console until the user quits. If the user chose to switch clusters, `next` receives that
 * cluster's name in console.ini; otherwise "". Returns the exit status: 0 on success, 1 if the
 * terminal was lost or a script failed, or 2 if startup failed. o->display receives the user's
 * changes. */
int app_run(struct options *o, char next[APP_NEXT_BYTES]);

#endif
