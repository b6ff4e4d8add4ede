/* Commands in advice, which an operator can paste into a shell or the `:` prompt.
 *
 * A command either follows ": " and ends at a semicolon or with the text, or stands in backquotes.
 * It starts with "barnabas", so that a shell command can add its connection options. */
#pragma once

#include "console/base/text_format.h"

/* Appends `word`, quoted for bash if necessary. Control characters and bytes outside ASCII are
 * escaped, so the word is safe to display and still names the same object. */
void advice_quote(struct bytes *out, const char *word);
/* Quotes the name of an object, and puts "--" before one that looks like an option; the command's
 * options must come before it. Returns `out`, which is full if the name is too long. */
char *advice_name(const char *name, char out[TEXT_MAX]);
#define ADVICE_NAME(name) advice_name(name, TEXT_BUFFER)
/* Quotes a name that follows the name `earlier`, after whose "--" another would be an argument. */
#define ADVICE_NAME_AFTER(earlier, name)                                                           \
    (ADVICE_NAME(name) + ((earlier)[0] == '-' && (name)[0] == '-' ? strlen("-- ") : 0))

/* Appends printf-style text that contains a command, or nothing if it does not fit. A command that
 * is cut short could name another object. */
void advice_add(char out[TEXT_MAX], const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Returns the first command in `text` and sets `size` to its length, or returns NULL. */
const char *advice_find_command(const char *text, size_t *size);
/* Prints sanitized `text`, and adds `options`, such as " -b host:9092", to each command in it. */
void advice_print(const char *text, const char *options, FILE *to);
