/* codec: a snapshot as bytes, and back.
 *
 * Times are written as ages and numbers as varints, so that two snapshots of a quiet cluster are
 * nearly the same bytes: the recorder compresses each with the one before as its dictionary. Only
 * names, numbers and states are in it; a model holds no keys, values or secrets. */
#ifndef CONSOLE_MODEL_RECORDING_CODEC_H
#define CONSOLE_MODEL_RECORDING_CODEC_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"
#include "console/model/model.h"

/* Appends to `out`. */
void tape_encode(const struct model *m, struct bytes *out);
/* A frozen model, the caller's reference. ERR_CORRUPT: these are not such bytes; nothing is made.
 */
enum err tape_decode(const uint8_t *data, size_t size, const struct model **out);

#endif
