#include "broker/log/write/frame_summary.h"

static struct frame_summary *summary_of(struct buf *frame)
{
    if (frame->annotation == NULL) {
        struct frame_summary *summary = mem_alloc(sizeof *summary + sizeof summary->ranges[0]);
        *summary = (struct frame_summary){.capacity = 1};
        frame->annotation = summary;
    }
    return frame->annotation;
}

void frame_summary_add(struct buf *frame, const struct verified_range *range)
{
    struct frame_summary *summary = summary_of(frame);
    ASSERT(summary->count == 0 || summary->ranges[summary->count - 1].offset < range->offset);
    if (summary->count == summary->capacity) {
        summary->capacity *= 2;
        summary = mem_realloc(summary, sizeof *summary + summary->capacity * sizeof *range);
        frame->annotation = summary;
    }
    summary->ranges[summary->count++] = *range;
}

void frame_summary_set_cpu_us(struct buf *frame, int64_t cpu_us)
{
    summary_of(frame)->cpu_us = cpu_us;
}

static int compare_offset(const void *key, const void *item)
{
    return COMPARE(*(const size_t *)key, ((const struct verified_range *)item)->offset);
}

const struct verified_range *frame_summary_find(const struct buf *frame, size_t offset)
{
    const struct frame_summary *summary = frame->annotation;
    if (summary == NULL) {
        return NULL;
    }
    return bsearch(&offset, summary->ranges, summary->count, sizeof summary->ranges[0],
                   compare_offset);
}

int64_t frame_summary_cpu_us(const struct buf *frame)
{
    const struct frame_summary *summary = frame->annotation;
    return summary != NULL ? summary->cpu_us : 0;
}
