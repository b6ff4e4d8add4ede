/* A log's list of damaged ranges, and the jobs that work on it. Private to the log module; the
 * interface is broker/log/repair/damage.h. Event-loop thread only. */
#pragma once

#include "broker/log/log_internal.h"

enum { DAMAGE_POLL_MS = 20 };

struct damage_entry {
    struct log_damage range;
    bool unlinked; /* The file has been removed, and the log may still append through a descriptor.
                    */
    bool header_only; /* as in struct damaged_range */
    bool unreadable;
    /* The segment's indexes and timestamps, and perhaps the leader epoch cache, were built without
     * the batches of this range. */
    bool unindexed;
    bool may_lack_epochs; /* The leader epoch cache may lack one that begins in the range. */
    bool partly_repaired; /* The range is what a patch has left of a larger one. */
};

/* The damaged ranges that one disk job has found, in file order. A zeroed struct is empty. */
struct damage_findings {
    struct damage_entry *entries;
    size_t count;
    size_t capacity;
    struct err_text *cause; /* what is wrong with the first range; NULL if there is none */
    bool may_lack_epochs;   /* Recovery could not confirm the leader epochs of some range. */
};

/* A log allocates this when it first needs it. */
struct damage_list {
    struct log *log;
    struct damage_entry *entries; /* sorted by offset, without overlaps */
    size_t count;
    size_t capacity;
    bool may_lack_epochs;   /* as in struct damage_findings */
    int64_t *check_offsets; /* an offset in each segment that is waiting for a check */
    size_t check_count;
    size_t check_capacity;
    struct offset_list repeated; /* the base offsets of the repeated batches that those look for */
    struct segment_check *check; /* the check in progress, or NULL */
    struct repair_task *repair;  /* the repair that is waiting or running, or NULL */
    bool producers_outdated;     /* Batches that the producer state lacks have become readable. */
    /* Those batches lie within these offsets. They may hold aborted records, so consumers wait. */
    int64_t repaired_from;
    int64_t repaired_to;
    int64_t rebuild_after_ms; /* The producer state is not rebuilt again before this time. */
    int64_t stable_offset;    /* The last stable offset before damage lowered it. */
    bool awaits_checks;       /* The checks of damage_list_on_replay() have not all ended. */
    bool is_restoring_start;  /* log_restore_first_segments() is in progress. */
    struct list delayed_tasks;
    struct env_timer timer; /* armed while any of the above waits */
    int64_t deleted_end;    /* the end of a damaged range below the log start offset, or 0 */
};

/* Adds a range to the findings. May be called on a worker thread. */
void damage_findings_add(struct damage_findings *findings, int64_t segment_base_offset,
                         const struct damaged_range *range, const struct err_text *cause);
void damage_findings_free(struct damage_findings *findings);

/* Returns the log's list, and allocates it if necessary. */
struct damage_list *damage_list_of(struct log *log);
void damage_list_free(struct log *log);
/* Returns the entry that contains `offset`, or NULL. */
struct damage_entry *damage_list_find(const struct log *log, int64_t offset);
/* Lists the ranges that are new, and notifies the owner. The job that found them must not have
 * raced with a change to the segment files. Returns ERR_IO if the list is full. If the owner does
 * not handle damage, takes the log offline and returns ERR_CORRUPT. */
enum err damage_list_report(struct log *log, const struct damage_findings *findings,
                            struct err_text *text);
/* Lists the ranges that recovery or a truncation has passed while it rebuilt a segment's indexes,
 * and has those located that it passed while it replayed the producer state. */
void damage_list_adopt(struct log *log, const struct damage_findings *findings);
/* Replaces `range`, if it is still listed, with the `count` entries in `rest`. Moves the later
 * ranges of its segment by `shift_bytes`. */
void damage_list_replace(struct log *log, const struct log_damage *range,
                         const struct damage_entry *rest, size_t count, int64_t shift_bytes);
/* Records that the offsets [first_offset, next_offset) have become readable. */
void damage_list_on_patch(struct log *log, int64_t first_offset, int64_t next_offset);
/* Removes the ranges that lie within the offsets [from, to). A range that begins below `from` and
 * ends within them is shortened. */
void damage_list_remove(struct log *log, int64_t from, int64_t to);
/* While this is true, no gap index or manifest may be built from the segments, because either would
 * vouch for the gap. */
bool damage_has_unconfirmed_gap(const struct log *log);
/* Returns the error for a read that begins inside the range. */
enum err damage_read_error(const struct log *log, const struct log_damage *range,
                           struct err_text *text);
/* Returns the error for a read of `segment`, and sets read->text and read->damage_end_offset.
 * Otherwise lowers *limit_offset to the next damaged range. */
enum err damage_list_check_read(const struct log *log, const struct segment *segment,
                                struct log_read *read, int64_t *limit_offset);
/* Makes an unsubmitted task complete with ERR_CANCELLED after a short time, so that its owner
 * tries again. */
void damage_list_delay(struct log *log, struct task *task);
/* Returns true if the segment's time index lacks damaged batches that may yet be repaired. */
bool damage_hides_timestamps(const struct log *log, const struct segment *segment);
/* Returns true if a range that ends above `offset` is in the state LOG_DAMAGE_REPAIRING. */
bool damage_is_repairing_above(const struct log *log, int64_t offset);
/* Returns true while the producer state lacks batches that are about to be repaired. */
bool damage_blocks_producers(const struct log *log);
/* Returns the `start_offset` for a producers_replay() that must include all of the log's segments.
 */
int64_t log_replay_start(const struct log *log);
/* Returns true if the producer state lacks batches of which an unavailable replica may have a copy,
 * and the producer's new batch may follow one of them or, if it seems `is_in_order`, repeat one. */
bool damage_hides_sequences(const struct log *log, int64_t producer_id, bool is_in_order);
/* Saves the last stable offset for log_reported_stable_offset(), before damage lowers it. */
void damage_save_stable_offset(struct log *log);
/* Lists the damage that a replay of the producer state has passed. Until then, consumers get none
 * of those batches, which a cache or an open file may still hold, because their transactions are
 * unknown. */
void damage_list_on_replay(struct log *log);
/* Starts whatever is due: a repair, a check, or rebuilding the producer state. */
void damage_schedule(struct log *log);

/* Each starts its job if it can run now, and returns true if it has to be called again later. */
bool repair_step(struct log *log);
bool segment_check_step(struct log *log);
