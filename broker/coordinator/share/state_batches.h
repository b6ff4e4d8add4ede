/* Merges lists of state batches. Source: Kafka's PersisterStateBatchCombiner. */
#pragma once

#include "broker/coordinator/share/persister.h"

struct state_batches {
    struct share_state_batch *items; /* The holder frees them with mem_free. */
    int32_t count;
};

/* Returns the state of the offsets from `start_offset` on: in ascending order, without overlaps,
 * and with equal neighbours joined. Where batches overlap, the highest delivery count wins, and
 * then the highest state, so the order of writes does not matter.
 *
 * `stored` is an earlier result, or empty. The `count` batches of `added` may be in any order; one
 * that ends before it begins is ignored. The time is O(stored.count + count * log(count)). */
struct state_batches state_batches_merge(struct state_batches stored,
                                         const struct share_state_batch *added, int32_t count,
                                         int64_t start_offset);
