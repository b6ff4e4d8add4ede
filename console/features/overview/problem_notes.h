/* The notes that operators have left on the objects of problems. */
#pragma once

#include "console/core/health/condition_causes.h"
#include "console/core/snapshot/shared_entries.h"

/* Returns the newest note on a group, a topic or a broker that the cause names, or NULL. */
const struct shared_entry *problem_notes_find(const struct model *m, const struct model_cause *c);
/* Returns the newest note on the cluster, unless it is older than a day. */
const struct shared_entry *problem_notes_find_on_cluster(const struct model *m);
