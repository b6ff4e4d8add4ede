/* Keeps passwords and keys from other local users. */
#pragma once

#include "common/base/prelude.h"

/* Keeps this process's memory out of core dumps, unless the environment has BARNABAS_CORE_DUMPS=1.
 * Call it before any secret is read. Returns false, with errno set, if that failed. */
bool secrets_exclude_from_core_dumps(void);

/* Overwrites the secrets in main()'s arguments with asterisks, because every user can read them in
 * the process list. `public_size` returns how many leading bytes of an argument may stay. Returns
 * an intact copy of `argv`, which lasts until the process ends. Call it once. */
char **secrets_hide_arguments(int argc, char **argv, size_t (*public_size)(const char *argument));

/* Returns true if `path` is a regular file whose mode lets every user read it. Read access for the
 * file's group is how a service is normally given a secret, and does not count. */
bool secrets_file_is_exposed(const char *path);
/* The warning for such a file. Its arguments are the path and a description of the secret. */
#define SECRETS_EXPOSED_FORMAT "%s holds %s, but every user can read it: restrict it with chmod o-r"
