/* Shared by the room's files only: the parts that touch neither the disk nor the core. Text files
 * and checkpoints, the index of a segment, leader epochs, what idempotent producers wrote. */
#ifndef BROKER_LOG_FORMAT_FORMAT_H
#define BROKER_LOG_FORMAT_FORMAT_H

#include "common/base/hash.h"

#include "broker/env/env.h"
#include "broker/log/format/meta_properties.h"
#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"

enum {
    LOG_NAME_MAX = 320, /* of a partition directory, with suffixes */

    PRODUCER_BATCHES = 5, /* Kafka's ProducerStateEntry.NUM_BATCHES_TO_RETAIN */
    CHECKPOINT_LIMIT_BYTES = 64 << 20,
    SNAPSHOT_LIMIT_BYTES = 256 << 20
};

struct checkpoint_line {
    char *topic; /* the file's */
    int32_t partition;
    int64_t offset;
};

struct checkpoint {
    struct checkpoint_line *lines;
    size_t count;
    size_t capacity;
};

void checkpoint_free(struct checkpoint *c);
void checkpoint_add(struct checkpoint *c, const char *topic, int32_t partition, int64_t offset);
/* Appends the file's text. */
void checkpoint_format(const struct checkpoint *c, struct bytes *out);
/* ERR_CORRUPT with the line's number. */
enum err checkpoint_parse(const void *data, size_t size, struct checkpoint *out,
                          struct err_text *text);

void meta_format(const struct log_dir_meta *meta, struct bytes *out);
enum err meta_parse(const void *data, size_t size, struct log_dir_meta *meta,
                    struct err_text *text);
void partition_metadata_format(const struct uuid *topic_id, struct bytes *out);
enum err partition_metadata_parse(const void *data, size_t size, struct uuid *topic_id,
                                  struct err_text *text);
void clean_shutdown_format(int64_t broker_epoch, struct bytes *out);
/* Gives -1 when the text does not hold one: the file's being there is what counts. */
int64_t clean_shutdown_parse(const void *data, size_t size);
/* "topic-3" -> topic, 3. False when `name` is no partition directory's name. */
bool partition_name_parse(const char *name, char *topic, size_t topic_size, int32_t *partition);
/* "00000000000000012000.log" with suffix ".log" -> 12000. */
bool segment_name_parse(const char *name, const char *suffix, int64_t *base_offset);
/* PATH/00000000000000012000SUFFIX, allocated. */
char *segment_path(const char *dir_path, int64_t base_offset, const char *suffix);
char *path_join(const char *dir_path, const char *name);

/* A segment as a clean stop left it: segment_manifest.h. */
struct known_segment {
    int64_t base_offset;
    int64_t end_offset;
    int64_t size;
    int64_t max_timestamp;
    int64_t max_timestamp_offset;
    int64_t first_timestamp;
    int64_t unindexed_bytes;
    int64_t producers; /* of the whole log, with aborted transactions */
};

struct index_offset {
    int32_t relative_offset; /* last offset of the batch - base offset */
    int32_t position;        /* of that batch */
};

struct index_time {
    int64_t timestamp; /* largest so far */
    int32_t relative_offset;
};

struct segment_index {
    struct index_offset *offsets;
    size_t offset_count;
    size_t offset_capacity;
    struct index_time *times;
    size_t time_count;
    size_t time_capacity;
};

void index_free(struct segment_index *index);
void index_add_offset(struct segment_index *index, int64_t base_offset, int64_t last_offset,
                      int32_t position);
/* Nothing unless `timestamp` is above the last entry's. */
void index_add_time(struct segment_index *index, int64_t base_offset, int64_t timestamp,
                    int64_t offset);
/* Where to begin looking for `offset`: the position of a batch at or before the one that holds it.
 */
int32_t index_floor(const struct segment_index *index, int64_t base_offset, int64_t offset);
/* Every record before the offset returned has a timestamp below `timestamp_ms`. */
int64_t index_time_floor(const struct segment_index *index, int64_t base_offset,
                         int64_t timestamp_ms);
bool index_full(const struct segment_index *index, int32_t segment_index_bytes);
void index_encode(const struct segment_index *index, struct bytes *offsets, struct bytes *times);
/* ERR_CORRUPT when sizes or order are not sane for a segment of `log_size` bytes. */
enum err index_decode(struct segment_index *index, const struct bytes *offsets,
                      const struct bytes *times, int64_t base_offset, int64_t log_size,
                      struct err_text *text);

struct epoch_entry {
    int32_t epoch;
    int64_t start_offset;
};

struct epochs {
    struct epoch_entry *entries; /* both fields ascending */
    size_t count;
    size_t capacity;
};

void epochs_free(struct epochs *e);
/* True when it changed the cache. */
bool epochs_assign(struct epochs *e, int32_t epoch, int64_t start_offset);
bool epochs_truncate_end(struct epochs *e, int64_t end_offset);
/* The entry that covers start_offset is moved up to it. */
bool epochs_truncate_start(struct epochs *e, int64_t start_offset);
int32_t epochs_last(const struct epochs *e);
int32_t epochs_at(const struct epochs *e, int64_t offset);
void epochs_end_of(const struct epochs *e, int32_t epoch, int64_t log_end, int32_t *found_epoch,
                   int64_t *end_offset);
