/* Private to the reader.
 *
 * A stream is one client's sequential read of one segment. It downloads ranges of the segment, the
 * blocks, in parallel, and checks them in order. A block counts towards its client's share of the
 * cache until the client has read it, and is normally not evicted before then. Streams that get no
 * memory wait for their turn, so a client with many partitions downloads nothing twice.
 *
 * remote_reader.c  the interface, and the choice of segments
 * segment_cache.c  manifests, indexes and aborted transactions
 * stream.c         streams and their blocks
 * fairness.c       the division of memory, threads and the quota
 * download.c       jobs on the object store
 * batch_scan.c     checking batches */
#pragma once

#include "broker/env/worker_task.h"
#include "broker/tier/format/remote_objects.h"
#include "broker/tier/reader/batch_scan.h"
#include "broker/tier/reader/remote_reader.h"
#include "common/base/logger_limit.h"
#include "common/base/token_bucket.h"

/* A node of the tree that divides the cache. The levels are the reader, principals, their clients
 * and the clients' streams. The active children of a node have equal shares. */
struct cache_user {
    struct cache_user *parent;
    int64_t charged_bytes; /* The size and number of the blocks that have not been read. */
    int32_t charged_blocks;
    int32_t children;
    int32_t active_children;
    struct list queue; /* The children that want to start a download, in order. */
    struct list queue_node;
};

struct reader_principal {
    struct cache_user user;
    UT_hash_handle hh;
    struct memory_account *account; /* The key. The principal holds a reference. */
};

struct reader_client_key {
    const void *id;
    const struct memory_account *account;
    intptr_t searches; /* A client's lookups are separate from its reads. */
};

struct reader_client {
    struct cache_user user;
    UT_hash_handle hh;
    struct reader_client_key key;
    int64_t progress_ms;   /* When the client last read batches, or one of its blocks arrived. */
    int64_t first_miss_ms; /* When it first asked in vain after that. */
    /* The client keeps asking in vain, so it has paused or lost the partitions that it does not ask
     * for. */
    bool is_stalled;
};

struct partition_key {
    struct uuid topic_id;
    int32_t partition;
};

struct cached_segment_key {
    struct partition_key partition;
    struct uuid segment_id;
    /* The aborted transactions depend on later segments, and so on the replica's lineage. */
    int32_t last_epoch;
};

struct cached_segment {
    UT_hash_handle hh;
    struct cached_segment_key key;
    struct remote_reader *reader;
    struct list node; /* Entry in reader->segments_by_use. */
    struct list streams;
    int64_t used_ms;
    int64_t memory_bytes;
    int32_t job_count;
    /* Jobs read the next four fields, which do not change once they are set. */
    bool may_borrow;
    char *topic;
    struct remote_segment *metadata;
    struct remote_manifest *manifest;
    bool is_loading; /* A job loads the manifest, an index or aborted transactions. */
    bool has_offset_index;
    bool has_time_index;
    struct segment_index index; /* Only some of the entries. */
    /* The aborted transactions that begin before the segment's end, and whose markers are below
     * aborted_end_offset. That is -1 until the segment's own index has been read. */
    struct txns aborted;
    int64_t aborted_end_offset;
    int64_t stable_offset; /* `aborted` has every transaction that begins below this offset. */
    struct remote_segment *aborted_source; /* The segment whose index comes next, or NULL. */
    int64_t aborted_source_end_offset;
    struct logger_limit warnings;
};

/* A job on the object store. */
struct download {
    struct env_task task;
    struct cached_segment *segment;
    const void *client; /* Only for comparisons, because the client may be gone. */
    bool uses_quota;
    _Atomic bool cancelled;
    int64_t downloaded_bytes;
    enum err error;
    struct err_text text;
};

enum block_state { BLOCK_DOWNLOADING, BLOCK_DOWNLOADED, BLOCK_CHECKING, BLOCK_UNREAD, BLOCK_READ };

