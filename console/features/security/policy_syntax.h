/* The arguments of the policy commands: PREFIX [RULE[=VALUE]]... */
#pragma once

#include "common/base/arena.h"

/* Gives the numbers in a rule's value their units, as in "1h..7d". `policy alter` accepts that. */
const char *policy_format(struct arena *arena, const char *rule, const char *value);

extern const struct security_syntax policy_syntax;
