/* The broker's only interface to time, randomness, threads, files and the network.
 *
 * It has two implementations: broker/os (libuv, threads and real files) and the deterministic
 * simulator.
 *
 * One event-loop thread owns all broker state and runs one callback at a time. The clocks do not
 * advance during a callback. Callbacks for timers, jobs and connections are never invoked from
 * within the call that caused them.
 *
 * Blocking work runs as a job on a worker thread. A job may access its own struct, immutable input
 * and reference-counted buffers, but no event-loop state. Its `done` callback applies the result on
 * the event loop. The simulator can crash a node between any two file operations of a job, in which
 * case `done` never runs. */
#pragma once

#include "common/base/list.h"
#include "common/base/logger.h"
#include "common/base/min_heap.h"
#include "common/base/uuid.h"

struct env;
struct env_fs;
struct env_file;

/* Returns monotonic time in milliseconds. The value is constant during a callback. */
int64_t env_now_ms(const struct env *env);
/* Returns Unix time in milliseconds. The value can jump, but is constant during a callback. It can
 * be wrong by years, so nothing may be deleted because of it; use the next functions. */
int64_t env_wall_ms(const struct env *env);
/* The next three functions return the wall clock's time while that is trusted, and otherwise the
 * time of a majority of the nodes. Without a majority, either the wall clock or the trusted time
 * (trusted_clock.h) may be the right one, and they differ. So may the times before and after a
 * recent leap of all clocks.
 *
 * Returns the Unix time by which anything expires: the earlier of the two. A node that has never
 * had a trusted time counts from 0. */
int64_t env_expiry_ms(const struct env *env);
/* Returns the Unix time to store with data that expires later, and by which credentials expire: the
 * later of the two. */
int64_t env_retention_start_ms(const struct env *env);
/* Returns the Unix time for everything else, such as timeouts: the trusted time, which jumps only
 * with all clocks. After a start, that lags by the downtime, so a later wall clock is preferred. */
int64_t env_timestamp_ms(const struct env *env);
/* Returns the latest of all these times. A client's clock may agree with any. */
int64_t env_latest_ms(const struct env *env);
/* Returns true while a node that has started waits for a comparison with its peers' clocks. */
bool env_clock_is_unchecked(const struct env *env);
/* Returns the CPU time that the calling thread has used, in microseconds. Worker threads may call
 * this too. In the simulator it is always 0. */
int64_t env_thread_cpu_us(const struct env *env);
/* Returns monotonic time in microseconds, on any thread. It advances during a callback, so use it
 * only for measurements. In the simulator it is always 0. */
int64_t env_stopwatch_us(const struct env *env);
/* Outside the simulator, random values come from the kernel and are fit for cryptographic use. */
uint64_t env_random(struct env *env);
void env_random_bytes(struct env *env, uint8_t *to, size_t size);
/* Returns a random UUID whose base64 form does not begin with '-'. */
struct uuid env_random_uuid(struct env *env);
const struct logger *env_logger(const struct env *env);
/* These write to that logger. */
#define env_log(env, ...)   logger_line(env_logger(env), __VA_ARGS__)
#define env_error(env, ...) env_log(env, LOGGER_ERROR, __VA_ARGS__)
#define env_warn(env, ...)  env_log(env, LOGGER_WARN, __VA_ARGS__)
#define env_info(env, ...)  env_log(env, LOGGER_INFO, __VA_ARGS__)
#define env_debug(env, ...) env_log(env, LOGGER_DEBUG, __VA_ARGS__)
void env_set_log_level(struct env *env, enum logger_level level);
/* The next two functions divide the process's file descriptor limit, so that idle clients cannot
 * take the log directories offline. Both return 0 if the limit is unknown. */
int env_segment_files_max(const struct env *env);
int env_conns_max(const struct env *env);
/* Returns the number of inbound and outbound connections that count towards env_conns_max(). */
int env_conn_count(const struct env *env);
/* Returns true if env_fs_sync_all() may be used. Returns false before Linux 5.8, where syncfs does
 * not report write errors. */
bool env_can_sync_all(const struct env *env);

