#include "broker/log/format/txn_overlap.h"

#include "broker/log/format/format.h"

size_t txns_each_overlapping(const struct txns *aborted, int64_t from, int64_t to,
                             void (*each)(void *ctx, int64_t producer_id, int64_t first_offset),
                             void *ctx)
{
    size_t count = 0;
    for (size_t i = txns_count_below(aborted, from); i < aborted->count; i++) {
        const struct txn *txn = &aborted->items[i];
        if (txn->first_offset < to) {
            count++;
            if (each != NULL) {
                each(ctx, txn->producer_id, txn->first_offset);
            }
        }
        if (txn->stable_offset >= to) {
            break; /* Every transaction that began below `to` had ended by this marker. */
        }
    }
    return count;
}
