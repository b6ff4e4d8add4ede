/* Decides when compaction may remove an expired tombstone or transaction marker. Event-loop thread
 * only. Kafka decides by the delete horizon alone, so a replica that was offline keeps the records
 * that they cancel. The idea of waiting for all replicas is Redpanda's coordinated compaction.
 *
 * clean offset    The log has no record that a tombstone or abort marker below this offset cancels,
 *                 and no record that a later record below this offset replaces.
 * removed offset  The log may lack tombstones and markers, but only ones that are of no use to a
 *                 log with this clean offset. They are all below it.
 * retained        An expired tombstone or marker is retained while it is kept for another replica.
 *                 Consumers do not see it (consumer_view.h).
 *
 * Both offsets are exclusive. The replicas exchange them in fetches
 * (broker/replica/leader/compaction_progress.c). */
#pragma once

#include "common/base/prelude.h"

struct log;

/* The result is at least 1, because the record at offset 0 cancels nothing. */
int64_t log_clean_offset(const struct log *log);
int64_t log_removed_offset(const struct log *log); /* 0 if nothing was ever removed */

/* Compaction may have removed records because of later ones below this offset, or is about to. */
int64_t log_mapped_offset(const struct log *log);
/* Raises that offset before a repair at `offset` from a log that is compacted up to `clean_offset`.
 */
void log_adopt_mapped_offset(struct log *log, int64_t offset, int64_t clean_offset);
/* Below this offset, compaction may have dropped records without a key, which nothing supersedes.
 * That is assumed of all compactions by an earlier process or by the source of a copy. */
int64_t log_keyless_end(const struct log *log);
/* Starts no compaction for `delay_ms`. Further calls are ignored until one with 0 ends the delay.
 */
void log_delay_compaction(struct log *log, int64_t delay_ms);

/* Like log_clean_offset, but a repair does not lower it. A repair only brings back records whose
 * tombstones and markers every replica still has. */
int64_t log_highest_clean_offset(const struct log *log);
/* Returns true if a replica with this removed offset may lack tombstones or markers, from `offset`
 * on, that this log has not applied. */
bool log_has_missed_removal(const struct log *log, int64_t offset, int64_t removed_offset);
/* Returns true if batches from `offset` on may be taken from a replica with this highest clean
 * offset and removed offset: neither log lacks a tombstone or marker that the other's records need.
 * Only a timeout makes it false. Apache Kafka reports no offsets, which gives true. */
bool log_may_mix_batches(const struct log *log, int64_t offset, int64_t highest_clean_offset,
                         int64_t removed_offset);

/* The lowest clean offsets of a partition's replicas. 0 means unknown. */
struct replica_clean_offsets {
    int64_t all;     /* Compaction removes only what is of no use to a log with this offset. */
    int64_t in_sync; /* Consumers see the retained batches that an in-sync replica still needs. */
};

/* Until the first call, a log assumes that it is the only replica. */
void log_set_replica_clean_offsets(struct log *log, struct replica_clean_offsets offsets);
struct replica_clean_offsets log_replica_clean_offsets(const struct log *log);
/* Returns for how many milliseconds the log has retained batches, or -1 unless some replica has not
 * compacted up to them. */
int64_t log_removal_wait_ms(const struct log *log);

/* Prepares the log for appending batches from a log with these offsets. Returns true once it may
 * append them. Until then, a job saves the removed offset, and the caller must try again. */
bool log_copy_from(struct log *log, int64_t clean_offset, int64_t removed_offset);
/* The same for a repair, whose batches begin at `offset`. */
bool log_adopt_removal(struct log *log, int64_t offset, int64_t removed_offset);
/* Lowers the offsets to the log end offset. A log whose copy is incomplete has higher ones. */
void log_end_copy(struct log *log);
