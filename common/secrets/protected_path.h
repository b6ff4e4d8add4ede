/* Checks that no other user can choose the contents of a file, like the StrictModes of sshd. */
#pragma once

#include "common/base/prelude.h"

/* Checks `path`, which is `dir` or lies below it. Neither has to exist. Returns ERR_INVALID, with
 * the remedy in `text`, if a symbolic link leads out of `dir`, or if another user can change `path`
 * or a directory above it. Root, this process's user and the user who ran sudo are trusted. A
 * sticky directory such as /tmp may lie above `dir`. The call blocks. */
enum err protected_path_check(const char *dir, const char *path, struct err_text *text);
/* Returns `path` as an absolute path, without the symbolic links in the part that exists. */
const char *protected_path_resolve(struct arena *arena, const char *path);
