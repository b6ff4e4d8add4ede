/* Checks the record batches in a frame on a network thread (broker/env/offload.h), and attaches the
 * results to the frame (broker/log/write/frame_summary.h). Both functions accept any bytes, and
 * leave the reporting of errors to the event loop. */
#pragma once

#include "broker/env/env.h"

/* Validates the batches of a Produce request, with work that is proportional to the frame's size.
 */
void inspect_produce_request(const struct env *env, struct buf *frame, int unused);
/* Verifies the checksums of the batches in a Fetch response of the given version. */
void inspect_fetch_response(const struct env *env, struct buf *frame, int version);
