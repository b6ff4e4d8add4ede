/* Converts Avro's binary encoding to JSON. Source: the Apache Avro 1.12 specification.
 *
 * Records are untrusted, so every length, the nesting and the size of the output have limits. */
#ifndef CONSOLE_RECORDS_AVRO_JSON_H
#define CONSOLE_RECORDS_AVRO_JSON_H

#include "common/wire/wire.h"
#include "console/records/avro_schema.h"

/* Replaces the contents of `out` with the JSON form of one datum. A union appears as its value,
 * bytes as a string such as "0x1f00", and a logical type as avro_logical.h describes. Returns
 * ERR_TOO_LARGE at a limit, and another error unless `data` is exactly one datum of `schema`.
 * `error` then names the cause and the field. */
enum err avro_json_decode(const struct avro_schema *schema, struct wire_bytes data,
                          struct bytes *out, struct err_text *error);

#endif
