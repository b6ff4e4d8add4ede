/* Helpers for action tests: panel text matching, a temporary journal and a fake admin client. */
#ifndef TESTS_UNIT_CONSOLE_ACTING_H
#define TESTS_UNIT_CONSOLE_ACTING_H

#include "console/ui/action_panel.h"
#include "console/cluster/admin_client.h"

/* Timestamps of the steps of a test, in chronological order. */
enum { BEFORE_MS = 1000, AGREED_MS = 2000, AFTER_MS = 3000, ANSWERED_MS = 4000, LATER_MS = 5000 };

/* Returns true if a line or row of the action panel contains the text. */
bool says(const struct action *a, const char *what);

/* A temporary directory that serves as XDG_STATE_HOME. */
extern char folder[64];
void folder_make(void);
int folder_remove(void); /* Returns 0 on success, like a cmocka teardown. */

/* The last request passed to the fake admin client. */
extern struct client_request sent;
extern struct cluster_target sent_to;
extern int sent_count;

/* The last result passed to the callback below, whose `ctx` must point to this variable. */
extern struct action_answer got;
extern char got_message[100];
void done(void *ctx, const struct action_answer *answer);

#endif
