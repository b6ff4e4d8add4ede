/* Requests and caches what the schema registry's views ask for, and runs their shell commands. */
#pragma once

#include "console/core/app/options.h"

struct record_session;
struct registry_session;

/* Creates s->registry when a view first needs it. Call it after every UI event. */
void registry_session_update(struct record_session *s);
/* These accept NULL. The loop must run after the second. */
bool registry_session_is_idle(const struct registry_session *s);
void registry_session_free(struct registry_session *s);

/* Prints a loaded view of the registry. */
void registry_session_print(struct view *v, enum output_format format, FILE *to);
/* Prints the command's view. No broker is needed. Returns 0, 1 for an incompatible schema, 2 for
 * invalid arguments, or 3 if the output is incomplete. */
int registry_session_run(const struct options *o);
