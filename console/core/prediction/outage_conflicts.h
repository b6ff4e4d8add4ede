/* Applies the rule of common/placement/planned_outage.h to a snapshot: a node must not stop if a
 * marked node shares a partition or the quorum that cannot do without both. */
#pragma once

#include "console/core/snapshot/planned_outages.h"

/* Which other nodes count as down. Those with a planned outage always do. */
struct outage_marks {
    /* An operator may stop a broker in maintenance at any moment. */
    bool has_maintenance;
    /* The nodes whose maintenance does not count, because the caller restarts them itself. */
    const int32_t *own_nodes;
    int own_node_count;
};

struct outage_conflict {
    bool exists;
    int32_t marked_node;
    const struct planned_outage *mark;       /* NULL if that node is only in maintenance. */
    const struct model_partition *partition; /* NULL if the quorum would be lost. */
};

/* Returns the first conflict of `node`. It points into the snapshot. */
struct outage_conflict outage_conflict_find(const struct model *m, int32_t node,
                                            struct outage_marks marks);
/* Returns why the snapshot may lack a mark, or NULL. */
const char *outage_conflict_find_doubt(const struct model *m);
/* Returns true if the conflict lasts until an operator ends it. */
bool outage_conflict_is_lasting(struct outage_conflict conflict);
/* Appends the other mark, the effect, and how to end a lasting conflict. The text is unsanitized.
 */
void outage_conflict_explain(const struct model *m, struct outage_conflict conflict,
                             char why[TEXT_MAX]);
