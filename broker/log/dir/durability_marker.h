/* The file .barnabas-synced (FORMAT.md). log.h declares the functions for the event loop. */
#pragma once

#include "common/base/prelude.h"

struct durability_marker;
struct env_fs;

/* Returns the marker, whose epoch is -1 if the content is damaged. The caller frees its list. */
struct durability_marker durability_marker_parse(const struct bytes *content);
/* Frees the marker's list, and sets its epoch. */
void durability_marker_reset(struct durability_marker *marker, int64_t broker_epoch);
/* Removes the marker durably. A missing marker is not an error. Worker threads only. */
enum err durability_marker_remove(struct env_fs *fs, const char *dir_path, struct err_text *text);
