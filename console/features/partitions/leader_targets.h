/* Chooses the leaders of a selection of partitions. The functions are pure. */
#pragma once

#include "console/core/engine/selection.h"

enum leader_direction { LEADERS_TO, LEADERS_OFF, LEADERS_SPREAD };

struct leader_goal {
    enum leader_direction direction;
    struct action_brokers brokers; /* Empty for LEADERS_SPREAD. */
};

struct leader_target {
    int32_t broker;       /* It is to lead, and to be the preferred leader. It may lead already. */
    const char *obstacle; /* Why the partition cannot reach the goal, or NULL. */
    bool is_unaffected;   /* It stays as it is, whichever replica is the preferred one. */
};

/* Returns true if a planned move may make this replica the leader. */
bool leader_targets_may_lead(const struct model *m, const struct model_partition *p,
                             const struct model_replica *r);
/* Returns a target for each of s->partitions, in `arena`. Among several allowed brokers, the
 * leaders even out the brokers' totals; LEADERS_SPREAD evens out those of the selection instead. A
 * leader that suits the goal stays, except to even them out. */
const struct leader_target *leader_targets_choose(const struct model *m, const struct selection *s,
                                                  struct leader_goal goal, struct arena *arena);
