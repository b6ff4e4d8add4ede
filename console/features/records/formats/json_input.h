/* Reads the JSON that the decoders write, for the encoders.
 *
 * Jansson would round decimals and refuse unsigned 64-bit integers. Each number in the tree is
 * therefore an integer: the offset of its digits in the text. Only these functions may read it.
 * They return false, and set `error`, if a value does not have the expected form. */
#pragma once

#include "console/base/json_strings.h"
#include "console/features/records/formats/avro_schema.h"
#include "console/features/records/formats/bytes.h"

enum { JSON_INPUT_ANY_SCALE = INT32_MIN };

struct json_input {
    struct arena *arena; /* Owns `text`, and the bytes that the functions return. */
    struct err_text *error;
    const char *text;
};

/* Parses one value without duplicate keys, and sets in->text. The caller owns the result, which is
 * NULL after an error. */
json_t *json_input_parse(struct json_input *in, struct wire_bytes json);
/* Returns true if json_input_parse() accepts `json`. */
bool json_input_check(struct wire_bytes json, struct err_text *error);
/* Returns `condition`. If it is false, the error is "expected " and `what`. */
bool json_input_expect(const struct json_input *in, bool condition, const char *what);

/* Returns a string's text, or NULL for another value or if the text has a zero byte. */
const char *json_input_text(const json_t *value);
/* Returns the start of a number's digits, or "" for another value. */
const char *json_input_digits(const struct json_input *in, const json_t *value);
/* Reads an integer of 32 or 64 bits. An unsigned one is stored modulo 2^64. */
bool json_input_integer(const struct json_input *in, const char *digits, int bits, bool is_signed,
                        int64_t *out);
/* Also reads "NaN", "Infinity" and "-Infinity". `single` rounds to a float. */
bool json_input_real(const struct json_input *in, const json_t *value, bool single, double *out);
/* Stores a number times 10^scale in big-endian two's complement, and never rounds.
 * JSON_INPUT_ANY_SCALE is replaced by the number's own scale. `precision` limits the digits. */
bool json_input_decimal(const struct json_input *in, const json_t *value, int32_t precision,
                        int32_t *scale, struct wire_bytes *out);
/* The result borrows from `value`. */
bool json_input_string(const struct json_input *in, const json_t *value, struct wire_bytes *out);
/* Reads text such as "0x1f00". `text` may be NULL. */
bool json_input_hex(const struct json_input *in, const char *text, struct wire_bytes *out);
/* Reads a date, a time or a timestamp as Unix seconds and a fraction of `digits` digits. A
 * timestamp ends in "Z" or in an offset such as "+01:00"; the other kinds have no zone. */
bool json_input_time(const struct json_input *in, const char *text, enum avro_logical logical,
                     int digits, int64_t *seconds, int64_t *fraction);
/* Reads an optional point and up to `digits` digits, in units of 10^-digits. Returns the rest. */
const char *json_input_fraction(const char *text, int digits, int64_t *fraction);
