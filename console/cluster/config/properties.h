/* properties: Java's properties files, as java.util.Properties reads them. */
#ifndef CONSOLE_CLUSTER_CONFIG_PROPERTIES_H
#define CONSOLE_CLUSTER_CONFIG_PROPERTIES_H

#include <stddef.h>

#include "common/base/err.h"

/* Calls `entry` with each key and value in UTF-8 (the file is in ISO 8859-1) and the line where it
 * begins; both strings live during the call, and are wiped afterwards. ERR_INVALID with text
 * "FILE:LINE: what is wrong", or the entry's error. */
enum err properties_read(const char *file, const char *data, size_t size,
                         enum err (*entry)(void *ctx, int line, const char *key, const char *value,
                                           struct err_text *text),
                         void *ctx, struct err_text *text);

#endif
