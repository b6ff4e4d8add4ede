/* Numbers and bytes as the text of a stored row. Only for this module and common/old_formats. */
#pragma once

#include "common/wire/wire.h"

#define STORED_VERSION_PREFIX "@v"

/* Returns a size of -1 unless all of `text` consists of pairs of hexadecimal digits. */
struct wire_bytes stored_get_bytes(const char *text, struct arena *arena);
/* Appends the schema's latest version in hexadecimal, or nothing if it cannot be encoded. */
void stored_put_message(struct bytes *out, const struct wire_message *schema, const void *message);
/* Returns false unless `text` is exactly one message. */
bool stored_get_message(const char *text, const struct wire_message *schema, int16_t version,
                        struct arena *arena, void *message);
/* Reads a decimal number as printf writes it, and advances *at. Returns false if there is none. */
bool stored_get_number(const char **at, int64_t min, int64_t max, int64_t *number);
/* Reads the name of an enum healing_trigger in the same way. */
bool stored_get_trigger(const char **at, int64_t *trigger);
