/* Keeps a follower's own entry in the voter set current (KIP-853, KIP-1186). */
#pragma once

#include "common/base/prelude.h"

struct quorum;
struct quorum_peer;

/* Sends UpdateRaftVoter, AddRaftVoter or RemoveRaftVoter for this node if one is due. Returns true
 * if a request was sent. */
bool quorum_join_poll(struct quorum *quorum, struct quorum_peer *leader);
void quorum_on_join_response(struct quorum *quorum, struct quorum_peer *peer, const void *response);
void quorum_on_join_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error);
