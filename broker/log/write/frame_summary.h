/* The results of checking the record batches in a frame on a network thread, stored as the frame's
 * annotation. They only save work: the event loop checks any batch that has no summary. */
#pragma once

#include "broker/log/write/batch_validator.h"

/* A range of the frame that consists of whole batches with correct checksums. */
struct verified_range {
    size_t offset;
    size_t size;
    bool has_summary; /* The range is one batch that summarize_batch() has accepted. */
    struct batch_summary summary;
};

struct frame_summary {
    int64_t cpu_us; /* The CPU time to charge to the client's request quota. */
    size_t count;
    size_t capacity;
    struct verified_range ranges[];
};

/* Ranges must be added in order of their offsets, and before the frame is shared. */
void frame_summary_add(struct buf *frame, const struct verified_range *range);
void frame_summary_set_cpu_us(struct buf *frame, int64_t cpu_us);

/* These two functions accept any buffer. The first returns the range at `offset`, or NULL. */
const struct verified_range *frame_summary_find(const struct buf *frame, size_t offset);
int64_t frame_summary_cpu_us(const struct buf *frame);
