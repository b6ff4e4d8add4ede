/* The file .barnabas-synced (FORMAT.md). log.h declares the functions for the event loop. */
#pragma once

#include "common/base/prelude.h"

struct durability_file;
struct env_fs;

/* Returns the file, whose epoch is -1 if the content is damaged. The caller frees its list. */
struct durability_file durability_file_parse(const struct bytes *content);
/* Frees the file's list, and sets its epoch. */
void durability_file_reset(struct durability_file *file, int64_t broker_epoch);
/* Removes the file durably. A missing file is not an error. Worker threads only. */
enum err durability_file_remove(struct env_fs *fs, const char *dir_path, struct err_text *text);
