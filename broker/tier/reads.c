#include "broker/tier/reads.h"

#include "broker/config/memory_plan.h"
#include "broker/log/log.h"
#include "broker/tier/tier_internal.h"

static struct remote_reader_limits get_limits(const struct tier *tier)
{
    const struct settings *values = tier->config.settings->values;
    return (struct remote_reader_limits){
        .cache_bytes = memory_plan_value(tier->config.settings, PLANNED_READER_CACHE),
        .index_cache_bytes = memory_plan_value(tier->config.settings, PLANNED_INDEX_CACHE),
        .index_ttl_ms = settings_long(values, "remote.log.index.file.cache.ttl.ms"),
        .bytes_per_second = settings_long(values, "remote.log.manager.fetch.max.bytes.per.second"),
        .threads = (int32_t)memory_plan_value(tier->config.settings, PLANNED_READER_THREADS)};
}

static void on_ready(void *ctx, const struct uuid *topic_id, int32_t partition)
{
    const struct tier_reads *reads = tier_reads(ctx);
    if (reads->ready != NULL) {
        reads->ready(reads->ctx, topic_id, partition);
    }
}

static void on_download_failed(void *ctx)
{
    tier_note_store_error(ctx);
}

static void on_damage(void *ctx, const struct remote_location *location, enum err error,
                      const char *message)
{
    remote_damage_record(ctx, location, error == ERR_CORRUPT ? REMOTE_CORRUPT : REMOTE_MISSING,
                         message);
}

void tier_reads_start(struct tier *tier)
{
    struct remote_reader_config config = {.store = tier->store,
                                          .storage = &tier->storage,
                                          .ready = on_ready,
                                          .download_failed = on_download_failed,
                                          .found_damage = on_damage,
                                          .ctx = tier};
    tier->reads.reader = remote_reader_new(tier->env, &config, get_limits(tier));
}

void tier_reads_configure(struct tier *tier)
{
    tier->reads.lookup_timeout_ms =
        settings_long(tier->config.settings->values, "remote.list.offsets.request.timeout.ms");
    remote_reader_configure(tier->reads.reader, get_limits(tier));
}

struct tier_reads *tier_reads(struct tier *tier)
{
    return &tier->reads;
}

struct remote_range tiered_partition_range(const struct tiered_partition *partition)
{
    const struct log *log = partition->log;
    return (struct remote_range){.log = partition->remote,
                                 .lineage = tier_lineage(partition),
                                 .end_offset = log_local_start(log),
                                 .waits_at_gap = start_recovery_is_pending(partition),
                                 .max_message_bytes = log_configuration(log)->max_message_bytes};
}

bool tiered_partition_describe_compaction(const struct tiered_partition *partition,
                                          const struct remote_segment *segment,
                                          struct remote_compaction *out)
{
    struct description_facts description = partition->tier->hooks->facts(partition);
    const struct chain *chain = &description.stored;
    *out = (struct remote_compaction){MAX(chain->clean_offset, 1), chain->mapped_offset};
    return ARRAY_ANY(link, chain->items, chain->count, uuid_equal(&link->id, &segment->id));
}

int64_t tiered_partition_described_start(const struct tiered_partition *partition)
{
    struct description_facts description = partition->tier->hooks->facts(partition);
    return description.fits_log ? description.log_start_offset : -1;
}
