#include "broker/log/append/frame_summary.h"

struct frame_summary {
    size_t count;
    size_t capacity;
    struct verified_range *ranges;
};

void frame_summary_add(struct decoded_frame *frame, const struct verified_range *range)
{
    if (frame->summary == NULL) {
        frame->summary = arena_alloc(&frame->arena, sizeof(struct frame_summary));
    }
    struct frame_summary *summary = frame->summary;
    ASSERT(summary->count == 0 || summary->ranges[summary->count - 1].offset < range->offset);
    if (summary->count == summary->capacity) {
        summary->capacity = 2 * summary->capacity + 1;
        struct verified_range *grown = arena_array(&frame->arena, summary->capacity, sizeof *range);
        for (size_t i = 0; i < summary->count; i++) {
            grown[i] = summary->ranges[i];
        }
        summary->ranges = grown;
    }
    summary->ranges[summary->count++] = *range;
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
