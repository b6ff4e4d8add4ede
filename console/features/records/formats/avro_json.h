/* Converts Avro's binary encoding to JSON. Source: the Apache Avro 1.12 specification. */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/wire.h"

struct avro_schema;

/* Replaces the contents of `out` with the JSON form of one datum. Bytes appear as a string such as
 * "0x1f00", and a logical type as avro_logical.h describes. A union with several branches besides
 * null appears as in Avro's own JSON encoding, {"shop.Paid": VALUE} or null. An optional value has
 * no such wrapper, unless it could be mistaken for one.
 *
 * Returns ERR_TOO_LARGE at a limit, and another error unless `data` is exactly one datum of
 * `schema`. `error` then names the cause and the field. */
enum err avro_json_decode(const struct avro_schema *schema, struct wire_bytes data,
                          struct bytes *out, struct err_text *error);
/* Returns the name of the datum's branch if the schema is a union of several types, or else that of
 * its record, enum or fixed. Returns NULL for other types. `schema` owns the name. */
const char *avro_json_type_name(const struct avro_schema *schema, struct wire_bytes data);
/* If `data` starts with the length of its rest, removes that length and returns true. */
bool avro_json_remove_length(struct wire_bytes *data);
