/* Writes the files of --save-plan and --save-rollback, in the formats of Kafka's tools. */
#pragma once

#include "common/base/prelude.h"

struct action;

/* Writes and syncs the plan of `a`, or the state before it if `rollback` is set. Does nothing if
 * `path` is NULL. A rollback never replaces a file with other contents, because a repeated command
 * would lose the original state. On failure, returns false and sets `text`. */
bool plan_files_save(const struct action *a, bool rollback, const char *path,
                     struct err_text *text);
