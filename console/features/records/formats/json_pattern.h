/* Searches text with the regular expressions of JSON Schema, which are those of ECMA-262. PCRE2
 * runs them. Unlike in ECMA-262, \s matches only ASCII, and \p takes only short names such as L. */
#pragma once

#include "console/features/records/formats/cpu_limit.h"

/* Returns ERR_NONE if `pattern` matches anywhere in `text`, and otherwise ERR_NOT_FOUND. Both are
 * UTF-8. Returns ERR_UNSUPPORTED, and sets `error`, if the pattern is invalid or too large, or if
 * the search exceeds `limit` or its bound on memory. */
enum err json_pattern_search(const char *pattern, size_t pattern_size, const char *text,
                             size_t size, struct cpu_limit *limit, struct err_text *error);
