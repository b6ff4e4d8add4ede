/* Reads a partition directory into a struct log_facts. Nothing here changes a file. Worker threads
 * only. */
#pragma once

#include "broker/log/load/facts.h"

struct scanned_batch;

/* Follows the scan of each segment, for checks that need every batch. */
struct survey_observer {
    void (*begin)(void *ctx, int64_t base_offset, int64_t next_base_offset /* or INT64_MAX */);
    /* `found` is NULL for invalid bytes. */
    void (*advance)(void *ctx, const struct scanned_batch *found, int64_t bytes);
    void (*end)(void *ctx, const struct segment_facts *segment);
    void *ctx;
};

struct survey {
    struct env_fs *fs;
    const char *path;      /* the partition directory */
    struct err_text *text; /* explains an error */
    bool scans_all;        /* Check the CRC of every batch. */
    /* The remaining fields may be NULL. */
    const struct segment_checkpoint_owner *owner; /* Without it, segment checkpoints are ignored. */
    const _Atomic bool *is_cancelled;
    _Atomic int64_t *scanned_bytes; /* is increased after each scanned segment */
    /* With an observer, the survey needs no write access to the segments and keeps no index. */
    const struct survey_observer *observer;
};

/* Fills facts->files. A missing directory is not an error. */
enum err survey_files(const struct survey *survey, struct log_facts *facts);
/* Returns the checksum of the directory's names, as in struct log_files, or 0 after an error. */
uint64_t survey_name_checksum(struct env_fs *fs, const char *path);
/* Fills facts->epoch_file, after survey_files. */
enum err survey_epochs(const struct survey *survey, struct log_facts *facts);
/* Returns the index of the first segment that may not have been synced, or whose leader epochs are
 * unknown. It and all later ones are recovered. */
size_t survey_first_recovered(const struct survey *survey, const struct log_facts *facts);
/* Fills the remaining facts, after survey_epochs.
 *
 * Errors: ERR_UNSUPPORTED for a message in format v0 or v1; ERR_CANCELLED; ERR_IO if a failed read
 * hides the end of the log; or the error of another file operation. */
enum err survey_segments(const struct survey *survey, struct log_facts *facts);
/* Frees the facts, and zeroes all but `traits` and `checkpoints`. */
void survey_free(struct log_facts *facts);
