/* Creates segments and keeps their in-memory size, timestamps and indexes up to date. */
#include "broker/log/state/segment.h"

struct segment *segment_new(int64_t base_offset, int64_t created_ms)
{
    ASSERT(base_offset >= 0);
    struct segment *segment =
        MEM_NEW(struct segment, .base_offset = base_offset, .end_offset = base_offset,
                .max_timestamp = -1, .max_timestamp_offset = base_offset, .first_timestamp = -1,
                .created_ms = created_ms, .modified_ms = created_ms);
    list_init(&segment->lru);
    list_init(&segment->pin_node);
    return segment;
}

struct segment *segment_from_summary(struct segment_summary *summary, int64_t now_ms)
{
    ASSERT(summary->end_offset >= summary->base_offset);
    struct segment *segment =
        segment_new(summary->base_offset, summary->modified_ms > 0 ? summary->modified_ms : now_ms);
    segment->end_offset = summary->end_offset;
    segment->size = summary->size;
    segment->written = summary->size;
    segment->max_timestamp = summary->max_timestamp;
    segment->max_timestamp_offset = summary->max_timestamp_offset;
    segment->first_timestamp = summary->first_timestamp;
    segment->unindexed_bytes = summary->unindexed_bytes;
    segment->checkpoints.covered_bytes = summary->checkpointed_bytes;
    segment->flushed = summary->flushed;
    segment->sealed = summary->flushed;
    segment->index = summary->index;
    segment->exists = true;
    summary->index = (struct segment_index){0};
    return segment;
}

struct segment_summary segment_summarize(const struct segment *segment)
{
    return (struct segment_summary){.base_offset = segment->base_offset,
                                    .end_offset = segment->end_offset,
                                    .size = segment->size,
                                    .max_timestamp = segment->max_timestamp,
                                    .max_timestamp_offset = segment->max_timestamp_offset,
                                    .first_timestamp = segment->first_timestamp,
                                    .unindexed_bytes = segment->unindexed_bytes,
                                    .index = segment->index};
}

int64_t segment_largest_timestamp(const struct segment *segment)
{
    if (segment->lacks_timestamps) {
        return MAX(segment->max_timestamp, segment->modified_ms);
    }
    return segment->max_timestamp >= 0 ? segment->max_timestamp : segment->modified_ms;
}

void segment_append(struct segment *segment, const struct batch *batch,
                    int32_t index_interval_bytes)
{
    ASSERT(!segment->sealed);
    struct segment_summary f = segment_summarize(segment);
    segment_summary_append(&f, batch, index_interval_bytes);
    segment->end_offset = f.end_offset;
    segment->size = f.size;
    segment->max_timestamp = f.max_timestamp;
    segment->max_timestamp_offset = f.max_timestamp_offset;
    segment->first_timestamp = f.first_timestamp;
    segment->unindexed_bytes = f.unindexed_bytes;
    segment->index = f.index;
}

void segment_finish_time_index(struct segment *segment)
{
    index_add_time(&segment->index, segment->base_offset, segment->max_timestamp,
                   segment->max_timestamp_offset);
}

void snapshot_end(struct segment *segment, enum snapshot_state state)
{
    segment->snapshot = state;
    if (segment->producers != NULL) {
        producer_table_free(segment->producers);
        MEM_FREE_AND_NULL(segment->producers);
    }
}
