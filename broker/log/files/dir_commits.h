/* The commit points of an open log directory (format/commit_point.h). Private to the log module;
 * event loop only. */
#pragma once

#include "broker/log/format/commit_point.h"

struct dir_entry;
struct log;
struct log_dir;

/* A partition's cells form a slot. Slots are numbered from 1 (dir_entry.commit_slot). */
struct dir_commits {
    /* Set only once, so jobs may use it. NULL while a full disk prevents its creation. */
    struct env_file *_Atomic file;
    struct commit_points recovered; /* the content of the first slots at startup */
    uint32_t slot_count;
    uint32_t *free_slots;
    size_t free_count;
    size_t free_capacity;
    bool is_creating_file;
};

/* Returns the point that a job writes once the log is durable up to `end_offset`. During a
 * truncation, only a new tag gets a point. */
struct commit_point dir_commits_prepare(struct log *log, enum commit_cell cell, uint32_t tag,
                                        int64_t end_offset);
/* Creates the file in the background, if the disk was full when the directory was opened. */
void dir_commits_ensure_file(struct log_dir *dir);
/* Returns the point that the entry's slot held at startup. The caller checks its tag. */
struct commit_point dir_commits_recovered(const struct log_dir *dir, const struct dir_entry *entry);
/* Returns the point for commit_point_save(). A log that was closed cleanly needs none. */
struct commit_point dir_commits_to_save(const struct log_dir *dir, const struct dir_entry *entry);
void dir_commits_fini(struct log_dir *dir);
