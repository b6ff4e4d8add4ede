/* Role transitions (Kafka's QuorumState). They send no request; the next quorum_poll() does. */
#pragma once

#include "broker/quorum/leader/leader.h"

/* Records whether voter `id` has an empty log. A node that started with an empty disk may vote once
 * all voters have reported empty logs, because the cluster is then new and it cannot have lost any
 * data. */
void quorum_detect_new_cluster(struct quorum *quorum, int32_t id, int64_t end_offset);
/* Enables voting after an unreadable quorum-state file, if that has become safe. */
void quorum_recover_lost_vote(struct quorum *quorum);

/* Updates the peer table and this node's role after the voter history has changed. */
void quorum_apply_voters(struct quorum *quorum);
/* Reverts the voter changes from `end_offset` on, after the log has been truncated there. */
void quorum_truncate_voters(struct quorum *quorum, int64_t end_offset);
void quorum_become_unattached(struct quorum *quorum, int32_t epoch);
void quorum_become_voted(struct quorum *quorum, int32_t candidate_id, struct uuid directory_id);
void quorum_become_follower(struct quorum *quorum, int32_t epoch, int32_t leader_id);
void quorum_become_prospective(struct quorum *quorum);
void quorum_become_candidate(struct quorum *quorum);
void quorum_become_leader(struct quorum *quorum);
/* Makes the only voter the leader of the next epoch, without an election. */
void quorum_become_sole_leader(struct quorum *quorum);
void quorum_become_resigned(struct quorum *quorum, const char *why);
/* Applies a peer's claim that leader_id (-1 if unknown) leads `epoch`, which must be at least the
 * local epoch. `at` is the leader's address, or NULL. Returns false if the claim conflicts with the
 * known leader. */
bool quorum_maybe_transition(struct quorum *quorum, int32_t epoch, int32_t leader_id,
                             const struct quorum_endpoint *at);
/* Processes the leader and epoch in a response. Returns true if the caller should ignore the rest,
 * because the response is stale or inconsistent, or changed this node's role. */
bool quorum_handle_leader_info(struct quorum *quorum, enum kafka_error kafka_error,
                               int32_t leader_id, int32_t epoch, const struct quorum_endpoint *at);
void quorum_enable_voting(struct quorum *quorum, const char *why);
