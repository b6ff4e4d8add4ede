/* Writes small files, which may contain secrets. All calls block. Each error names the path. */
#pragma once

#include <sys/types.h>

#include "common/base/prelude.h"

struct file_access {
    mode_t mode;
    uid_t owner;
    gid_t group;
};

/* Returns `mode` with this process as the owner. */
struct file_access file_access_own(mode_t mode);
/* Makes `path` a regular file with this text and access, atomically and durably, and sets
 * *is_changed unless it already was one. The text is never readable with other rights. A symbolic
 * link is replaced, not followed. */
enum err file_update(const char *path, const char *contents, struct file_access access,
                     bool *is_changed, struct err_text *text);
/* Creates the directory `path` durably with `access`, unless it exists. Missing parents get the
 * mode 0755 and belong to this process. */
enum err file_make_directory(const char *path, struct file_access access, struct err_text *text);
