/* Converts Avro's binary encoding to JSON. Source: the Apache Avro 1.11 specification.
 *
 * libavro parses the schema but never receives record bytes. Those are untrusted, so they are read
 * here, with limits on every length, on nesting and on the size of the output. */
#ifndef CONSOLE_RECORDS_AVRO_JSON_H
#define CONSOLE_RECORDS_AVRO_JSON_H

#include "common/wire/wire.h"

struct avro_obj_t;

/* Replaces the contents of `out` with the JSON form of one datum. A union appears as its value,
 * bytes as a string such as "0x1f00", and a logical type as its underlying type. Returns
 * ERR_TOO_LARGE at a limit, and another error unless `data` is exactly one datum of `schema`. */
enum err avro_json_decode(struct avro_obj_t *schema, struct wire_bytes data, struct bytes *out);

#endif
