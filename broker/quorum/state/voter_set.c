/* Voter set operations, and the encoding of KRaftVersionRecord and VotersRecord (KIP-853, Kafka's
 * VoterSet). */
#include "broker/quorum/state/voter_set.h"

#include "broker/quorum/state/state.h"
#include "common/base/utf8.h"
#include "common/wire/messages/k_raft_version_record.h"
#include "common/wire/messages/voters_record.h"

bool quorum_voter_key_matches(const struct quorum_voter *voter, int32_t id,
                              const struct uuid *directory_id)
{
    return voter->id == id &&
           (uuid_is_zero(&voter->directory_id) || uuid_equal(&voter->directory_id, directory_id));
}

const struct quorum_voter *quorum_set_find(const struct quorum_voter_set *set, int32_t id)
{
    return ARRAY_FIND(voter, set->voters, set->count, voter->id == id);
}

static bool same_endpoint(const struct quorum_endpoint *a, const struct quorum_endpoint *b)
{
    return strcasecmp(a->name, b->name) == 0 && strcmp(a->host, b->host) == 0 && a->port == b->port;
}

bool quorum_voter_equal(const struct quorum_voter *a, const struct quorum_voter *b)
{
    bool same = a->id == b->id && uuid_equal(&a->directory_id, &b->directory_id) &&
                a->min_version == b->min_version && a->max_version == b->max_version &&
                a->endpoint_count == b->endpoint_count;
    for (int32_t i = 0; same && i < a->endpoint_count; i++) {
        bool found = ARRAY_ANY(endpoint, b->endpoints, b->endpoint_count,
                               same_endpoint(&a->endpoints[i], endpoint));
        same = found;
    }
    return same;
}

bool quorum_set_add(struct quorum_voter_set *set, const struct quorum_voter *voter)
{
    if (quorum_set_find(set, voter->id) != NULL || set->count == QUORUM_VOTERS_MAX) {
        return false;
    }
    int32_t at = set->count++;
    for (; at > 0 && set->voters[at - 1].id > voter->id; at--) {
        set->voters[at] = set->voters[at - 1];
    }
    set->voters[at] = *voter;
    return true;
}

void quorum_set_remove(struct quorum_voter_set *set, int32_t id)
{
    for (int32_t i = 0; i < set->count; i++) {
        if (set->voters[i].id == id) {
            ARRAY_REMOVE(set->voters, set->count, i, 1);
            return;
        }
    }
}

void quorum_voter_self(const struct quorum *quorum, struct quorum_voter *out)
{
    const struct quorum_config *config = &quorum->config;
    *out = (struct quorum_voter){.id = config->node_id,
                                 .directory_id = config->directory_id,
                                 .endpoint_count = config->endpoint_count,
                                 .min_version = QUORUM_KRAFT_VERSION_MIN,
                                 .max_version = QUORUM_KRAFT_VERSION_MAX};
    memcpy(out->endpoints, config->endpoints, sizeof out->endpoints);
    if (config->endpoint_count > 0) {
        memcpy(out->host, config->endpoints[0].host, sizeof out->host);
        out->port = config->endpoints[0].port;
    }
}

static bool copy_string(struct wire_str text, char *out, size_t size)
{
    if (text.size <= 0 || (size_t)text.size >= size) {
        return false;
    }
    memcpy(out, text.data, (size_t)text.size);
    out[text.size] = '\0';
    return strstr(out, UTF8_INTERNAL_NUL) == NULL;
}

bool quorum_parse_endpoint(struct wire_str host, int32_t port, struct quorum_endpoint *out)
{
    *out = (struct quorum_endpoint){.port = (uint16_t)port};
    return port > 0 && port <= UINT16_MAX && copy_string(host, out->host, sizeof out->host);
}

