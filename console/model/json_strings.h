/* Converts between JSON strings and the console's C strings, which escape embedded NUL characters
 * (common/base/utf8.h). A name such as a group id survives the round trip exactly, so JSON output
 * never refers to a different group. */
#pragma once

#include <jansson.h>

#include "common/base/prelude.h"

/* Converts `text` to a JSON string, or to JSON null if it is NULL. Malformed UTF-8 becomes U+FFFD.
 * The caller owns the result. */
json_t *json_text_encode(const char *text);

/* Returns a NUL-terminated copy in `arena`, or NULL if `value` is not a string. Parse the document
 * with JSON_ALLOW_NUL. */
const char *json_text_decode(struct arena *arena, const json_t *value);

/* Prints an indented document and a newline. Characters that could control a terminal are escaped.
 */
void json_text_print(const json_t *document, FILE *to);
void json_text_print_new(json_t *document, FILE *to); /* Also releases the document. */

/* Evaluates to a new array with the new JSON value `value` for each `item`, as in FOR_EACH. */
#define JSON_ARRAY_OF(item, items, count, value)                                                   \
    ({                                                                                             \
        json_t *item##_array = json_array();                                                       \
        FOR_EACH(item, items, count) {                                                             \
            json_array_append_new(item##_array, value);                                            \
        }                                                                                          \
        item##_array;                                                                              \
    })
