/* Converts JSON to Avro's binary encoding. Source: the Apache Avro 1.12 specification. */
#pragma once

#include "common/wire/wire.h"

struct avro_schema;

/* Appends the datum that avro_json.h shows as `json`. A union's value may also be {"TYPE": VALUE},
 * a logical type may be given as its underlying type, and an absent field gets its default. Returns
 * false, with the field and the cause, for a value that is unknown, ambiguous or out of range. */
bool avro_encoder_append(const struct avro_schema *schema, struct wire_bytes json,
                         struct wire_out *out, struct err_text *error);
