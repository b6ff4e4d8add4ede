/* The partition log: one replica's records on disk, in Apache Kafka's file formats.
 *
 * All functions run on the event loop and never block. File operations run as jobs on worker
 * threads (broker/env/env.h). Callbacks run later on the event loop, never inside the call that
 * caused them.
 *
 * A log has three end offsets, with assigned >= written >= durable:
 *   assigned  includes batches that are still queued for writing
 *   written   is Kafka's log end offset; only records below it can be read
 *   durable   covers the records that are synced or journaled, and survive a power loss
 *
 * A failed write drops all queued batches, rolls back the assigned end offset and the producer
 * state, and takes the log offline until the broker restarts (log_failed).
 *
 * A full disk is not a failure. Queued batches are retried every second, new appends are rejected
 * (log_full), and reads continue. A queued batch may therefore be written after its producer
 * has received an error; an idempotent producer's retry is then detected as a duplicate. */
#pragma once

#include "broker/config/topic/topic_settings.h"
#include "broker/env/env.h"
#include "broker/log/format/meta_properties.h"
#include "common/wire/compress.h"
#include "common/wire/kafka_error.h"

struct batch_cache;
struct log_dir;
struct log;
struct memory_account;

/* States that a broker has lost no records that it acknowledged in an epoch, except in the listed
 * topics. */
struct durability_file {
    int64_t broker_epoch; /* -1 states nothing. */
    struct uuid *unsynced_topics;
    size_t unsynced_count;
};

struct log_dir_open_result {
    /* ERR_IN_USE if another process holds .lock; ERR_CORRUPT if meta.properties, or both the
     * recovery points and the high watermarks, have no usable version. */
    enum err error;
    struct err_text text;
    bool formatted; /* meta.properties exists, and `meta` is valid */
    struct log_dir_meta meta;
    bool clean_shutdown;                 /* .kafka_cleanshutdown existed; opening removes it */
    int64_t clean_shutdown_broker_epoch; /* -1 if there was no clean shutdown */
    /* What a clean shutdown or log_dir_write_durability() has left of the previous run. The list
     * belongs to the directory. */
    struct durability_file intact;
    bool is_empty;     /* It has no partition, and none that is set aside or being deleted. */
    bool has_remnants; /* See enum log_remnant. */
};

typedef void log_dir_opened_fn(void *ctx, struct log_dir *dir,
                               const struct log_dir_open_result *found);

/* Creates the directory and its parents if necessary, locks it, reads meta.properties and the
 * offset checkpoints, and lists the partitions. Calls `opened` once. After an error the directory
 * is offline and can only be queried, closed or freed. The caller frees it with log_dir_free. */
struct log_dir *log_dir_open(struct env *env, const char *path, log_dir_opened_fn *opened,
                             void *ctx);
/* Like log_dir_open, but without meta.properties it writes nothing and fails with ERR_NOT_FOUND. */
struct log_dir *log_dir_open_formatted(struct env *env, const char *path, log_dir_opened_fn *opened,
                                       void *ctx);
/* The log cleaner's config. Each directory compacts its dirtiest logs first, and only
 * below the high watermark (log_set_high_watermark). */
struct log_cleaner_config {
    bool enabled;                   /* log.cleaner.enable */
    int threads;                    /* log.cleaner.threads, which share the next two limits */
    int64_t dedupe_buffer_bytes;    /* log.cleaner.dedupe.buffer.size */
    double io_max_bytes_per_second; /* log.cleaner.io.max.bytes.per.second */
    int64_t backoff_ms;             /* log.cleaner.backoff.ms */
    int64_t replica_timeout_ms;     /* log.cleaner.replica.timeout.ms */
};

typedef void log_done_fn(void *ctx, enum err error, const struct err_text *text);

struct log_cleaner_config log_cleaner_config_default(void); /* Returns Kafka's defaults. */
void log_dir_configure_cleaner(struct log_dir *dir, const struct log_cleaner_config *cleaner);
/* Sets the offset checkpoint intervals, which must be positive. Log start offsets are written
 * together with the recovery points. */
void log_dir_configure_offset_checkpoints(struct log_dir *dir, int64_t high_watermark_ms,
                                          int64_t recovery_point_ms);