/* A one-shot timer. Embed it in its owner and zero-initialize it. */
struct env_timer {
    struct heap_node node;
    void (*fire)(struct env_timer *timer);
};

/* Arms or re-arms the timer for the monotonic time due_ms. timer->fire must be set. */
void env_timer_set(struct env *env, struct env_timer *timer, int64_t due_ms);
/* Adds a delay to a time, saturating at INT64_MAX, which settings use to mean "never". */
static inline int64_t env_deadline_ms(int64_t at_ms, int64_t delay_ms)
{
    return delay_ms < INT64_MAX - at_ms ? at_ms + delay_ms : INT64_MAX;
}
/* Arms or re-arms the timer to fire delay_ms from now. */
void env_timer_after(struct env *env, struct env_timer *timer, int64_t delay_ms);
void env_timer_cancel(struct env *env, struct env_timer *timer); /* does nothing if not armed */
bool env_timer_armed(const struct env_timer *timer);

/* A deferred callback, embedded in its owner. It runs in the next event-loop iteration, which lets
 * a module notify its caller without re-entering it. Posting it again while it is pending has no
 * effect. */
struct env_post {
    struct list node;
    void (*run)(struct env_post *post);
};

void env_post_init(struct env_post *post, void (*run)(struct env_post *post));
void env_post(struct env *env, struct env_post *post);
void env_post_cancel(struct env *env, struct env_post *post);

/* Each kind of work has its own thread pool, so that one kind cannot delay another. */
enum env_worker {
    ENV_WORKER_META,        /* metadata log and quorum state: append and sync */
    ENV_WORKER_APPEND,      /* partition appends */
    ENV_WORKER_COMMIT,      /* fdatasync of partition logs, offset checkpoints */
    ENV_WORKER_READ,        /* uncached log reads and offset lookups */
    ENV_WORKER_BULK,        /* recovery, deletion and segment rolling */
    ENV_WORKER_CPU,         /* validation and recompression of produced batches; no file access */
    ENV_WORKER_HTTP,        /* downloads, which can block for seconds */
    ENV_WORKER_LIFECYCLE,   /* creation, truncation and closing of partition logs */
    ENV_WORKER_CLIENT,      /* long computations for clients; see struct client_job */
    ENV_WORKER_JOURNAL,     /* commits through the write-ahead journal */
    ENV_WORKER_CACHED_READ, /* log reads from the page cache; see env_fs_missed_cache() */
    ENV_WORKER_CLEANER,     /* compaction */
    /* Only the next three kinds use the object store, because it can block for minutes. */
    ENV_WORKER_REMOTE_COPY,   /* copies of segments to remote storage */
    ENV_WORKER_REMOTE_READ,   /* reads and lookups in remote segments */
    ENV_WORKER_REMOTE_DELETE, /* deletions from remote storage */
    ENV_WORKERS
};

/* A serial queue, which runs its jobs one at a time in submission order. Queues of the same
 * env_worker share its thread pool. */
struct env_queue;

struct env_job {
    struct list node; /* private to the env implementation */
    /* Runs on a worker thread. It may block, and must not access event-loop state. */
    void (*run)(struct env_job *job, struct env_fs *fs);
    /* Runs on the event loop after `run`. It may free or resubmit the job. */
    void (*done)(struct env_job *job);
    struct env_queue *queue; /* private to the env implementation */
    struct env *env;         /* private to the env implementation */
    bool is_short;           /* private to the env implementation */
};

struct env_queue *env_queue_open(struct env *env, enum env_worker worker);
/* Opens a queue on threads that serve only the log directory `dir_path`, so that a slow disk does
 * not delay the others. There is only one ENV_WORKER_META pool, whatever the directory. */
struct env_queue *env_disk_queue_open(struct env *env, enum env_worker worker,
                                      const char *dir_path);
/* Sets the number of the log directory's jobs of one kind that may run at once. 0 selects the
 * default, which depends on the number of CPUs. The simulator chooses its own number. */
void env_disk_set_threads(struct env *env, enum env_worker worker, const char *dir_path,
                          int threads);
