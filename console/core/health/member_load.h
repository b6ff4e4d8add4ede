/* Compares what each member of a group reads with what its partitions receive.
 *
 * A member with a backlog works through one partition while its others wait, so only the sums over
 * its partitions are steady. */
#pragma once

#include "console/core/health/read_rate.h"
#include "console/core/snapshot/model.h"

struct member_load {
    bool lacks_rates;      /* A partition's rate is unknown, so the sums are too low. */
    struct read_rate read; /* It is exact unless the group's commits may be ahead. */
    double write_milli;    /* Thousandths of a record per second. */
    double lag;
    int active_partitions;              /* Those that receive records or have lag. */
    const struct model_offset *busiest; /* NULL if it has no such partition. */
    enum model_progress progress;       /* The worst of its partitions. */
};

/* Returns the index of the partition's member. Returns g->member_count if no single member has it:
 * in a share group, or if the consumers assign partitions themselves. */
int member_load_index(const struct model_group *g, const struct model_offset *o);
/* Returns g->member_count + 1 loads, which the caller frees. */
struct member_load *member_load_sum(const struct model_group *g);
/* Corrects the status of the partitions of each member whose backlog clearly grows or shrinks, and
 * sets g->eta_ms and g->lacks_eta. The offsets must have their status, rates and commit history. */
void member_load_update_trends(const struct model *m, struct model_group *g);
