/* Sets of voters and their records. Private to the quorum module. */
#pragma once

#include "broker/quorum/state/state.h"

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
/* Returns false if the host or port is invalid. */
bool quorum_parse_endpoint(struct wire_str host, int32_t port, struct quorum_endpoint *out);
bool quorum_voter_add_listener(struct quorum_voter *voter, const char *listener,
                               struct wire_str name, struct wire_str host, int32_t port);
enum err quorum_parse_voters(const char *listener, struct wire_bytes value,
                             struct quorum_voter_set *out, struct err_text *text);
