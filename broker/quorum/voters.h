/* Inside room quorum: who votes, by what the log says, and whom we speak to. Included at the end of
 * quorum_internal.h. */
#ifndef BROKER_QUORUM_VOTERS_H
#define BROKER_QUORUM_VOTERS_H

#include "broker/quorum/quorum_internal.h"

/* voters.c */
bool quorum_key_fits(const struct quorum_voter *voter, int32_t id, const struct uuid *directory_id);
const struct quorum_voter *quorum_set_find(const struct quorum_voter_set *set, int32_t id);
bool quorum_voter_equal(const struct quorum_voter *a, const struct quorum_voter *b);
/* By id. False: it is there already, or the set is full. */
bool quorum_set_add(struct quorum_voter_set *set, const struct quorum_voter *voter);
void quorum_set_remove(struct quorum_voter_set *set, int32_t id);
/* This node as a voter. */
void quorum_voter_self(const struct quorum *quorum, struct quorum_voter *out);
void quorum_put_voters(struct wire_out *value, const struct quorum_voter_set *set);
void quorum_put_version(struct wire_out *value, int16_t version);
/* The listeners of a request or record into `voter`; `listener` is whose address counts. False
 * when there are too many, or one has no address. */
#define QUORUM_TAKE_LISTENERS(voter, listeners, listener)                                          \
    __extension__({                                                                                \
        bool good_ = true;                                                                         \
        (voter)->endpoint_count = 0;                                                               \
        for (int32_t i_ = 0; good_ && i_ < (listeners).count; i_++) {                              \
            good_ = quorum_voter_listener((voter), (listener), (listeners).items[i_].name,         \
                                          (listeners).items[i_].host, (listeners).items[i_].port); \
        }                                                                                          \
        good_;                                                                                     \
    })
bool quorum_voter_listener(struct quorum_voter *voter, const char *listener, struct wire_str name,
                           struct wire_str host, int32_t port);
enum err quorum_take_voters(const char *listener, struct wire_bytes value,
                            struct quorum_voter_set *out, struct err_text *text);

/* voter_history.c */
void quorum_history_free(struct quorum_history *history);
void quorum_history_clear(struct quorum_history *history);
void quorum_history_trim(struct quorum_history *history, int64_t start_offset);
void quorum_history_add(struct quorum_history *history, int64_t offset,
                        const struct quorum_voter_set *set);
void quorum_history_add_version(struct quorum_history *history, int64_t offset, int16_t version);
/* NULL: the log has said nothing up to that offset. */
const struct quorum_voters_entry *quorum_history_at(const struct quorum_history *history,
                                                    int64_t offset);
int16_t quorum_history_version_at(const struct quorum_history *history, int64_t offset);
/* What whole, sound batches say goes into our history: at their offsets, or all at `offset` when
 * that is not INT64_MIN. */
enum err quorum_history_read(struct quorum *quorum, const uint8_t *data, size_t size,
                             int64_t offset, struct err_text *text);
/* After what was appended, read or cut off: the voters are what the history says. */
void quorum_history_apply(struct quorum *quorum);
void quorum_history_cut_log(struct quorum *quorum, int64_t end_offset);

/* voter_recovery.c */
void quorum_scan_begin(struct quorum *quorum, int64_t from_offset); /* then quorum-state is read */

/* peer_table.c */
#define FOR_EACH_VOTER(quorum, i)                                                                  \
    for (int32_t i = quorum_next_voter(quorum, -1); i >= 0; i = quorum_next_voter(quorum, i))
#define FOR_EACH_PEER(quorum, i)                                                                   \
    for (int32_t i = quorum_next_peer(quorum, -1); i >= 0; i = quorum_next_peer(quorum, i))
int32_t quorum_next_voter(const struct quorum *quorum, int32_t after); /* -1 none */
int32_t quorum_next_peer(const struct quorum *quorum, int32_t after);
struct quorum_peer *quorum_peer_of(struct quorum *quorum, int32_t id);    /* NULL: no voter */
struct quorum_peer *quorum_contact_of(struct quorum *quorum, int32_t id); /* NULL: not known */
bool quorum_is_voter(const struct quorum *quorum, int32_t id);
/* The voter that such a replica is; NULL: none. */
struct quorum_peer *quorum_voter_of(struct quorum *quorum, int32_t id,
                                    const struct uuid *directory_id);
bool quorum_votes(const struct quorum *quorum); /* this node is a voter */
/* It is a voter; or its log says that it was and is no more, and that is not known to be committed:
 * then nobody else may have as much as it has, and it counts the votes of the others. */
bool quorum_may_stand(const struct quorum *quorum);
void quorum_roster_init(struct quorum *quorum);
void quorum_roster_set(struct quorum *quorum, const struct quorum_voter_set *set);
/* One that may not be a voter, and where it is. */
struct quorum_peer *quorum_roster_meet(struct quorum *quorum, int32_t id,
                                       const struct quorum_endpoint *at);

/* handle_voter_change.c */
void quorum_serve_add(struct quorum *quorum, struct quorum_waiting *waiting);
void quorum_serve_remove(struct quorum *quorum, struct quorum_waiting *waiting);
void quorum_serve_update(struct quorum *quorum, struct quorum_waiting *waiting);
void quorum_change_step(struct quorum *quorum); /* time may be over, or something to be asked */
void quorum_change_committed(struct quorum *quorum); /* the high watermark has moved */
void quorum_change_end(struct quorum *quorum, int16_t error, const char *why);
void quorum_change_asked(struct quorum *quorum, struct quorum_peer *peer, const void *response);
void quorum_change_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error);

/* auto_join.c */
/* True when something was sent. */
bool quorum_join_ask(struct quorum *quorum, struct quorum_peer *leader);
void quorum_join_answered(struct quorum *quorum, struct quorum_peer *peer, const void *response);
void quorum_join_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error);

/* kraft_version.c */
void quorum_upgrade_begin(struct quorum *quorum); /* this node leads */
void quorum_upgrade_end(struct quorum *quorum);   /* no more */

/* Decodes a KRaftVersionRecord. Returns ERR_UNSUPPORTED for a level that this build lacks. */
enum err quorum_parse_version(struct wire_bytes value, int16_t *level, struct err_text *text);

#endif