/* Does the same for a pool that env_queue_open() uses. Threads start on demand. */
void env_set_threads(struct env *env, enum env_worker worker, int threads);
/* Frees the queue, which may be NULL, after its last job has completed. */
void env_queue_close(struct env *env, struct env_queue *queue);
/* Queues a job. Its `run` and `done` must be set, and it must stay at the same address until `done`
 * runs. */
void env_job_submit(struct env *env, struct env_queue *queue, struct env_job *job);
/* Like env_job_submit(), for a job that may cost less than waking a thread. The event loop may
 * pause briefly to run it (broker/os/inline_job.c). The queue must have no other job until `done`
 * runs. */
void env_job_submit_short(struct env *env, struct env_queue *queue, struct env_job *job);

enum env_open_flags {
    ENV_OPEN_READ = 0,
    ENV_OPEN_WRITE = 1 << 0,
    /* Creates the file with mode 0600 if it does not exist. Requires ENV_OPEN_WRITE. */
    ENV_OPEN_CREATE = 1 << 1,
    ENV_OPEN_TRUNCATE = 1 << 2, /* Empties an existing file. Requires ENV_OPEN_WRITE. */
    /* Makes ENV_OPEN_CREATE fail with ERR_EXISTS if the file already exists. */
    ENV_OPEN_EXCLUSIVE = 1 << 3,
    /* Reads come from the disk and leave the page cache as it is (O_DIRECT). They need no
     * alignment. A file system without O_DIRECT returns cached pages where it has them. The handle
     * is read-only, may repeat bytes of its previous read, and serves one job at a time. */
    ENV_OPEN_DIRECT = 1 << 4,
    /* Each write is durable when it returns (O_DSYNC), and bypasses the page cache if the file
     * system allows that. A write has one buffer, and its position and size are multiples of
     * ENV_BLOCK_BYTES. Requires ENV_OPEN_WRITE. The handle must not be read. */
    ENV_OPEN_SYNC_WRITES = 1 << 5
};

enum { ENV_BLOCK_BYTES = 4096 };

struct env_iov {
    const uint8_t *data;
    size_t size;
};

/* The env_fs functions block, so they may be called only from jobs on worker threads. On error,
 * `text` (if not NULL) receives the path and the cause. File content is durable after
 * env_fs_sync_data(), and the directory entry of a new or renamed file is durable after
 * env_fs_sync_dir(). A rename replaces an existing target.
 *
 * env_fs_open() stores the open file in *out; release it with env_file_unref(). */
enum err env_fs_open(struct env_fs *fs, const char *path, int flags, struct env_file **out,
                     struct err_text *text);
/* Reads up to `size` bytes at file position `at`. *got is smaller only at the end of the file. */
enum err env_fs_read(struct env_fs *fs, struct env_file *file, void *to, size_t size, int64_t at,
                     size_t *got, struct err_text *text);
/* In a job of ENV_WORKER_CACHED_READ, a read that would wait for the disk fails with ERR_BUSY, and
 * so do all later reads. This function then returns true. The job's owner must discard whatever the
 * job has concluded since, and repeat it as ENV_WORKER_READ. */
bool env_fs_missed_cache(struct env_fs *fs);
/* Writes all buffers at file position `at`. After an error, any part of the data may be in the
 * file. */
enum err env_fs_write(struct env_fs *fs, struct env_file *file, const struct env_iov *iov,
                      int iov_count, int64_t at, struct err_text *text);
/* Advises that the range will be written soon. The file's size and content do not change, but the
 * range may occupy disk space until the file is truncated or deleted. */
void env_fs_will_write(struct env_fs *fs, struct env_file *file, int64_t at, int64_t size);
/* Starts writing a range of the file to the disk, and optionally waits for that (sync_file_range).
 * A size of 0 extends to the end. This makes nothing durable. The next env_fs_sync_data() reports
 * any write error. */
void env_fs_write_back(struct env_fs *fs, struct env_file *file, int64_t at, int64_t size,
                       bool waits);
/* Evicts the file from the page cache, so that the next read comes from the disk. The kernel keeps
 * pages that are unsynced or in use. */
