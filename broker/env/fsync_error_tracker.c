/* Tracks the fsync calls in progress and the files whose fsync has failed. Linear lists are fast
 * enough: each worker thread runs at most one fsync, and a failure takes its log directory
 * offline. */
#include "broker/env/fsync_error_tracker.h"

struct sync_failure {
    struct list node;
    struct sync_target target;
    enum err error;
};

void sync_tracker_init(struct sync_tracker *tracker, const struct sync_monitor *monitor)
{
    *tracker = (struct sync_tracker){.monitor = monitor};
    list_init(&tracker->calls);
    list_init(&tracker->failures);
}

void sync_tracker_clear(struct sync_tracker *tracker)
{
    ASSERT(list_empty(&tracker->calls));
    LIST_DRAIN(failure, &tracker->failures, struct sync_failure, node) {
        mem_free(failure);
    }
}

static bool is_same_target(struct sync_target a, struct sync_target b)
{
    return a.kind == b.kind && a.device == b.device && a.inode == b.inode;
}

static struct sync_failure *find_failure(struct sync_tracker *tracker, struct sync_target target)
{
    return LIST_FIND(failure, &tracker->failures, struct sync_failure, node,
                     is_same_target(failure->target, target));
}

static void record_failure(struct sync_tracker *tracker, struct sync_target target, enum err error)
{
    /* A directory fsync that fails because the disk is full loses no data, so the failure is not
     * recorded. Later fsyncs must be able to succeed, or no partition could be deleted to free
     * space. */
    bool retriable = target.kind == SYNC_DIRECTORY && error == ERR_NO_SPACE;
    if (!retriable && find_failure(tracker, target) == NULL) {
        struct sync_failure *failure =
            MEM_NEW(struct sync_failure, .target = target, .error = error);
        list_push(&tracker->failures, &failure->node);
    }
}

static bool has_call_before(struct sync_tracker *tracker, struct sync_target target,
                            uint64_t sequence)
{
    return LIST_FIND(call, &tracker->calls, const struct sync_call, node,
                     call->sequence < sequence && is_same_target(call->target, target)) != NULL;
}

void sync_tracker_begin(struct sync_tracker *tracker, struct env_fs *fs, struct sync_call *call,
                        struct sync_target target)
{
    tracker->monitor->lock(fs);
    *call = (struct sync_call){.target = target, .sequence = tracker->next_sequence++};
    list_push(&tracker->calls, &call->node);
    tracker->monitor->notify_and_unlock(fs);
}

/* Waits for the fsync calls on `target` that started earlier (those numbered below `sequence`).
 * Returns the first fsync error recorded for `target`, or ERR_NONE. */
static enum err await_calls(struct sync_tracker *tracker, struct env_fs *fs,
                            struct sync_target target, uint64_t sequence)
{
    bool alive = true;
    tracker->monitor->lock(fs);
    while (alive && has_call_before(tracker, target, sequence)) {
        alive = tracker->monitor->wait(fs);
    }
    const struct sync_failure *failure = find_failure(tracker, target);
    enum err error = failure != NULL ? failure->error : ERR_NONE;
    tracker->monitor->notify_and_unlock(fs);
    return alive ? error : ERR_CANCELLED;
}

enum err sync_tracker_end(struct sync_tracker *tracker, struct env_fs *fs, struct sync_call *call,
                          enum err result, const char *path, struct err_text *text)
{
    tracker->monitor->lock(fs);
    list_remove(&call->node);
    if (result != ERR_NONE) {
        record_failure(tracker, call->target, result);
    }
    /* The kernel reports a write error to only one fsync caller, so a concurrent fsync may have
     * received the error for our data. Note which fsync calls have started so far, and wait for
     * their results before reporting success. */
    uint64_t overlap_end = tracker->next_sequence;
    tracker->monitor->notify_and_unlock(fs);
    if (result != ERR_NONE) {
        return result;
    }
    result = await_calls(tracker, fs, call->target, overlap_end);
    if (result != ERR_NONE) {
        err_set(text, "sync %s%s: a concurrent or earlier sync failed: %s",
                sync_is_of_file_system(call->target.kind) ? "the file system of " : "", path,
                err_name(result));
    }
    return result;
}

void sync_tracker_forget(struct sync_tracker *tracker, struct env_fs *fs, struct sync_target target)
{
    tracker->monitor->lock(fs);
    struct sync_failure *failure = find_failure(tracker, target);
    if (failure != NULL) {
        list_remove(&failure->node);
        mem_free(failure);
    }
    tracker->monitor->notify_and_unlock(fs);
}
