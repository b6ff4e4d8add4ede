/* Derives a group's activity from consecutive snapshots, if its coordinator does not report it.
 *
 * Whatever begins and ends between two snapshots is missed. Kafka's APIs do not say why a member is
 * gone, so every departure is TRIGGER_LEFT. */
#pragma once

#include "console/core/snapshot/model.h"

/* Updates g->activity, which the draft has inherited from `last`. `last` may be NULL. */
void observed_activity_update(struct model *draft, struct model_group *g, const struct model *last);
