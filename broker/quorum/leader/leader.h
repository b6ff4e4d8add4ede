/* The leader's appends, high watermark and check-quorum deadline (Kafka's LeaderState). */
#pragma once

#include "broker/quorum/io/io.h"

bool quorum_append_leader_change(struct quorum *quorum); /* returns false on a fatal error */
/* Appends a VotersRecord, preceded by a KRaftVersionRecord unless `version` is 0. The set takes
 * effect immediately. Returns false on a fatal error. */
bool quorum_append_voters(struct quorum *quorum, int16_t version,
                          const struct quorum_voter_set *set, int64_t *offset);

/* Starts to collect the voters' directory IDs and listeners, which the leader needs to upgrade
 * kraft.version from 0 to 1. */
void quorum_upgrade_begin(struct quorum *quorum);

void quorum_leader_update_watermark(struct quorum *quorum);
/* Unlike quorum_mark_voter_alive(), only counts the voter towards check-quorum. */
void quorum_count_follower(struct quorum *quorum, struct quorum_peer *peer);
/* Puts a new voter set into effect, and restarts the check-quorum timer. */
void quorum_leader_apply_voters(struct quorum *quorum);
/* Records that the leader has received a request from this voter. The leader resigns unless a
 * majority of voters contact it within the check-quorum timeout. */
void quorum_mark_voter_alive(struct quorum *quorum, struct quorum_peer *peer);
/* Records a voter's valid Fetch, which acknowledges all records below `offset`. */
void quorum_on_voter_fetch(struct quorum *quorum, struct quorum_peer *peer, int64_t offset,
                           const struct uuid *directory_id);
void quorum_check_leader(const struct quorum *quorum); /* asserts invariants in any role */
