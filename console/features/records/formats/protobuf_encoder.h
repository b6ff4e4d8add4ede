/* Converts JSON to a Protobuf message. */
#pragma once

#include "console/features/records/protobuf/protobuf_pool.h"

/* Appends the message that `json` describes, in Protobuf's JSON mapping or as protobuf_json.h shows
 * it. Returns false, with the field and the cause, for an unknown or repeated field, two fields of
 * a oneof, a missing required field or a value that is out of range. `skips_validation` allows a
 * Timestamp or a Duration outside its range. */
bool protobuf_encoder_append(const struct protobuf_pool *pool, const struct protobuf_type *type,
                             struct wire_bytes json, bool skips_validation, struct bytes *out,
                             struct err_text *error);
