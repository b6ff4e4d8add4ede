/* Obtains passwords without showing them or taking them from the command line. */
#pragma once

#include "common/base/prelude.h"

/* Uses the first available source: the first line of `file` (may be NULL), the BARNABAS_PASSWORD
 * environment variable, or a terminal prompt. Free *out with password_free(). Returns ERR_NOT_FOUND
 * if there is no source, and ERR_CANCELLED if the user aborts the prompt. Both functions return
 * ERR_INVALID for a ${...} placeholder that was not typed. */
enum err password_get(const char *file, const char *user, char **out, struct err_text *text);
/* Reads a password to set: the first line of `file`, or of standard input if that is not a
 * terminal, or else from a prompt that asks twice. Returns ERR_INVALID for a line that is not
 * UTF-8, looks like a comment, or starts or ends with a blank. */
enum err password_get_new(const char *file, char **out, struct err_text *text);
