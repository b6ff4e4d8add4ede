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
#pragma once

#include "broker/env/env.h"

enum sync_kind {
    SYNC_FILE,
    SYNC_DIRECTORY,
    SYNC_FILE_SYSTEM,
    /* The syncfs of env_fs_take_write_error(). Its failures are tracked separately, so that they do
     * not fail later calls of the kind SYNC_FILE_SYSTEM. */
    SYNC_EARLIER_WRITES
};

/* Identifies the file, directory or file system that is being synced. It uses device and inode
 * numbers, because the kernel tracks write errors independently of paths. */
struct sync_target {
    enum sync_kind kind;
    uint64_t device;
    uint64_t inode; /* 0 for a file system */
};

static inline bool sync_is_of_file_system(enum sync_kind kind)
{
    return kind == SYNC_FILE_SYSTEM || kind == SYNC_EARLIER_WRITES;
}

/* An fsync, fdatasync or syncfs call in progress. The caller allocates this struct on its stack,
 * and only the tracker accesses the fields. */
struct sync_call {
    struct list node;
    struct sync_target target;
    uint64_t sequence;
};

/* Operations on the mutex and condition variable that protect the tracker. `fs` identifies the
 * worker job that is calling. */
struct sync_monitor {
    void (*lock)(struct env_fs *fs);
    void (*notify_and_unlock)(struct env_fs *fs);
    /* Waits on the condition variable, and may wake spuriously. Returns false if the simulator has
     * crashed the node. */
    bool (*wait)(struct env_fs *fs);
};

struct sync_tracker {
    const struct sync_monitor *monitor;
    struct list calls; /* The sync system calls in progress (struct sync_call), oldest first. */
    uint64_t next_sequence;
    struct list failures;
};

void sync_tracker_init(struct sync_tracker *tracker, const struct sync_monitor *monitor);
/* Discards all recorded fsync failures. No fsync may be in progress. The tracker remains usable. */
void sync_tracker_clear(struct sync_tracker *tracker);

void sync_tracker_begin(struct sync_tracker *tracker, struct env_fs *fs, struct sync_call *call,
                        struct sync_target target);
/* Records `result`, the outcome of the sync system call, and returns it if it is an error.
 * Otherwise waits for overlapping syncs of the same file, and returns ERR_NONE only if no sync of
 * that file has failed. `path` is used for the error message in `text`. */
enum err sync_tracker_end(struct sync_tracker *tracker, struct env_fs *fs, struct sync_call *call,
                          enum err result, const char *path, struct err_text *text);
/* Clears any fsync failure recorded for a file or directory that has just been created or emptied.
 * An empty file has no data to lose. The failure may also belong to a deleted file that had the
 * same inode number. */
void sync_tracker_forget(struct sync_tracker *tracker, struct env_fs *fs,
                         struct sync_target target);
