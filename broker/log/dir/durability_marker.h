/* The file .barnabas-synced (FORMAT.md). log.h declares the functions for the event loop. */
#pragma once

#include "common/base/prelude.h"

struct env_fs;

/* Returns the broker epoch in the marker's content, or -1 if it has none. */
int64_t durability_marker_parse(const struct bytes *content);
/* Removes the marker durably. A missing marker is not an error. Worker threads only. */
enum err durability_marker_remove(struct env_fs *fs, const char *dir_path, struct err_text *text);
