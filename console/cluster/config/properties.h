/* A parser for properties files, compatible with java.util.Properties. */
#ifndef CONSOLE_CLUSTER_CONFIG_PROPERTIES_H
#define CONSOLE_CLUSTER_CONFIG_PROPERTIES_H

#include <stddef.h>

#include "common/base/err.h"

/* Parses ISO 8859-1 `data` and calls `entry` with each line number, key and value in UTF-8. The
 * strings are valid only during the callback. Returns the callback's error, or ERR_INVALID with
 * `text` set to "FILE:LINE: ...". */
enum err properties_read(const char *file, const char *data, size_t size,
                         enum err (*entry)(void *ctx, int line, const char *key, const char *value,
                                           struct err_text *text),
                         void *ctx, struct err_text *text);

#endif