void env_fs_evict(struct env_fs *fs, struct env_file *file);
/* Makes earlier writes to the file durable (fdatasync). Some handle must have stayed open since
 * those writes: the kernel may forget the write-back error of a closed file.
 *
 * A failed sync may have lost data and cannot be retried. The kernel reports the error to one
 * caller only, so env repeats it (fsync_error_tracker.h): concurrent and later syncs of the same
 * file by this process fail too, through any handle, until the file is opened with
 * ENV_OPEN_TRUNCATE. An error consumed by another process before the file was opened is not
 * reported. */
enum err env_fs_sync_data(struct env_fs *fs, struct env_file *file, struct err_text *text);
enum err env_fs_truncate(struct env_fs *fs, struct env_file *file, int64_t size,
                         struct err_text *text);
enum err env_fs_size(struct env_fs *fs, struct env_file *file, int64_t *size,
                     struct err_text *text);
/* Gets the file's modification time, in Unix milliseconds. */
enum err env_fs_modified(struct env_fs *fs, struct env_file *file, int64_t *wall_ms,
                         struct err_text *text);
/* Returns true if the open file was removed before its last write. Performs no I/O. */
bool env_fs_is_removed(struct env_fs *fs, struct env_file *file);
/* Durably creates a copy of a removed file under the path by which it was opened, and makes `file`
 * refer to that copy. No other thread may be writing to it. */
enum err env_fs_relink(struct env_fs *fs, struct env_file *file, struct err_text *text);
enum err env_fs_rename(struct env_fs *fs, const char *from, const char *to, struct err_text *text);
enum err env_fs_unlink(struct env_fs *fs, const char *path, struct err_text *text);
/* Creates a directory with mode 0700. */
enum err env_fs_mkdir(struct env_fs *fs, const char *path, struct err_text *text);
enum err env_fs_rmdir(struct env_fs *fs, const char *path, struct err_text *text);
/* Makes the directory's entries durable (fsync). After a failure, later syncs of the same directory
 * also fail, unless the error was ERR_NO_SPACE, which may be retried. */
enum err env_fs_sync_dir(struct env_fs *fs, const char *path, struct err_text *text);
/* Flushes the whole file system that contains `file` (syncfs), including directory entries and
 * writes by other processes. Requires env_can_sync_all(). To detect write errors, `file` must have
 * been opened before the writes. Several jobs may use the same `file`. After one failure, all
 * concurrent and later calls for that file system fail until the process exits. */
enum err env_fs_sync_all(struct env_fs *fs, struct env_file *file, struct err_text *text);
/* Returns a write error of the file system of `file` that no earlier process has received from
 * syncfs, or ERR_NONE. Linux keeps such an error even after fsync has reported it. All concurrent
 * and later calls for that file system return it too, but env_fs_sync_all() then reports only newer
 * errors for `file`. Call it before the first write that `file` is to cover. It may take as long as
 * env_fs_sync_all(), and requires env_can_sync_all(). */
enum err env_fs_take_write_error(struct env_fs *fs, struct env_file *file, struct err_text *text);
/* Calls `each` for every directory entry except "." and "..", sorted bytewise by name. */
enum err env_fs_list(struct env_fs *fs, const char *path,
                     void (*each)(void *ctx, const char *name, bool is_dir), void *ctx,
                     struct err_text *text);
/* Advisory lock, held until the file's last reference is dropped; ERR_IN_USE when another process
 * holds it. Handles that are not open for writing may share it. */
enum err env_fs_lock(struct env_fs *fs, struct env_file *file, struct err_text *text);
/* Gets the available and total bytes of the file system that contains `path`. */
enum err env_fs_space(struct env_fs *fs, const char *path, int64_t *free_bytes,
                      int64_t *total_bytes, struct err_text *text);
/* Opens the file as env_fs_open() does and closes it again, to test for it or to create it. */
enum err env_fs_touch(struct env_fs *fs, const char *path, int flags, struct err_text *text);
/* Returns the present value of the clock of env_now_ms(), which a job must not call. */
int64_t env_fs_now_ms(struct env_fs *fs);
/* Returns a number that is equal for the paths of one file system, or 0 if it is unknown. */
uint64_t env_fs_volume_id(struct env_fs *fs, const char *path);

