/* Appends JSON values to a text, for decoders that write JSON without building a tree. */
#pragma once

#include "common/wire/wire.h"

/* Returns false if `text` is not UTF-8; the malformed bytes are then left out. */
bool json_text_add_string(struct bytes *out, struct wire_bytes text);
/* Writes a string with escapes for all but printable ASCII, as Jansson's JSON_ENSURE_ASCII does.
 * Malformed UTF-8 becomes U+FFFD. */
void json_text_add_ascii_string(struct bytes *out, struct wire_bytes text);
/* Appends JSON text, with the same escapes for the characters above '~'. */
void json_text_escape_non_ascii(struct bytes *out, struct wire_bytes json);
/* Writes bytes as a string such as "0x1f00". */
void json_text_add_hex(struct bytes *out, struct wire_bytes data);
/* Writes a key, a value or a header as null, as text, or else as json_text_add_hex() does. */
void json_text_add_data(struct bytes *out, struct wire_bytes data);
/* Writes no more digits than identify the number, so that a search for 0.1 finds it. `single` means
 * that it was a float. The values that JSON lacks become "NaN", "Infinity" and "-Infinity". */
void json_text_add_real(struct bytes *out, double value, bool single);

/* Appends JSON text, with quotes added to NaN, Infinity and -Infinity. JSON lacks these words, but
 * Python's json module, and so confluent-kafka, writes and reads them. */
void json_text_quote_non_finite(struct bytes *out, struct wire_bytes json);
