/* Protects Kafka's small text files, which have no checksum, with a copy that has one: the offset
 * checkpoints, leader-epoch-checkpoint, partition.metadata and meta.properties. Worker threads
 * only.
 *
 * The copy of NAME is NAME.tmp. Kafka replaces each of these files by writing NAME.tmp and renaming
 * it, so a copy disappears exactly when another broker changes the file. A valid copy is therefore
 * never out of date, and a file that differs from it is damaged. */
#pragma once

#include "common/base/prelude.h"

struct env_fs;

#define CHECKED_COPY_SUFFIX ".tmp"

enum checked_state {
    CHECKED_INTACT,
    CHECKED_ABSENT,       /* There is neither a file nor a usable copy. */
    CHECKED_UNVERIFIED,   /* There is no copy, so another broker may have written the file. */
    CHECKED_COPY_DAMAGED, /* The remains of the copy confirm the file. */
    CHECKED_INTERRUPTED,  /* A crash left the file and the copy at different versions. */
    CHECKED_DAMAGED,      /* The file differs from the copy. */
    CHECKED_MISSING,      /* Only the copy exists. */
    CHECKED_LOST          /* The file and the copy are both damaged. */
};

/* Reads the file at `path` and its copy, and changes neither. Replaces *content with the content to
 * use, which is empty for CHECKED_ABSENT and CHECKED_LOST. Only a failed read is an error. */
enum err checked_file_read(struct env_fs *fs, const char *path, struct bytes *content,
                           enum checked_state *state, struct err_text *text);
/* Returns a static text that follows the file's name in a message, or NULL if nothing is damaged.
 */
const char *checked_state_damage(enum checked_state state);
/* Makes the file and its copy hold `content`, after checked_file_read has returned `state`. A full
 * disk is not an error, because the next read gives the same result. */
enum err checked_file_repair(struct env_fs *fs, const char *dir_path, const char *name,
                             const struct bytes *content, enum checked_state state,
                             struct err_text *text);

/* Replaces a file and its copy atomically and durably. */
enum err checked_file_replace(struct env_fs *fs, const char *dir_path, const char *name,
                              const struct bytes *content, struct err_text *text);
/* The steps of checked_file_replace, for callers that sync many files at once. The staged files
 * must be durable before they are committed, and the caller then syncs the directory. */
enum err checked_file_stage(struct env_fs *fs, const char *path, const struct bytes *content,
                            bool sync, struct err_text *text);
enum err checked_file_commit(struct env_fs *fs, const char *path, struct err_text *text);
/* Removes the staged files, to free their space. Errors are ignored. */
void checked_file_unstage(struct env_fs *fs, const char *path);
/* Writes the copy of a file that already holds `content`. A crash may leave an incomplete
 * copy, which is harmless. The caller syncs the directory. */
enum err checked_file_put_copy(struct env_fs *fs, const char *path, const struct bytes *content,
                               bool sync, struct err_text *text);
