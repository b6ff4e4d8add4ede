/* A commit point says how far a log was durable after one of its commits. With it, recovery tells
 * damage from a torn write (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based
 * Storage", FAST 2018). A log directory keeps them in the cells of one file (FORMAT.md).
 *
 * A cell is written after the sync that it describes. It may be lost or out of date, but it never
 * claims too much. Like a journal entry, it applies only while the log's tag file exists.
 *
 * Functions that take a struct env_fs are for worker threads only. A full disk is not an error. */
#pragma once

#include "broker/log/format/format.h"

#define COMMIT_POINTS_FILE ".barnabas-commits"
/* In a partition directory. The suffix makes other brokers remove the file. */
#define SAVED_COMMIT_POINT_FILE ".barnabas-commit.deleted"

/* Group commits and journal checkpoints run concurrently, so a log has cells for each. Commits
 * alternate between two, so that a torn write leaves the previous point. */
enum commit_cell { CELL_OF_EVEN_COMMIT, CELL_OF_ODD_COMMIT, CELL_OF_JOURNAL, CELLS_PER_LOG };

struct commit_point {
    uint32_t cell; /* the position in the file, in cells */
    uint32_t name_crc;
    uint32_t tag;       /* See journal_tag_path(). 0 means that there is no commit point. */
    int64_t end_offset; /* The records below this offset were durable. */
    /* The offsets [epoch_start, epoch_end) have the leader epoch `epoch`, and the offset before
     * them has `previous_epoch`, or -1. epoch_end is 0 if the epochs are unknown. */
    int32_t epoch;
    int32_t previous_epoch;
    int64_t epoch_start;
    int64_t epoch_end;
    /* These two replace the files that a new log defers (write/epoch_checkpoint.c). */
    int32_t first_epoch;  /* the leader epoch of offset 0, or -1 */
    struct uuid topic_id; /* zero if unknown */
    bool is_written;      /* commit_point_write() has stored the cell. */
};

struct commit_points {
    struct commit_point *items; /* owned */
    size_t count;
    size_t capacity;
};

/* `partition` is TOPIC-PARTITION. `epochs` may be NULL. */
struct commit_point commit_point_of(const char *partition, uint32_t tag, int64_t end_offset,
                                    const struct epochs *epochs);
/* Adds the point's last epoch to the content of a leader-epoch-checkpoint that may be out of date.
 * Returns the offset below which `epochs` is then right, or 0 if the point does not confirm it. */
int64_t commit_point_confirm_epochs(const struct commit_point *point, struct epochs *epochs);

/* Opens or creates the file. *file stays NULL if the disk is full. */
enum err commit_points_open(struct env_fs *fs, const char *dir_path, struct env_file **file,
                            struct err_text *text);
/* Writes the point to its cell, without a sync. Does nothing if point->tag is 0. */
enum err commit_point_write(struct commit_point *point, struct env_fs *fs, struct env_file *file,
                            struct err_text *text);
/* Adds the points durably in new cells at the end of the file. */
enum err commit_points_append(const struct commit_points *points, struct env_fs *fs,
                              const char *dir_path, struct err_text *text);
/* Durably replaces the file with the given points. It reserves cells for more than `log_count`
 * logs, so that their points can be written on a full disk. */
enum err commit_points_replace(const struct commit_points *points, size_t log_count,
                               struct env_fs *fs, const char *dir_path, struct err_text *text);
/* Reads the intact cells into the zeroed `out`. A missing or unreadable file has none. */
void commit_points_read(struct commit_points *out, struct env_fs *fs, const char *dir_path);
/* Merges the points from commit_points_read that still apply to a partition into *out. */
enum err commit_points_find(const struct commit_points *points, struct env_fs *fs,
                            const char *dir_path, const char *partition, struct commit_point *out,
                            struct err_text *text);

/* Durably stores the point in the partition directory at `log_path`, which is about to be renamed
 * and so to lose its cells. Does nothing if the point does not apply to that directory. */
enum err commit_point_save(const struct commit_point *point, struct env_fs *fs,
                           const char *log_path, struct err_text *text);
/* Reads that point. *out is zeroed if the file is missing or damaged, or no longer applies. */
enum err commit_point_read_saved(struct env_fs *fs, const char *log_path, struct commit_point *out,
                                 struct err_text *text);
