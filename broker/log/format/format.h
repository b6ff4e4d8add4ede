/* Kafka's on-disk formats and the data structures that they store: offset checkpoints, metadata
 * files, indexes, leader epochs, aborted transactions and producer state. See FORMAT.md.
 *
 * Nothing here depends on an open log. A zeroed struct is empty and valid. Functions that take a
 * struct env_fs block, and may only be called on a worker thread. */
#pragma once

#include "common/base/hash.h"

#include "broker/env/env.h"
#include "broker/log/format/meta_properties.h"
#include "broker/log/format/producer_table.h"
#include "broker/memory/account.h"
#include "common/wire/batch.h"

enum {
    LOG_NAME_MAX = 320, /* buffer size for a partition directory's name */

    CHECKPOINT_LIMIT_BYTES = 64 << 20,
    SNAPSHOT_LIMIT_BYTES = INT32_MAX /* the most that Kafka can read */
};

#define PARTITION_METADATA_FILE "partition.metadata"
#define EPOCH_CHECKPOINT_FILE   "leader-epoch-checkpoint"

struct offset_checkpoint_line {
    const char *topic; /* owned by the checkpoint */
    int32_t partition;
    int64_t offset;
};

struct offset_checkpoint {
    struct arena topics;
    struct offset_checkpoint_line *lines;
    size_t count;
    size_t capacity;
};

void offset_checkpoint_free(struct offset_checkpoint *c);
void offset_checkpoint_add(struct offset_checkpoint *c, const char *topic, int32_t partition,
                           int64_t offset);
/* Appends the content of the checkpoint file to `out`. */
void offset_checkpoint_format(const struct offset_checkpoint *c, struct bytes *out);
/* Parses a checkpoint file into the empty `out`. On ERR_CORRUPT, `text` names the line. */
enum err offset_checkpoint_parse(const void *data, size_t size, struct offset_checkpoint *out,
                                 struct err_text *text);

void meta_format(const struct log_dir_meta *meta, struct bytes *out);
enum err meta_parse(const void *data, size_t size, struct log_dir_meta *meta,
                    struct err_text *text);
void partition_metadata_format(const struct uuid *topic_id, struct bytes *out);
enum err partition_metadata_parse(const void *data, size_t size, struct uuid *topic_id,
                                  struct err_text *text);
void clean_shutdown_format(int64_t broker_epoch, struct bytes *out);
/* Returns the broker epoch in a clean shutdown file, or -1 if it has none. */
int64_t clean_shutdown_parse(const void *data, size_t size);
/* Splits a directory name such as "topic-3". Returns false if it is not a partition's name. */
bool partition_name_parse(const char *name, char *topic, size_t topic_size, int32_t *partition);
/* Extracts the base offset from a name such as "00000000000000012000.log". Returns false unless the
 * name is 20 digits followed by `suffix`. */
bool segment_name_parse(const char *name, const char *suffix, int64_t *base_offset);
/* Returns the path of a segment's file. The caller frees it. */
char *segment_path(const char *dir_path, int64_t base_offset, const char *suffix);
char *path_join(const char *dir_path, const char *name);

/* One segment's entry in the segment manifest, the summary file that a clean shutdown writes to
 * speed up the next start. */
struct manifest_entry {
    int64_t base_offset;
    int64_t end_offset;
    int64_t size;
    int64_t max_timestamp;
    int64_t max_timestamp_offset;
    int64_t first_timestamp;
    int64_t unindexed_bytes;
    int64_t producers; /* number of producers and aborted transactions in the whole log */
    int64_t index_crc; /* index_checksum of the active segment; 0 for other segments */
};

/* The index_crc of a segment whose timestamps omit damaged batches. The next start reads the log.
 */
enum { MANIFEST_INCOMPLETE_INDEX = -1 };

/* The damaged files that one job has rebuilt, for its log message. */
struct rebuilt_files {
    int count;
    struct err_text first; /* the first file's name and what was wrong with it */
};

void rebuilt_files_add(struct rebuilt_files *files, const char *name, const char *damage);
void rebuilt_files_add_segment(struct rebuilt_files *files, int64_t base_offset, const char *suffix,
                               const char *damage);

struct index_offset {
    int32_t relative_offset; /* the batch's last offset minus the segment's base offset */
    int32_t position;        /* the batch's position in the .log file */
};

struct index_time {
    int64_t timestamp; /* the largest timestamp up to this offset */
    int32_t relative_offset;
};

struct segment_index {
    struct index_offset *offsets;
    size_t offset_count;
    size_t offset_capacity;
    struct index_time *times;
    size_t time_count;
    size_t time_capacity;
    bool omits_batches; /* The scan that built the indexes skipped damaged batches. */
};