/* Open files are reference-counted, so that a pending sendfile survives the deletion, replacement
 * or cache eviction of its segment. Releasing the last reference closes the file. Thread-safe. */
struct env_file *env_file_ref(struct env_file *file);
void env_file_unref(struct env_file *file); /* NULL is allowed */

static inline void env_file_unref_variable(struct env_file **file)
{
    env_file_unref(*file);
}

/* Declares a reference, at first NULL, that is released at the end of the enclosing block. */
#define LOCAL_FILE(name)                                                                           \
    __attribute__((cleanup(env_file_unref_variable))) struct env_file *name = NULL

/* Returns true if the file has more than one reference. Other threads can change that at any
 * time. */
bool env_file_shared(const struct env_file *file);

/* The time for which the validated pages of a file without a watch are trusted. It is short because
 * another process, such as rsync, may have read evicted pages back from the disk. */
enum { ENV_CACHE_TRUST_MS = 2000 };

/* Tries to start a watch on the file, unless it has one. A watch needs `file` to be the only handle
 * in any process, and ends when the file is opened again. Some systems have no watches. The call is
 * cheap enough to precede each read or write. */
void env_fs_watch(struct env_fs *fs, struct env_file *file);
/* Returns true if the range has stayed in the page cache since the monotonic time since_ms: it is
 * cached, the file's watch is older, and this process cannot have loaded a page of the range from
 * the disk since then. Does not block. */
bool env_file_stayed_watched(const struct env *env, const struct env_file *file, int64_t at,
                             size_t size, int64_t since_ms);
/* Like env_file_stayed_watched, but also trusts a cached range without a watch if less than
 * ENV_CACHE_TRUST_MS has passed, and this process has loaded no page of the file since then. */
bool env_file_stayed_cached(const struct env *env, const struct env_file *file, int64_t at,
                            size_t size, int64_t since_ms);

/* Appends the whole file to `out`. Returns ERR_TOO_LARGE if the file exceeds `limit` bytes. */
enum err env_fs_read_file(struct env_fs *fs, const char *path, size_t limit, struct bytes *out,
                          struct err_text *text);
/* Replaces a file atomically: writes and fsyncs path.tmp, renames it, and fsyncs the directory. */
enum err env_fs_replace(struct env_fs *fs, const char *path, const void *data, size_t size,
                        struct err_text *text);

/* A connection handle. The generation keeps a stale handle from matching a new connection. A zeroed
 * handle means no connection. */
typedef struct env_conn {
    uint32_t index;
    uint32_t generation;
} env_conn;

static inline bool env_conn_equal(env_conn a, env_conn b)
{
    return a.index == b.index && a.generation == b.generation;
}

struct env_peer {
    char host[64]; /* numeric address without port: "127.0.0.1" */
    uint16_t port;
};

/* The progress of a frame that has not been delivered yet. */
struct env_partial_frame {
    uint32_t size;
    uint32_t received;
    uint8_t head[2]; /* The first bytes, as far as they have been received. */
};

struct env_partial_frame env_partial_frame_of(const struct buf *received, uint32_t size);

/* Connection callbacks. Input uses Kafka's framing: the int32 size prefix is checked against
 * max_frame_bytes and stripped. The `frame` callback takes ownership of its buffer. */
struct env_conn_events {
    /* An outbound connection was established, or an accepted one completed its TLS handshake. A
     * failed attempt calls `closed` instead. */
    void (*connected)(void *ctx, env_conn conn);
    void (*frame)(void *ctx, env_conn conn, struct buf *frame);
    /* Optional. Announces a frame of more than 32 KiB before `frame`, and reports the progress
     * of any incomplete frame within 200 ms. Return true to allocate the whole frame now; otherwise
     * its buffer starts at 32 KiB and grows with the data, which pausing the connection prevents.
     * The callback must not close the connection. */
    bool (*partial_frame)(void *ctx, env_conn conn, const struct env_partial_frame *progress);
    /* The output queue became empty after it had exceeded ENV_QUEUE_HIGH bytes. */
    void (*drained)(void *ctx, env_conn conn);
    /* The connection ended because of the peer, an I/O error or an invalid frame. This is the last
     * callback, and is not invoked after env_close(). `why` is a complete message, such as "peer
     * closed the connection". */
    void (*closed)(void *ctx, env_conn conn, enum err reason, const char *why);
};

