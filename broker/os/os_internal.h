/* What the files of os share. Not for others. */
#ifndef BROKER_OS_OS_INTERNAL_H
#define BROKER_OS_OS_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <uv.h>

#include "broker/env/sync_tracker.h"
#include "broker/os/os.h"
#include "common/net/net.h"

enum {
    OS_SIGNALS = 3,
    OS_RANDOM_WORDS = 64,
    OS_DRAIN_MS = 1000,
    OS_TRIM_EVERY_MS = 60 * 1000,
    OS_KEPT_BYTES = 64 * 1024 * 1024, /* freed, before malloc gives it back by itself */
    OS_THREADS_MAX = 8
};

/* The threads of one kind of work. `lock` guards all but `size` and the threads' handles. */
struct os_crew {
    struct os *os;
    const char *name;
    unsigned size;
    unsigned started; /* loop thread only */
    pthread_t threads[OS_THREADS_MAX];
    pthread_mutex_t lock;
    pthread_cond_t work;
    struct list lanes; /* with a job waiting and none running */
    unsigned resting;  /* threads waiting for work ... */
    unsigned called;   /* ... of which so many were signalled and have not woken yet */
    bool ending;
};

struct os_conn; /* network.c */

/* A row of the table of connections. */
struct os_slot {
    uint32_t generation; /* of the present or next holder; never 0 */
    uint32_t next_free;
    struct os_conn *conn; /* NULL: free */
};

struct os_syncs {
    pthread_mutex_t lock; /* guards `tracker` */
    pthread_cond_t changed;
    struct sync_tracker tracker;
};

struct os {
    struct env env; /* first */
    struct env_fs fs;
    struct os_syncs syncs;
    uv_loop_t loop;
    uv_prepare_t prepare;
    uv_idle_t idle;     /* active while something is due: the loop must not wait */
    uv_timer_t timer;   /* wakes the loop for the next of env's timers */
    uv_poll_t finished; /* of finished_fd, an eventfd: workers have put jobs on `done` */
    int finished_fd;
    uv_signal_t signals[OS_SIGNALS];
    int signal_count;
    void (*signalled)(void *ctx, int signum);
    void *signalled_ctx;
    bool stopping;
    bool closing_net; /* net_drain was called */
    bool drained;
    int code;
    struct env_timer trim_timer;
    int64_t trim_cpu_ms;  /* what the process had used when it fired last */
    int64_t timer_due_ms; /* what `timer` is set to; -1: not set */

    uint64_t random[OS_RANDOM_WORDS];
    size_t random_left;

    struct os_crew crews[ENV_WORKERS];
    pthread_mutex_t done_lock;
    struct list done;        /* under done_lock: jobs that ran */
    size_t outstanding;      /* submitted, `done` not called yet */
    struct env_lane *closer; /* for files.c; NULL until needed */
    pthread_t loop_thread;
    _Atomic size_t open_files;

    struct net *net;
    struct os_slot *slots;
    size_t slot_count;
    size_t slot_capacity;
    size_t conn_count;
    uint32_t free_slot; /* index + 1; 0: none */
};

/* os.c */
/* Begins a turn: brings the clock up to date. */
void os_turn(struct os *os);

/* thread_pool.c */
void os_workers_init(struct os *os);
void os_workers_end(struct os *os); /* joins; nothing may be outstanding */
void os_workers_deliver(struct os *os);
struct env_lane *os_lane_open(struct env *env, enum env_worker worker);
void os_lane_close(struct env *env, struct env_lane *lane);
void os_job_submit(struct env *env, struct env_lane *lane, struct env_job *job);

/* files.c */
extern const struct env_fs_ops os_fs_ops;
int os_file_fd(const struct env_file *file);
struct os *os_of_file(const struct env_file *file);

/* sync.c */
void os_syncs_init(struct os *os);
void os_syncs_fini(struct os *os);
/* Syncs `fd` or its file system, with the guarantees in env.h. `path` is for the error text. */
enum err os_sync(struct env_fs *fs, enum sync_kind kind, int fd, const char *path,
                 struct err_text *text);
/* Forgets failed syncs of an inode that now holds an empty file or a new directory. */
void os_sync_forget(struct env_fs *fs, const struct stat *st);

/* prefetch.c */
/* Whether all of a range of at most NET_WARM_BYTES or so is in memory, as far as can be told. */
bool os_file_resident(const struct env_file *file, int64_t at, size_t size);
/* net_piece.warm */
bool os_file_warm(struct os *os, struct env_file *file, int64_t at, size_t size,
                  struct net_wait *wait);

/* network.c */
enum err os_listen(struct env *env, struct env_listener *listener, const char *host, uint16_t port,
                   struct err_text *text);
void os_unlisten(struct env *env, struct env_listener *listener);
env_conn os_dial(struct env *env, const char *host, uint16_t port, uint32_t max_frame_bytes,
                 const struct env_conn_events *events, void *ctx);
void os_send(struct env *env, env_conn conn, const struct env_piece *pieces, int count);
size_t os_conn_queued(const struct env *env, env_conn conn);
void os_conn_pause(struct env *env, env_conn conn, bool paused);
void os_close(struct env *env, env_conn conn, bool flush_first);
void os_conns_forget(struct os *os); /* every handle becomes stale */

/* process.c */
/* The limit there is then; 0 unknown. */
int os_raise_open_files(const struct trace *trace);

#endif