enum { LOG_JOURNAL_MIN_BYTES = 64 << 10 };
/* Lets small writes commit through a write-ahead journal of this size, up to 256 MiB. A smaller
 * size than the minimum is raised to it. The default is 0, for no journal. Call this before a log
 * is opened. log_dir_open replays an existing journal in any case. memory_bytes limits the
 * journal's buffers. */
void log_dir_configure_journal(struct log_dir *dir, int64_t bytes, int64_t memory_bytes);
/* Writes and syncs meta.properties in an unformatted directory, then calls `done`. */
void log_dir_format(struct log_dir *dir, const struct log_dir_meta *meta, log_done_fn *done,
                    void *ctx);
/* Limits the number of segment files that the directory's logs keep open. */
void log_dir_limit_open_files(struct log_dir *dir, int files);
/* Lets the directory's logs use the batch cache, which must outlive them. */
void log_dir_set_batch_cache(struct log_dir *dir, struct batch_cache *cache);
const char *log_dir_path(const struct log_dir *dir);
const struct uuid *log_dir_id(const struct log_dir *dir);
/* Returns the free and total bytes of the volume at the last sample, or -1 before the first. A full
 * directory reports 0 free bytes, even if the cause is a quota or a lack of inodes. */
void log_dir_space(const struct log_dir *dir, int64_t *free_bytes, int64_t *total_bytes);
/* Returns the bytes that are reserved for the metadata log and offset checkpoints on a volume of
 * this size. Appends to other logs cannot use them. */
int64_t log_reserved_bytes(int64_t total_bytes);
/* Returns true if the directory is offline because it could not be opened or had an I/O error. */
bool log_dir_failed(const struct log_dir *dir);
/* Returns true if a write has run out of disk space and not enough space has been freed since. */
bool log_dir_full(const struct log_dir *dir);
/* Returns true if the partition exists in this directory with this topic ID, open or not. */
bool log_dir_has_partition(const struct log_dir *dir, const char *topic, int32_t partition,
                           const struct uuid *topic_id);
/* Returns true if a log with this name is opening, open, closing or being deleted, whatever its
 * topic ID. No other log with the name can be opened meanwhile. */
bool log_dir_name_in_use(const struct log_dir *dir, const char *topic, int32_t partition);
typedef void log_partition_fn(void *ctx, const char *topic, int32_t partition,
                              const struct uuid *topic_id);
/* Calls `each` for every partition on disk that is not open, so that the broker can find stray
 * replicas. The topic ID is zero if partition.metadata is missing. */
void log_dir_each_unopened(const struct log_dir *dir, log_partition_fn *each, void *ctx);
/* Does the same for the partitions that a full disk has kept from being set aside since the last
 * call, if nobody was told of that failure. The caller decides whether they are still strays. */
void log_dir_take_refused_renames(struct log_dir *dir, log_partition_fn *each, void *ctx);
/* Returns the number of partitions, including those whose directory is not created yet. */
int log_dir_partition_count(const struct log_dir *dir);
/* Renames the directory of a partition that is not open to TOPIC-PARTITION.UNIQUE-stray, which is
 * listed in set_aside/set_aside.h, and logs `reason`. `done` may be NULL. ERR_NO_SPACE leaves
 * everything unchanged; without `done`, log_dir_take_refused_renames() then reports the partition.
 * Any other error takes the log directory offline. */
void log_dir_rename_stray(struct log_dir *dir, const char *topic, int32_t partition,
                          const char *reason, log_done_fn *done, void *ctx);
/* Like log_dir_rename_stray, for a partition that the metadata does not assign to this broker. A
 * later log_open() with its topic id takes the directory back (set_aside/held_logs.h), unless that
 * id is unknown or equals `rejected_id`, which may be NULL. */
void log_dir_rename_unassigned(struct log_dir *dir, const char *topic, int32_t partition,
                               const struct uuid *rejected_id, const char *reason,
                               log_done_fn *done, void *ctx);
/* A directory that log_dir_rename_outdated has renamed, and the offsets with which its log was
 * closed. */
struct outdated_log {
    char *path;
    int64_t start_offset;
    int64_t end_offset;
    int64_t high_watermark;
};
/* Like log_dir_rename_stray, for a directory that the caller will pass to log_dir_remove_stray.
 * `kept` has the offsets of a log that may be put back; with NULL, the next start removes the
 * directory. Returns its new path, which is valid until `done` returns. */