struct block {
    struct stream *stream;
    struct list node;       /* Entry in stream->blocks. */
    struct list cache_node; /* Entry in reader->read_blocks or reader->held_blocks. */
    enum block_state state;
    int32_t position; /* Where the download begins in the segment. */
    int64_t memory_bytes;
    struct block_download *download; /* Set in BLOCK_DOWNLOADING. */
    struct client_job *check;        /* Set in BLOCK_CHECKING. */
    struct slice bytes;              /* The downloaded bytes, and later the checked batches. */
    /* The remaining fields are set by the check. The block serves [start.offset, end_offset). */
    struct scan_cursor start;
    int64_t end_offset;
    bool has_transactions;
    int64_t resume_offset; /* The last read ended at this offset, and at this place in `bytes`. */
    size_t resume_at;
};

struct stream {
    struct cache_user user;
    struct cached_segment *segment;
    struct list segment_node;
    struct list node; /* Entry in reader->active_streams or reader->idle_streams. */
    struct scheduler_client *scheduler_client;
    struct memory_charge charge;
    int64_t max_batch_bytes;
    int64_t timestamp_ms; /* -1 unless the stream searches. */
    struct scan_match match;
    int64_t offset;            /* Where the client will probably read next. */
    bool has_position;         /* False while the stream needs an index to find its start. */
    struct scan_cursor cursor; /* The end of the checked bytes. */
    struct slice tail;         /* The part of the next batch that the last checked block has. */
    int32_t download_position;
    struct list blocks;
    uint32_t first_block_bytes;
    int64_t passed_bytes; /* The bytes read so far, with which the read-ahead grows. */
    /* If the client is still in an earlier segment, the part of its read-ahead that is there. */
    int64_t earlier_bytes;
    int64_t asked_ms;    /* The time of the client's last call. */
    int64_t advanced_ms; /* When a block last arrived or was read. */
    bool is_active;
    bool has_missed;
    bool awaits_aborted;
    enum err error;
    char *error_text; /* NULL unless a waiting client has yet to receive the error. */
    int64_t retry_ms;
};

struct remote_reader {
    struct cache_user user;
    struct env *env;
    struct remote_reader_config config;
    struct remote_reader_limits limits;
    struct reader_principal *principals; /* These four are hash tables. */
    struct reader_client *clients;
    struct cached_segment *segments;
    struct waiting_partition *waiting;
    /* In these five lists, the oldest entry comes first. */
    struct list segments_by_use;
    struct list active_streams;
    struct list idle_streams;
    struct list charged_blocks;
    struct list read_blocks;
    int64_t read_block_bytes;
    int64_t aborted_bytes; /* The part of index_cache_bytes that is for aborted transactions. */
    struct list tasks;
    int32_t running_downloads;
    struct token_bucket quota; /* In bytes. */
    struct env_post dispatch;
    struct env_timer quota_timer;
    struct env_timer sweep_timer;
    int64_t sweep_ms;
    bool is_stopped;
    struct logger_limit warnings;
    struct remote_reader_statistics statistics;
};

static inline struct reader_client *stream_client(const struct stream *stream)
{
    return CONTAINER_OF(stream->user.parent, struct reader_client, user);
}

/* remote_reader.c */

/* Calls `ready` if a call for the segment's partition has returned ERR_BUSY. */
void reader_notify(const struct cached_segment *segment);

/* download.c */

bool reader_may_warn(struct remote_reader *reader);
/* Counts a problem with the segment, and logs it at a limited rate. */
void reader_count_error(struct cached_segment *segment, const char *message);
/* Calls `found_damage` if `error` shows damage of `metadata`, a segment of the same partition. */
void reader_report_damage(const struct cached_segment *segment,
                          const struct remote_segment *metadata, enum err error,
                          const char *message);
/* Allocates a struct of `size` bytes that begins with a struct download. The caller fills in the
 * rest and submits it. Its `finished` callback must end with download_end(). */
