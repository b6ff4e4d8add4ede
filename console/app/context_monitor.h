/* contexts: every cluster of console.ini, looked at slowly: how it does, and how old that is.
 *
 * Each has connections of its own, so that one that does not answer holds up no other. */
#ifndef CONSOLE_APP_CONTEXT_MONITOR_H
#define CONSOLE_APP_CONTEXT_MONITOR_H

#include <stdbool.h>

#include "console/ui/views/view.h"

struct uv_loop_s;
struct contexts;

enum { CONTEXTS_MOST = 64, CONTEXTS_EVERY_MS = 15000 };

/* `changed` comes from a clock, once a second. */
struct contexts *contexts_new(struct uv_loop_s *loop, void (*changed)(void *ctx), void *ctx);
/* Nothing is asked meanwhile. */
void contexts_pause(struct contexts *c, bool paused);
/* What to show, valid until contexts_free; it changes before `changed` only. */
const struct view_contexts *contexts_shown(const struct contexts *c);
/* Each has told, or failed to. */
bool contexts_settled(const struct contexts *c);
/* Its handles close as the loop runs on; then contexts_free. NULL is allowed for both. */
void contexts_stop(struct contexts *c);
void contexts_free(struct contexts *c);

#endif
