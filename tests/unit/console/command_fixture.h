#pragma once

#include "console/core/engine/action.h"

/* Parses an action's command, such as "topic delete orders", as the shell does. */
enum err parse_command(struct action_spec *spec, const char *line, int64_t now_ms,
                       struct err_text *why);