const char *log_dir_rename_outdated(struct log_dir *dir, const char *topic, int32_t partition,
                                    const struct outdated_log *kept, log_done_fn *done, void *ctx);
/* Returns true, once, for a directory that was kept before the last restart. The caller frees
 * old->path. The high watermark is 0. */
bool log_dir_take_outdated(struct log_dir *dir, const struct uuid *topic_id, int32_t partition,
                           struct outdated_log *old);
/* Gives such a directory its name back, and deletes the partition's current one. That log must be
 * closed, and be the shorter one. `old` is copied. Errors are as for the rename. */
void log_dir_put_back(struct log_dir *dir, const char *topic, int32_t partition,
                      const struct outdated_log *old, log_done_fn *done, void *ctx);
/* Removes such a directory in the background. A failure is only logged. */
void log_dir_remove_stray(struct log_dir *dir, const char *path);
/* Copies *file, and replaces the stored one. The caller must wait for that to succeed before
 * it acknowledges an unsynced record of a newly listed topic. `done` may be NULL. */
void log_dir_write_durability(struct log_dir *dir, const struct durability_file *file,
                              void (*done)(void *ctx, enum err error), void *ctx);
/* Tells the directory that the broker is shutting down, so that nothing waits for disk space or a
 * long recovery. An interrupted log_open reports ERR_CANCELLED, and log_delete ERR_NO_SPACE. */
void log_dir_begin_shutdown(struct log_dir *dir);
/* Syncs the logs, writes the offset checkpoints and unlocks the directory. All logs must be closed;
 * if they all closed cleanly, .kafka_cleanshutdown is written with `broker_epoch`. After `done`,
 * only log_dir_free is allowed. */
void log_dir_close(struct log_dir *dir, int64_t broker_epoch, log_done_fn *done, void *ctx);
/* Frees the directory without touching its files. The simulator calls this on an open directory to
 * model a crash. Its logs must have been freed. */
void log_dir_free(struct log_dir *dir);

/* The owner replaces a local retention of -2 with the total one. While a tiered log is copied, the
 * local limits replace retention.ms and retention.bytes, which the owner applies with
 * log_advance_start (tiering.h). */
struct log_config {
    /* The topic's settings, as a whole and as fields of this struct. */
    union {
        struct topic_settings topic;
        struct {
            TOPIC_SETTING_TABLE(TOPIC_FIELD, TOPIC_NO_FIELD)
        };
    };
    /* The log obeys these fields instead of the settings from which they are derived. */
    bool cleanup_delete;    /* cleanup.policy includes "delete" */
    bool compacted;         /* cleanup.policy includes "compact", and the log is not tiered */
    bool tiered;            /* the owner's decision, from remote.storage.enable */
    bool frees_space;       /* its records let others be deleted, so it may use reserved space */
    bool log_append_time;   /* message.timestamp.type=LogAppendTime */
    bool recompress;        /* compression.type is not "producer" */
    bool delays_compaction; /* it is a mirror's copy, whose settings arrive after its records */
    enum batch_codec codec; /* compression.type, if recompress is set */
    int compression_level;  /* the codec's level, or COMPRESSION_DEFAULT_LEVEL */

    /* If positive, the cleaner may roll a segment of more than this size in order to compact it. */
    int64_t early_roll_min_bytes;
    /* The active segment gets a checkpoint for recovery after this many bytes. Positive. */
    int64_t checkpoint_bytes;
    int64_t producer_id_expiration_ms;
    int64_t set_aside_retention_ms; /* log.set.aside.retention.ms */
    int32_t epoch_limit; /* On open, every leader epoch is below this one. 0 if unknown. */
    bool needs_topic_id; /* On open, records without a trace of their topic id give ERR_STALE. */
    bool verify;         /* check every batch on open, even after a clean shutdown */
};

/* Returns the configuration of a log that is not tiered, with default broker settings. */
struct log_config log_config_of(const struct topic_settings *topic);
/* Returns the same for the built-in defaults, without local retention limits. */
struct log_config log_config_default(void);

