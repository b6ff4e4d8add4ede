/* utf8: conversion between standard UTF-8 and the internal form of strings.
 *
 * A Kafka string is any sequence of Unicode characters, including U+0000. The internal form is
 * well-formed UTF-8 except that U+0000 is the two bytes C0 80, which standard UTF-8 never uses. An
 * internal string has no zero byte, so C string functions can neither shorten it nor mistake it for
 * another string. The protocol codec converts in both directions.
 *
 * Sizes are in bytes. Inputs need no terminator and outputs get none. */
#pragma once

#include "common/base/prelude.h"

#define UTF8_INTERNAL_NUL "\xc0\x80"

enum utf8_form { UTF8_STANDARD, UTF8_INTERNAL };
enum { UTF8_MALFORMED = 0x110000 }; /* marks invalid input; above the last Unicode code point */

/* Reads the first character of `data` (size > 0) and returns its size, 1 to 4. *code receives the
 * code point or UTF8_MALFORMED. Malformed input is divided into sequences as by Java's String
 * constructor, which Kafka uses. */
size_t utf8_next(enum utf8_form form, const char *data, size_t size, uint32_t *code);

/* Returns true if `data` is valid UTF-8 and contains no NUL character. Such a string needs no
 * conversion. */
bool utf8_is_plain(const char *data, size_t size);

/* Converts `data` between standard UTF-8 and the internal encoding (U+0000 as C0 80), replacing
 * each malformed sequence with U+FFFD. Returns the size of the result, at most 3 * size. The result
 * is written to `out` unless that is NULL. */
size_t utf8_convert(enum utf8_form from, const char *data, size_t size, enum utf8_form to,
                    char *out);

/* Returns the string's length in UTF-16 code units, as Java's String.length does. */
size_t utf8_utf16_length(const char *data, size_t size);

/* Returns Utils.abs(String.hashCode()) of an internal string. Kafka takes this modulo the partition
 * count to find the coordinator of a group or transactional id. */
int32_t utf8_java_hash_abs(const char *data, size_t size);

/* Returns the length in bytes to which a string must be truncated to fit in `max_bytes` without
 * splitting a character. */
size_t utf8_prefix_size(const char *data, size_t size, size_t max_bytes);
