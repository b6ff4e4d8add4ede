/* Batches the disk work of many logs into rounds that can share one syncfs call. Group commit,
 * partition creation and leader epoch checkpoints each use a sync group.
 *
 * A group runs one round at a time. Logs that join during a round form the next one. */
#ifndef BROKER_LOG_DIR_FSYNC_BATCHING_H
#define BROKER_LOG_DIR_FSYNC_BATCHING_H

#include "broker/log/io_job.h"
#include "common/base/buf.h"

enum {
    SYNCFS_MIN_FILES = 4,      /* one syncfs call replaces this many fsync calls or more */
    SYNC_ROUND_MAX_LOGS = 1024 /* limit on the logs in a round that creates files */
};

enum sync_state { SYNC_IDLE, SYNC_QUEUED, SYNC_RUNNING };

/* The membership of one log in one sync group. */
struct sync_member {
    enum sync_state state;
    struct list node; /* in sync_group.waiting while SYNC_QUEUED */
    struct log *log;
};

/* The work for one log in a round. The round owns the path, the content and the files. */
struct sync_item {
    struct sync_member *member; /* event loop only */
    uint32_t generation;        /* log->generation when the round began */
    int64_t end_offset;         /* the round covers the offsets below this one */
    char *path;                 /* the file or directory to create or sync; may be NULL */
    struct bytes content;       /* the content of the file to create */
    struct env_file **files;    /* open files to sync */
    size_t file_count;
    size_t file_capacity;
    bool has_segments; /* result: the directory to create already holds segments */
};

struct sync_round {
    struct task task;
    struct sync_group *group;
    struct env_file *lock; /* the descriptor for syncfs; NULL to sync each file separately */
    struct sync_item *items;
    size_t item_count;
    size_t item_capacity;
};

struct sync_group_ops {
    const char *error_prefix;
    size_t max_items;
    /* ERR_NO_SPACE marks the directory as full instead of taking it offline. */
    bool retries_when_full;
    /* Optional. Returns true if no round may start now. */
    bool (*is_blocked)(const struct log_dir *dir);
    /* Describes the log's work in `item`. Returns false to leave the log out of the round. */
    bool (*prepare)(struct log *log, struct sync_item *item);
    /* Does the work of all items on a worker thread. */
    enum err (*run)(struct sync_round *round, struct env_fs *fs, struct err_text *text);
    /* Applies the result on the event loop. The member is idle again and may rejoin. */
    void (*finish)(struct log *log, const struct sync_item *item, enum err error);
};

struct sync_group {
    struct log_dir *dir;
    const struct sync_group_ops *ops;
    enum env_worker worker;
    struct env_queue *queue; /* opened by the first round */
    struct list waiting;
    bool running;
    struct env_post post;
};

void sync_group_init(struct sync_group *group, struct log_dir *dir,
                     const struct sync_group_ops *ops, enum env_worker worker);
void sync_group_fini(struct sync_group *group);
void sync_member_init(struct sync_member *member, struct log *log);
/* Queues the member for the next round. It must not be in the running round. */
void sync_group_join(struct sync_group *group, struct sync_member *member);
/* Dequeues the member. A round that is already running still finishes it. */
void sync_group_leave(struct sync_member *member);
/* Returns true if one syncfs call should replace `sync_count` syncs of single files. */
bool dir_prefers_sync_all(const struct log_dir *dir, size_t sync_count);

#endif
