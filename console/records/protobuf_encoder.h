/* Converts JSON to a Protobuf message. */
#pragma once

#include "console/records/protobuf/protobuf_pool.h"

/* Appends the message that protobuf_json.h shows as `json`. An integer may also be a string, and a
 * null field is absent. Returns false, with the field and the cause, for an unknown field, two
 * fields of a oneof, a missing required field or a value that is out of range. */
bool protobuf_encoder_append(const struct protobuf_pool *pool, const struct protobuf_type *type,
                             struct wire_bytes json, struct bytes *out, struct err_text *error);
