/* The part of the consequence step (consequences.h) that counts copies: those that a plan deletes,
 * and those that remain against min.insync.replicas or the quorum's majority.
 *
 * It reads the plan's reassignments from its rows, so their kinds declare nothing. It asks for a
 * typed confirmation if a partition ends with fewer replicas than it has, or if a setting allows
 * the unclean election of a partition that is offline. */
#pragma once

#include "console/core/engine/action.h"

void replica_loss_review(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m);

struct poll_scope;
/* Adds the configs of a topic whose replication factor may change. They tell the review whether
 * its minimum ISR changes too. */
void replica_loss_poll_topic(struct poll_scope *scope, const char *topic);