/* Notifications to the owner of an open log. Repeated events may be merged into one call. A
 * callback may append, read, truncate or close; `log` stays valid until it returns.
 *
 * An I/O error fails all logs of the directory. */
struct log_events {
    void (*written)(void *ctx, struct log *log); /* the log end offset has changed */
    void (*durable)(void *ctx, struct log *log); /* more records have been synced */
    void (*failed)(void *ctx, struct log *log, enum err error, const struct err_text *text);
    /* Called when queued batches cannot be written because the disk is full. If this callback is
     * NULL, as for the metadata log, a full disk never rejects appends: they are queued and
     * retried. */
    void (*full)(void *ctx, struct log *log);
    void (*compacted)(void *ctx, struct log *log); /* a compaction pass has finished */
    /* Called when the log has listed a damaged range (damage.h). If this callback is NULL, damage
     * fails the log with ERR_CORRUPT instead, and the text names the file and offset. */
    void (*damaged)(void *ctx, struct log *log);
    /* For statistics: background work is changing the log's size, damaged ranges or last stable
     * offset. Unlike the other callbacks, it runs at once and must not use the log. May be NULL. */
    void (*changed)(void *ctx);
};

/* The result of log_open. */
struct log_open_result {
    enum err error;
    struct err_text text;
    bool created;
    int64_t recovered_bytes; /* bytes whose CRC was checked during recovery */
    int64_t truncated_bytes; /* bytes of incomplete writes that recovery removed */
    int64_t start_offset;
    int64_t end_offset; /* The log end offset after recovery. All records below it are on disk. */
};

/* Opens the log in the directory TOPIC-PARTITION and recovers it if necessary. A missing directory
 * is created before the first write, or immediately for the metadata log (ENV_WORKER_META). The
 * name must not be in use (log_dir_name_in_use).
 *
 * `append` and `commit` select the worker threads for writes and syncs. `config` and `events` are
 * copied. `opened` is called once; after an error the caller must call log_free.
 *
 * Errors: ERR_STALE if the directory has another topic ID, ERR_CORRUPT, ERR_NO_SPACE, ERR_CANCELLED
 * during shutdown, ERR_UNSUPPORTED for old message formats, or an I/O error of the directory. */
struct log *
log_open(struct log_dir *dir, const char *topic, int32_t partition, const struct uuid *topic_id,
         const struct log_config *config, enum env_worker append, enum env_worker commit,
         const struct log_events *events,
         void (*opened)(void *ctx, struct log *log, const struct log_open_result *opened),
         void *ctx);
/* Writes and syncs the queued batches, then writes the indexes, the leader epochs and a producer
 * snapshot. The caller frees the log after `done`. */
void log_close(struct log *log, log_done_fn *done, void *ctx);
/* Renames the directory to NAME.UNIQUE-delete and removes it after file.delete.delay.ms, or
 * immediately if the disk is full. Frees the log, and calls `done` once the rename is durable. */
void log_delete(struct log *log, void (*done)(void *ctx, enum err error), void *ctx);
/* Frees the log without touching its files: after log_close, a failed open or a simulated crash. */
void log_free(struct log *log);
/* If the log stops being tiered, its log start offset advances to the local one. */
void log_configure(struct log *log, const struct log_config *config);
/* If `separate` is true, the log is fsynced in a different batch from ordinary partitions, so that
 * its fsyncs do not delay them. The default is false. */
void log_set_separate_commit(struct log *log, bool separate);
/* A log with followers makes its batches readable before it syncs them, so that replication
 * overlaps with the sync. Other logs may write and sync in one step. The default is true only for
 * the metadata log. */
void log_set_has_followers(struct log *log, bool has_followers);
/* The result is valid until the next call to log_configure. */
const struct log_config *log_configuration(const struct log *log);

int64_t log_start(const struct log *log);
/* Returns the log start offset that survives a crash. log_events.durable reports its advance. */
int64_t log_durable_start(const struct log *log);
/* Returns the first offset that log_read can read. It exceeds log_start only in a tiered log. */
int64_t log_local_start(const struct log *log);
int64_t log_assigned_end(const struct log *log);
int64_t log_end(const struct log *log); /* the log end offset */
int64_t log_durable_end(const struct log *log);
int64_t log_bytes(const struct log *log); /* the total size of the .log files */
/* Returns a lower bound of the time since the last append, whose records may have been deleted. */
int64_t log_min_idle_ms(struct log *log);
bool log_failed(const struct log *log);
/* Returns true if the log rejects appends for lack of space. See also log_config.frees_space. */
bool log_full(const struct log *log);
/* Returns the checkpointed high watermark found on open, clamped to the log's offset range. */
int64_t log_recovered_high_watermark(const struct log *log);
/* Sets the high watermark, which is checkpointed periodically and limits compaction. */
void log_set_high_watermark(struct log *log, int64_t high_watermark);

