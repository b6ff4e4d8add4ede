/* Declarations private to the os module. */
#pragma once

#include <pthread.h>
#include <signal.h>
#include <sys/stat.h>
#include <uv.h>

#include "broker/env/fsync_error_tracker.h"
#include "broker/env/offload.h"
#include "broker/env/tls.h"
#include "broker/metrics/timing.h"
#include "broker/os/open_watch.h"
#include "common/net/net.h"
#include "common/net/tls.h"

enum {
    OS_SIGNALS = 3,
    OS_DRAIN_MS = 1000,
    OS_TRIM_EVERY_MS = 60 * 1000,
    OS_THREADS_MAX = 8,
    OS_PAGE_LOAD_SLOTS = 1021, /* a prime, because inode numbers are often evenly spaced */
    OS_POOL_TLS =
        ENV_WORKERS, /* The thread pool for handshakes, which is private to this module. */
    OS_POOLS
};

/* The thread pool for one kind of job. `lock` guards the fields that follow it. */
struct os_thread_pool {
    struct os *os;
    char name[16];
    const char *dir_path; /* NULL unless the pool serves one log directory. */
    enum env_worker worker;
    int niceness;
    int64_t inline_max_us; /* Short jobs run inline while their queue's mean time is below this. */
    pthread_t *threads;    /* The threads not yet joined. Only the event loop uses this array. */
    size_t thread_count;
    size_t thread_capacity;
    pthread_mutex_t lock;
    pthread_cond_t work;
    unsigned size; /* The number of jobs that may run at once. Only the event loop changes it. */
    unsigned running_count;
    unsigned peak_count;      /* The highest running_count since os_workers_trim(). */
    unsigned live_count;      /* The threads that are starting or serving the pool. */
    unsigned surplus_count;   /* The number of threads that should exit when they are idle. */
    struct list ready_queues; /* Queues that have a waiting job and no running job. */
    unsigned idle_count;      /* The number of threads waiting for work. */
    unsigned signalled_count; /* Idle threads that were signalled but have not woken yet. */
    bool stopping;
};

enum standby_state {
    STANDBY_IDLE,           /* The main thread runs the event loop. */
    STANDBY_WATCHING,       /* The main thread runs a job, and the event loop is paused. */
    STANDBY_RUNS_LOOP,      /* The job is slow, so the standby thread has taken over. */
    STANDBY_RELEASING_LOOP, /* The job has returned, and the main thread waits for loop_released. */
    STANDBY_STOPPING
};

/* The thread that runs the event loop while the main thread is in a slow job (inline_job.c). */
struct os_standby {
    _Atomic enum standby_state state;
    uv_sem_t loop_released;
    int timer_fd;
    /* Only the main thread uses the remaining fields. */
    bool started;
    pthread_t thread;
    int64_t deadline_us;
    int64_t last_job_us;
    sigset_t original_signal_mask;
};

struct frame_inspector {
    env_frame_inspector inspect; /* May be NULL. */
    int argument;
};

struct os_conn {
    struct os *os;
    struct net_conn *net;             /* NULL while the connection is on a network thread. */
    struct offloaded_conn *offloaded; /* NULL while it is on the event loop. */
    int thread_count;                 /* The network threads that it may use. */
    int max_thread_count;             /* As in struct env_offload. */
    struct frame_inspector inspector;
    struct net_layer *tls; /* Owned by `net`. NULL on a plaintext connection, and after a move. */
    const struct os_tls_context *tls_context; /* NULL on a plaintext connection. */
    net_tls_chain *peer_chain;                /* Kept for later revocation lists. May be NULL. */
    const struct env_conn_events *events;
    void *ctx;
    env_conn handle;
    uint32_t address_hash;            /* of the peer of an accepted connection */
    uint32_t highest_max_frame_bytes; /* The limit that a network thread applies. */
    uint32_t max_frame_bytes;
    bool paused;
};

/* An entry in the connection table. */
struct os_slot {
    uint32_t generation; /* Incremented when the slot is released; never 0. */
    uint32_t next_free;
    struct os_conn *conn; /* NULL if the slot is free. */
};

struct os_syncs {
    pthread_mutex_t lock; /* guards `tracker` and `durations` */
    pthread_cond_t changed;
    struct sync_tracker tracker;
    struct timing durations;
    bool are_disabled; /* See os_disable_syncs(). */
};

