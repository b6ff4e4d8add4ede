/* Iterates over a segment file, and separates its intact batches from its damaged ranges. Worker
 * threads only.
 *
 * A batch is intact if it matches its CRC, and if the two fields outside the CRC agree with their
 * context: the base offset with the gap index or the neighbouring batches, and the leader epoch
 * with the leader epoch cache or the neighbouring batches. After damage, the checker continues at
 * the next intact batch.
 *
 * Only the gap index reveals a base offset that moves a batch within a gap left by compaction. */
#pragma once

#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/gap_index.h"

/* What the caller knows about a segment, independently of its file. */
struct segment_context {
    const char *log_path; /* Borrowed. If this is NULL, the gap index is not used. */
    int64_t base_offset;
    int64_t end_offset; /* No batch ends above this offset. INT64_MAX if it is unknown. */
    /* Borrowed, and may be NULL. The entries are believed for batches below epochs_end_offset. */
    const struct epochs *epochs;
    int64_t epochs_end_offset;
    /* The log once ended at this offset, so the file's last batch cannot get past it by a gap. 0 if
     * no such offset is known. */
    int64_t checkpointed_offset;
    /* These two judge a batch that no neighbour confirms, such as the last one after a crash. */
    int32_t epoch_limit; /* Leader epochs are below this one. 0 if that is unknown. */
    bool lacks_gaps;     /* The log is not compacted, so one wrong bit explains a gap better. */
    bool is_uncompacted; /* A gap after the batch that follows damage casts doubt on that batch. */
    bool ignores_epochs;
    bool read_errors_are_damage; /* Report bytes that return ERR_IO as a damaged range. */
};

/* The bytes between two intact batches, or between an intact batch and either end of the file. */
struct damaged_range {
    /* The end of the previous batch. -1 if the iteration began at the damage without that
     * knowledge; its starting position may then be wrong, and the file intact. */
    int64_t first_offset;
    /* The base offset of the next intact batch, or context.end_offset if none follows. */
    int64_t next_offset;
    int64_t position;
    int64_t size;      /* in bytes, at least 1 */
    bool single_batch; /* The bytes are known to be exactly one batch. */
    bool header_only;  /* That batch matches its CRC, so only fields outside the CRC are wrong. */
    bool unreadable;   /* Reading some of the bytes failed. */
};

/* Returns true if the range holds no offset at or above `start_offset`, so that no reader needs it.
 */
static inline bool damaged_range_is_obsolete(const struct damaged_range *range,
                                             int64_t start_offset)
{
    return range->next_offset <= start_offset || range->next_offset <= range->first_offset;
}

struct segment_checker {
    struct batch_scanner scan; /* scan.at is the position of the next batch */
    struct segment_context context;
    /* The end of the previous batch or damaged range, or -1 if unknown. A caller that resumes an
     * iteration sets it after segment_checker_init. */
    int64_t next_offset;
    struct damaged_range damage; /* set when segment_checker_next returns ERR_CORRUPT */
    bool read_failed; /* Some read has failed, so the damage may look worse than it is. */
    struct gap_reader gaps;
    bool needs_gap_index; /* The index was silent about a batch that it should have confirmed. */
    /* The remaining fields are private. */
    bool follows_damage;   /* next_offset is only a lower bound. */
    struct batch previous; /* size is 0 if there is none */
    int64_t suspect_end;   /* The last invalid batch casts doubt on the bytes up to here. */
};

/* Starts at file position `at`, where a batch must begin. The file should have `size` bytes; if it
 * is shorter, the missing bytes are damage. Batches without a maximum timestamp get one from their
 * records. `context` is copied. */
void segment_checker_init(struct segment_checker *checker, struct env_fs *fs, struct env_file *file,
                          int64_t at, int64_t size, const struct segment_context *context);
/* Continues an earlier iteration: `previous` is the header of the intact batch that ends at the
 * current position. It is copied. */
void segment_checker_set_previous(struct segment_checker *checker, const struct batch *previous);
void segment_checker_free(struct segment_checker *checker);

/* Advances by one batch or one damaged range.
 *
 * ERR_NONE         *found is an intact batch with all its bytes, valid until the next call.
 * ERR_CORRUPT      checker->damage is set, and `text` gives the cause. The iteration may continue.
 * ERR_NOT_FOUND    The file has ended.
 * ERR_UNSUPPORTED  An intact message in format v0 or v1 follows. This and other errors are final.
 */
enum err segment_checker_next(struct segment_checker *checker, struct scanned_batch *found,
                              struct err_text *text);
/* Like segment_checker_next, but does not search for the end of the damage. After ERR_CORRUPT,
 * checker->damage is not set and the position is unchanged. */
enum err segment_checker_next_intact(struct segment_checker *checker, struct scanned_batch *found,
                                     struct err_text *text);
/* Returns true if checker->damage begins with a completely written batch that changed later: its
 * records match the CRC, or would after changing one bit, and no unwritten sector explains that. If
 * no intact batch follows it, also reduces the range to that batch by its header, or returns false.
 */
bool segment_checker_found_bit_flip(struct segment_checker *checker);
/* Parses the next header without checking its batch. Returns false if it is invalid or missing. */
bool segment_checker_peek(struct segment_checker *checker, struct batch *out);