struct log_append_result {
    enum kafka_error error; /* Kafka error code; NONE also for a duplicate */
    const char *message;    /* static error message for the client, or NULL */
    int64_t base_offset;    /* for a duplicate, the offset of the original batch */
    int64_t last_offset;
    int64_t append_time_ms; /* Unix time; -1 unless the topic uses LogAppendTime */
    /* True for a retry of an earlier batch, which may not be durable yet. Nothing was appended. */
    bool duplicate;
};

/* The error message that producers receive when the disk is full. */
extern const char *const log_full_message;

/* Queues the batches in bytes [offset, offset + size) of `buf` for writing, all or none. The caller
 * has built them or passed them through validate_batch; the log checks only their sizes and
 * producer sequences. Their base offset, leader epoch and, with LogAppendTime, maximum timestamp
 * are overwritten in place. The log takes its own reference to `buf`. */
void log_append_as_leader(struct log *log, struct buf *buf, size_t offset, size_t size,
                          int32_t leader_epoch, struct log_append_result *result);

/* Like log_append_as_leader, and charges the producer's state to `account`, which may be NULL. If
 * the account is at its limit, a new producer ID gets THROTTLING_QUOTA_EXCEEDED, as KIP-936
 * proposes. So does a new transaction, if the client has many aborted ones in this log. */
void log_append_for_client(struct log *log, struct buf *buf, size_t offset, size_t size,
                           int32_t leader_epoch, struct memory_account *account,
                           struct log_append_result *result);

enum { LOG_PREFETCH_MAX = 16 };

/* The logs that the caller is about to use, and the records that it will append to them. */
struct log_prefetch {
    struct log_prefetch_entry {
        const struct log *log;
        const uint8_t *records; /* They need not be valid. */
        int32_t size;           /* in bytes; 0 or less for no records */
    } entries[LOG_PREFETCH_MAX];
    int count;
};

/* Loads the state of these logs into the CPU's cache. It has no other effect. */
void log_prefetch(const struct log_prefetch *prefetch);

/* Like log_append_as_leader, for batches that a coordinator writes on behalf of a producer. They
 * have no sequence numbers of their own, so only the producer epoch is checked. */
void log_append_as_coordinator(struct log *log, struct buf *buf, size_t offset, size_t size,
                               int32_t leader_epoch, struct log_append_result *result);

/* Like log_append_as_leader, for batches that have passed validate_mirrored_batches(). They keep
 * their offsets, and only their leader epoch is overwritten.
 *
 * Errors: OFFSET_OUT_OF_RANGE unless they begin at the assigned end offset, KAFKA_STORAGE_ERROR,
 * and THROTTLING_QUOTA_EXCEEDED if their offsets need a new segment while too many are rolled. */
void log_append_mirrored(struct log *log, struct buf *buf, size_t offset, size_t size,
                         int32_t leader_epoch, struct log_append_result *result);
/* Returns true if the log starts at offset 0, and the sizes of its segments prove that it has only
 * batches without records. */
bool log_has_only_empty_batches(const struct log *log);

/* Queues batches that already have offsets and leader epochs, and takes a reference to `buf`.
 * Offset gaps are allowed, and a partial last batch is ignored. Sets *next_offset to the new
 * assigned end offset; batches before an invalid one stay appended.
 *
 * Errors: ERR_OUT_OF_ORDER if a batch starts below the assigned end offset, ERR_CORRUPT,
 * ERR_NO_SPACE, ERR_CLOSED, or the error that took the log offline. */
enum err log_append_as_follower(struct log *log, struct buf *buf, size_t offset, size_t size,
                                int64_t *next_offset, struct err_text *text);
/* Does the same for batches from a replica whose log_expired_producers_offset() is
 * `expired_offset`, and keeps no state for the producers that have expired there. */