/* The reads from the disk into the page cache, for the files whose inode number selects this. */
struct os_page_loads {
    _Atomic int running;
    _Atomic int64_t last_ms; /* the monotonic time at which the latest one ended */
};

/* Measures the CPU time of the event loop's callbacks (turn_monitor.c). */
struct os_turn_monitor {
    pthread_t thread; /* The thread whose CPU clock was last read. */
    int64_t read_at_us;
    int64_t cpu_us;
    struct histogram durations;
    int64_t longest_us;
    int64_t long_count;
};

struct os {
    struct env env; /* Must be the first member, so that an env pointer can be cast to struct os. */
    struct env_fs fs;
    struct os_syncs syncs;
    uv_loop_t loop;
    uv_prepare_t prepare;
    uv_check_t polled;
    uv_idle_t idle;     /* Active while callbacks are ready, so that the loop does not block. */
    uv_timer_t timer;   /* Wakes the loop for the next env timer. */
    uv_poll_t finished; /* Polls finished_fd, the eventfd that workers signal when jobs complete. */
    int finished_fd;
    uv_signal_t signals[OS_SIGNALS];
    int signal_count;
    void (*signalled)(void *ctx, int signum);
    void *signalled_ctx;
    bool stopping;
    bool closing_net; /* Shutdown has begun to flush and close the network connections. */
    bool drained;
    int code;
    struct os_turn_monitor turns;
    struct env_timer trim_timer;
    int64_t trim_cpu_ms; /* The process CPU time when trim_timer last fired. */
    size_t free_buffer_bytes;
    struct huge_pages *huge_pages; /* NULL unless they are in use. */
    int64_t timer_due_ms;          /* The deadline of `timer`, or -1 if it is not set. */

    struct os_thread_pool pools[OS_POOLS];
    struct list disks;          /* The thread pools of each log directory. */
    bool inline_jobs;           /* Short jobs may run on the main thread. */
    struct env_job *inline_job; /* The job to run after this loop iteration, or NULL. */
    struct os_standby standby;
    pthread_mutex_t running_lock;
    struct list running; /* The jobs that threads are running; guarded by running_lock. */
    pthread_mutex_t done_lock;
    struct list done;   /* Completed jobs; guarded by done_lock. */
    size_t outstanding; /* The number of submitted jobs whose `done` has not run yet. */
    _Atomic pthread_t loop_thread;
    _Atomic size_t open_files;
    struct os_page_loads page_loads[OS_PAGE_LOAD_SLOTS];
    struct open_watches watches;

    struct net *net;
    struct network_threads *network_threads;
    int usable_cores;
    struct os_tls_context *tls_contexts; /* A linked list, with one entry per listener name. */
    struct os_slot *slots;
    size_t slot_count;
    size_t slot_capacity;
    uint32_t free_slot; /* The index of the first free slot plus 1, or 0 if there is none. */
};

/* Refreshes env's cached clocks. Call this before delivering an event. */
void os_update_clock(struct os *os);
int64_t os_monotonic_us(void);
/* Accounts for the callback that began at `start_us` and ended at env.callback_start_us. */
void os_turn_monitor_check(struct os *os, int64_t start_us);

void os_workers_init(struct os *os);
void os_workers_end(struct os *os); /* Joins the threads. No job may be outstanding. */
/* Ends the threads that no job has needed since the previous call, except for one in each pool. */
void os_workers_trim(struct os *os);
void os_workers_deliver(struct os *os);
void os_wake_loop(const struct os *os); /* Thread-safe. */
void os_job_run(struct os *os, struct env_job *job);
struct running_job *os_running_job(struct env_fs *fs);
void os_each_running_job(struct env *env, void (*each)(void *ctx, struct running_job *job),
                         void *ctx);
void os_job_complete(struct os *os, struct env_job *job); /* Calls `done`. Event loop only. */
/* Submits a job to the threads of the log directory that contains `file`. Such jobs run in
 * parallel. */
void os_file_job_submit(struct os *os, const struct env_file *file, enum env_worker worker,
                        struct env_job *job);
void os_set_threads(struct env *env, enum env_worker worker, const char *dir_path, int threads);
struct env_queue *os_pool_queue_open(struct os_thread_pool *pool);
struct env_queue *os_queue_open(struct env *env, enum env_worker worker, const char *dir_path);
void os_queue_close(struct env *env, struct env_queue *queue);
void os_job_submit(struct env *env, struct env_queue *queue, struct env_job *job);

