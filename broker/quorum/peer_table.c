/* Whom we may speak to. A place in the table stays one peer's as long as it is used: who holds a
 * pointer to it within a turn may go on. */
#include <stdio.h>
#include <string.h>

#include "broker/quorum/quorum_internal.h"

int32_t quorum_next_voter(const struct quorum *quorum, int32_t after)
{
    for (int32_t i = after + 1; i < QUORUM_PEERS_MAX; i++) {
        if (quorum->peers[i].used && quorum->peers[i].votes) {
            return i;
        }
    }
    return -1;
}

int32_t quorum_next_peer(const struct quorum *quorum, int32_t after)
{
    for (int32_t i = after + 1; i < QUORUM_PEERS_MAX; i++) {
        if (quorum->peers[i].used) {
            return i;
        }
    }
    return -1;
}

struct quorum_peer *quorum_contact_of(struct quorum *quorum, int32_t id)
{
    FOR_EACH_PEER(quorum, i) {
        if (quorum->peers[i].voter.id == id) {
            return &quorum->peers[i];
        }
    }
    return NULL;
}

struct quorum_peer *quorum_peer_of(struct quorum *quorum, int32_t id)
{
    struct quorum_peer *peer = quorum_contact_of(quorum, id);
    return peer != NULL && peer->votes ? peer : NULL;
}

bool quorum_is_voter(const struct quorum *quorum, int32_t id)
{
    FOR_EACH_VOTER(quorum, i) {
        if (quorum->peers[i].voter.id == id) {
            return true;
        }
    }
    return false;
}

struct quorum_peer *quorum_voter_of(struct quorum *quorum, int32_t id,
                                    const struct uuid *directory_id)
{
    struct quorum_peer *peer = quorum_peer_of(quorum, id);
    return peer != NULL && quorum_key_fits(&peer->voter, id, directory_id) ? peer : NULL;
}

bool quorum_votes(const struct quorum *quorum)
{
    FOR_EACH_VOTER(quorum, i) {
        if (quorum_key_fits(&quorum->peers[i].voter, quorum->config.node_id,
                            &quorum->config.directory_id)) {
            return true;
        }
    }
    return false;
}

bool quorum_may_stand(const struct quorum *quorum)
{
    const struct quorum_history *history = &quorum->history;
    size_t count = history->voters_count;
    if (quorum_votes(quorum)) {
        return true;
    }
    if (count < 2 || history->voters[count - 1]->offset < quorum->high_watermark) {
        return false;
    }
    const struct quorum_voter *before =
        quorum_set_find(&history->voters[count - 2]->set, quorum->config.node_id);
    return before != NULL &&
           quorum_key_fits(before, quorum->config.node_id, &quorum->config.directory_id);
}

int64_t quorum_answered_at_ms(const struct quorum *quorum, int32_t id)
{
    FOR_EACH_VOTER(quorum, i) {
        if (quorum->peers[i].voter.id == id) {
            return quorum->peers[i].answered_at_ms;
        }
    }
    return -1;
}

static struct quorum_peer *new_peer(struct quorum *quorum)
{
    struct quorum_peer *peer = NULL;
    for (int32_t i = 0; i < QUORUM_PEERS_MAX && peer == NULL; i++) {
        peer = quorum->peers[i].used ? NULL : &quorum->peers[i];
    }
    ASSERT(peer != NULL); /* see tidy */
    *peer = (struct quorum_peer){
        .used = true, .seen = quorum_not_seen, .heard_at_ms = -1, .answered_at_ms = -1};
    return peer;
}

/* Who is neither voter nor bootstrap server, nor leads, nor is to be added, is nobody's business
 * any more. */
static void tidy(struct quorum *quorum)
{
    FOR_EACH_PEER(quorum, i) {
        struct quorum_peer *peer = &quorum->peers[i];
        bool joins = quorum->change.api_key == API_ADD_RAFT_VOTER &&
                     quorum->change.voter.id == peer->voter.id;
        if (!peer->votes && !peer->bootstrap && !joins && peer->voter.id != quorum->now.leader_id) {
            peer->used = false;
        }
    }
}

