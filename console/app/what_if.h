/* Implements `cluster what-if`: prints what the loss of a rack or of some nodes would affect. */
#ifndef CONSOLE_APP_WHAT_IF_H
#define CONSOLE_APP_WHAT_IF_H

#include "console/app/options.h"

struct json_t;

enum err what_if_prepare(struct options *o, struct err_text *text);
/* Returns CHECK_OK if nothing would be affected, CHECK_CRITICAL if something would, and otherwise
 * CHECK_UNKNOWN (health_check.h). */
int what_if_run(const struct options *o);
/* The part of json_document() for the what-if view. */
struct json_t *what_if_json(const struct model *m, const struct view_target *target);

#endif