enum err log_append_from_replica(struct log *log, struct buf *buf, size_t offset, size_t size,
                                 int64_t expired_offset, int64_t *next_offset,
                                 struct err_text *text);

/* Returns true if the log has state for the producer, or is rebuilding its producer state. */
bool log_has_producer(const struct log *log, int64_t producer_id);

/* A read request. The caller owns it and must not move it until it completes or is cancelled. */
struct log_read {
    /* Inputs, which the caller sets before calling log_read. */
    int64_t offset;
    int64_t limit_offset; /* exclusive upper bound; capped at the log end offset */
    uint32_t max_bytes;
    bool min_one_batch; /* return the first batch even if it exceeds max_bytes */
    bool want_bytes;    /* return a copy in `bytes` instead of a file range */
    /* The largest result, in bytes, that the log may return as a copy in memory instead of as a
     * file range for sendfile. 0 disables copying, unless want_bytes is set.
     *
     * The log copies from the batch cache, when it had to read the data from disk anyway, or when
     * too many files are open. In the last case it shortens the result to this size. */
    uint32_t copy_max_bytes;
    /* The caller needs only `size` and `next_offset`. For batches in the position cache, the result
     * then has neither `file` nor `bytes`. */
    bool size_only;
    /* Omit what the log keeps only for replicas (cleaner/consumer_view.h). The read may then
     * advance `offset` past batches that it omits. */
    bool for_consumer;
    bool recheck; /* Check the batches in the file, even if they were appended a moment ago. */
    /* If a job reads the batches to check them, return that copy, of up to max_bytes. */
    bool keep_checked;
    void (*done)(struct log_read *read);
    void *ctx;
    /* Results, which the log sets when the read completes. */
    /* ERR_OUT_OF_RANGE if `offset` is below the local log start offset or above the limit;
     * ERR_BUSY, ERR_IO or ERR_CORRUPT if it is damaged (enum log_damage_state); ERR_CLOSED or
     * ERR_CANCELLED. */
    enum err error;
    /* The segment file to send from, or NULL if the result is empty or in `bytes`. The caller owns
     * this reference, and must send the range with log_read_validation(). */
    struct env_file *file;
    int64_t at;
    uint32_t size;             /* size of the result in bytes: whole batches from one segment */
    struct buf *bytes;         /* a copy of the batches if `file` is NULL; the caller owns it */
    int64_t next_offset;       /* the offset to read next; equals `offset` if size is 0 */
    int64_t damage_end_offset; /* the end of the damaged range that contains `offset`, or -1 */
    bool more_segments;        /* True if later segments hold more of the requested offset range. */
    struct err_text text;
    /* The remaining fields are private to the log. */
    void *log_task;
    bool must_copy;    /* fetch responses hold too many files open, so copy the data */
    bool missed_cache; /* a job has found that the read must wait for the disk */
    /* If the log has not tested that the file range stayed in memory, the monotonic time at which
     * it was appended. Otherwise INT64_MAX. */
    int64_t untested_since_ms;
};

/* Reads whole batches, starting with the one that contains read->offset. Returns true if the result
 * is available immediately; `done` is then not called. Otherwise `done` is called later. */
bool log_read(struct log *log, struct log_read *read);
/* Cancels a read: `done` will not be called, and `read` may be freed. */
void log_read_cancel(struct log_read *read);
/* Returns the size of the batches that hold the offsets [offset, end_offset), which must not be
 * empty, without reading them. It is exact for the newest batches, and otherwise a positive
 * estimate. Returns -1 unless the position cache or the checked spans of one segment cover them. */
int64_t log_estimate_bytes(const struct log *log, int64_t offset, int64_t end_offset);

/* Pass this as timestamp_ms to find the record with the largest timestamp (KIP-734). */
#define LOG_MAX_TIMESTAMP INT64_C(-3)
struct log_lookup {
    int64_t timestamp_ms;
    int64_t limit_offset; /* exclusive upper bound; capped at the log end offset */
    void (*done)(struct log_lookup *lookup);
    void *ctx;
    enum err error;
    int64_t offset;
    int64_t found_timestamp_ms;
    int32_t leader_epoch;
    struct err_text text;
    bool awaits_repair; /* private: the lookup must wait for the repair of a damaged range */
};
/* Finds the first local record whose timestamp is at least timestamp_ms, for ListOffsets. The
 * resulting offset is -1 if there is none. `done` is always called later, with ERR_CANCELLED if the
 * log was closed or deleted. The caller keeps `lookup` alive until then. */