void epochs_format(const struct epochs *e, struct bytes *out);
enum err epochs_parse(const void *data, size_t size, struct epochs *out, struct err_text *text);

struct txn {
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset;   /* its marker's */
    int64_t stable_offset; /* up to where all was decided when the marker was written */
};

struct txns {
    struct txn *items; /* by last offset */
    size_t count;
    size_t capacity;
};

void txns_free(struct txns *t);
/* One with that marker may be there already. */
void txns_add(struct txns *t, const struct txn *txn);
/* Drops those whose marker is not in [from, to). */
void txns_keep(struct txns *t, int64_t from, int64_t to);
/* Kafka's bytes of those whose marker is in [from, to). */
void txns_encode(const struct txns *t, int64_t from, int64_t to, struct bytes *out);
/* Adds those whose marker is below `below`. */
enum err txns_decode(const uint8_t *data, size_t size, int64_t below, struct txns *out,
                     struct err_text *text);
/* On a worker: the same from a segment's .txnindex. None is an empty one. */
enum err txns_read(struct env_fs *fs, const char *log_path, int64_t base_offset, int64_t below,
                   struct txns *out, struct err_text *text);
/* On a worker: replaces it durably. Without content nothing is done. */
enum err txns_write(struct env_fs *fs, const char *log_path, int64_t base_offset,
                    const struct bytes *content, struct err_text *text);

struct producer_batch {
    int16_t epoch;
    int32_t first_sequence;
    int32_t last_sequence;
    int64_t first_offset;
    int64_t last_offset;
    int64_t timestamp;
};

struct producer {
    int64_t id;
    int16_t epoch;
    int16_t count;
    bool
        forgot; /* once held more than `batches` shows: emptying it loses what only the log knows */
    int32_t coordinator_epoch; /* of its last marker; -1 none */
    int64_t marker_offset;     /* its last marker's; -1 none, INT64_MAX somewhere */
    int64_t txn_first_offset;  /* -1 none open */
    int64_t last_timestamp;
    int64_t heard_ms;
    bool heard;                                      /* since producers_expire looked last */
    struct producer_batch batches[PRODUCER_BATCHES]; /* oldest first */
    UT_hash_handle hh;
};

struct producers {
    struct producer *by_id; /* uthash */
    int64_t open_txns;
    struct txns aborted; /* of the whole log */
    struct txns ended;   /* of either kind, until the high watermark has passed their markers */
};

/* The part of a batch's header that matters here. */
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
    bool aborts;               /* a marker that does */
    int32_t coordinator_epoch; /* a marker's; -1 unknown */
};

void producers_free(struct producers *p);
/* Kafka's code: 0, or INVALID_PRODUCER_EPOCH, OUT_OF_ORDER_SEQUENCE_NUMBER. *duplicate is set when
 * these very sequences are among the last batches. */
int16_t producers_check(const struct producers *p, const struct producer_append *append,
                        const struct producer_batch **duplicate);
/* Takes the batch in unseen; one that is already in (a replay over a snapshot) changes nothing. */
void producers_update(struct producers *p, const struct producer_append *append);
/* Drops batches at and above end_offset. False when a producer lost more than is remembered: the
 * state must be rebuilt from the log. */
bool producers_truncate(struct producers *p, int64_t end_offset);
/* Forgets producers that were not heard of for `keep_ms`, as far as this life of the log knows.
 * Apache Kafka goes by their records' time, and so forgets who copies old records in mid-flight. */
void producers_expire(struct producers *p, int64_t now_ms, int64_t keep_ms);
/* Transactions whose markers lie below are decided for good. */
void producers_pass(struct producers *p, int64_t high_watermark);
/* The first offset of a transaction that is not, or the high watermark. */
int64_t producers_stable_offset(const struct producers *p, int64_t high_watermark);
bool producers_know(const struct producers *p, int64_t id);
size_t producers_count(const struct producers *p);
void producers_swap(struct producers *a, struct producers *b);
void producers_snapshot(struct producers *p, struct bytes *out);
enum err producers_restore(struct producers *p, const void *data, size_t size,
                           struct err_text *text);
/* `data`: the whole batch, for what a marker says; NULL where none can come. */
struct producer_append producer_append_of(const struct batch *batch, const uint8_t *data);
/* producer_recovery.c, on a worker: what one snapshot says; ERR_CORRUPT, ERR_UNSUPPORTED,
 * ERR_NOT_FOUND. */
enum err producers_read_snapshot(struct producers *p, struct env_fs *fs, const char *path,
                                 int64_t offset, struct err_text *text);
/* On a worker: what the batches up to end_offset add to what `p` knows, which is what the snapshot
 * at `snapshot` says (-1: nothing yet). `bases`: the segments there are. `txns`: some may have a
 * .txnindex. */
enum err producers_rebuild(struct producers *p, struct env_fs *fs, const char *path,
                           int64_t snapshot, const int64_t *bases, size_t base_count, bool txns,
                           int64_t start_offset, int64_t end_offset, struct err_text *text);

/* Limit on decompression on the event loop, for one batch. */
enum { WALK_LIMIT_BYTES = 256 << 10 };

#endif
