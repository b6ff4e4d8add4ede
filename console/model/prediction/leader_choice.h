/* Applies the ranking of leader candidates (common/placement/leader_rank.h) to a snapshot. */
#pragma once

#include "common/placement/leader_rank.h"
#include "console/model/snapshot/model.h"

/* Gathers the facts about replica `r` of `p`, for leader_rank_of(). Broken links are known only if
 * the poll has read them (poll_scope.broken_links). A reassignment is the caller's concern. */
struct leader_candidate leader_choice_facts(const struct model *m, const struct model_partition *p,
                                            const struct model_replica *r);
