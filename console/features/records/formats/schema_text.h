/* Formats the schema of a key or a value for a terminal. */
#pragma once

#include "common/base/prelude.h"
#include "console/features/records/formats/message.h"

struct record_schema;

/* Appends a title, `problem` unless it is NULL, the schema and its references, as whole lines. The
 * result is escaped as in format.h, and NUL-terminated. */
void schema_text_append(const struct record_schema *schema, enum message_part part,
                        const char *problem, struct bytes *out);
