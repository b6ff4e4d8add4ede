/* time: what ui.c leaves to time_controls.c: when the cluster is asked, and which time is shown. For
 * these two only. */
#ifndef CONSOLE_UI_TIME_CONTROLS_H
#define CONSOLE_UI_TIME_CONTROLS_H

#include "console/ui/ui.h"

/* Bounded by what an interval may be. */
void time_set_interval(struct ui *ui, int64_t interval_ms);
/* The key that answers what Ctrl-R asked. */
void time_choose(struct ui *ui, int key);
/* False: the request is about something else. */
bool time_request(struct ui *ui, enum request request);

#endif
