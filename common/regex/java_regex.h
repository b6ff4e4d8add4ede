/* The regular expressions in an operator's rules for mapping names, which Kafka evaluates with
 * java.util.regex. PCRE2's syntax agrees with Java's in all common constructs. Backtracking is
 * limited to a few milliseconds. Patterns and names are UTF-8.
 *
 * The functions return ERR_INVALID, with the cause in `text`, if a name cannot be processed. */
#pragma once

#include "common/base/prelude.h"

enum { JAVA_REGEX_NAME_BYTES = 4096 };

enum java_regex_flags {
    JAVA_REGEX_EVERY_MATCH = 1 << 0,
    /* A "$" that names no group is literal text, as in ssl.principal.mapping.rules. */
    JAVA_REGEX_LENIENT = 1 << 1
};

struct java_regex;

/* Returns NULL, with the cause in `text`, if the pattern is invalid. */
struct java_regex *java_regex_compile(const char *pattern, size_t size, struct err_text *text);
void java_regex_free(struct java_regex *regex); /* Accepts NULL. */

/* Returns ERR_NOT_FOUND unless the whole name matches. */
enum err java_regex_match(const struct java_regex *regex, const char *name, struct err_text *text);
/* Replaces the first match, if any, in place. `replacement` refers to groups as $1 or ${name}. */
enum err java_regex_replace(const struct java_regex *regex, const char *replacement, int flags,
                            char name[JAVA_REGEX_NAME_BYTES], struct err_text *text);
/* Converts the name in place, to lower case if `letter` is 'L' or to upper case if it is 'U'. Any
 * other letter changes nothing. */
enum err java_regex_change_case(char letter, char name[JAVA_REGEX_NAME_BYTES],
                                struct err_text *text);
