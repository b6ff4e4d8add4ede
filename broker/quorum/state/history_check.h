/* Keeps nodes with different metadata histories apart, although they have the same cluster id.
 *
 * Happy path: Fetch, Vote and BeginQuorumEpoch carry the sender's last committed record in both
 * directions (epoch_table.h), and the receiver's own log does not contradict it. Envelope carries
 * it to the controller.
 *
 * Failure modes: a node rejects a request from another history, and ignores such a response. It
 * keeps running without that leader and keeps asking, so it rejoins its own quorum when that
 * returns. The evidence is the log itself, which every start reads again. Apache Kafka sends no
 * mark. Their leader is refused if it would have a committed record truncated. */
#pragma once

#include "broker/quorum/state/state.h"

/* In these functions, `own` is quorum_committed_mark(). */

/* Returns the value for a request's `history` field, which is valid until the next call. */
struct wire_bytes history_check_field(struct quorum *quorum, struct history_mark own);
/* Returns true if another node's `history` field comes from another history. */
bool history_check_contradicts(const struct quorum *quorum, struct history_mark own,
                               struct wire_bytes field);
/* Returns false, and fills in the response, if the request comes from another history. */
bool history_check_request(struct quorum *quorum, struct history_mark own, struct api_call *call);
/* Adds this node's mark to a response that is about to be sent. */
void history_check_add_mark(struct quorum *quorum, struct history_mark own, struct api_call *call);
/* Returns false, after history_check_report(), if the response comes from another history. */
bool history_check_response(struct quorum *quorum, struct history_mark own,
                            struct quorum_peer *peer, const void *response);
/* Logs that the peer has another history, with the remedy. */
void history_check_report(struct quorum *quorum, const struct quorum_peer *peer,
                          const char *evidence);
