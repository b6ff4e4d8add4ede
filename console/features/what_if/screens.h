/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

struct command_call;

extern const struct view_ops view_what_if;

struct json_t *what_if_json(const struct view *v);
/* Opens the view for the command's rack or nodes, or else for the selected brokers. */
void what_if_prompt(struct ui *ui, const struct command_call *call);