enum { ENV_QUEUE_HIGH = 1 << 20 };

struct env_listener {
    /* The callbacks for accepted connections. They and this listener must not be moved or freed
     * until env_unlisten(). */
    const struct env_conn_events *events;
    uint32_t max_frame_bytes;
    /* Called for each accepted connection. Returns the `ctx` pointer to pass to that connection's
     * callbacks. */
    void *(*accepted)(void *listener_ctx, env_conn conn, const struct env_peer *peer);
    /* Optional. While this returns false, new connections wait in the kernel's backlog. The
     * simulator has no backlog and does not call it. */
    bool (*can_accept)(void *listener_ctx);
    void *listener_ctx;
    uint16_t bound_port; /* set by env_listen(); useful when port 0 was requested */
    void *impl;          /* private to the env implementation */
};

/* Binds and listens synchronously. `host` is an address or a name; "" and "0.0.0.0" mean all
 * interfaces. Errors: ERR_IN_USE, ERR_ACCESS, ERR_UNREACHABLE. */
enum err env_listen(struct env *env, struct env_listener *listener, const char *host, uint16_t port,
                    struct err_text *text);
/* Stops accepting connections; existing ones stay open. Does nothing if not listening. */
void env_unlisten(struct env *env, struct env_listener *listener);

/* Starts an outbound connection; the `connected` or `closed` callback runs later. ERR_REFUSED means
 * that nothing listens at the address. If the address has worked before, the peer process has
 * exited; otherwise the address may simply be wrong. */
env_conn env_connect(struct env *env, const char *host, uint16_t port, uint32_t max_frame_bytes,
                     const struct env_conn_events *events, void *ctx);

struct env_send_part;

/* Lets env check a file range again if it has not stayed in the page cache until it is sent. */
struct env_validation {
    /* Reads and checks the file positions [from, until) of the part, on a worker thread. It may
     * remove bytes before `from` from the part. NULL if the range needs no check. */
    enum err (*recheck)(struct env_fs *fs, struct env_send_part *part, int64_t from, int64_t until,
                        struct err_text *text);
    int64_t time_ms; /* a monotonic time at or before the range's validation */
    int64_t offset;  /* The two offsets are for `recheck`. */
    int64_t next_offset;
};

/* One part of an outgoing message: bytes in memory, or a file range for zero-copy transfer. */
struct env_send_part {
    struct slice bytes;    /* used when file is NULL */
    struct env_file *file; /* if set, `size` bytes are sent from file position `at` */
    int64_t at;
    uint32_t size;
    struct env_validation validation;
};

/* Queues `count` message parts for sending, in order. Takes ownership of one reference to each
 * part's buffer or file, even if the connection is closed. The caller supplies the frame's size
 * prefix. If a file ends before the range to be sent does, or if the range fails its recheck, the
 * connection is closed. */
void env_send(struct env *env, env_conn conn, const struct env_send_part *pieces, int count);
/* Returns the number of queued bytes that have not been written to the socket. */
size_t env_conn_queued(const struct env *env, env_conn conn);
/* Pauses or resumes the delivery of frames. TCP flow control then slows the peer down. */
void env_conn_pause(struct env *env, env_conn conn, bool paused);
/* Changes the size limit for frames whose size prefix has not been parsed yet. In the `accepted`
 * and `frame` callbacks, and while the connection stays paused after them, that is every later
 * frame. The limit must not exceed the one with which the connection was opened. */
void env_conn_set_max_frame(struct env *env, env_conn conn, uint32_t max_frame_bytes);
/* Closes the connection without further callbacks. Queued output is discarded unless flush_first is
 * set. */
