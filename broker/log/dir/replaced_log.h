/* Prepares a log directory that is not open for a log whose files an operator has removed or
 * shortened. The function blocks, and the caller holds the directory's lock. */
#pragma once

#include "common/base/prelude.h"

struct env_fs;

/* Durably makes the offset checkpoints and the commit points claim no offset above `end_offset` for
 * partition 0 of `topic`. Opening the log would otherwise take it for damaged. The segment manifest
 * stays, because the metadata log uses it only if its files match. */
enum err replaced_log_limit_offsets(struct env_fs *fs, const char *dir_path, const char *topic,
                                    int64_t end_offset, struct err_text *text);
