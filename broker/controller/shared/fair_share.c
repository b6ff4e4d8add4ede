#include "broker/controller/shared/fair_share.h"

struct share {
    struct share_entry *next; /* Its entries that remain, up to `end`. */
    struct share_entry *end;
    int64_t size_bytes;
};

DEFINE_ORDER(by_eviction, struct share_entry, strcmp(a->principal, b->principal),
             COMPARE(a->rank, b->rank), COMPARE(a->version, b->version))

/* The first share is the writer's. Returns their number. */
static size_t add_shares(struct share *shares, struct share_entry *entries, size_t count,
                         const struct share_write *write)
{
    size_t share_count = 1;
    struct share *share = nullptr;
    shares[0] = (struct share){.size_bytes = write->size_bytes};
    FOR_EACH_MUTABLE(entry, entries, count) {
        if (share == nullptr || strcmp(entry->principal, share->next->principal) != 0) {
            share = &shares[strcmp(entry->principal, write->principal) == 0 ? 0 : share_count++];
            share->next = entry;
        }
        share->end = entry + 1;
        share->size_bytes += entry->size_bytes;
    }
    return share_count;
}

bool fair_share_choose_evictions(struct share_entry *entries, size_t count,
                                 const struct share_write *write)
{
    ARRAY_SORT(entries, count, by_eviction);
    AUTO_FREE struct share *shares = mem_zalloc((count + 1) * sizeof *shares);
    size_t share_count = add_shares(shares, entries, count, write);
    int64_t total_bytes = ARRAY_SUM(int64_t, share, shares, share_count, share->size_bytes);
    while (total_bytes > write->max_bytes - write->spare_bytes) {
        struct share *largest = shares;
        FOR_EACH_MUTABLE(share, shares, share_count) {
            largest = share->size_bytes > largest->size_bytes ? share : largest;
        }
        bool may_lose_any = largest != shares && total_bytes > write->max_bytes;
        if (largest->next == largest->end ||
            (largest->next->rank != SHARE_FINISHED_CHANGE && !may_lose_any)) {
            break;
        }
        largest->next->is_evicted = true;
        largest->size_bytes -= largest->next->size_bytes;
        total_bytes -= largest->next->size_bytes;
        largest->next++;
    }
    return total_bytes <= write->max_bytes;
}
