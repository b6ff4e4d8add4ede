/* Batches that replace all or part of a damaged range, and how they get into the segment file.
 * Private to the log module. Nothing here uses an open log. */
#pragma once

#include "broker/log/repair/segment_reader.h"

struct patch {
    struct bytes batches; /* empty if compaction has removed all records of the offsets */
    int64_t first_offset; /* The patch covers the offsets [first_offset, next_offset). */
    int64_t next_offset;
    int64_t batches_end; /* the end of the last batch, or first_offset if there is none */
    bool transactional;  /* It has records of a transaction. */
};

/* Fills an empty patch from another replica's response for `offset`, as log_repair describes.
 * Returns ERR_CORRUPT, with the reason in `text`, if it would cover nothing. */
enum err patch_from_records(struct patch *patch, const struct damage_entry *entry,
                            const struct epochs *epochs, int64_t offset, const uint8_t *records,
                            size_t size, struct err_text *text);
/* Fills an empty patch from the range's own bytes, as log_repair_locally describes. `reader` must
 * be prepared. `open_file` is NULL, or is read instead of the named file. Worker threads only. */
enum err patch_from_file(struct patch *patch, const struct damage_entry *entry,
                         const struct segment_reader *reader, struct env_file *open_file,
                         struct env_fs *fs, const char *log_path, struct err_text *text);
/* Adds batches without records after the last batch, as compaction leaves them: one where each
 * leader epoch begins, and one at the patch's last offset. */
void patch_add_empty_batches(struct patch *patch, const struct epochs *epochs);

/* Fills an empty patch for a range that an operator skips. It has no records, but it has the abort
 * markers that `producers` lists in the range. A consumer would otherwise take the producer's later
 * transactions for aborted too. */
void patch_for_skip(struct patch *patch, const struct log_damage *range,
                    const struct epochs *epochs, const struct producers *producers);

/* Where a patch goes, and what remains of the damaged range on either side of it. */
struct placement {
    bool in_place; /* No other bytes of the file move. Otherwise the file is rewritten. */
    int64_t position;
    int64_t shift_bytes; /* the change in the file's size */
    struct damage_entry rest[2];
    size_t rest_count;
};

/* Damage below `start_offset`, the log start offset, need not remain listed. */
struct placement patch_place(const struct patch *patch, const struct damage_entry *entry,
                             int64_t file_size, int64_t start_offset);

/* Writes and syncs the patch. A rewritten file replaces the old one by a rename, after the indexes
 * have been removed. Returns ERR_TRUNCATED, and changes nothing, if the rewrite meets unreadable
 * bytes that are not listed. `reader` must be prepared. Worker threads only. */
enum err patch_write(const struct patch *patch, const struct damage_entry *entry,
                     const struct placement *placement, const struct segment_reader *reader,
                     struct env_fs *fs, const char *log_path, struct err_text *text);
/* Returns true if the segment's name no longer refers to `open_file`, because another program has
 * removed the file. Worker threads only. */
bool patch_file_is_unlinked(const struct segment_reader *reader, struct env_file *open_file,
                            struct env_fs *fs);
/* Restores such a file from `open_file`, which may be its last copy. The errors are those of
 * patch_write. Worker threads only. */
enum err patch_restore_file(const struct segment_reader *reader, struct env_file *open_file,
                            struct env_fs *fs, struct err_text *text);
/* Copies the damaged bytes to FIRST_OFFSET.skipped, and syncs that file. Worker threads only. */
enum err patch_save_damaged_bytes(const struct damage_entry *entry,
                                  const struct segment_reader *reader, struct env_fs *fs,
                                  const char *log_path, struct err_text *text);