void env_close(struct env *env, env_conn conn, bool flush_first);
/* Ends the output of an established connection after the queued part, so that the peer reads the
 * end of the stream. Its frames still arrive, until it closes the connection. Nothing may be sent
 * afterwards. */
void env_half_close(struct env *env, env_conn conn);
/* Closes an established connection with a TCP reset, and discards its queued output. The peer's
 * next write then fails. After env_close(), that write would succeed, and its bytes be lost. */
void env_reset(struct env *env, env_conn conn);
/* Resets a half-closed connection at the next moment when all the input that has arrived has been
 * delivered. The `closed` callback then runs. */
void env_reset_when_idle(struct env *env, env_conn conn);

/* The rest of this header is for implementations of the interface. */

struct running_job;         /* See disk_stall.h. */
struct object_store_config; /* See object_store.h. */

struct env_ops {
    uint64_t (*random)(struct env *env);
    struct env_queue *(*queue_open)(struct env *env, enum env_worker worker, const char *dir_path);
    /* May be NULL. dir_path is NULL for a shared pool. */
    void (*set_threads)(struct env *env, enum env_worker worker, const char *dir_path, int threads);
    void (*queue_close)(struct env *env, struct env_queue *queue);
    void (*job_submit)(struct env *env, struct env_queue *queue, struct env_job *job);
    void (*each_running_job)(struct env *env, void (*each)(void *ctx, struct running_job *job),
                             void *ctx);
    enum err (*listen)(struct env *env, struct env_listener *listener, const char *host,
                       uint16_t port, struct err_text *text);
    void (*unlisten)(struct env *env, struct env_listener *listener);
    env_conn (*connect)(struct env *env, const char *host, uint16_t port, uint32_t max_frame_bytes,
                        const struct env_conn_events *events, void *ctx);
    void (*send)(struct env *env, env_conn conn, const struct env_send_part *pieces, int count);
    size_t (*conn_queued)(const struct env *env, env_conn conn);
    void (*conn_pause)(struct env *env, env_conn conn, bool paused);
    void (*conn_set_max_frame)(struct env *env, env_conn conn, uint32_t max_frame_bytes);
    void (*close)(struct env *env, env_conn conn, bool flush_first);
    void (*half_close)(struct env *env, env_conn conn);
    void (*reset)(struct env *env, env_conn conn);
    void (*reset_when_idle)(struct env *env, env_conn conn);
    bool (*file_stayed_watched)(const struct env_file *file, int64_t at, size_t size,
                                int64_t since_ms);
    bool (*file_stayed_cached)(const struct env_file *file, int64_t at, size_t size,
                               int64_t since_ms);
    struct object_store *(*object_store_open)(struct env *env,
                                              const struct object_store_config *config);
    const struct env_tls_ops *tls;         /* See tls.h. NULL if TLS is not available. */
    const struct env_offload_ops *offload; /* See offload.h. NULL without network threads. */
};

/* The state that the production and simulated environments have in common. Each embeds this struct
 * as its first member and keeps now_ms and wall_ms up to date. */
struct env {
    const struct env_ops *ops;
    struct logger *logger;
    int64_t now_ms;
    int64_t wall_ms;
    int64_t suspended_ms; /* The time for which the machine slept, which now_ms does not count. */
    const struct trusted_clock *trusted_clock; /* The server owns it. NULL trusts wall_ms. */
    int64_t (*thread_cpu_us)(void);            /* May be NULL. */
    int64_t (*stopwatch_us)(void);             /* May be NULL. */
    int64_t callback_start_us;        /* The stopwatch's value when now_ms was last updated. */
    struct counters *counters;        /* See metrics/counters.h. The server owns them. */
    struct scheduler *scheduler;      /* See scheduler.h. The implementation owns it. */
    struct memory_budget *memory;     /* See memory/budget.h. NULL if memory is not limited. */
    struct history_recorder *history; /* See history_event.h. May be NULL. */
    int64_t usable_memory_bytes; /* The machine's memory or the process's limit; 0 if unknown. */
    /* Runs after each update of now_ms, before the callback that sees the new time, so that a stall
     * of this process is accounted for before any deadline is compared with it. It may only adjust
     * times. May be NULL. */
    void (*on_clock_update)(void *ctx);
    void *clock_ctx;
    struct heap timers;
    struct list posts;
    int open_files_max;
    int conn_count;
    bool can_sync_all;
};

