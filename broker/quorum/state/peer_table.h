/* The table of nodes that this node can send requests to. Entries never move, so a pointer to a
 * peer stays valid while the peer is in use. */
#pragma once

#include "common/base/prelude.h"

struct quorum;
struct quorum_endpoint;
struct quorum_voter_set;
struct uuid;

/* These loops iterate over indexes into quorum->peers. */
#define FOR_EACH_VOTER(quorum, i)                                                                  \
    for (int32_t i = quorum_next_voter(quorum, -1); i >= 0; i = quorum_next_voter(quorum, i))
#define FOR_EACH_PEER(quorum, i)                                                                   \
    for (int32_t i = quorum_next_peer(quorum, -1); i >= 0; i = quorum_next_peer(quorum, i))
/* Returns the index in quorum->peers of the next voter after index `after`, or -1 if there is
 * none. */
int32_t quorum_next_voter(const struct quorum *quorum, int32_t after);
int32_t quorum_next_peer(const struct quorum *quorum, int32_t after);
struct quorum_peer *quorum_find_voter(struct quorum *quorum, int32_t id); /* NULL if not a voter */
struct quorum_peer *quorum_find_peer(struct quorum *quorum, int32_t id);  /* NULL if unknown */
bool quorum_is_voter(const struct quorum *quorum, int32_t id);
/* Returns the voter with this node ID and directory ID, or NULL. */
struct quorum_peer *quorum_find_voter_by_key(struct quorum *quorum, int32_t id,
                                             const struct uuid *directory_id);
bool quorum_self_is_voter(const struct quorum *quorum);
/* Returns true if this node may stand for election. A voter may, and so may a removed voter whose
 * removal is not known to be committed, because it might have the only up-to-date log. */
bool quorum_can_be_candidate(const struct quorum *quorum);
/* Returns false if this node is the only voter. */
bool quorum_has_remote_voters(const struct quorum *quorum);
bool quorum_all_epochs_known(const struct quorum *quorum);
void quorum_peers_init(struct quorum *quorum);
void quorum_peers_set_voters(struct quorum *quorum, const struct quorum_voter_set *set);
/* Makes the table match the latest set of the voter history. */
void quorum_peers_update(struct quorum *quorum);
/* If all voters move at once, no leader can store their new addresses. A node that has itself moved
 * therefore offers a voter's pre-vote to each bootstrap server in turn. Returns the server to try,
 * or NULL for the voter's own address. */
const struct quorum_endpoint *quorum_guess_address(struct quorum *quorum, struct quorum_peer *peer);
/* Notes that the last pre-vote has reached the voter, or has found that it is not there. */
void quorum_note_search(struct quorum *quorum, struct quorum_peer *peer, bool is_found);
/* Finds or adds a peer, which need not be a voter, and updates its address. Returns NULL if the
 * peer is unknown and `at` is NULL. */
struct quorum_peer *quorum_add_peer(struct quorum *quorum, int32_t id,
                                    const struct quorum_endpoint *at);
