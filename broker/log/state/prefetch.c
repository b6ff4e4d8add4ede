/* Loads the state of several logs into the CPU's cache.
 *
 * With hundreds of active partitions, an append waits longer for memory than it computes: it
 * follows a chain of six pointers from the log to its producer, and each one misses the cache.
 * Each step here follows one pointer for every log, so the CPU waits for those loads together. */
#include "broker/log/log_internal.h"
#include "common/base/cpu_cache.h"
#include "common/base/uninitialized.h"

/* A follower may get thousands of batches for one log, whose producers then stay in the cache. */
enum { BATCHES_MAX = 8 };

struct producer_lookup {
    const struct producer_table *table;
    int64_t id;
};

struct producer_lookups {
    struct producer_lookup items[LOG_PREFETCH_MAX * BATCHES_MAX];
    int count;
};

static void load_parts(const struct log *log)
{
    cpu_cache_load(log->activity, offsetof(struct log_activity, creation));
    cpu_cache_load(&log->activity->closing.state, 1);
    cpu_cache_load(log->name, 1);
    if (log->segment_count > 0) {
        cpu_cache_load(&log->segments[log->segment_count - 1], 1);
    }
    if (log->epochs.count > 0) {
        cpu_cache_load(&log->epochs.entries[log->epochs.count - 1], 1);
    }
    cpu_cache_load(log->producers, offsetof(struct producers, owners));
}

static void load_logs(const struct log_prefetch *prefetch)
{
    FOR_EACH(entry, prefetch->entries, prefetch->count) {
        cpu_cache_load(entry->log, sizeof *entry->log);
    }
    FOR_EACH(entry, prefetch->entries, prefetch->count) {
        load_parts(entry->log);
    }
    FOR_EACH(entry, prefetch->entries, prefetch->count) {
        cpu_cache_load(log_active_segment(entry->log), sizeof(struct segment));
    }
}

static void load_index_ends(const struct segment_index *index)
{
    if (index->offset_count > 0) {
        cpu_cache_load(&index->offsets[index->offset_count - 1], 2 * sizeof *index->offsets);
    }
    if (index->time_count > 0) {
        cpu_cache_load(&index->times[index->time_count - 1], 2 * sizeof *index->times);
    }
}

static void add_lookups(struct producer_lookups *lookups, const struct log_prefetch_entry *entry)
{
    uint64_t size = (uint64_t)entry->size;
    uint64_t at = 0;
    for (int i = 0; i < BATCHES_MAX && at + BATCH_HEADER_BYTES <= size; i++) {
        struct batch_peek batch = batch_peek(entry->records + at);
        if (batch.producer_id >= 0) {
            lookups->items[lookups->count++] =
                (struct producer_lookup){&entry->log->producers->table, batch.producer_id};
        }
        at += batch.size;
    }
}

void log_prefetch(const struct log_prefetch *prefetch)
{
    UNINITIALIZED struct producer_lookups lookups;
    lookups.count = 0;
    load_logs(prefetch);
    FOR_EACH(entry, prefetch->entries, prefetch->count) {
        const struct segment *active = log_active_segment(entry->log);
        if (entry->size > 0) {
            cpu_cache_load(entry->log->producers->table.pages, 1);
            position_cache_prefetch(&entry->log->positions);
            cpu_cache_load(active != NULL ? active->checked : NULL,
                           sizeof(struct checked_span_list));
            add_lookups(&lookups, entry);
        }
        if (active == NULL) {
            continue;
        }
        cpu_cache_load(active->file, 1);
        if (entry->size > entry->log->config->index_interval_bytes - active->unindexed_bytes) {
            load_index_ends(&active->index);
        }
    }
    FOR_EACH(entry, prefetch->entries, prefetch->count) {
        const struct segment *active = log_active_segment(entry->log);
        if (entry->size > 0 && active != NULL) {
            checked_spans_prefetch(active->checked);
        }
    }
    for (int step = 0; step <= PRODUCER_PREFETCH_ITEM; step++) {
        FOR_EACH(lookup, lookups.items, lookups.count) {
            producer_table_prefetch(lookup->table, lookup->id, (enum producer_prefetch_step)step);
        }
    }
}
