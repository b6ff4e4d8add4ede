/* Suggests commands for words that are none. A known phrase is the best evidence, then a word of a
 * command's name, and last a similar spelling. No suggestion is better than the opposite one. */
#pragma once

#include "console/core/text/command.h"

/* Explains why `words` (at least one) is not a command, and suggests the nearest ones. Returns
 * false if none is near. */
bool command_suggestions_explain(const struct grammar *g, enum command_where where,
                                 const char *const words[], int count, struct err_text *text);
/* Returns the name of the first shell command whose verb and form have every word of `option`, or
 * NULL. */
const char *command_suggestions_find_for_option(const struct grammar *g, const char *option);
