/* The exchange of compaction progress between the replicas of a partition (see compaction.c). */
#pragma once

#include "broker/replica/replica.h"
#include "common/wire/messages/fetch.h"

struct follower;

/* Fills in the private tags of a Fetch response for another replica. Call it before the read, and
 * take the removed offset again afterwards if the tags were set: a compaction may run meanwhile.
 * The end of the last damaged range is reported for any log. */
void compaction_describe(const struct log *log, struct fetch_response_partition *part);

/* Returns true if `offset` is only in the old log that an unfinished copy is replacing. */
bool compaction_has_set_aside(const struct replica *replica, int64_t offset);

/* The rest is private to the replica module. */

/* Returns an offset that is known to be committed. An unfinished copy ends below it. */
int64_t compaction_committed_offset(const struct replica *replica);
/* Called whenever an offset or the ISR may have changed. */
void compaction_advance(struct replica *replica);
/* Returns true if this leader holds tombstones or markers that a follower has not compacted. */
bool compaction_is_waiting(const struct replica *replica);
void compaction_warn_if_waiting(struct replica *replica);
void compaction_on_fetch(struct replica *replica, struct follower *follower,
                         const struct replica_fetch *fetch);
/* Returns the clean offset for a follower's Fetch request, or 0 if the topic is not compacted. */
int64_t compaction_reported_offset(const struct replica *replica);

/* Begins to replace a damaged log that has missed a compaction. Broker `source_id` has the damaged
 * offsets. Call this repeatedly: a leader can hand over only while that broker is in sync. */
void compaction_request_copy(struct replica *replica, int32_t source_id);
/* Returns true if this leader lets the follower discard its log and copy the partition again. */
bool compaction_allows_copy(const struct replica *replica, const struct follower *follower);
/* Returns the follower that the pending ISR change removes for such a copy, or -1. */
int32_t compaction_discarding_follower(const struct replica *replica);
/* Handles that permission in a follower. Returns true if the replica has stopped following. */
bool compaction_on_copy_allowed(struct replica *replica);

/* Returns to the old log if a copy that cannot go on has fewer records. Returns true if so; the
 * replica has then stopped following. `cause` is for the log. */
bool compaction_abandon_copy(struct replica *replica, const char *cause);

enum compaction_verdict {
    COMPACTION_UP_TO_DATE,
    COMPACTION_OUTDATED,     /* The log must not grow, and cannot be replaced yet. */
    COMPACTION_COPYING_AGAIN /* The replica has stopped following, and its log is closing. */
};

/* Applies the private tags of a successful Fetch response, before its records are appended. */
enum compaction_verdict compaction_check_response(struct replica *replica,
                                                  const struct fetch_response_partition *part);

/* Renames the directory of a closed log that has missed a compaction, or renames it back. `done`
 * must call compaction_on_set_aside if the rename has succeeded. */
void compaction_set_aside(struct replica *replica,
                          void (*done)(void *ctx, enum err error, const struct err_text *text));
void compaction_on_set_aside(struct replica *replica);
/* Finds the old directory of a copy that a restart has interrupted. */
void compaction_on_log_opened(struct replica *replica);
/* Deletes the old directory, if there is one. */
void compaction_on_replica_dropped(struct replica *replica);
/* Frees the replica's record of its old directory, and leaves that directory on disk. */
void compaction_forget_copy(struct replica *replica);