void index_free(struct segment_index *index);
/* Returns a copy of both indexes from the given entries on. The caller frees it. */
struct segment_index index_copy_from(const struct segment_index *index, size_t first_offset,
                                     size_t first_time);
void index_add_offset(struct segment_index *index, int64_t base_offset, int64_t last_offset,
                      int32_t position);
/* Adds an entry only if `timestamp` is larger than the last entry's. */
void index_add_time(struct segment_index *index, int64_t base_offset, int64_t timestamp,
                    int64_t offset);
/* Returns the file position of a batch at or before the one that contains `offset`. */
int32_t index_floor(const struct segment_index *index, int64_t base_offset, int64_t offset);
/* Returns an offset below which all records have a timestamp less than `timestamp_ms`. */
int64_t index_time_floor(const struct segment_index *index, int64_t base_offset,
                         int64_t timestamp_ms);
bool index_full(const struct segment_index *index, int32_t segment_index_bytes);
void index_encode(const struct segment_index *index, struct bytes *offsets, struct bytes *times);
uint32_t index_checksum(const struct segment_index *index); /* the CRC-32C of both files */
/* Parses both index files. Returns ERR_CORRUPT if entries are incomplete, out of order, or point
 * past the segment's `log_size` bytes. */
enum err index_decode(struct segment_index *index, const struct bytes *offsets,
                      const struct bytes *times, int64_t base_offset, int64_t log_size,
                      struct err_text *text);

struct epoch_entry {
    int32_t epoch;
    int64_t start_offset;
};

struct epochs {
    struct epoch_entry *entries; /* ascending by both epoch and start offset */
    size_t count;
    size_t capacity;
};

void epochs_free(struct epochs *e);
/* Records the start of an epoch, replacing conflicting entries. Returns true if the cache
 * changed. */
bool epochs_assign(struct epochs *e, int32_t epoch, int64_t start_offset);
/* Records that `epoch` is in force from `start_offset` on, up to the next entry. Unlike
 * epochs_assign, keeps the later entries. Returns true if the cache changed. */
bool epochs_insert(struct epochs *e, int32_t epoch, int64_t start_offset);
bool epochs_truncate_end(struct epochs *e, int64_t end_offset);
/* Removes the epochs that end at or below `start_offset`, and clamps the first remaining one. */
bool epochs_truncate_start(struct epochs *e, int64_t start_offset);
int32_t epochs_last(const struct epochs *e);
int32_t epochs_at(const struct epochs *e, int64_t offset);
void epochs_end_of(const struct epochs *e, int32_t epoch, int64_t log_end, int32_t *found_epoch,
                   int64_t *end_offset);
void epochs_format(const struct epochs *e, struct bytes *out);
enum err epochs_parse(const void *data, size_t size, struct epochs *out, struct err_text *text);
/* Sets *matches if `epochs` gives the leader epoch of every batch from `start_offset` on, in the
 * segments with these base offsets. Only a few batches per segment and entry are read. */
enum err epochs_match_segments(const struct epochs *epochs, struct env_fs *fs, const char *log_path,
                               const int64_t *bases, size_t base_count, int64_t start_offset,
                               bool *matches, struct err_text *text);

struct txn {
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset;   /* offset of the commit or abort marker */
    int64_t stable_offset; /* the last stable offset when the marker was written */
};

struct txns {
    struct txn *items; /* sorted by last_offset */
    size_t count;
    size_t capacity;
};

void txns_free(struct txns *t);
/* Inserts a transaction, unless one with the same marker offset is present. */
void txns_add(struct txns *t, const struct txn *txn);
/* Returns the number of transactions whose marker offset is below `offset`. */
size_t txns_count_below(const struct txns *t, int64_t offset);
/* Keeps only the transactions whose marker offset is in [from, to). */
void txns_keep(struct txns *t, int64_t from, int64_t to);
/* Appends the transactions whose marker offset is in [from, to) to `out`, in .txnindex format. */
void txns_encode(const struct txns *t, int64_t from, int64_t to, struct bytes *out);
/* Parses a .txnindex and adds the transactions whose marker offset is less than `below`. */
enum err txns_decode(const uint8_t *data, size_t size, int64_t below, struct txns *out,
                     struct err_text *text);
/* Reads a segment's .txnindex with txns_decode, and compares it with the checksum in its .txnsum.
 * The absence of both files means no transactions. Sets *verified to false if only the .txnsum is
 * missing, as in Kafka's directories. Returns ERR_CORRUPT if either file is damaged. */
enum err txns_read(struct env_fs *fs, const char *log_path, int64_t base_offset, int64_t below,
                   struct txns *out, bool *verified, struct err_text *text);