void log_lookup(struct log *log, struct log_lookup *lookup);

struct log_producer {
    int64_t id;
    int16_t epoch;
    int32_t last_sequence; /* -1 if none of the producer's batches is retained */
    int64_t last_timestamp;
    int32_t coordinator_epoch; /* epoch in the producer's last transaction marker, or -1 */
    int64_t txn_first_offset;  /* first offset of the open transaction, or -1 */
    int64_t marker_offset;     /* offset of the last marker, or an upper bound; -1 if none */
};

/* Returns a producer's state, including queued batches. For an unknown producer, all fields are -1.
 */
struct log_producer log_find_producer(const struct log *log, int64_t producer_id);

/* Copies the state of all active producers to `out`, unless it is NULL. Returns their number. */
size_t log_producers(const struct log *log, struct log_producer *out);

/* Returns the last stable offset, the limit for read_committed consumers (KIP-98). Every
 * transaction below it has a marker below the high watermark. */
int64_t log_last_stable_offset(const struct log *log, int64_t high_watermark);
/* Returns false while a truncation rebuilds the producer state. log_last_stable_offset returns a
 * lower bound during that time. */
bool log_last_stable_known(const struct log *log);
/* Returns false while the producer state is being rebuilt, or was rebuilt across damage. It may
 * then lack transactions, both open and aborted ones. */
bool log_knows_transactions(const struct log *log);
/* Returns true if that damage was in a segment whose remote copy has since replaced it. The log may
 * then lack aborted transactions of readable records, until it has rebuilt the state. */
bool log_lacks_remote_transactions(const struct log *log);
/* Returns the number of aborted transactions that overlap the offsets [from, to), and calls `each`
 * for every one unless it is NULL. Only those whose marker is in a local segment are known. */
size_t log_each_aborted_txn(const struct log *log, int64_t from, int64_t to,
                            void (*each)(void *ctx, int64_t producer_id, int64_t first_offset),
                            void *ctx);

/* Starts a leader epoch at the offset that the next appended record will get. A new leader calls
 * this before it serves requests (KIP-101). */
void log_begin_epoch(struct log *log, int32_t leader_epoch);
/* Returns the latest leader epoch, or -1 if there is none. */
int32_t log_last_epoch(const struct log *log);
int32_t log_epoch_at(const struct log *log, int64_t offset); /* -1 if the epoch is unknown */
/* Finds the largest epoch up to `leader_epoch` and its end offset, as Kafka's
 * LeaderEpochFileCache.endOffsetFor does (KIP-279). Both results are -1 if undefined. */
void log_end_of_epoch(const struct log *log, int32_t leader_epoch, int32_t *found_epoch,
                      int64_t *end_offset);

/* Removes the records at and above `offset`, queued ones included, with their index entries, leader
 * epochs and producer state. The end offsets change immediately, and later appends wait for the
 * files to be truncated. An offset at or past the end removes only empty leader epochs.
 *
 * The producer state below the local log start offset is not known. A truncation to there empties
 * the log, which restarts at its log start offset, or at `offset` if that is lower. */
void log_truncate(struct log *log, int64_t offset);
/* Like log_truncate, for records that may have been acknowledged. Their local bytes are kept in
 * .discarded files (set_aside/discarded.h). Bytes that cannot be read, or have no space, are logged
 * and lost. */
void log_discard(struct log *log, int64_t offset);
/* Removes all records and restarts the log at `offset`. */
void log_truncate_fully(struct log *log, int64_t offset);
/* Advances the log start offset to `offset`, which must not exceed the end offset, and deletes the
 * segments that lie entirely below it. */
void log_advance_start(struct log *log, int64_t offset);
/* Closes the active segment unless it is empty, so that a later log_advance_start can delete it. */
void log_roll(struct log *log);
/* Applies retention.ms and retention.bytes below `high_watermark`, rolls the active segment after
 * segment.ms and expires idle producers. The owner calls this periodically. */
