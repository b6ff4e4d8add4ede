/* Iterates over the items of shards while they are created and deleted. */
#include "broker/coordinator/runtime/runtime_internal.h"
#include "common/base/cpu_cache.h"
#include "common/wire/kafka_error.h"

static const UT_hash_handle *handle_of(const struct coordinator_shard *shard, const void *item)
{
    return (const void *)((const char *)item + shard->coordinator->machine->handle_offset);
}

void shard_scan_end(struct shard_scan *scan)
{
    if (scan->current != NULL) {
        list_remove(&scan->node);
    }
    *scan = (struct shard_scan){0};
}

void shard_scan_begin(struct coordinator_shard *shard, struct shard_scan *scan)
{
    shard_scan_end(scan);
    scan->current = shard->coordinator->machine->first_item(shard);
    if (scan->current != NULL) {
        const UT_hash_table *table = handle_of(shard, scan->current)->tbl;
        scan->last = ELMT_FROM_HH(table, table->tail);
        scan->shard = shard;
        list_push(&shard->scans, &scan->node);
    }
}

void *shard_scan_next(struct shard_scan *scan)
{
    void *item = scan->current;
    if (item != NULL && item == scan->last) {
        shard_scan_end(scan);
    } else if (item != NULL) {
        scan->current = handle_of(scan->shard, item)->next;
        scan->partly_visited = false;
        ASSERT(scan->current != NULL);
        cpu_cache_load(scan->current, 1);
        cpu_cache_load(handle_of(scan->shard, scan->current), sizeof(UT_hash_handle));
    }
    return item;
}

void shard_scans_skip(struct coordinator_shard *shard, const void *item)
{
    LIST_FOREACH_ENTRY(scan, &shard->scans, struct shard_scan, node) {
        if (item == scan->current) {
            shard_scan_next(scan);
        } else if (item == scan->last) {
            scan->last = handle_of(shard, item)->prev;
        }
    }
}

void shard_interrupt_scans(struct coordinator_shard *shard)
{
    LIST_FOREACH_ENTRY(scan, &shard->scans, struct shard_scan, node) {
        shard_scan_end(scan);
        scan->interrupted = true;
    }
}

void *coordinator_listing_next(struct coordinator *coordinator, struct coordinator_listing *listing)
{
    listing->incomplete |= listing->scan.interrupted;
    while (listing->scan.current == NULL &&
           listing->next_partition < coordinator->partition_count) {
        enum kafka_error error;
        struct coordinator_shard *shard =
            coordinator_shard_at(coordinator, listing->next_partition++, &error);
        bool is_isolated = shard != NULL && replica_is_isolated(shard->replica);
        listing->incomplete |= is_isolated || error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        if (shard != NULL && !is_isolated) {
            shard_scan_begin(shard, &listing->scan);
        }
    }
    return shard_scan_next(&listing->scan);
}
