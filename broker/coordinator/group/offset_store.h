/* The committed offsets of groups, independent of their membership protocol.
 *
 * A commit is pending until the high watermark passes its record or, in a transaction, its commit
 * marker. The order of the records decides which commit wins, not the order of the markers, because
 * that is the order that compaction preserves. For example, a transaction writes offset 200 at log
 * offset 6, a plain commit writes 150 at 7, and the commit marker follows at 8. The group's offset
 * is 150, since compaction keeps only record 7, and every coordinator must load the same value.
 *
 * Sorted arrays take the place of hash tables, so an offset without metadata costs about 130 bytes.
 *
 * Source: KIP-98, KIP-447; Kafka's OffsetMetadataManager. */
#pragma once

#include "broker/coordinator/runtime/charge.h"
#include "broker/metrics/change_table.h"
#include "broker/metrics/sample_log.h"
#include "common/wire/messages/offset_commit_key.h"
#include "common/wire/messages/offset_commit_value.h"

struct offset_value {
    int64_t offset;
    int64_t commit_timestamp_ms;
    /* The Unix expiry time requested with OffsetCommit v2 to v4. If it is not positive, the
     * broker's retention applies. */
    int64_t expires_ms;
    char *metadata;       /* NULL for the empty string. */
    struct uuid topic_id; /* Zero if the record has no topic ID. */
    int32_t leader_epoch;
    int32_t commit_interval_ms; /* The time since the commit that this one replaced, or -1. */
    bool is_mirrored;           /* A mirror has committed it (common/wire/mirror.h). */
};

struct committed_offset {
    int32_t partition;
    bool has_value; /* False while the partition has only pending commits. */
    struct offset_value value;
    struct pending_commit
        *pending;        /* The newest pending commit, or NULL if the offset is stable. */
    uint64_t visited_by; /* See mark_visited. */
    int64_t changed_at;  /* The change table's clock when `value` was set. */
    int64_t advanced_ms; /* The timestamp of the first commit of the current value.offset. */
    struct sample_trail trail; /* Of value.offset. */
};

/* The recent commits of all groups. */
struct commit_samples {
    const struct env *env;
    struct sample_log log;
};

struct topic_offsets {
    struct committed_offset **partitions; /* Sorted by partition, and never empty. */
    int64_t changed_at;                   /* The latest of the partitions. */
    int32_t count;
    int32_t name_size;
    char name[];
};

/* The offsets of one group. Zero the struct, start its charge, and set its change slot and
 * `samples`. */
struct group_offsets {
    struct topic_offsets **topics; /* Sorted by name. */
    int32_t count;
    int32_t change_slot; /* The group's slot in `changes`. */
    struct change_table *changes;
    struct commit_samples *samples;
    int64_t removed_at; /* The table's clock when the group was created or last lost an offset. */
    struct coordinator_charge charge; /* Includes the commits of open transactions. */
};

/* The pending commits of all groups of one shard. */
struct pending_offsets {
    struct list replicating;    /* Commits that wait only for the high watermark, in log order. */
    struct list lingering;      /* Commits in the shared batch, which the log may still reject. */
    struct open_txn *open_txns; /* Keyed by producer ID. */
};

/* Returns NULL if the partition has neither a committed offset nor a pending commit. */
struct committed_offset *offsets_find(const struct group_offsets *offsets, struct wire_str topic,
                                      int32_t partition);
/* Returns the first entry that sorts after a partition, which need not exist, and points *topic at
 * that entry's topic name. Returns NULL if there is none. */
const struct committed_offset *offsets_after(const struct group_offsets *offsets,
                                             struct wire_str *topic, int32_t partition);
/* Sets the indexes to those of the last entry that does not sort after a partition, which need not
 * exist. *index may be -1, or INT32_MAX for the topic's last entry, and *topic_index may be -1. */
void offsets_seek(const struct group_offsets *offsets, struct wire_str topic, int32_t partition,
                  int32_t *topic_index, int32_t *index);
/* Returns the time from the first to the last commit of the current offset, up to INT32_MAX. */
int32_t offset_unchanged_ms(const struct committed_offset *offset);
/* Returns true if the offset or one of its pending commits was stored for this topic ID. */
bool offset_has_topic_id(const struct committed_offset *offset, const struct uuid *topic_id);
/* Returns the topic ID of the newest commit, which may be pending. */
const struct uuid *offset_newest_topic_id(const struct committed_offset *offset);
/* Returns the newest pending commit outside a transaction, or else the current value. */
const struct offset_value *offset_latest_value(const struct committed_offset *offset);
/* Returns true if an open transaction has committed the partition. */
bool offset_awaits_transaction(const struct committed_offset *offset);
/* Stores a copy of a non-transactional commit whose record is known to be committed. */
void offsets_set(struct group_offsets *offsets, const struct offset_commit_key *key,
                 const struct offset_commit_value *value);
/* Stores a copy of a commit as pending. `producer_id` is -1 outside a transaction. `log_offset` is
 * -1 for a commit in the shared batch, whose partition must already have a value. */
void offsets_add_pending(struct pending_offsets *pending, struct group_offsets *offsets,
                         const struct offset_commit_key *key,
                         const struct offset_commit_value *value, int64_t producer_id,
                         int64_t log_offset);
/* Removes a partition's offset and its pending commits, if it has any. */
void offsets_remove(struct group_offsets *offsets, struct wire_str topic, int32_t partition);
/* Removes up to `count` offsets, from the end. */
void offsets_remove_last(struct group_offsets *offsets, int64_t count);
void offsets_free(struct group_offsets *offsets);
/* Returns the memory that a commit adds until its transaction ends, or for good if it has none.
 * `offset` is the result of offsets_find. */
int64_t offsets_commit_bytes(const struct committed_offset *offset, struct wire_str metadata,
                             bool transactional);
/* Returns the memory that the first offset of a topic adds besides. `offsets` may be NULL. */
int64_t offsets_new_topic_bytes(const struct group_offsets *offsets, struct wire_str topic);

/* Applies the producer's transaction marker at `log_offset`. */
void pending_offsets_end_txn(struct pending_offsets *pending, int64_t producer_id, bool committed,
                             int64_t log_offset);
/* Gives the commits of the shared batch its last offset. */
void pending_offsets_end_linger(struct pending_offsets *pending, int64_t last_offset);
/* Discards one commit of the shared batch. Returns its group's offsets, or NULL if none is left. */
struct group_offsets *pending_offsets_discard_lingering(struct pending_offsets *pending);
/* Makes the commits below the high watermark visible. */
void pending_offsets_advance(struct pending_offsets *pending, int64_t high_watermark);
/* Frees `pending`, after the offsets of all its groups have been freed. */
void pending_offsets_free(struct pending_offsets *pending);

/* Adds an offset commit record, or a tombstone if `value` is NULL. */
void offset_record_add(struct coordinator_batch *batch, const struct offset_commit_key *key,
                       const struct offset_commit_value *value);
