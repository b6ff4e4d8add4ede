/* Applies the ranking of leader candidates (common/placement/leader_rank.h) to a snapshot. */
#pragma once

#include "common/placement/leader_rank.h"
#include "console/core/snapshot/model.h"

/* Gathers the facts about replica `r` of `p`, for leader_rank_of(). Broken links are known only if
 * the poll has read them (poll_scope.broken_links). A reassignment is the caller's concern. */
struct leader_candidate leader_choice_facts(const struct model *m, const struct model_partition *p,
                                            const struct model_replica *r);
enum leader_rank leader_choice_rank(const struct model *m, const struct model_partition *p,
                                    const struct model_replica *r);
/* Returns the best eligible replica that is not on broker `excluded`, or NULL. Ties go to the
 * lowest of `loads`, which is in the order of m->brokers or NULL, and then to the first replica. */
const struct model_replica *leader_choice_find_best(const struct model *m,
                                                    const struct model_partition *p,
                                                    int32_t excluded, const int64_t *loads);
/* Likewise, but excludes several brokers. */
const struct model_replica *leader_choice_find_best_outside(const struct model *m,
                                                            const struct model_partition *p,
                                                            const int32_t *excluded,
                                                            int excluded_count,
                                                            const int64_t *loads);
/* Returns the number of records that the replica is known to lack, without those in flight. */
int64_t leader_choice_missing_records(const struct model_partition *p,
                                      const struct model_replica *r);
