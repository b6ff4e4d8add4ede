/* Decides which restore points a partition's backup history keeps. These functions do no I/O, and
 * may run on any thread. schema/backup_description.msg explains the fields, and ../README.md the
 * objects. Times are Unix times. */
#pragma once

#include "common/wire/backup.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/stored_values.h"

/* The generation of whatever was in the store before the history began. */
enum { BACKUP_UNREAD_GENERATION = -1 };

/* A lower remote.backup.history.ms takes effect once the former value has passed. The descriptions
 * store this struct, so the rule also holds for a cluster that has lost its newer settings. */
struct backup_history_setting {
    int64_t configured_ms;
    int64_t former_ms; /* 0 if no former value applies. */
    int64_t former_until_ms;
};

#define BACKUP_HISTORY_SETTING_OF(description)                                                     \
    ((struct backup_history_setting){(description)->history_ms, (description)->former_history_ms,  \
                                     (description)->former_until_ms})

/* Returns the successor of `old`, which may have any values. See env_expiry_ms() and
 * env_retention_start_ms() for the two times. */
struct backup_history_setting backup_history_next_setting(struct backup_history_setting old,
                                                          int64_t configured_ms, int64_t expiry_ms,
                                                          int64_t start_ms);

/* What a log's settings keep. INT64_MAX stands for no limit. */
struct retention_limits {
    int64_t ms;
    int64_t bytes;
    bool is_uncompacted;
};

enum stricter_cleanup { STRICTER_RETENTION = 1, STRICTER_COMPACTION = 2 };

/* Returns the bits of enum stricter_cleanup by which `limits` keep less than `other`. */
int8_t backup_history_compare_limits(struct retention_limits limits, struct retention_limits other);

struct backup_history_policy {
    struct retention_limits limits;
    struct backup_history_setting setting;
    int64_t history_ms;  /* The remote.backup.history.ms that is in effect. */
    int64_t expiry_ms;   /* See env_expiry_ms(). */
    int64_t replaced_ms; /* See env_retention_start_ms(). */
    /* A purge gives up the points from before this metadata offset and this time. 0 if none. */
    int64_t purge_offset;
    int64_t purge_before_ms;
    struct stored_purge_request earlier_purges[BACKUP_EARLIER_PURGES_MAX]; /* Zeroed if unused. */
    int64_t file_history_ms; /* For that field of the description. */
    int64_t keyless_end;     /* See log_keyless_end(). Thinning must not drop such records. */
    bool is_being_restored;  /* A restore may be reading any point, so none is given up. */
};

/* Sets policy->setting from the configured policy->history_ms, and raises that to a former value
 * which still applies to `description`. A purge of all points ends such a value. */
void backup_history_delay_reduction(const struct backup_partition *description,
                                    struct backup_history_policy *policy);

/* Gives `next`, which has only a new newest point, the history of its predecessor `old`. That has a
 * partition count of 0 if the store had no description. `has_loss` says that the log lacks records
 * of `old`.
 *
 * Returns NULL, or a new archive that must be stored before `next`. Its only entry in `archives`
 * describes itself. Both results point into `old` and `arena`. */
struct backup_partition *backup_history_advance(const struct backup_partition *old, bool has_loss,
                                                const struct backup_history_policy *policy,
                                                struct backup_partition *next, struct arena *arena);

/* Prepares a description from a diverged cluster to be continued in the next branch,
 * by a leader of `leader_epoch` whose image ends at `metadata_offset`. */
void backup_history_start_branch(struct backup_partition *description, int32_t leader_epoch,
                                 int64_t metadata_offset);

/* Notes in such a description whether the log's `limits` are stricter than those of its writer.
 * Unless they are raised, the first records that they remove count as a loss. */
void backup_history_revert_limits(struct backup_partition *description,
                                  struct retention_limits limits);

/* Returns true if the description should be written again without a new point. */
bool backup_history_is_due(const struct backup_partition *description,
                           const struct backup_history_policy *policy);

/* Returns the point at `index`, from 0 for the oldest to description->points.count for the newest.
 */
struct backup_partition_point backup_history_point(const struct backup_partition *description,
                                                   int32_t index);
/* Returns the entry that would describe `description` as an archive, without a name or a cause. */
struct backup_partition_archive
backup_history_summarize(const struct backup_partition *description);
/* Returns the leader epoch of the last offset that the chain supplies, or -1 without a segment. */
int32_t backup_history_last_epoch(const struct backup_partition *description);

/* Puts the segments of `older` that supply the offsets from `from_offset` up to the log start
 * offset of `to` before those of `to`, which must all end above that offset. */
void backup_history_prepend(struct backup_partition *to, const struct backup_partition *older,
                            int64_t from_offset, struct arena *arena);

/* Segments, sorted by id and without duplicates. */
struct needed_segments {
    struct backup_partition_reference *items;
    int32_t count;
};

/* Returns the segments that the description's points and archives need, in `arena`. */
struct needed_segments backup_history_segments(const struct backup_partition *description,
                                               struct arena *arena);
/* Returns NULL if there is no segment with this id. */
const struct backup_partition_reference *backup_history_find(struct needed_segments segments,
                                                             const struct uuid *id);
/* Makes the description keep these segments as those of BACKUP_UNREAD_GENERATION. */
void backup_history_keep_unread(struct backup_partition *description,
                                struct needed_segments segments, struct arena *arena);
