/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* abort_transaction.c */
extern const struct action_ops action_abort_transaction;
