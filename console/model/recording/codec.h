/* Binary serialization of a snapshot.
 *
 * Timestamps are stored as ages and numbers as varints, so consecutive snapshots of an idle cluster
 * are nearly identical and compress well. Record contents and secrets are never stored. */
#ifndef CONSOLE_MODEL_RECORDING_CODEC_H
#define CONSOLE_MODEL_RECORDING_CODEC_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"
#include "console/model/model.h"

/* Appends the encoding of the frozen model `m` to `out`. */
void recording_encode(const struct model *m, struct bytes *out);
/* Decodes a frozen model, which the caller must unref. Returns ERR_CORRUPT for malformed input. */
enum err recording_decode(const uint8_t *data, size_t size, const struct model **out);

#endif