void *download_new(size_t size, const struct stream *stream, const struct env_task_ops *ops);
/* `expected_bytes` is charged to the quota. If it is 0, the actual size is charged at the end. */
void download_submit(struct download *download, int64_t expected_bytes);
void download_end(struct download *download);
struct remote_call download_call(const struct download *download, struct env_fs *fs);

/* segment_cache.c */

struct cached_segment *segment_cache_get(struct remote_reader *reader,
                                         const struct remote_range *range,
                                         const struct remote_segment *metadata);
/* Returns the location of `metadata`, which is a segment of the same partition. */
struct remote_location segment_cache_location(const struct cached_segment *segment,
                                              const struct remote_segment *metadata);
/* Loads the manifest unless it is cached, and the indexes that the stream needs. */
void segment_cache_load_indexes(const struct stream *stream);
/* Beyond the size limit, each client may have the aborted transactions of only one segment, and
 * each principal those of a few. Loads that have begun are not counted. */
bool segment_cache_may_load_aborted(const struct stream *stream);
/* Loads the transaction index of segment->aborted_source. */
void segment_cache_load_aborted(const struct stream *stream);
/* Puts the key of an object of `metadata` before the text. Jobs may call this. */
void segment_cache_name_object(const struct cached_segment *segment,
                               const struct remote_segment *metadata, enum remote_object object,
                               struct err_text *text);
/* Applies the size limit and the expiry. */
void segment_cache_trim(struct remote_reader *reader);
void segment_cache_free(struct remote_reader *reader);

/* stream.c */

/* Returns NULL if the principal has no memory left. `timestamp_ms` is -1 for a read. */
struct stream *stream_new(struct cached_segment *segment, const struct remote_requester *requester,
                          const struct remote_range *range, int64_t offset, int64_t timestamp_ms);
void stream_free(struct stream *stream);
/* Finds the stream's start, if it needs one and the segment has the indexes. */
void stream_locate(struct stream *stream);
/* Returns true if the stream's downloads count towards the quota, and wait for it. */
bool stream_uses_quota(const struct stream *stream);
void stream_fail(struct stream *stream, enum err error, const char *message);
/* Returns the checked block that serves `offset`, or NULL. */
struct block *stream_find_block(const struct stream *stream, int64_t offset);
/* Records that the client has read the offsets [from_offset, next_offset), which may be none. */
void stream_advance(struct stream *stream, int64_t from_offset, int64_t next_offset);
/* Returns the memory that the stream may hold. */
int64_t stream_read_ahead_bytes(const struct stream *stream);

enum stream_need { NEEDS_NOTHING, NEEDS_INDEXES, NEEDS_ABORTED, NEEDS_BLOCK };

enum stream_need stream_need(const struct stream *stream);
/* Returns the memory that the stream's next block needs. */
int64_t stream_next_block_bytes(const struct stream *stream);
void stream_download_block(struct stream *stream);
/* Frees a block that has not been read, and all later ones. The stream downloads them again. */
void stream_drop_from(struct block *block);
void stream_evict_read_block(struct block *block);

/* fairness.c */

void fairness_init(struct remote_reader *reader);
/* These link the stream to its client and principal, which exist while they have a stream. */
void fairness_attach(struct stream *stream, const struct remote_requester *requester);
void fairness_detach(struct stream *stream);
struct reader_client *fairness_find_client(const struct remote_reader *reader,
                                           const struct remote_requester *requester, bool searches);
void fairness_set_active(struct stream *stream, bool is_active);
/* Adds to the unread blocks of the stream and its ancestors. */
void fairness_charge(struct stream *stream, int64_t bytes, int32_t blocks);
int64_t fairness_share_bytes(const struct remote_reader *reader, const struct cache_user *user);
/* Queues the stream if it needs a download, and starts downloads in a later callback. */
void fairness_update(struct stream *stream);
void fairness_note_miss(struct stream *stream);
void fairness_note_progress(struct stream *stream);
