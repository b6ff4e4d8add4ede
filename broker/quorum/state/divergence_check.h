/* Keeps nodes apart whose committed metadata has diverged, although they have the same cluster id.
 * An uncommitted end that diverges is normal in Raft, and follower.c truncates it.
 *
 * Happy path: Fetch, Vote and BeginQuorumEpoch carry the sender's last committed record in both
 * directions (epoch_table.h), and the receiver's own log does not contradict it. Envelope carries
 * it to the controller.
 *
 * Failure modes: a node rejects a request from a node with diverged metadata, and ignores such a
 * response. It keeps running without that leader and keeps asking, so it rejoins its own quorum
 * when that returns. The evidence is the log itself, which every start reads again. Apache Kafka
 * sends no mark, so a Kafka leader is refused only if it asks to truncate a committed record. */
#pragma once

#include "broker/quorum/state/state.h"

/* In these functions, `own` is quorum_committed_mark(). */

/* Returns the value for a request's `commit_mark` field, which is valid until the next call. */
struct wire_bytes divergence_check_field(struct quorum *quorum, struct commit_mark own);
/* Returns true if another node's `commit_mark` field comes from a node with diverged metadata. */
bool divergence_check_contradicts(const struct quorum *quorum, struct commit_mark own,
                                  struct wire_bytes field);
/* Returns false, and fills in the response, if the request comes from a node with diverged
 * metadata. */
bool divergence_check_request(struct quorum *quorum, struct commit_mark own, struct api_call *call);
/* Adds this node's mark to a response that is about to be sent. */
void divergence_check_add_mark(struct quorum *quorum, struct commit_mark own,
                               struct api_call *call);
/* Returns false, after divergence_check_report(), if the response comes from a node with diverged
 * metadata. */
bool divergence_check_response(struct quorum *quorum, struct commit_mark own,
                               struct quorum_peer *peer, const void *response);
/* Logs that the peer has diverged metadata, with the remedy. */
void divergence_check_report(struct quorum *quorum, const struct quorum_peer *peer,
                             const char *evidence);
