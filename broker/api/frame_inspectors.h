/* Decodes a frame and checks its record batches on a network thread (broker/env/offload.h), and
 * attaches the results to the frame (common/wire/decoded_frame.h). Both functions accept any bytes,
 * and leave the reporting of errors to the event loop. */
#pragma once

#include "broker/env/env.h"

enum inspection {
    INSPECT_BATCHES = 1 << 0, /* Validates the batches of a Produce request. */
    INSPECT_CPU_TIME = 1 << 1 /* Measures the CPU time, which takes two system calls. */
};

/* Decodes a request, with work that is proportional to the frame's size. `inspections` is a mask of
 * enum inspection. */
void inspect_request(const struct env *env, struct buf *frame, int inspections);
/* Decodes a Fetch response of the given version, and verifies the checksums of its batches. */
void inspect_fetch_response(const struct env *env, struct buf *frame, int version);
