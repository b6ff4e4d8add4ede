/* Converts JSON to Avro's binary encoding. Source: the Apache Avro 1.12 specification. */
#pragma once

#include "common/wire/wire.h"

struct avro_schema;

/* Appends the datum that avro_json.h shows as `json`. A union's value may be {"BRANCH": VALUE}, or
 * a VALUE that fits only one branch; an object that can be read as the former is never the latter.
 * A logical type may be given as its underlying type, and an absent field gets its default.
 *
 * Returns false, with the field and the cause, for a value that is unknown, ambiguous or out of
 * range, or that breaks its logical type if `validates` is set. */
bool avro_encoder_append(const struct avro_schema *schema, struct wire_bytes json, bool validates,
                         struct wire_out *out, struct err_text *error);
