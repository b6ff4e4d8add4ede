/* Repairs a replica's damaged ranges with batches from the partition's other replicas, whether this
 * broker leads or follows. */
#pragma once

#include "common/base/list.h"
#include "common/base/prelude.h"

struct replica;

/* The repairs of damaged ranges from other replicas. */
struct repairs {
    struct list waiting; /* Repairs that wait for one of the active ones to end its round. */
    int active;
};

/* Repairs the replica's damaged ranges, and keeps trying until none is left. */
void repair_start(struct replica *replica);
/* Ends the repair of a replica that is no longer online, as soon as its log allows. */
void repair_stop(struct replica *replica);
/* Frees the repair, if any. The log must have no change in progress, or have been freed. */
void repair_free(struct replica *replica);
