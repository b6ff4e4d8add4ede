/* Applies edits from a fuzzer's input to a valid message of any schema. The result still encodes,
 * so no input is wasted on the decoder. An edit is the number of a value, an operation and its
 * operands. After the end of the input, all bytes are 0. */
#pragma once

#include "common/wire/codec_table.h"
#include "common/wire/reflection.h"

struct message_editor {
    struct wire_in in;
    struct arena *arena;      /* Holds the new values, except those that point into the input. */
    const char *const *words; /* Strings and ids that mean something to the receiver. */
    size_t word_count;
    const struct uuid *ids;
    size_t id_count;
};

/* Consumes one byte, or two if `count` exceeds 256, and returns a number below `count`. */
int32_t message_edits_choose(struct message_editor *e, size_t count);
/* Returns a small number, one near `old`, a boundary of a type with `size` bytes, or any number. */
int64_t message_edits_number(struct message_editor *e, int64_t old, size_t size);
/* Makes `count` edits in place. All arrays and structs of the message must be writable. */
void message_edits_apply(struct message_editor *e, struct wire_value message, int32_t count);
/* Changes about a third of all 64-bit numbers, because an overflow usually needs several extremes.
 */
void message_edits_scatter_numbers(struct message_editor *e, struct wire_value message);
/* Returns an edited subscription or assignment of the classic consumer protocol for one partition.
 */
struct wire_bytes message_edits_embed(struct message_editor *e, const struct wire_message *schema,
                                      const char *topic, int32_t partition, int32_t count);
/* Stores a number in a numeric or boolean field, unless the version lacks that field. */
void message_edits_set(struct wire_value value, int64_t number);
