/* Reports a failed sync to every caller whose data it may have lost. For implementations of env_fs.
 *
 * Linux reports a write-back error once per open file description, and not at all to a description
 * opened after the error was first reported (errseq_t; fsync(2), syncfs(2)). The lost pages are
 * marked clean. A sync can therefore return 0 for lost data because another thread's call consumed
 * the error, and that thread may not even have returned from the kernel yet.
 *
 * Every sync system call of the process runs between sync_tracker_begin() and sync_tracker_end().
 * Calls still run in parallel, but a successful call waits for the overlapping calls on the same
 * target, and fails if any call on that target has failed. Different targets never wait for each
 * other, so partition logs cannot delay the metadata log. All functions are thread-safe. */
#ifndef BROKER_ENV_FSYNC_ERROR_TRACKER_H
#define BROKER_ENV_FSYNC_ERROR_TRACKER_H

#include "broker/env/env.h"

enum sync_kind { SYNC_FILE, SYNC_DIRECTORY, SYNC_FILE_SYSTEM };

/* The object for which the kernel records errors, independent of paths and descriptors. */
struct sync_target {
    enum sync_kind kind;
    uint64_t device;
    uint64_t inode; /* 0 for SYNC_FILE_SYSTEM */
};

/* One system call in progress. Lives on the caller's stack; the fields are the tracker's. */
struct sync_call {
    struct list node;
    struct sync_target target;
    uint64_t sequence;
};

/* A mutex and its condition variable. `fs` identifies the calling job. */
struct sync_monitor {
    void (*lock)(struct env_fs *fs);
    void (*notify_and_unlock)(struct env_fs *fs);
    /* May wake spuriously. Returns false if the simulated process has crashed. */
    bool (*wait)(struct env_fs *fs);
};

struct sync_tracker {
    const struct sync_monitor *monitor;
    struct list calls; /* sync_call.node, oldest first */
    uint64_t next_sequence;
    struct list failures;
};

void sync_tracker_init(struct sync_tracker *tracker, const struct sync_monitor *monitor);
/* Frees the recorded failures. No call may be in progress. The tracker remains usable. */
void sync_tracker_clear(struct sync_tracker *tracker);

void sync_tracker_begin(struct sync_tracker *tracker, struct env_fs *fs, struct sync_call *call,
                        struct sync_target target);
/* `result` is the system call's. Returns it if it is an error. Otherwise may block, and returns
 * ERR_NONE or the target's first error, with `text` naming `path`. */
enum err sync_tracker_end(struct sync_tracker *tracker, struct env_fs *fs, struct sync_call *call,
                          enum err result, const char *path, struct err_text *text);
/* Forgets the failure of a target that was just created or emptied: it holds no lost data, and its
 * inode number may have belonged to a deleted file. */
void sync_tracker_forget(struct sync_tracker *tracker, struct env_fs *fs,
                         struct sync_target target);

#endif
