/* Internal interface for voter sets, their history and the peer table. quorum_internal.h includes
 * this file. */
#pragma once

#include "broker/quorum/quorum_internal.h"

/* Returns true if the replica is this voter. A voter without a directory ID matches by node ID. */
bool quorum_voter_key_matches(const struct quorum_voter *voter, int32_t id,
                              const struct uuid *directory_id);
const struct quorum_voter *quorum_set_find(const struct quorum_voter_set *set, int32_t id);
bool quorum_voter_equal(const struct quorum_voter *a, const struct quorum_voter *b);
/* Inserts in node ID order. Returns false if the ID is already present or the set is full. */
bool quorum_set_add(struct quorum_voter_set *set, const struct quorum_voter *voter);
void quorum_set_remove(struct quorum_voter_set *set, int32_t id);
/* Builds the voter entry that describes this node. */
void quorum_voter_self(const struct quorum *quorum, struct quorum_voter *out);
void quorum_put_voters(struct wire_out *value, const struct quorum_voter_set *set);
void quorum_put_version(struct wire_out *value, int16_t version);
/* Copies the listeners of a request or record into `voter`. The one named `listener` becomes the
 * voter's address. Evaluates to false if there are too many listeners or one is invalid. */
#define QUORUM_PARSE_LISTENERS(voter, listeners, listener)                                         \
    __extension__({                                                                                \
        bool good_ = true;                                                                         \
        (voter)->endpoint_count = 0;                                                               \
        for (int32_t i_ = 0; good_ && i_ < (listeners).count; i_++) {                              \
            good_ =                                                                                \
                quorum_voter_add_listener((voter), (listener), (listeners).items[i_].name,         \
                                          (listeners).items[i_].host, (listeners).items[i_].port); \
        }                                                                                          \
        good_;                                                                                     \
    })
/* Sets a request's listener array to this node's listeners, using `storage` for the elements. */
#define QUORUM_PUT_LISTENERS(config, array, storage)                                               \
    do {                                                                                           \
        (array).items = (storage);                                                                 \
        (array).count = (config)->endpoint_count;                                                  \
        for (int32_t i_ = 0; i_ < (array).count; i_++) {                                           \
            (array).items[i_].name = wire_str((config)->endpoints[i_].name);                       \
            (array).items[i_].host = wire_str((config)->endpoints[i_].host);                       \
            (array).items[i_].port = (config)->endpoints[i_].port;                                 \
        }                                                                                          \
    } while (0)
bool quorum_voter_add_listener(struct quorum_voter *voter, const char *listener,
                               struct wire_str name, struct wire_str host, int32_t port);
enum err quorum_parse_voters(const char *listener, struct wire_bytes value,
                             struct quorum_voter_set *out, struct err_text *text);

void quorum_history_free(struct quorum_history *history);
void quorum_history_clear(struct quorum_history *history);
void quorum_history_trim(struct quorum_history *history, int64_t start_offset);
void quorum_history_add(struct quorum_history *history, int64_t offset,
                        const struct quorum_voter_set *set);
void quorum_history_add_version(struct quorum_history *history, int64_t offset, int16_t version);
/* Returns the voter set in effect at `offset`, or NULL if no VotersRecord precedes it. */
const struct quorum_voters_entry *quorum_history_at(const struct quorum_history *history,
                                                    int64_t offset);
int16_t quorum_history_version_at(const struct quorum_history *history, int64_t offset);
/* Adds the VotersRecords and KRaftVersionRecords in the validated batches at `data` to the voter
 * set history. For a snapshot, `offset` is the log offset at which they all take effect. For log
 * batches, pass INT64_MIN to use each record's own offset. */
enum err quorum_history_read(struct quorum *quorum, const uint8_t *data, size_t size,
                             int64_t offset, struct err_text *text);
/* Updates the peer table and this node's role after the history has changed. */
void quorum_history_apply(struct quorum *quorum);
void quorum_history_truncate(struct quorum *quorum, int64_t end_offset);

/* Adds the log's voter records in [from_offset, end_offset) to the history and applies it. Then
 * calls `done`, possibly before it returns, unless the quorum has failed or is closing. */
void quorum_recover_voters(struct quorum *quorum, int64_t from_offset, int64_t end_offset,
                           void (*done)(struct quorum *quorum));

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
void quorum_peers_init(struct quorum *quorum);
void quorum_peers_set_voters(struct quorum *quorum, const struct quorum_voter_set *set);
/* Finds or adds a peer, which need not be a voter, and updates its address. Returns NULL if the
 * peer is unknown and `at` is NULL. */
struct quorum_peer *quorum_add_peer(struct quorum *quorum, int32_t id,
                                    const struct quorum_endpoint *at);

void quorum_handle_add_voter(struct quorum *quorum, struct quorum_pending *pending);
void quorum_handle_remove_voter(struct quorum *quorum, struct quorum_pending *pending);
void quorum_handle_update_voter(struct quorum *quorum, struct quorum_pending *pending);
/* Fails the pending voter change if it has timed out, or sends ApiVersions to the voter being
 * added. Also makes the leader resign once its own removal has committed. */
void quorum_change_poll(struct quorum *quorum);
/* Completes the pending voter change if the high watermark has passed its record. */
void quorum_change_committed(struct quorum *quorum);
void quorum_change_end(struct quorum *quorum, int16_t error, const char *why);
void quorum_on_api_versions(struct quorum *quorum, struct quorum_peer *peer, const void *response);
void quorum_on_api_versions_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error);

/* Sends UpdateRaftVoter, AddRaftVoter or RemoveRaftVoter for this node if one is due. Returns true
 * if a request was sent. */
bool quorum_join_poll(struct quorum *quorum, struct quorum_peer *leader);
void quorum_on_join_response(struct quorum *quorum, struct quorum_peer *peer, const void *response);
void quorum_on_join_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error);

/* These start and stop the leader's collection of the voters' directory IDs and listeners. The
 * leader needs them to upgrade kraft.version from 0 to 1. */
void quorum_upgrade_begin(struct quorum *quorum);
void quorum_upgrade_end(struct quorum *quorum);

/* Decodes a KRaftVersionRecord. Returns ERR_UNSUPPORTED for a level that this build lacks. */
enum err quorum_parse_version(struct wire_bytes value, int16_t *level, struct err_text *text);