static void place(struct quorum *quorum, const struct quorum_voter *voter)
{
    struct quorum_peer *peer = quorum_contact_of(quorum, voter->id);
    if (peer == NULL) {
        peer = new_peer(quorum);
        peer->voter.id = voter->id;
    } else if (!uuid_is_zero(&peer->voter.directory_id) &&
               !uuid_equal(&peer->voter.directory_id, &voter->directory_id)) {
        /* The node, and another disk: what the one before had, this one has not. */
        peer->seen = quorum_not_seen;
        peer->fetched = false;
        peer->ballot = BALLOT_OPEN;
        peer->heard_empty = false;
        peer->epoch_heard = false;
    }
    peer->voter = *voter;
    peer->votes = true;
    const struct quorum_observer *observer =
        quorum_observer_of(quorum, voter->id, &voter->directory_id);
    if (observer != NULL && quorum->role == QUORUM_LEADER) {
        peer->seen = observer->seen;
        quorum_observer_forget(quorum, observer);
    }
}

void quorum_roster_set(struct quorum *quorum, const struct quorum_voter_set *set)
{
    ASSERT(set->count >= 0 && set->count <= QUORUM_VOTERS_MAX);
    FOR_EACH_PEER(quorum, i) {
        quorum->peers[i].votes = false;
    }
    quorum->voter_count = set->count;
    tidy(quorum);
    for (int32_t i = 0; i < set->count; i++) {
        place(quorum, &set->voters[i]);
    }
    for (int32_t i = 0; i < QUORUM_PEERS_MAX; i++) { /* who is voter no more begins anew as one */
        struct quorum_peer *peer = &quorum->peers[i];
        peer->seen = peer->votes ? peer->seen : quorum_not_seen;
        peer->fetched = peer->fetched && peer->votes;
    }
}

struct quorum_peer *quorum_roster_meet(struct quorum *quorum, int32_t id,
                                       const struct quorum_endpoint *at)
{
    ASSERT(id >= 0 && id != quorum->config.node_id);
    struct quorum_peer *peer = quorum_contact_of(quorum, id);
    if (peer == NULL && at == NULL) {
        return NULL;
    }
    if (peer == NULL) {
        tidy(quorum);
        peer = new_peer(quorum);
        peer->voter.id = id;
    }
    /* Where the configuration names the voters, it says where they are. */
    if (at != NULL && (!peer->votes || quorum_kraft_version(quorum) > 0)) {
        memcpy(peer->voter.host, at->host, sizeof peer->voter.host);
        peer->voter.port = at->port;
    }
    return peer;
}

static bool our_own(const struct quorum *quorum, const struct quorum_endpoint *at)
{
    for (int32_t i = 0; i < quorum->config.endpoint_count; i++) {
        if (quorum->config.endpoints[i].port == at->port &&
            strcmp(quorum->config.endpoints[i].host, at->host) == 0) {
            return true;
        }
    }
    return false;
}

void quorum_roster_init(struct quorum *quorum)
{
    const struct quorum_config *config = &quorum->config;
    quorum->fixed.count = config->voter_count;
    memcpy(quorum->fixed.voters, config->voters, sizeof quorum->fixed.voters);
    quorum_roster_set(quorum, &quorum->fixed);
    for (int32_t i = 0; i < config->bootstrap_count; i++) {
        if (our_own(quorum, &config->bootstrap[i])) {
            continue;
        }
        struct quorum_peer *peer = new_peer(quorum);
        peer->bootstrap = true;
        peer->voter.id = QUORUM_BOOTSTRAP_ID - i;
        peer->voter.port = config->bootstrap[i].port;
        memcpy(peer->voter.host, config->bootstrap[i].host, sizeof peer->voter.host);
    }
}

bool quorum_leader_endpoint(const struct quorum *quorum, struct quorum_endpoint *out)
{
    int32_t id = quorum->now.leader_id;
    *out = (struct quorum_endpoint){0};
    if (id >= 0 && id == quorum->config.node_id && quorum->config.endpoint_count > 0) {
        *out = quorum->config.endpoints[0];
        return true;
    }
    FOR_EACH_PEER(quorum, i) {
        const struct quorum_voter *voter = &quorum->peers[i].voter;
        if (id >= 0 && voter->id == id && voter->port != 0) {
            snprintf(out->name, sizeof out->name, "%s", quorum->config.listener);
            memcpy(out->host, voter->host, sizeof out->host);
            out->port = voter->port;
            return true;
        }
    }
    return false;
}
