/* Regular expressions from clients, in the RE2 syntax that Kafka uses. Matching takes time linear
 * in the text, and the size of a pattern is limited. Patterns and texts are in the internal form of
 * UTF-8 (utf8.h), so they may contain U+0000. */
#pragma once

#include "common/base/prelude.h"

struct regex;

/* A complex pattern can take over a millisecond per character, and a match cannot be interrupted.
 * Callers therefore fail a request that involves a longer text. */
enum { REGEX_TEXT_MAX_BYTES = 512 };

/* Returns a regex that the caller frees. If the pattern is invalid or too large,
 * returns NULL and writes the reason to `error`, unless `error_size` is 0. */
struct regex *regex_compile(const char *pattern, size_t size, char *error, size_t error_size);
/* Returns true if the whole text matches. */
bool regex_matches(const struct regex *regex, const char *text, size_t size);
enum { REGEX_PREFIX_BYTES = 256 };
/* Writes text with which every match of the pattern starts, such as "orders-" for "(^orders-.*)".
 * It need not be the longest such text, and may be "". The pattern need not be valid. */
void regex_find_prefix(const char *pattern, size_t size, char out[REGEX_PREFIX_BYTES]);
/* `regex` may be NULL. */
void regex_free(struct regex *regex);
