/* Implements `token export`, the only command that shows the password of a delegation token. */
#ifndef CONSOLE_APP_TOKEN_EXPORT_H
#define CONSOLE_APP_TOKEN_EXPORT_H

#include "console/app/options.h"

/* Returns the exit status: 0, 1 if the output could not be written, or 3 if the token was not found
 * or the cluster did not respond. */
int token_export_run(const struct options *o);

#endif
