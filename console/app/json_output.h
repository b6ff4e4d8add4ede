/* json: a snapshot as JSON; console/JSON.md documents it for those who read it by program. */
#ifndef CONSOLE_APP_JSON_OUTPUT_H
#define CONSOLE_APP_JSON_OUTPUT_H

#include <stdio.h>

#include "console/actions/action.h"
#include "console/model/model.h"
#include "console/ui/views/view.h"

struct json_t;

/* What a screen shows, for jansson; the caller's. `of` is one of the named screens, or of a group;
 * of its scope topic, group and broker count. */
struct json_t *json_document(const struct model *m, const struct view_target *of);
/* Writes one document and a newline. */
void json_print(const struct model *m, const struct view_target *of, FILE *to);
void json_print_messages(const struct messages *m, FILE *to);
void json_print_contexts(const struct view_contexts *c, FILE *to);
/* What --check prints. */
void json_print_check(const struct model *m, enum model_verdict verdict, FILE *to);

/* What a command prints: the plan, and how it ended. `ending` is in words, where the action has
 * none of its own. */
void json_print_action(const struct action *a, int status, const char *ending, FILE *to);

#endif
