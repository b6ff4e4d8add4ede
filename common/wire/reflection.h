/* Accesses decoded messages by their schemas' field names, for code that treats all APIs alike. */
#pragma once

#include "common/wire/wire.h"

struct wire_field;

enum { WIRE_ALL_VERSIONS = -1 }; /* A version in which every field exists. */

/* A reference to a message, a field or an array element, as one API version has it. */
struct wire_value {
    void *at; /* NULL if the field does not exist in this version. */
    bool is_array;
    int16_t version;
    const struct wire_struct *type; /* The type of a struct or of struct elements, or NULL. */
    const struct wire_field *field; /* NULL for a whole message. */
};

struct wire_value wire_value_of(const struct wire_message *message, int16_t version, void *at);
/* Like wire_value_of, for a message that the caller only reads. */
struct wire_value wire_value_view(const struct wire_message *message, int16_t version,
                                  const void *at);
/* Returns a struct's field. The result has a NULL `at` if there is no such field. */
struct wire_value wire_value_field(struct wire_value parent, const char *name);
/* Returns a string, or the first string field of a struct, which by Kafka's convention is its name.
 * Returns a null string if this version lacks that field. */
struct wire_str wire_value_name(struct wire_value value);

/* Returns the length of an array, which is 0 if it is null or absent. */
int32_t wire_value_count(struct wire_value array);
struct wire_value wire_value_item(struct wire_value array, int32_t index);
/* Moves an array's elements to `arena`, and appends `extra` zeroed ones. */
void wire_value_extend(struct wire_value array, int32_t extra, struct arena *arena);
/* Makes an array refer to `items`, which have its element type. A count of -1 makes it null. */
void wire_value_set_items(struct wire_value array, void *items, int32_t count);
/* Overwrites element `to` of an array with element `from`. */
void wire_value_move_item(struct wire_value array, int32_t from, int32_t to);
/* Removes each element i for which errors[i] is not 0, in place. */
void wire_value_remove_failed(struct wire_value array, const enum kafka_error *errors);

/* Overwrites `to` with a deep copy of `from`, allocated from `arena`. They may belong to different
 * messages, such as a request and the record that stores it. The fields of structs are matched by
 * name, in any version, and must have the same types. A field that only one side has is skipped. A
 * null struct can only be copied to a nullable one. Each copied string ends with a NUL. */
void wire_value_copy(struct wire_value to, struct wire_value from, struct arena *arena);

/* Overwrites the struct `result` with a rejection of `requested`, which is the corresponding
 * request or request element. The result repeats the names, ids and partition indexes, and has the
 * error in the outermost structs that have an error code. It points into `requested`, `message` and
 * `arena`. Source: the getErrorResponse methods of Kafka 4.4.0. */
void wire_value_reject(struct wire_value result, struct wire_value requested,
                       enum kafka_error error, const char *message, struct arena *arena);

/* Counts the array elements in a struct, at all depths. An element counts once more for every
 * `name_bytes` bytes in the name (the first string) of each struct that encloses it. */
int64_t wire_value_count_nested(struct wire_value value, int32_t name_bytes);

/* Increments counts[code + 1] for each error code in a response, at all depths. A code that does
 * not fit into the `size` counts is treated as -1 (UNKNOWN_SERVER_ERROR). `counts` may be NULL.
 * Returns the last code that is not 0, or 0. */
enum kafka_error wire_count_errors(const struct wire_message *message, int16_t version,
                                   const void *response, int64_t *counts, int size);
