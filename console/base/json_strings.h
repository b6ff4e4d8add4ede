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

/* Replaces the comments in JSON text with spaces, and keeps its line numbers. Java's Avro parser
 * accepts both kinds of C comment (Schema.Parser). An unterminated block comment is left alone. */
void json_text_blank_comments(char *text);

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

/* Returns a member of an object if it is a string, and otherwise NULL. `object` may be NULL. */
#define JSON_TEXT(object, key) json_string_value(json_object_get(object, key))
/* These declare each element or key in turn. NULL, and a value of another type, count as empty.
 * `break` does not end JSON_FOR_EACH. */
#define JSON_FOR_EACH(item, array)                                                                 \
    for (size_t item##_index = 0; item##_index < json_array_size(array); item##_index++)           \
        for (json_t *item = json_array_get(array, item##_index); item != NULL; item = NULL)
#define JSON_FOR_EACH_KEY(key, object)                                                             \
    for (const char *key = json_object_iter_key(json_object_iter(object)); key != NULL;            \
         key = json_object_iter_key(json_object_iter_next(object, json_object_key_to_iter(key))))