void env_init(struct env *env, const struct env_ops *ops, struct logger *logger);
/* Returns the milliseconds until the next timer or deferred callback is due, or -1 if there is
 * none. */
int64_t env_wait_ms(const struct env *env);
/* Runs the deferred callbacks posted before this call, then the expired timers. */
void env_run_due(struct env *env);
void env_fini(struct env *env);

struct env_fs_ops {
    /* Returns the job that calls this, or NULL outside a job. May be NULL. */
    struct running_job *(*running_job)(struct env_fs *fs);
    enum err (*open)(struct env_fs *fs, const char *path, int flags, struct env_file **out,
                     struct err_text *text);
    enum err (*read)(struct env_fs *fs, struct env_file *file, void *to, size_t size, int64_t at,
                     size_t *got, struct err_text *text);
    /* Like `read`, but returns ERR_BUSY instead of waiting for the disk. Needed with running_job.
     */
    enum err (*read_cached)(struct env_fs *fs, struct env_file *file, void *to, size_t size,
                            int64_t at, size_t *got, struct err_text *text);
    enum err (*write)(struct env_fs *fs, struct env_file *file, const struct env_iov *iov,
                      int iov_count, int64_t at, struct err_text *text);
    void (*will_write)(struct env_file *file, int64_t at, int64_t size); /* may be NULL */
    /* May be NULL. */
    void (*write_back)(struct env_fs *fs, struct env_file *file, int64_t at, int64_t size,
                       bool waits);
    void (*evict)(struct env_file *file);
    void (*watch)(struct env_file *file); /* may be NULL */
    enum err (*sync_data)(struct env_fs *fs, struct env_file *file, struct err_text *text);
    enum err (*truncate)(struct env_fs *fs, struct env_file *file, int64_t size,
                         struct err_text *text);
    enum err (*size)(struct env_fs *fs, struct env_file *file, int64_t *size,
                     struct err_text *text);
    enum err (*modified)(struct env_fs *fs, struct env_file *file, int64_t *wall_ms,
                         struct err_text *text);
    bool (*is_removed)(struct env_fs *fs, struct env_file *file);
    enum err (*relink)(struct env_fs *fs, struct env_file *file, struct err_text *text);
    enum err (*rename)(struct env_fs *fs, const char *from, const char *to, struct err_text *text);
    enum err (*unlink)(struct env_fs *fs, const char *path, struct err_text *text);
    enum err (*mkdir)(struct env_fs *fs, const char *path, struct err_text *text);
    enum err (*rmdir)(struct env_fs *fs, const char *path, struct err_text *text);
    enum err (*sync_dir)(struct env_fs *fs, const char *path, struct err_text *text);
    enum err (*sync_all)(struct env_fs *fs, struct env_file *file, struct err_text *text);
    enum err (*take_write_error)(struct env_fs *fs, struct env_file *file, struct err_text *text);
    enum err (*list)(struct env_fs *fs, const char *path,
                     void (*each)(void *ctx, const char *name, bool is_dir), void *ctx,
                     struct err_text *text);
    enum err (*lock)(struct env_fs *fs, struct env_file *file, struct err_text *text);
    enum err (*space)(struct env_fs *fs, const char *path, int64_t *free_bytes,
                      int64_t *total_bytes, struct err_text *text);
    uint64_t (*volume_id)(struct env_fs *fs, const char *path); /* NULL with one file system. */
    int64_t (*now_ms)(struct env_fs *fs); /* Needed only for an object store with a deadline. */
    const struct env_http_ops *http;      /* See http.h. NULL if HTTP is not available. */
};

struct env_fs {
    const struct env_fs_ops *ops;
};

struct env_file {
    _Atomic uint32_t refs;
    /* Closes and frees the file when its last reference is released. */
    void (*close)(struct env_file *file);
};
