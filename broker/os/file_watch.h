/* Notices changes of the files from which something was loaded.
 *
 * A worker thread compares the files' status every two seconds. Unlike inotify, that follows a
 * replaced link, as in a Kubernetes volume, and works on network file systems. A change counts once
 * two polls agree, so that a tool can finish writing a file, or several files. */
#pragma once

#include "broker/env/env.h"

/* Start with a zeroed struct. */
struct file_set {
    struct bytes paths; /* Each is followed by a NUL. */
    uint64_t digest;    /* Of the files' status when they were added. */
};

struct file_reader {
    struct env_fs *fs;
    struct file_set *files; /* May be NULL. */
};

/* Adds the file, which need not exist, to the reader's set, and calls env_fs_read_file(). */
enum err file_reader_read(const struct file_reader *reader, const char *path, size_t limit,
                          struct bytes *out, struct err_text *text);

/* The functions below are for the event-loop thread. */
struct file_watch *file_watch_new(struct env *env, void (*changed)(void *ctx), void *ctx);
/* Replaces the watched files, and empties `files`. `changed` is then called once: after a change,
 * or after `max_age_ms` unless that is 0. */
void file_watch_start(struct file_watch *watch, struct file_set *files, int64_t max_age_ms);
/* Call this only after the event loop has ended. */
void file_watch_free(struct file_watch *watch);
