/* Decides whether the action that a cause proposes is safe now. The proposer sees one problem, but
 * the remedy of one problem can worsen another: "leaders not preferred" asks for an election, which
 * would give those leaders to a broker with a slow disk. The functions are pure. */
#pragma once

#include "console/core/health/condition_causes.h"

/* Withdraws each action whose preconditions do not hold in the frozen snapshot `m`, and says in its
 * remedy what to wait for. `causes` has all the causes of that snapshot. */
void cause_actions_check(const struct model *m, struct model_cause *causes, int count);

enum { CAUSE_ACTIONS_MAX_ELECTIONS = 4 };
/* Describes the partitions that lack their preferred leader, and returns the number of causes. One
 * proposes an election for the healthy brokers. Each other one names a broker that is unfit to
 * lead.
 */
int cause_actions_describe_elections(const struct model *m, const struct model_reason *r,
                                     struct model_cause out[CAUSE_ACTIONS_MAX_ELECTIONS]);
