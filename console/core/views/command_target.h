/* Turns the arguments of a list or describe command into the view to print or open. */
#pragma once

#include "console/core/snapshot/security_names.h"
#include "console/core/views/view.h"

struct command;

struct command_target {
    struct view_target view; /* Points into `line` and the arguments, so do not copy the struct. */
    char line[SECURITY_LINE_BYTES];
};

/* The first placeholder of c->synopsis (such as TOPIC or BROKER) says what the first argument
 * selects. The caller has checked `count`. Returns false and sets `text` for a bad argument. */
bool command_target_parse(struct command_target *out, const struct command *c,
                          const char *const words[], int count, struct err_text *text);
/* Returns the required first argument of `c` as the selected row of `v`, or else `v` itself,
 * supplies it. The result is in `arena` or borrowed from `v`; it is NULL if neither fits. */
const char *command_target_selected(struct arena *arena, const struct command *c,
                                    const struct view *v);
/* Fails and sets `text` if the named object is not in `m`, because an empty table would look like
 * success. The error is ERR_NOT_FOUND only if the object certainly does not exist for this user. */
enum err command_target_check(const struct view_target *target, const struct model *m,
                              struct err_text *text);