bool os_inline_is_enabled(const struct os *os);
/* Makes `job` the next inline job. Returns false if it must go to a worker thread instead. */
bool os_inline_offer(struct os *os, struct env_job *job);
/* Runs and completes os->inline_job. The main thread calls this outside uv_run(). */
void os_inline_run(struct os *os);
void os_inline_end(struct os *os);
/* Returns true if the calling thread owns the event loop's state. Returns false inside a job. */
bool os_on_event_loop(const struct os *os);

extern const struct env_fs_ops os_fs_ops;
const char *os_file_path(const struct env_file *file);
int os_file_fd(const struct env_file *file);
struct os *os_of_file(const struct env_file *file);
struct os_page_loads *os_file_page_loads(const struct env_file *file);
struct open_watch *os_file_watch(const struct env_file *file);
/* Returns 0 if the size is unknown. Does not wait for a disk. */
int64_t os_file_size(const struct env_file *file);

void os_syncs_init(struct os *os);
void os_syncs_fini(struct os *os);
/* Adds a sync that began at start_us (env_stopwatch_us) and has just ended to the metrics. */
void os_sync_record_duration(struct os *os, int64_t start_us);
/* Syncs `fd` or its file system, with the guarantees in env.h. `path` is for the error text. */
enum err os_sync(struct env_fs *fs, enum sync_kind kind, int fd, const char *path,
                 struct err_text *text);
void os_write_back(struct env_fs *fs, int fd, const char *path, int64_t at, int64_t size,
                   bool waits);
/* Clears any recorded fsync failure for the inode in `st`, which now belongs to an empty file or a
 * new directory. */
void os_sync_forget(struct env_fs *fs, const struct stat *st);

/* Returns true if the range is known to be in the page cache. These and the functions
 * for loads are thread-safe. */
bool os_file_resident(const struct env_file *file, int64_t at, size_t size);
bool os_file_stayed_cached(const struct env_file *file, int64_t at, size_t size, int64_t since_ms);
bool os_file_stayed_watched(const struct env_file *file, int64_t at, size_t size, int64_t since_ms);
/* Returns true if the range is resident, and no readahead of it is still in progress. */
bool os_file_loaded(const struct env_file *file, int64_t at, size_t size);

/* A system call that is loading the file positions [from, until). `file` is NULL if it is not. */
struct os_page_load {
    const struct env_file *file;
    int64_t from;
    int64_t until;
};

/* Call these around a system call that reads the range through the page cache. */
struct os_page_load os_page_load_begin(const struct env_file *file, int64_t at, size_t size);
void os_page_load_end(struct os_page_load load);
/* Like os_page_load_begin, for the whole file and whatever is cached. */
struct os_page_load os_page_load_assume(const struct env_file *file);
/* Call these around system calls that read the range, even if it seems cached. If the thread has
 * read the disk in between, the second reports a load to the file's watch. It keeps errno. */
int64_t os_readahead_check_begin(const struct env_file *file);
void os_readahead_check_end(const struct env_file *file, int64_t at, size_t size,
                            int64_t blocks_before);

/* Switches `fd` to O_DIRECT if possible. Free the result with mem_free(). */
struct os_direct_reader *os_direct_reader_new(int fd);
/* Sets or clears O_DIRECT. Returns false if the file system does not support it. */
bool os_set_direct(int fd, bool direct);
/* Like pread(), with no alignment requirements. */
ssize_t os_direct_read(struct os_direct_reader *reader, const struct env_file *file, void *to,
                       size_t size, int64_t at);

/* The owner of a net_piece that is a file range. */
struct os_file_range;
/* Returns false if the window may be sent now. Otherwise the event loop must call
 * os_file_range_submit_job(), whose job notifies `wait`. */
bool os_file_range_needs_job(struct os_file_range *range, int64_t at, size_t size,
                             struct net_wait *wait);
void os_file_range_submit_job(struct os_file_range *range);

enum err os_listen(struct env *env, struct env_listener *listener, const char *host, uint16_t port,
                   struct err_text *text);
void os_unlisten(struct env *env, struct env_listener *listener);
env_conn os_connect(struct env *env, const char *host, uint16_t port, uint32_t max_frame_bytes,
                    const struct env_conn_events *events, void *ctx);