#define TXN_INDEX_DAMAGED "is missing or malformed, or does not match its checksum"
/* Replaces a segment's .txnindex and .txnsum durably. Does nothing if `content` is empty. */
enum err txns_write(struct env_fs *fs, const char *log_path, int64_t base_offset,
                    const struct bytes *content, struct err_text *text);
/* Like txns_write, but removes both files if `content` is empty. The caller syncs the directory. */
enum err txns_write_or_remove(struct env_fs *fs, const char *log_path, int64_t base_offset,
                              const struct bytes *content, struct err_text *text);
/* Durably creates an empty .txnsum if the segment has none. If the .txnindex is missing, txns_read
 * then returns ERR_CORRUPT, which makes recovery scan the segment. */
enum err txns_require_index(struct env_fs *fs, const char *log_path, int64_t base_offset,
                            struct err_text *text);

/* Describes producer state that was replayed across damaged batches. Such state is never saved. */
struct producers_damage {
    bool found;
    bool lacks_snapshot;  /* The state of the remote records before first_offset is missing. */
    int64_t first_offset; /* where the first damaged range begins */
    int64_t last_offset;  /* where the last one begins */
    int64_t stable_limit; /* The outcome of transactions is certain only below this offset. */
};

/* One client's part of the producer state (broker/log/producers/producer_memory.c). */
struct producer_owner {
    struct memory_charge charge;
    size_t producers;
    size_t aborted;
};

struct producers {
    struct producer_table table;
    struct {
        int64_t *first_offsets; /* in ascending order */
        size_t count;
        size_t capacity;
    } open;              /* the open transactions */
    struct txns aborted; /* all aborted transactions in the log */
    struct txns ended; /* completed transactions whose marker is not yet below the high watermark */
    struct producers_damage damage;
    /* Only the state of an open log has charges. It must be freed on the event loop. */
    struct producer_owner *owners;
    size_t owner_count;
    size_t owner_capacity;
    int64_t owned_bytes;
    struct memory_charge unowned;
};

/* The charge for a producer, which allows for an open transaction. */
enum { PRODUCER_BYTES = PRODUCER_TABLE_ENTRY_BYTES + sizeof(int64_t) };

/* The fields of a batch that affect producer state. */
struct producer_append {
    int64_t id;
    int16_t epoch;
    int32_t first_sequence;
    int32_t record_count;
    int64_t first_offset;
    int64_t last_offset;
    int64_t timestamp;
    bool transactional;
    bool control;
    bool from_coordinator;     /* the sequence number is not checked */
    bool aborts;               /* the batch is an abort marker */
    int32_t coordinator_epoch; /* set only for a transaction marker; otherwise -1 */
};

void producers_free(struct producers *p);
/* Checks a batch's producer epoch and sequence. Returns NONE, INVALID_PRODUCER_EPOCH,
 * INVALID_TXN_STATE or OUT_OF_ORDER_SEQUENCE_NUMBER. Sets *duplicate if it repeats one of the
 * retained batches. */
enum kafka_error producers_check(const struct producers *p, const struct producer_append *append,
                                 const struct producer_batch **duplicate);
/* Returns true if the producer has aborted a transaction since `batch`, a duplicate that
 * producers_check() has returned, or if that cannot be ruled out. `local_start` is the local log
 * start offset, below which aborted transactions are not kept. */
bool producers_may_have_aborted(const struct producers *p, int64_t id,
                                const struct producer_batch *batch, int64_t local_start);
/* Updates the producer state with a batch, without checking its sequence. Applying the same batch
 * again has no effect. The result is valid until the next change. */
struct producer *producers_update(struct producers *p, const struct producer_append *append);
/* Rolls the producer state back for a log truncation to `end_offset`. Returns false if the cached
 * batches do not reach back far enough, or if too many producers are affected to do this on the
 * event loop. The caller must then rebuild the state from the log. */
bool producers_truncate(struct producers *p, int64_t end_offset);

struct producer_expiry {
    int64_t now_ms;  /* monotonic time */
    int64_t keep_ms; /* producer.id.expiration.ms */
    int64_t high_watermark;
    int64_t expired_offset; /* See struct append_times. */
};

/* Removes the producers without an open transaction whose records are all below the expired offset,
 * or that this process has seen idle for `keep_ms`. The latter raise the expired offset past their
 * last record. Kafka uses record timestamps instead, which can expire an active producer that sends
 * old records. An owner at its memory limit loses idle producers sooner. A client's producer is not
 * idle until its batches are below the high watermark.
 *
 * Visits at most *pages pages, starting at the producer *next_id, and advances both. Returns true
 * once it has passed the last producer. */
