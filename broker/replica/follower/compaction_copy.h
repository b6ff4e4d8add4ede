/* Replaces a log that has missed a compaction with a new copy. */
#pragma once

#include "broker/replica/replica.h"
#include "common/wire/messages/fetch.h"

/* Returns true if `offset` is only in the old log that an unfinished copy is replacing. */
bool compaction_has_set_aside(const struct replica *replica, int64_t offset);

/* The rest is private to the replica module. */

/* Returns an offset that is known to be committed. An unfinished copy ends below it. */
int64_t compaction_committed_offset(const struct replica *replica);
/* Called whenever an offset or the ISR may have changed. */
void compaction_advance(struct replica *replica);
/* Returns the clean offset for a follower's Fetch request, or 0 if the topic is not compacted. */
int64_t compaction_reported_offset(const struct replica *replica);

/* Returns true if only a new copy of the whole log can repair its damage. */
bool compaction_needs_copy(const struct replica *replica);
/* Handles the leader's permission to discard the log. Returns true if the replica has stopped
 * following. */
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
void compaction_forget_outdated_log(struct replica *replica);
