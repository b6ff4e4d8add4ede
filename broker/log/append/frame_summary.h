/* The results of checking the record batches in a frame on a network thread, stored with the
 * decoded frame. They only save work: the event loop checks any batch that has no summary. */
#pragma once

#include "broker/log/append/batch_validator.h"
#include "common/wire/decoded_frame.h"

/* A range of the frame that consists of whole batches with correct checksums. */
struct verified_range {
    size_t offset;
    size_t size;
    bool has_summary; /* The range is one batch that summarize_batch() has accepted. */
    struct batch_summary summary;
};

/* Ranges must be added in order of their offsets, and before the frame is shared. */
void frame_summary_add(struct decoded_frame *frame, const struct verified_range *range);
/* Returns the range at `offset`, or NULL. `frame` may be NULL. */
const struct verified_range *frame_summary_find(const struct decoded_frame *frame, size_t offset);
