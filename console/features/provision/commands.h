/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* `cluster init`: prepares the files of a cluster. Only a rotation connects to it. */
enum err cluster_init_prepare(struct options *o, struct err_text *text);
/* Returns the exit status: 0, 1 if a file could not be read or written, or 2 for a wrong request.
 */
int cluster_init_run(const struct options *o);

/* `user provision` runs several actions. It returns an exit status of action_runner.h, and
 * continues where it ended if it is repeated. */
int user_provision_run(const struct options *o);
