/* The changes that consoles are running now, as far as they concern the advice of other consoles.
 */
#pragma once

#include "console/core/snapshot/shared_entries.h"

enum { PLANNED_WORK_MIN_MS = 3000 }; /* Most changes end before anybody could read of them. */

/* Returns a running change that may move leaders or replicas, or stop nodes, or else NULL. */
const struct shared_entry *planned_work_find(const struct model *m);
/* Returns true if that change has run for PLANNED_WORK_MIN_MS. */
bool planned_work_is_lasting(const struct model *m);
/* Appends a clause that says who is at work. */
void planned_work_describe(const struct shared_entry *running, char out[TEXT_MAX]);
