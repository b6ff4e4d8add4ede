/* Binary serialization of a cluster snapshot.
 *
 * A snapshot is its time, the start time and label of each health condition, a 0, and struct model.
 * A struct is a list of fields that ends with 0. A field is a varint, tag * 4 + wire type, and a
 * value; it is left out if it has its initial value, and repeated if it is an array. The decoder
 * skips unknown tags, so a new field (fields.h) needs no new format.
 *
 * Timestamps are stored as ages and numbers as varints, so consecutive snapshots of an idle cluster
 * are nearly identical and compress well. Record contents and secrets are never stored. */
#pragma once

#include "console/core/snapshot/model.h"

/* Serializes the cluster snapshot `m` and appends it to `out`. model_freeze() must have been called
 * on `m`. */
void recording_encode(const struct model *m, struct bytes *out);
/* Deserializes a cluster snapshot into *out; release it with model_unref(). Returns ERR_CORRUPT for
 * malformed input. */
enum err recording_decode(const uint8_t *data, size_t size, const struct model **out);

/* A partial snapshot omits the shared partitions (shared_topics.h). Decoding takes them from
 * `full`, an earlier snapshot with the same base; NULL means that `data` is not partial. */
void recording_encode_partial(const struct model *m, struct bytes *out);
enum err recording_decode_partial(const uint8_t *data, size_t size, const struct model *full,
                                  const struct model **out);