void os_send(struct env *env, env_conn conn, const struct env_send_part *pieces, int count);
size_t os_conn_queued(const struct env *env, env_conn conn);
void os_conn_pause(struct env *env, env_conn conn, bool paused);
void os_conn_set_max_frame(struct env *env, env_conn conn, uint32_t max_frame_bytes);
void os_close(struct env *env, env_conn conn, bool flush_first);
void os_half_close(struct env *env, env_conn conn);
void os_reset(struct env *env, env_conn conn);
void os_reset_when_idle(struct env *env, env_conn conn);
void os_conns_invalidate(struct os *os); /* Invalidates all connection handles. */
/* Returns NULL if the handle is stale or invalid. */
struct os_conn *os_conn_find(const struct os *os, env_conn handle);

/* Continues a connection that a network thread has detached. On failure the connection is closed
 * and freed, its owner is notified, and the result is false. */
bool os_conn_attach(struct os_conn *conn, struct net_conn *net);
void os_conn_notify_drained(const struct os_conn *conn);
struct net_piece os_net_piece(const struct env_send_part *p);

extern const struct env_offload_ops os_offload_ops;
void os_network_init(struct os *os);
/* Starts to move a connection of the event loop to a network thread, if the loop is busy. */
void os_conn_offload_if_busy(struct os_conn *conn);
/* Returns true if the event loop is busy and network threads are serving connections. */
bool os_network_is_offloading(const struct os *os);
size_t os_network_offloaded_count(const struct os *os);
/* Passes the collected commands to the network threads. Call this before the event loop blocks. */
void os_network_flush(struct os *os);
/* Closes all connections at shutdown. Call this on each iteration until it returns true. */
bool os_network_drain(struct os *os);
void os_network_free(struct os *os);
/* Calls net_prefetch_done() on the thread of the waiting connection. */
void os_prefetch_done(struct os *os, struct net_wait *wait);
void offloaded_send(struct offloaded_conn *conn, const struct env_send_part *pieces, int count);
size_t offloaded_queued(const struct offloaded_conn *conn);
void offloaded_pause(struct offloaded_conn *conn, bool paused);
/* Calls `function` on the connection's thread, after the earlier sends, unless it has failed. */
void offloaded_call(struct offloaded_conn *conn, void (*function)(struct net_conn *net));
void offloaded_close(struct offloaded_conn *conn, bool flush_first);

/* Starts a thread that receives no signals. Returns 0 or an errno value. */
int os_start_thread(pthread_t *thread, const char *name, void *(*run)(void *arg), void *arg);
int os_usable_cores(void);
/* Lowers `cores` to the CPU quota, rounded up, of the cgroups that a file in the format of
 * /proc/self/cgroup lists. `root` is the mount point of the cgroup file systems. */
int os_limit_cores_by_cgroup(int cores, const char *membership_path, const char *root);
/* Returns the machine's memory in bytes, or the limit of the process or its cgroups if lower. */
int64_t os_usable_memory(void);
int64_t os_limit_memory_by_cgroup(int64_t bytes, const char *membership_path, const char *root);

extern const struct env_tls_ops os_tls_ops;
void os_tls_free(struct os *os); /* No job may be outstanding. */
/* If the peer's certificate is revoked, frees `conn`, runs its `closed` event and returns true. */
bool os_tls_close_if_revoked(const struct os_conn *conn);

/* Raises the open file limit to the hard limit. Returns the resulting limit, or 0 if it is
 * unknown. */
int os_raise_open_files(const struct logger *logger);

struct samples;
/* Adds the expiry of each listener's certificates. Event loop only. */
void os_tls_add_samples(const struct os *os, struct samples *out);
void os_network_add_samples(const struct os *os, int64_t uptime_us, struct samples *out);
/* Returns NULL until the listener's certificates are loaded. The result lasts as long as `os`. */
struct os_tls_context *os_tls_find_context(const struct os *os, const char *listener);
/* Creates the layer for an accepted connection, with the current certificates. Thread-safe. */
struct net_layer *os_tls_server_layer(struct os_tls_context *context);
/* Adds the process's resource use. This reads /proc, so it must not run on the event loop. */
void os_process_add_samples(struct samples *out);

extern const struct env_http_ops os_http_ops;
/* Closes the connections that the calling thread has kept for reuse. */
void os_http_close_connections(void);

/* Reads a system clock, which must exist. Any thread may call it. */
static inline int64_t os_clock_us(clockid_t clock)
{
    struct timespec now;
    int rc = clock_gettime(clock, &now);
    ASSERT(rc == 0);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}
