/* json_text: JSON strings for text in the internal form of common/base/utf8.h. A name survives the
 * round trip exactly, so a journal entry or a script never refers to a different object. */
#ifndef CONSOLE_MODEL_JSON_STRINGS_H
#define CONSOLE_MODEL_JSON_STRINGS_H

#include <jansson.h>

#include "common/base/arena.h"

/* Returns a new reference: a string, or null for NULL. Malformed sequences become U+FFFD. */
json_t *json_text_encode(const char *text);

/* Returns a NUL-terminated copy in `arena`, or NULL if `value` is not a string. Parse the document
 * with JSON_ALLOW_NUL. */
const char *json_text_decode(struct arena *arena, const json_t *value);

#endif
