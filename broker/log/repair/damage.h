/* The damaged ranges of a log's segments, and their repair. Event-loop thread only.
 *
 * Damage is found by recovery, reads, lookups, truncation and log_check_segment. The log stays
 * online: it lists the range, calls log_events.damaged, and fails only the reads that begin inside
 * the range. The owner then obtains the batches elsewhere and passes them to log_repair.
 *
 * A range leaves the list when it is repaired or skipped, when a truncation removes it, or when the
 * log start offset passes it. Kafka has no equivalent. */
#pragma once

#include "common/base/prelude.h"

struct log;
struct log_dir;

/* While a log lists this many ranges, it adds no more, and reads of other damage return ERR_IO. */
enum { LOG_DAMAGE_MAX = 1024 };

/* Each state names the error of a read that begins inside the range. */
enum log_damage_state {
    LOG_DAMAGE_REPAIRING,          /* ERR_BUSY */
    LOG_DAMAGE_SOURCE_UNAVAILABLE, /* ERR_IO: a replica that may have a copy cannot be reached. */
    LOG_DAMAGE_NO_COPY             /* ERR_CORRUPT: no replica has an intact copy. */
};

struct log_damage {
    int64_t first_offset; /* The offsets [first_offset, next_offset) cannot be read. */
    int64_t next_offset;
    int64_t segment_base_offset;
    int64_t position; /* The bytes [position, position + size) of that segment's .log file. */
    int64_t size;
    bool missing;          /* The segment file is gone, and those bytes are only a placeholder. */
    bool precedes_segment; /* The next segment begins at next_offset. */
    bool is_repeated;      /* The range is one intact batch; see log_check_repeated_batches(). */
    int64_t found_ms;      /* Unix time */
    enum log_damage_state state;
};

/* Returns true if the range is only a gap between two segments, which no file explains. Compaction
 * may have removed its records, or a segment may be missing. Another replica settles that. */
static inline bool log_damage_is_unconfirmed(const struct log_damage *range)
{
    return range->size == 0;
}

/* Returns the last stable offset that clients are told. Damage can lower log_last_stable_offset(),
 * which limits reads, but the transactions below its earlier value have still ended (KIP-98). */
int64_t log_reported_stable_offset(const struct log *log, int64_t high_watermark);

size_t log_damage_count(const struct log *log);
/* Returns a range, in offset order. The pointer is valid until control returns to the event loop or
 * the log is changed. */
const struct log_damage *log_damage_at(const struct log *log, size_t index);
/* Returns the first range that ends above `offset`, or NULL. */
const struct log_damage *log_damage_from(const struct log *log, int64_t offset);
/* Returns true if the leader epoch that seems to end at `end_offset` may end earlier, because the
 * epochs were rebuilt while the batches before that offset were damaged. */
bool log_damage_hides_epochs(const struct log *log, int64_t end_offset);
/* Returns true if log_repair_locally would have to guess the leader epoch of the batch at `offset`:
 * its header is damaged, the epochs were rebuilt without it, and its neighbours' epochs differ. */
bool log_damage_has_unknown_epoch(const struct log *log, int64_t offset);
/* Returns true if the log has confirmed that the damaged `offset` has an epoch below `epoch`. */
bool log_damage_refutes_epoch(const struct log *log, int64_t offset, int32_t epoch);
/* Returns true if the first segment of the metadata log is known to be damaged below the log start
 * offset. log_events.damaged reports such damage, but it is not listed. */
bool log_has_deleted_damage(const struct log *log);
/* Sets the state of the range that contains `offset`, if there is one. */
void log_damage_set_state(struct log *log, int64_t offset, enum log_damage_state state);
/* Takes the unconfirmed range that contains `offset` for the result of compaction. */
void log_damage_accept_gap(struct log *log, int64_t offset);

/* Totals of a log directory since the broker started. */
struct log_damage_stats {
    int64_t found;          /* damaged ranges */
    int64_t repaired;       /* ranges that were repaired completely */
    int64_t skipped;        /* ranges that an operator has skipped */
    int64_t repaired_bytes; /* bytes of batches that were put in place */
    int64_t rebuilt_files;  /* indexes, producer snapshots and other derived files */
};

struct log_damage_stats log_dir_damage_stats(const struct log_dir *dir);

/* Rereads the segment that contains `offset` in the background, through the page cache, and lists
 * its damaged ranges. Repeated calls for a segment are merged while its check is pending. */
void log_check_segment(struct log *log, int64_t offset);

/* Looks for batches that repeat one of this log among the `size` bytes that a follower is about to
 * append. The leader stores such a retry if an operator has skipped the original. Each original is
 * listed as a range, so that a repair replaces it with whatever the leader has at its offsets.
 *
 * Batches below *checked_end are ignored, and it is advanced past those that are found. Returns
 * true until their originals have been dealt with; the caller must not append meanwhile. */
bool log_check_repeated_batches(struct log *log, const uint8_t *records, size_t size,
                                int64_t *checked_end);

/* Reports the end of a change to a damaged range. It runs once, later, unless the log is freed
 * first. `text` explains an error, and is valid during the call.
 *
 * Errors: ERR_NOT_FOUND if the range is not listed; ERR_BUSY during another change or a truncation;
 * ERR_CANCELLED if the log was closed or truncated meanwhile; ERR_NO_SPACE; or ERR_IO, which takes
 * the directory offline. */
typedef void log_repair_done(void *ctx, enum err error, const struct err_text *text);

/* Replaces damaged bytes with another replica's batches, and syncs them.
 *
 * offset   An offset inside a damaged range.
 * records  `size` bytes that the other replica returned for a fetch at `offset`. They are copied.
 *          The leading batches that are intact, lie within the range and have this log's leader
 *          epochs are used. A gap before or between them counts as compacted.
 *
 * What the batches do not cover stays listed. A crash leaves each batch repaired or still damaged.
 * Further error: ERR_CORRUPT if no batch is usable. */
void log_repair(struct log *log, int64_t offset, const uint8_t *records, size_t size,
                log_repair_done *done, void *ctx);
/* Like log_repair, for a replica that has missed a compaction and so may have records that this log
 * has deleted. Its batches are used only if they fill the range exactly, which rules that out. */
void log_repair_exactly(struct log *log, int64_t offset, const uint8_t *records, size_t size,
                        log_repair_done *done, void *ctx);
/* Prepares the leader's `records` for log_repair: the batches that replace a skipped range get this
 * log's leader epoch, if theirs is lower. Another replica's may belong to a diverged log.
 *
 * Suppose that epoch 2 begins at offset 27, which is damaged on every replica. A leader that has
 * rebuilt its epochs skips that offset in epoch 1, and this log would refuse the batch for ever. */
void log_adopt_skipped_batches(const struct log *log, uint8_t *records, size_t size);
/* Repairs the range that contains `offset` from its own bytes. That is possible if they have become
 * readable again, or if only the header fields outside the CRC are wrong.
 * Further error: ERR_CORRUPT if it is not possible. */
void log_repair_locally(struct log *log, int64_t offset, log_repair_done *done, void *ctx);
/* Gives up the records of the listed range [first_offset, next_offset): replaces it with a batch
 * without records, and with the abort markers that are known to have been in it. The damaged bytes
 * are kept in the partition directory, in the file FIRST_OFFSET.skipped. */
void log_skip_damage(struct log *log, int64_t first_offset, int64_t next_offset,
                     log_repair_done *done, void *ctx);
