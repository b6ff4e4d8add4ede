/* file: small files, read whole. */
#ifndef CONSOLE_CLUSTER_CONFIG_READ_FILE_H
#define CONSOLE_CLUSTER_CONFIG_READ_FILE_H

#include <stddef.h>

#include "common/base/err.h"

/* A NUL follows the bytes; free with mem_free or file_wipe. ERR_NOT_FOUND, ERR_ACCESS,
 * ERR_TOO_LARGE (over 16 MB), ... with text "read PATH: ...". */
enum err file_read(const char *path, char **data, size_t *size, struct err_text *text);
/* Frees what may hold secrets. NULL is allowed. */
void file_wipe(char *data, size_t size);

#endif
