/* Creates segments and keeps their in-memory size, timestamps and indexes up to date. */
#include <string.h>

#include "broker/log/segment.h"
#include "common/base/assert.h"

struct segment *segment_new(int64_t base_offset, int64_t created_ms)
{
    ASSERT(base_offset >= 0);
    struct segment *segment = mem_zalloc(sizeof *segment);
    segment->base_offset = base_offset;
    segment->end_offset = base_offset;
    segment->max_timestamp = -1;
    segment->max_timestamp_offset = base_offset;
    segment->first_timestamp = -1;
    segment->created_ms = created_ms;
    segment->modified_ms = created_ms;
    list_init(&segment->lru);
    list_init(&segment->lent);
    return segment;
}

struct segment *segment_of_facts(struct segment_facts *facts, int64_t now_ms)
{
    ASSERT(facts->end_offset >= facts->base_offset);
    struct segment *segment =
        segment_new(facts->base_offset, facts->modified_ms > 0 ? facts->modified_ms : now_ms);
    segment->end_offset = facts->end_offset;
    segment->size = facts->size;
    segment->written = facts->size;
    segment->max_timestamp = facts->max_timestamp;
    segment->max_timestamp_offset = facts->max_timestamp_offset;
    segment->first_timestamp = facts->first_timestamp;
    segment->unindexed_bytes = facts->unindexed_bytes;
    segment->settled = facts->settled;
    segment->sealed = facts->settled;
    segment->index = facts->index;
    segment->exists = true;
    facts->index = (struct segment_index){0};
    return segment;
}

int64_t segment_age_from(const struct segment *segment)
{
    int64_t indexed = segment->max_timestamp >= 0 ? segment->max_timestamp : segment->modified_ms;
    return indexed > segment->confirmed_timestamp ? indexed : segment->confirmed_timestamp;
}

void segment_place(struct segment *segment, const struct batch *batch, int32_t index_interval_bytes)
{
    ASSERT(!segment->sealed);
    struct segment_facts f = {.base_offset = segment->base_offset,
                              .end_offset = segment->end_offset,
                              .size = segment->size,
                              .max_timestamp = segment->max_timestamp,
                              .max_timestamp_offset = segment->max_timestamp_offset,
                              .first_timestamp = segment->first_timestamp,
                              .unindexed_bytes = segment->unindexed_bytes,
                              .index = segment->index};
    segment_facts_place(&f, batch, index_interval_bytes);
    segment->end_offset = f.end_offset;
    segment->size = f.size;
    segment->max_timestamp = f.max_timestamp;
    segment->max_timestamp_offset = f.max_timestamp_offset;
    segment->first_timestamp = f.first_timestamp;
    segment->unindexed_bytes = f.unindexed_bytes;
    segment->index = f.index;
}

void segment_seal_times(struct segment *segment)
{
    index_add_time(&segment->index, segment->base_offset, segment->max_timestamp,
                   segment->max_timestamp_offset);
}
