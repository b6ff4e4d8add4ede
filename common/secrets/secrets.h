/* Keeps passwords and keys from other local users. */
#pragma once

#include "common/base/prelude.h"

/* Keeps this process's memory out of core dumps, unless the environment has BARNABAS_CORE_DUMPS=1.
 * Call it before any secret is read. Returns false, with errno set, if that failed. */
bool secrets_exclude_from_core_dumps(void);

/* Returns true if `path` is a regular file whose mode lets every user read it. Read access for the
 * file's group is how a service is normally given a secret, and does not count. */
bool secrets_file_is_exposed(const char *path);
/* The warning for such a file. Its arguments are the path and a description of the secret. */
#define SECRETS_EXPOSED_FORMAT "%s holds %s, but every user can read it: restrict it with chmod o-r"

/* Reads small files, which may contain secrets, into memory. */

/* Reads a whole file into a NUL-terminated buffer; free it with mem_free() or file_wipe(). On
 * failure, sets `text` and returns the I/O error, or ERR_TOO_LARGE at 16 MiB. */
enum err file_read(const char *path, char **data, size_t *size, struct err_text *text);
/* Appends the file to `out` instead. It serves as a callback, and ignores `ctx`. */
enum err file_read_into(void *ctx, const char *path, struct bytes *out, struct err_text *text);
/* Returns ERR_INVALID, and sets `text`, if `path` is a pipe. Opening a pipe waits for a writer, and
 * its contents cannot be read again on a reload. Any other problem is left to the read. */
enum err file_refuse_pipe(const char *path, struct err_text *text);
/* Zeroes and frees a buffer. Accepts NULL. */
void file_wipe(char *data, size_t size);
/* Does the same for a string. */
void password_free(char *secret);
