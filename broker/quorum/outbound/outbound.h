/* The requests that each role sends, and the handling of their responses. */
#pragma once

#include "broker/quorum/storage/storage.h"

void quorum_send_begin_epoch(struct quorum *quorum);
void quorum_on_begin_epoch_response(struct quorum *quorum, struct quorum_peer *peer,
                                    const void *response);
void quorum_send_end_epoch(struct quorum *quorum);
void quorum_on_end_epoch_response(struct quorum *quorum, struct quorum_peer *peer,
                                  const void *response);

/* Sends UpdateRaftVoter, AddRaftVoter or RemoveRaftVoter for this node if one is due. Returns true
 * if a request was sent. */
bool quorum_join_poll(struct quorum *quorum, struct quorum_peer *leader);
void quorum_on_join_response(struct quorum *quorum, struct quorum_peer *peer, const void *response);
void quorum_on_join_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error);

void quorum_request_votes(struct quorum *quorum);
void quorum_count_votes(struct quorum *quorum);
void quorum_on_vote_response(struct quorum *quorum, struct quorum_peer *peer, const void *response);
void quorum_check_candidate(const struct quorum *quorum); /* asserts invariants in any role */

/* Stops following a peer that has diverged metadata, and delays the next request to it. */
void quorum_refuse_peer(struct quorum *quorum, struct quorum_peer *peer);
void quorum_send_fetch(struct quorum *quorum, struct quorum_peer *peer);
/* Advances the high watermark after an fsync or a Fetch response. */
void quorum_follower_update_watermark(struct quorum *quorum);
void quorum_on_fetch_response(struct quorum *quorum, struct quorum_peer *peer,
                              const void *response);
/* If this node started with an empty disk and may not vote yet, sends a Fetch to each voter whose
 * epoch it does not know. It must learn all their epochs before it can vote safely. */
void quorum_probe_voter_epochs(struct quorum *quorum);
void quorum_on_fetch_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error);
void quorum_check_follower(const struct quorum *quorum); /* asserts invariants in any role */

/* Returns true while a follower must not fetch, because it might report too low an epoch for its
 * damaged last batch. The leader would then have it truncate records that it has acknowledged. */
bool quorum_last_epoch_is_in_repair(const struct quorum *quorum);
/* Asks the peer for the first gap. Returns false if there is none, or if no request is due. */
bool quorum_send_repair_fetch(struct quorum *quorum, struct quorum_peer *peer);
void quorum_on_repair_response(struct quorum *quorum, struct quorum_peer *peer,
                               const struct fetch_response_partition *partition);

/* Starts to download the snapshot that the leader has offered, if it is valid. */
void quorum_download_begin(struct quorum *quorum, int64_t end_offset, int32_t epoch);
void quorum_download_from(struct quorum *quorum, int32_t source_id, struct quorum_snapshot_id id);
void quorum_send_fetch_snapshot(struct quorum *quorum, struct quorum_peer *peer);
void quorum_on_fetch_snapshot_response(struct quorum *quorum, struct quorum_peer *peer,
                                       const void *response);
