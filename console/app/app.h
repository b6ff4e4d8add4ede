/* app: the console live: terminal, loop, poll and ui put together. */
#ifndef CONSOLE_APP_APP_H
#define CONSOLE_APP_APP_H

#include "console/app/options.h"

enum { APP_NEXT_BYTES = 64 };

/* Runs until the user leaves. `next` gets the name of the context they want to go to, or "".
 * Returns the exit status: 0; 1 when the terminal was lost; 2 when there was none or the addresses
 * are wrong. */
int app_run(const struct options *o, char next[APP_NEXT_BYTES]);

#endif
