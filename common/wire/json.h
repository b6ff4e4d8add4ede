/* Formats decoded messages as JSON, as Kafka's generated JsonConverter classes do: without spaces,
 * with camelCase names, and without the tagged fields that have their default value. */
#pragma once

#include "common/wire/wire.h"

/* Appends the JSON value for a non-null field of type bytes. `name` is the schema's field name. */
typedef void wire_json_bytes_fn(const char *name, struct wire_bytes value, struct bytes *out);

/* Appends `msg` to `out`. The message must have no field of type records. */
void wire_json_append(const struct wire_message *m, int16_t version, const void *msg,
                      wire_json_bytes_fn *append_bytes, struct bytes *out);