bool quorum_voter_add_listener(struct quorum_voter *voter, const char *listener,
                               struct wire_str name, struct wire_str host, int32_t port)
{
    if (voter->endpoint_count == QUORUM_ENDPOINTS_MAX) {
        return false;
    }
    struct quorum_endpoint *endpoint = &voter->endpoints[voter->endpoint_count];
    if (!quorum_parse_endpoint(host, port, endpoint) ||
        !copy_string(name, endpoint->name, sizeof endpoint->name)) {
        return false;
    }
    voter->endpoint_count++;
    if (strcasecmp(endpoint->name, listener) == 0) {
        memcpy(voter->host, endpoint->host, sizeof voter->host);
        voter->port = endpoint->port;
    }
    return true;
}

void quorum_put_version(struct wire_out *value, int16_t version)
{
    WIRE_MESSAGE(k_raft_version_record, record);
    record.k_raft_version = version;
    enum err error = wire_encode(&wire_k_raft_version_record, 0, &record, value);
    ASSERT(error == ERR_NONE);
}

void quorum_put_voters(struct wire_out *value, const struct quorum_voter_set *set)
{
    LOCAL_ARENA(arena);
    WIRE_MESSAGE(voters_record, record);
    ITEMS_NEW(&arena, record.voters, set->count);
    for (int32_t i = 0; i < set->count; i++) {
        const struct quorum_voter *voter = &set->voters[i];
        __typeof__(record.voters.items) to = &record.voters.items[i];
        to->voter_id = voter->id;
        to->voter_directory_id = voter->directory_id;
        to->k_raft_version_feature.min_supported_version = voter->min_version;
        to->k_raft_version_feature.max_supported_version = voter->max_version;
        ITEMS_NEW(&arena, to->endpoints, voter->endpoint_count);
        for (int32_t k = 0; k < voter->endpoint_count; k++) {
            to->endpoints.items[k].name = wire_str(voter->endpoints[k].name);
            to->endpoints.items[k].host = wire_str(voter->endpoints[k].host);
            to->endpoints.items[k].port = voter->endpoints[k].port;
        }
    }
    enum err error = wire_encode(&wire_voters_record, 0, &record, value);
    ASSERT(error == ERR_NONE);
}

enum err quorum_parse_voters(const char *listener, struct wire_bytes value,
                             struct quorum_voter_set *out, struct err_text *text)
{
    struct arena arena = {0};
    struct voters_record record;
    struct wire_in in = wire_in_of(value.data, value.size > 0 ? (size_t)value.size : 0);
    enum err error = wire_decode(&wire_voters_record, 0, &in, &record, &arena);
    bool valid = error == ERR_NONE && record.version == 0 && record.voters.count > 0 &&
                 record.voters.count <= QUORUM_VOTERS_MAX;
    out->count = 0;
    for (int32_t i = 0; valid && i < record.voters.count; i++) {
        const __typeof__(record.voters.items) from = &record.voters.items[i];
        struct quorum_voter voter = {
            .id = from->voter_id,
            .directory_id = from->voter_directory_id,
            .min_version = from->k_raft_version_feature.min_supported_version,
            .max_version = from->k_raft_version_feature.max_supported_version};
        valid = voter.id >= 0 && QUORUM_PARSE_LISTENERS(&voter, from->endpoints, listener);
        if (valid && voter.port == 0 && voter.endpoint_count > 0) {
            /* The voter has no listener with the local listener's name, so use its first one. */
            memcpy(voter.host, voter.endpoints[0].host, sizeof voter.host);
            voter.port = voter.endpoints[0].port;
        }
        valid = valid && quorum_set_add(out, &voter);
    }
    arena_free(&arena);
    if (!valid) {
        err_set(text,
                "invalid or unsupported VotersRecord; expected version 0 with up to %d voters and "
                "up to %d endpoints each",
                QUORUM_VOTERS_MAX, QUORUM_ENDPOINTS_MAX);
        return ERR_UNSUPPORTED;
    }
    ASSERT(out->count == record.voters.count);
    return ERR_NONE;
}
