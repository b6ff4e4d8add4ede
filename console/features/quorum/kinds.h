/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* controller_unregister.c */
extern const struct action_ops action_unregister_controller;

/* quorum_voters.c */
extern const struct action_ops action_quorum_voter;
