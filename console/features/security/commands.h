/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* Implements `token export`, the only command that shows the password of a delegation token. */
/* Returns the exit status: 0, 1 if the output could not be written, or 3 if the token was not found
 * or the cluster did not respond. */
int token_export_run(const struct options *o);

/* user_block.c */
/* `user list --blocked` returns 1 if a node has not confirmed the list. */
int user_block_list(const struct options *o);
