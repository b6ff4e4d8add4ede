/* Converts a Protobuf message to JSON. The result follows Protobuf's JSON mapping, except where the
 * console shows the same thing differently for Avro or more is useful to an operator:
 *
 *   field names             as declared, not in lowerCamelCase; an extension as "[shop.note]"
 *   absent fields           shown with their zero value, unless the schema tells absent from zero
 *   64-bit integers         numbers
 *   bytes                   "0x1f00"
 *   confluent.type.Decimal  19.90
 *   FieldMask               {"paths":[...]}
 *   undeclared fields       "@unknown":[{"number":7,"value":1}], with bytes unless it is a varint
 *   Any of an unknown type  {"type_url":"...","value":"0x..."} */
#pragma once

#include "common/wire/wire.h"

struct protobuf_pool;
struct protobuf_type;

/* Replaces the contents of `out` with the JSON form of `data`, a message of `type` from `pool`.
 * Returns ERR_TOO_LARGE at a limit on nesting, memory or output, and ERR_CORRUPT for other data.
 * `error` then names the cause and the message type. */
enum err protobuf_json_decode(const struct protobuf_pool *pool, const struct protobuf_type *type,
                              struct wire_bytes data, struct bytes *out, struct err_text *error);

/* How a message appears in JSON. Only well-known types have other forms than the first. */
enum protobuf_json_form {
    PROTOBUF_JSON_OBJECT,
    PROTOBUF_JSON_TIMESTAMP,
    PROTOBUF_JSON_DURATION,
    PROTOBUF_JSON_ANY,
    PROTOBUF_JSON_DECIMAL,
    PROTOBUF_JSON_ONLY_FIELD,
    PROTOBUF_JSON_CHOSEN_FIELD
};

enum protobuf_json_form protobuf_json_form_of(const struct protobuf_type *type);