bool producers_expire(struct producers *p, struct producer_expiry *expiry, int64_t *next_id,
                      size_t *pages);
/* Removes the producers below `expired_offset` from the state that was just rebuilt for a log that
 * ends at `end_offset`. A transaction marker whose offset is unknown counts as the last record. */
void producers_remove_expired(struct producers *p, int64_t expired_offset, int64_t end_offset);
/* Removes the producer if it has no open transaction. */
void producers_remove_unless_open(struct producers *p, int64_t id);
/* Forgets the completed transactions whose markers are below the high watermark. */
void producers_on_high_watermark(struct producers *p, int64_t high_watermark);
/* Returns the first offset of the oldest transaction that is open or whose marker is not yet
 * replicated, or the high watermark if that is lower. */
int64_t producers_stable_offset(const struct producers *p, int64_t high_watermark);
/* Records that the state lacks the batches of a damaged range that begins at `offset`. If they may
 * include a marker, the transactions that are open now never become stable. */
void producers_mark_damage(struct producers *p, int64_t offset, bool may_hold_marker);
/* Keeps the last stable offset at or below `offset`. p->damage.found must be set. */
void producers_limit_stable_offset(struct producers *p, int64_t offset);
bool producers_contain(const struct producers *p, int64_t id);
size_t producers_count(const struct producers *p);
void producers_swap(struct producers *a, struct producers *b);
/* Appends a snapshot file's content to `out`, or nothing if p->damage.found is set. */
void producers_snapshot(const struct producers *p, struct bytes *out);
/* Writes the snapshot file for `offset`, and syncs it if `sync` is set. The caller syncs the
 * directory. */
enum err producer_table_write(const struct producer_table *table, struct env_fs *fs,
                              const char *log_path, int64_t offset, bool sync,
                              struct err_text *text);
/* Returns an upper bound on the size of the snapshot file, in bytes. */
int64_t producers_snapshot_max_bytes(const struct producers *p);
enum err producers_restore(struct producers *p, const void *data, size_t size,
                           struct err_text *text);
/* Returns the fields of `batch` that affect producer state. `data` holds the encoded batch, and may
 * be NULL unless it is a control batch. */
struct producer_append producer_append_of(const struct batch *batch, const uint8_t *data);
/* Loads the producer snapshot file for `offset` into `p`. Errors include ERR_NOT_FOUND and
 * ERR_CORRUPT. */
enum err producers_read_snapshot(struct producers *p, struct env_fs *fs, const char *path,
                                 int64_t offset, struct err_text *text);
#define SNAPSHOT_DAMAGED "is malformed or does not match its checksum"
struct segment_checkpoint;
/* Rebuilds the producer state `p` by replaying the log up to `end_offset`. On entry, `p` holds the
 * producer snapshot taken at the offset `snapshot`, or is empty if `snapshot` is -1. `bases` lists
 * the segments' base offsets, and `txns` is true if any segment may have a .txnindex or .txnsum.
 * The records from `log_start_offset` to `start_offset` are only remote.
 *
 * `checkpoint` may be NULL. The replay skips the bytes that it covers, and takes over its producer
 * state if that is newer than the snapshot.
 *
 * A .txnindex that its checksum does not confirm is replaced by a scan of its segment. Unless
 * `rebuilt` is NULL, the file is also rewritten; the log must then be synced up to `end_offset`. */
enum err producers_rebuild(struct producers *p, struct env_fs *fs, const char *path,
                           int64_t snapshot, struct segment_checkpoint *checkpoint,
                           const int64_t *bases, size_t base_count, bool txns,
                           int64_t log_start_offset, int64_t start_offset, int64_t end_offset,
                           struct rebuilt_files *rebuilt, struct err_text *text);
/* Computes the producer state below `end_offset` into the empty `p`, from the newest valid snapshot
 * at one of `bases` and the batches after it. p->aborted lists at least the transactions that end
 * in the last of these segments. No .txnindex is read. Damage below `start_offset` is ignored.
 * Returns ERR_STALE if that offset is below the first segment, and no snapshot is valid, or if a
 * segment below `remote_end` lacks records. */
enum err producers_replay(struct producers *p, struct env_fs *fs, const char *path,
                          const int64_t *bases, size_t base_count, int64_t start_offset,
                          int64_t remote_end, int64_t end_offset, struct err_text *text);

/* Durably removes the snapshots and segment checkpoints above `offset`, so that the batches after
 * it are replayed. */
enum err producers_remove_snapshots_above(struct env_fs *fs, const char *path, int64_t offset,
                                          struct err_text *text);

/* The maximum number of bytes of one batch that may be decompressed on the event-loop thread. */
enum { INLINE_DECOMPRESS_MAX_BYTES = 256 << 10 };
