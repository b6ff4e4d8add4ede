/* Loads the state of several replicas into the CPU's cache. See broker/log/state/prefetch.c. */
#include "broker/replica/follower/follower.h"
#include "broker/replica/replica_internal.h"
#include "common/base/cpu_cache.h"

void replica_prefetch_add(struct replica_prefetch *prefetch, const struct replica *replica,
                          const uint8_t *records, int32_t size)
{
    ASSERT(prefetch->count < REPLICA_PREFETCH_MAX);
    if (replica != NULL) {
        cpu_cache_load(replica, offsetof(struct replica, removed_node));
        cpu_cache_load(size > 0 ? records : NULL, BATCH_HEADER_BYTES);
        prefetch->entries[prefetch->count++] =
            (struct replica_prefetch_entry){replica, records, size};
    }
}

void replica_prefetch_finish(const struct replica_prefetch *prefetch)
{
    struct log_prefetch logs = {0};
    FOR_EACH(entry, prefetch->entries, prefetch->count) {
        const struct replica *replica = entry->replica;
        if (replica->state == REPLICA_ONLINE) {
            cpu_cache_load(replica->following, sizeof *replica->following);
            cpu_cache_load(replica->isr.ids, 1);
            cpu_cache_load(replica->replicating_appends.prev, sizeof(struct list));
            logs.entries[logs.count++] =
                (struct log_prefetch_entry){replica->log, entry->records, entry->size};
        }
    }
    log_prefetch(&logs);
}
