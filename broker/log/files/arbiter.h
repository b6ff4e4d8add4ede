/* Decides which jobs may use a log's files at the same time. Private to the log module; event-loop
 * thread only.
 *
 * A job names its kind of access, and the segments that it concerns. It knows no other job. The
 * table in arbiter.c says what each access waits for and what it cancels.
 *
 * A job of one task calls arbiter_submit(). Work that spans several tasks holds a claim, and passes
 * each task to arbiter_continue(). A task of a log cannot be submitted in any other way.
 *
 * Only closing and moving wait for readers. Readers check task_is_stale() at the end. */
#pragma once

#include "broker/env/env.h"

struct log;
struct segment;
struct task;

enum log_access {
    ACCESS_NONE,
    ACCESS_LOAD,       /* recovers a log that is not open yet */
    ACCESS_READ,       /* reads batches for a waiting caller */
    ACCESS_SCAN,       /* reads a segment and its other files in the background */
    ACCESS_APPEND,     /* writes or syncs the batches that have a file position */
    ACCESS_STATE,      /* needs the offsets and segments in memory to match the files */
    ACCESS_SMALL_FILE, /* reads or writes a file that does not depend on the batches */
    /* Other jobs may have to wait for the accesses from here on. */
    ACCESS_EPOCHS,   /* writes leader-epoch-checkpoint */
    ACCESS_START,    /* records the base offset of the first segment */
    ACCESS_INDEX,    /* syncs a segment, or writes the files that are derived from it */
    ACCESS_SNAPSHOT, /* adds a producer snapshot to a segment that was complete without one */
    ACCESS_REMOVE,   /* deletes the oldest segments */
    ACCESS_PATCH,    /* overwrites damaged bytes of a segment */
    ACCESS_REWRITE,  /* changes a segment's size, or rebuilds its indexes in place */
    ACCESS_COMPACT,  /* prepares compacted segments */
    ACCESS_SWAP,     /* puts a compacted segment in place, as a part of ACCESS_COMPACT */
    ACCESS_TRUNCATE,
    ACCESS_MOVE,   /* has a copy of the log in another log directory */
    ACCESS_COPY,   /* adds segments to that copy */
    ACCESS_SWITCH, /* completes that copy, and continues the log in it */
    ACCESS_CLOSE,  /* closes or deletes the log */
    ACCESS_KINDS
};

/* An access that is granted. A zeroed struct is not granted. It must not move while it is granted.
 */
struct log_claim {
    /* In: asks the holder to release the claim soon, which it may do in the call. It may be called
     * repeatedly. It is required if the table lets another access cancel this one. */
    void (*cancel)(struct log *log, struct log_claim *claim);
    /* In: the number of consecutive segments that the claim covers. 0 means one. */
    size_t segment_count;
    /* Out: the lowest base offset of a segment whose batches have been replaced or truncated since
     * the claim began, or INT64_MAX. The holder may reset it. */
    int64_t changed_from;
    enum log_access access; /* Out: ACCESS_NONE unless the claim is granted. */
    /* The remaining fields are private. */
    const struct segment *first;
    struct list node;
};

/* The arbiter's state, in struct log_activity. */
struct log_arbiter {
    struct list claims;
    uint32_t granted;    /* a bit for each access in `claims` */
    bool reads_wait;     /* A read has failed on files that a job is truncating. */
    struct list waiting; /* the reads that wait for a release */
    struct list woken;   /* the reads that are about to try again */
    struct env_post post;
};

void arbiter_init(struct log_arbiter *arbiter);

/* Returns true if no claim conflicts with `access` to `segment`, or to any segment if that is NULL.
 * Most accesses also need the log to be open and not to have failed. It changes nothing. */
bool arbiter_admits(const struct log *log, enum log_access access, const struct segment *segment);
/* Cancels the claims that yield to `access`. */
void arbiter_cancel_yielding(struct log *log, enum log_access access);
/* Like arbiter_admits, but also cancels the claims that yield to `access`, and has the journal
 * release the entries that are in its way. After false, the caller asks again later. Each release
 * runs the log's write queue and its close step. */
bool arbiter_request(struct log *log, enum log_access access, const struct segment *segment);

/* Takes a claim on the segments from `first` on, for which the access must be admitted. With NULL,
 * the claim is on the log, and may be taken at any time: it cancels the claims that yield and keeps
 * new jobs out, and its holder waits for arbiter_request() before it changes a file. */
void arbiter_claim(struct log *log, struct log_claim *claim, enum log_access access,
                   const struct segment *first);
/* Ends a claim if it is granted. Its segments must still be in the log. */
void arbiter_release(struct log *log, struct log_claim *claim);
/* Resumes the work that waits for a release. */
void arbiter_wake(struct log *log);
/* Makes the results of running readers stale, because the batches of the segments from
 * `base_offset` on are changing. A claim that replaces the batches of its segments does this
 * itself. */
void arbiter_report_change(struct log *log, int64_t base_offset);

/* Submits a task, which holds task->claim until just before its `finished` callback. The access
 * must be admitted, except for ACCESS_READ. A read that has to wait returns false, and later
 * completes with ERR_CANCELLED without having run, so that its owner locates the batches again. */
bool arbiter_submit(struct task *task, enum log_access access, const struct segment *segment,
                    struct env_queue *queue);
/* Submits a task of the work that holds `claim`. */
void arbiter_continue(struct task *task, const struct log_claim *claim, struct env_queue *queue);
/* Called for each task of a log, before its `finished` callback. */
void arbiter_on_task_done(struct task *task);
