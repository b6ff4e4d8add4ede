#include "broker/log/append/frame_summary.h"

struct frame_summary {
    size_t count;
    struct verified_range *ranges;
};

void frame_summary_add(struct decoded_frame *frame, const struct verified_range *range)
{
    if (frame->summary == NULL) {
        frame->summary = arena_alloc(&frame->arena, sizeof(struct frame_summary));
    }
    struct frame_summary *summary = frame->summary;
    ASSERT(summary->count == 0 || summary->ranges[summary->count - 1].offset < range->offset);
    *ARENA_PUSH(&frame->arena, summary->ranges, summary->count) = *range;
}

static int compare_offset(const void *key, const void *item)
{
    return COMPARE(*(const size_t *)key, ((const struct verified_range *)item)->offset);
}

const struct verified_range *frame_summary_find(const struct decoded_frame *frame, size_t offset)
{
    const struct frame_summary *summary = frame != NULL ? frame->summary : NULL;
    if (summary == NULL) {
        return NULL;
    }
    return bsearch(&offset, summary->ranges, summary->count, sizeof summary->ranges[0],
                   compare_offset);
}
