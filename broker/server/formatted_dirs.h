/* Decides whether an empty log directory is new, or is the mount point of a disk that is missing.
 * The directories cannot tell, so the node lists them in log.dirs.state.file, on another disk.
 * Event-loop thread only. Apache Kafka needs no such list, because it never formats at startup. */
#pragma once

#include "common/base/prelude.h"

struct broker;

/* These read and write log.dirs.state.file, and then call `done`: at once if the setting is unset
 * or the node is only being formatted, and otherwise later. Errors are logged, and do not stop the
 * node. formatted_dirs_store() needs the cluster id, and the directories must have been opened. */
void formatted_dirs_load(struct broker *broker, void (*done)(struct broker *broker));
void formatted_dirs_store(struct broker *broker, void (*done)(struct broker *broker));
/* Returns true if the node may format the directory at `path`, which is one of its settings. */
bool formatted_dirs_allow_format(const struct broker *broker, const char *path);
/* Appends an error message, with its remedies, for an empty directory that may not be formatted. */
void formatted_dirs_describe_missing(const struct broker *broker, const char *path,
                                     struct bytes *out);
void formatted_dirs_free(struct broker *broker);

/* The file's format, which `barnabasd setup` also reads and writes: a header and then the paths. */
void formatted_dirs_append_header(struct bytes *out, const char *cluster_id);
void formatted_dirs_append_path(struct bytes *out, const char *path);
bool formatted_dirs_has_path(const char *content, const char *path);
/* Returns the next path in *rest, which it changes, or NULL at the end. *rest may be NULL. */
const char *formatted_dirs_next_path(char **rest);
/* Returns false if `content` has no header. */
bool formatted_dirs_parse_cluster_id(const char *content, char cluster_id[64]);
