/* Handles AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter on the leader (KIP-853). */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/kafka_error.h"

struct quorum;
struct quorum_peer;
struct quorum_pending;

void quorum_handle_add_voter(struct quorum *quorum, struct quorum_pending *pending);
void quorum_handle_remove_voter(struct quorum *quorum, struct quorum_pending *pending);
void quorum_handle_update_voter(struct quorum *quorum, struct quorum_pending *pending);
/* Fails the pending voter change if it has timed out, or sends ApiVersions to the voter being
 * added. Also makes the leader resign once its own removal has committed. */
void quorum_change_poll(struct quorum *quorum);
/* Completes the pending voter change if the high watermark has passed its record. */
void quorum_change_committed(struct quorum *quorum);
void quorum_change_end(struct quorum *quorum, enum kafka_error error, const char *why);
void quorum_on_api_versions(struct quorum *quorum, struct quorum_peer *peer, const void *response);
void quorum_on_api_versions_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error);
