/* The directories that moves between log directories leave behind (enum log_remnant). Private to
 * the log module. */
#pragma once

#include "common/base/prelude.h"

struct env_fs;
struct list;
struct log_dir;
struct outdated_log;
struct uuid;

/* Adds the directory `name` to `remnants` and returns true if it has the name of a remnant. */
bool remnants_add(struct list *remnants, const char *name, const struct uuid *topic_id);
/* Reads the topic IDs of the remnants that were found at startup. Worker threads only. */
enum err remnants_load(struct list *remnants, struct env_fs *fs, const char *dir_path,
                       struct err_text *text);
bool remnants_contain(const struct list *remnants, const char *topic, int32_t partition);
void remnants_free(struct list *remnants);
/* Returns a new path for the old files of a log that has moved. The caller frees it. */
char *remnant_source_path(const struct log_dir *dir, const char *topic, int32_t partition);
/* Deletes a future or source directory in the background, or renames it to "-stray". */
void remnant_remove(struct log_dir *dir, const char *path, bool keep_data);
/* Returns a "-stray" path that records the log's offsets. The caller frees it. */
char *remnant_outdated_path(const struct log_dir *dir, const char *topic, int32_t partition,
                            const struct outdated_log *old);
