/* Compares two cluster snapshots and describes the differences as events. */
#pragma once

#include "common/base/prelude.h"

struct model;

/* Adds an event to `draft` for each change since the cluster snapshot `before`. */
void events_compare(const struct model *before, struct model *draft);
