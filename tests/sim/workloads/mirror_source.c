/* Limits of the fault model:
 * - A mirror's source is imaginary. It neither fails nor deletes records, and its offsets stay
 *   far below 2^31. The mirror is the simulator's own, and not the console's. It copies start
 *   offsets only in runs with a share group. About one in seven runs with mirrors lasts long
 *   enough for a mirror to become silent, which it does after the last fault. */
#include "tests/sim/workloads/mirror_source.h"

#include "broker/log/format/batch_rewrite.h"
#include "common/wire/mirror.h"

enum { SHARED_KEYS = 7, START_MAX_OFFSET = 600, GAP_MAX_OFFSETS = 20, BATCH_MAX_RECORDS = 6 };

void mirror_source_generate(struct source_partition *source, struct rng *rng, int64_t now_ms)
{
    static const enum source_kind kinds[] = {SOURCE_RECORDS,     SOURCE_RECORDS,
                                             SOURCE_RECORDS,     SOURCE_COMPACTED_RECORDS,
                                             SOURCE_PLACEHOLDER, SOURCE_MARKER};
    bool starts_at_zero = rng_below(rng, 5) == 0;
    source->start_offset = starts_at_zero ? 0 : 1 + (int64_t)rng_below(rng, START_MAX_OFFSET);
    source->first_timestamp_ms = now_ms - 10000;
    source->batches[0] = (struct source_batch){0, source->start_offset, SOURCE_PLACEHOLDER, 0};
    int64_t offset = source->start_offset;
    for (int i = starts_at_zero ? 0 : 1; i < SOURCE_BATCHES; i++) {
        struct source_batch *batch = &source->batches[i];
        batch->kind = kinds[rng_below(rng, ARRAY_LENGTH(kinds))];
        batch->codec = (enum batch_codec)rng_below(rng, BATCH_ZSTD + 1);
        batch->base_offset = offset;
        offset +=
            1 + (int64_t)rng_below(rng, batch->kind >= SOURCE_PLACEHOLDER ? GAP_MAX_OFFSETS
                                                                          : BATCH_MAX_RECORDS);
        batch->next_offset = offset;
    }
}

int mirror_source_find(const struct source_partition *source, int64_t offset)
{
    return (int)BISECT(i, SOURCE_BATCHES, source->batches[i].next_offset <= offset);
}

static struct source_record record_at(const struct source_partition *source, int64_t offset)
{
    return (struct source_record){.key =
                                      offset % 3 == 0 ? SHARED_KEYS + offset : offset % SHARED_KEYS,
                                  .timestamp_ms = source->first_timestamp_ms + 3 * offset};
}

/* A compacted batch keeps its middle record, and may lack its first and its last. */
static bool has_record(const struct source_batch *batch, int64_t offset)
{
    return batch->kind == SOURCE_RECORDS ||
           (batch->kind == SOURCE_COMPACTED_RECORDS &&
            (offset % 2 == 0 || offset == (batch->base_offset + batch->next_offset) / 2));
}

bool mirror_source_record(const struct source_partition *source, int64_t offset,
                          struct source_record *out)
{
    int index = mirror_source_find(source, offset);
    *out = record_at(source, offset);
    return index < SOURCE_BATCHES && has_record(&source->batches[index], offset);
}

static bool keep_record(void *batch, const struct record *record)
{
    return has_record(batch, record->offset);
}

static void append_records(const struct source_partition *source, struct source_batch batch,
                           struct bytes *out)
{
    struct batch_builder builder;
    batch_builder_init(&builder);
    builder.base_offset = batch.base_offset;
    for (int64_t offset = batch.base_offset; offset < batch.next_offset; offset++) {
        struct source_record record = record_at(source, offset);
        batch_builder_add(&builder, record.timestamp_ms,
                          (struct wire_bytes){(const uint8_t *)&record.key, sizeof record.key},
                          (struct wire_bytes){(const uint8_t *)&offset, sizeof offset}, NULL, 0);
    }
    LOCAL_BYTES(whole);
    struct batch header;
    struct batch_rewrite how = {.codec = batch.codec,
                                .delete_horizon_ms = -1,
                                .max_bytes = INT32_MAX,
                                .keep = keep_record,
                                .ctx = &batch};
    bool is_built = batch_build(&builder, &whole, NULL) == ERR_NONE &&
                    batch_parse(whole.data, whole.size, &header, NULL) == ERR_NONE &&
                    batch_rewrite(whole.data, &header, &how, out);
    ASSERT(is_built);
    batch_builder_free(&builder);
}

void mirror_source_append(const struct source_partition *source, int index, struct bytes *out)
{
    const struct source_batch *batch = &source->batches[index];
    if (batch->kind == SOURCE_PLACEHOLDER) {
        mirror_append_placeholder(out, batch->base_offset, batch->next_offset);
    } else if (batch->kind == SOURCE_MARKER) {
        mirror_append_marker(out, batch->base_offset, batch->next_offset,
                             record_at(source, batch->next_offset - 1).timestamp_ms);
    } else {
        append_records(source, *batch, out);
    }
}
