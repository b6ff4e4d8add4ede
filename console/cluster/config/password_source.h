/* secret: a password that was not written beside the user's name. */
#ifndef CONSOLE_CLUSTER_CONFIG_PASSWORD_SOURCE_H
#define CONSOLE_CLUSTER_CONFIG_PASSWORD_SOURCE_H

#include "common/base/err.h"

/* The first line of `file` if it is not NULL; else what BARNABAS_PASSWORD holds in the environment;
 * else what is typed at the terminal, unseen. Free with secret_free. ERR_NOT_FOUND: there is no
 * terminal either, and the text says what could be done. */
enum err secret_get(const char *file, const char *user, char **out, struct err_text *text);
void secret_free(char *secret);

#endif
