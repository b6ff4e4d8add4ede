/* Recognizes a voter that has returned with an old copy of its disk. Such a voter lacks records
 * that it has acknowledged, and could help to elect a leader that lacks them too.
 *
 * Happy path: the leader knows the offset that the logs of all voters have reached. That offset
 * travels in the commit mark (divergence_check.h), and each voter stores it in quorum-state once a
 * minute. No voter's log ends before it.
 *
 * Failure modes: a voter whose log does end before it stores that fact before it fetches again.
 * Until it has caught up with a leader, its pre-vote counts only if all voters grant theirs. A
 * copy that is newer than what the running voters have stored is not recognized; see "Restored
 * disks" in quorum.h. */
#pragma once

#include "broker/quorum/state/state.h"
#include "common/wire/messages/quorum_commit_mark.h"

/* The leader reports that every voter has fsynced the committed records below `end_offset`. */
void old_copy_on_replicated(struct quorum *quorum, int64_t end_offset);
/* Adds this node's facts to a mark, which then points to `voter_ids`. */
void old_copy_fill_mark(const struct quorum *quorum, struct quorum_commit_mark *mark,
                        int32_t voter_ids[QUORUM_VOTERS_MAX]);
/* Handles the mark of a response. Marks in requests are not used: the sender may have another
 * history, which perhaps only the node with the longer log can detect. A response that is no
 * refusal shows that both nodes have made that check. */
void old_copy_on_response(struct quorum *quorum, struct quorum_peer *peer,
                          const struct quorum_commit_mark *mark);
/* This node has become the leader, or has fsynced all records that its leader has committed. */
void old_copy_on_caught_up(struct quorum *quorum);
/* Reports a Fetch from a voter that may have a new disk. The next offset is then stored at once
 * instead of within a minute, so that the former disk is recognized as an old copy if it
 * returns. */
void old_copy_on_wiped_peer(struct quorum *quorum);