void log_apply_retention(struct log *log, int64_t high_watermark);
/* Removes the producers that have been idle for producer.id.expiration.ms, including the time
 * before the log was opened or copied. If there are many, the work continues in the background. */
void log_expire_producers(struct log *log);

/* States that the records below `end_offset` were committed at least `age_ms` ago. Replicas
 * exchange ages, so that a difference between their clocks has no effect. */
struct log_append_age {
    int64_t end_offset;
    int64_t age_ms;
    /* A broker that has just started does not know for how long it was stopped, so its ages are too
     * low. Until it has checked its clock, it adds the Unix time of the commit. Otherwise 0. */
    int64_t time_ms;
};
enum { LOG_APPEND_AGES_MAX = 24 };

/* A producer has expired if it has no open transaction and no record at or above this offset. */
int64_t log_expired_producers_offset(const struct log *log);
/* Stores the ages of the records above that offset in `out`, oldest first, and returns their
 * number. `out` must have LOG_APPEND_AGES_MAX elements. */
size_t log_append_ages(const struct log *log, struct log_append_age *out);
/* Returns the offset below which the log knows when its unexpired records were committed, or 0. */
int64_t log_dated_end(const struct log *log);
/* Adopts the leader's log_expired_producers_offset() and log_append_ages(), and removes the
 * producers that have expired there. This log must not have diverged from the leader's. Offsets
 * beyond this log's end apply up to that end, and no value is invalid. */
void log_adopt_append_ages(struct log *log, int64_t expired_offset,
                           const struct log_append_age *ages, size_t count);

/* Returns the number of logs that are still opening, and that are loaded last because they were
 * idle at the time of the crash. */
int log_dir_count_idle_loads(const struct log_dir *dir);
/* Loads the log before those that nothing waits for. Does nothing once it is open. */
void log_prioritize_load(struct log *log);

/* Returns false if the name of the partition's future directory would exceed 255 bytes. */
bool log_move_name_fits(const char *topic, int32_t partition);

/* A remnant is a partition directory that a move has left behind. It proves that the replica had a
 * log in some other log directory. The values can be combined as a bit mask. */
enum log_remnant {
    LOG_REMNANT_FUTURE = 1,   /* an unfinished copy that was found at startup */
    LOG_REMNANT_OUTDATED = 4, /* not from a move; only log_dir_take_outdated finds it */
    LOG_REMNANT_SOURCE = 2    /* the old files of a log that has moved to another directory */
};

/* Returns the kinds of remnant that the directory has for a partition, or 0. */
int log_dir_remnants(const struct log_dir *dir, const struct uuid *topic_id, int32_t partition);
/* Deletes the partition's remnants in the background, or renames them to "-stray" if `keep_data`
 * is set. */
void log_dir_remove_remnants(struct log_dir *dir, const struct uuid *topic_id, int32_t partition,
                             bool keep_data);
/* Returns true while a crash could undo the removal of a remnant or of a cancelled copy. */
bool log_dir_is_removing_remnants(const struct log_dir *dir);
/* Returns true if the partition had committed records in this log directory, but its directory was
 * missing at startup, and the name has not been used since. The topic ID is not known. */
bool log_dir_is_missing_partition(const struct log_dir *dir, const char *topic, int32_t partition);
/* Forgets the missing partitions for which `is_awaited` returns false. */
typedef bool log_awaited_fn(void *ctx, const char *topic, int32_t partition);
void log_dir_prune_missing(struct log_dir *dir, log_awaited_fn *is_awaited, void *ctx);
/* Deletes the remnants of all partitions for which `is_hosted` returns false. */
void log_dir_prune_remnants(struct log_dir *dir,
                            bool (*is_hosted)(void *ctx, const struct uuid *topic_id,
                                              int32_t partition),
                            void *ctx);

/* Lists a log's producers over several callbacks. Event-loop thread only. */

struct producer_list;

/* Returns the producers as they are now, in ID order, and sets *count to their number. The list
 * may outlive the log. The caller frees it. */
struct producer_list *producer_list_new(const struct log *log, size_t *count);
/* Must be called at most `count` times. */
struct log_producer producer_list_next(struct producer_list *list);
void producer_list_free(struct producer_list *list); /* Accepts NULL. */
