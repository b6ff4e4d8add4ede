/* Converts a Protobuf message to JSON, in a form that parsers of Protobuf's JSON mapping read as an
 * equal message. Where that mapping leaves a choice, this takes what is most useful to an operator:
 *
 *   field names             as declared, not in lowerCamelCase
 *   absent fields           shown with their zero value, unless the schema tells absent from zero
 *   64-bit integers         numbers
 *
 * Those parsers reject the following forms, which are for data that the mapping cannot express, or
 * not readably:
 *
 *   confluent.type.Decimal  19.90
 *   undeclared fields       "@unknown":[{"number":7,"value":1},{"number":8,"value":"0x1f00"}]
 *   Any of an unknown type  {"type_url":"...","value":"CAM="}
 *   a time out of range     its fields, as in {"seconds":1,"nanos":-1}
 *   an irregular FieldMask  its fields, as in {"paths":["user_1"]}
 *
 * Source: https://protobuf.dev/programming-guides/json/ */
#pragma once

#include "common/wire/wire.h"

struct protobuf_pool;
struct protobuf_type;

/* Replaces the contents of `out` with the JSON form of `data`, a message of `type` from `pool`.
 * Returns ERR_TOO_LARGE at a limit on nesting, memory or output, and ERR_CORRUPT for other data.
 * `error` then names the cause and the message type.
 *
 * *is_approximate is set if encoding the JSON would give another message: for a string that is not
 * UTF-8, which is shown as "0x1f00"; undeclared fields of a map entry or a well-known type; a Value
 * that is empty or not finite; and a Decimal with a precision or with padding. */
enum err protobuf_json_decode(const struct protobuf_pool *pool, const struct protobuf_type *type,
                              struct wire_bytes data, struct bytes *out, bool *is_approximate,
                              struct err_text *error);

/* How a message appears in JSON. Only well-known types have other forms than the first. */
enum protobuf_json_form {
    PROTOBUF_JSON_OBJECT,
    PROTOBUF_JSON_TIMESTAMP,
    PROTOBUF_JSON_DURATION,
    PROTOBUF_JSON_FIELD_MASK,
    PROTOBUF_JSON_ANY,
    PROTOBUF_JSON_DECIMAL,
    PROTOBUF_JSON_ONLY_FIELD,
    PROTOBUF_JSON_CHOSEN_FIELD
};

enum protobuf_json_form protobuf_json_form_of(const struct protobuf_type *type);
/* Returns true if a Timestamp or a Duration is within the range that its .proto file defines. */
bool protobuf_json_is_valid_time(enum protobuf_json_form form, int64_t seconds, int64_t nanos);
