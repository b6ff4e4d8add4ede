#include "broker/quorum/state/peer_table.h"

#include "broker/quorum/state/state.h"
#include "broker/quorum/state/voter_set.h"
#include "common/base/hash.h"

int32_t quorum_next_voter(const struct quorum *quorum, int32_t after)
{
    for (int32_t i = after + 1; i < QUORUM_PEERS_MAX; i++) {
        if (quorum->peers[i].used && quorum->peers[i].is_voter) {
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

struct quorum_peer *quorum_find_peer(struct quorum *quorum, int32_t id)
{
    return ARRAY_FIND(peer, quorum->peers, QUORUM_PEERS_MAX, peer->used && peer->voter.id == id);
}

struct quorum_peer *quorum_find_voter(struct quorum *quorum, int32_t id)
{
    struct quorum_peer *peer = quorum_find_peer(quorum, id);
    return peer != NULL && peer->is_voter ? peer : NULL;
}

bool quorum_is_voter(const struct quorum *quorum, int32_t id)
{
    return ARRAY_ANY(peer, quorum->peers, QUORUM_PEERS_MAX,
                     peer->used && peer->is_voter && peer->voter.id == id);
}

struct quorum_peer *quorum_find_voter_by_key(struct quorum *quorum, int32_t id,
                                             const struct uuid *directory_id)
{
    struct quorum_peer *peer = quorum_find_voter(quorum, id);
    return peer != NULL && quorum_voter_key_matches(&peer->voter, id, directory_id) ? peer : NULL;
}

bool quorum_self_is_voter(const struct quorum *quorum)
{
    return ARRAY_ANY(peer, quorum->peers, QUORUM_PEERS_MAX,
                     peer->used && peer->is_voter &&
                         quorum_voter_key_matches(&peer->voter, quorum->config.node_id,
                                                  &quorum->config.directory_id));
}

bool quorum_has_remote_voters(const struct quorum *quorum)
{
    return quorum->voter_count > 1 || !quorum_self_is_voter(quorum);
}

bool quorum_all_epochs_known(const struct quorum *quorum)
{
    FOR_EACH_VOTER(quorum, i) {
        const struct quorum_peer *peer = &quorum->peers[i];
        if (peer->voter.id != quorum->config.node_id && !peer->epoch_known) {
            return false;
        }
    }
    return true;
}

bool quorum_lacks_metadata(const struct quorum *quorum)
{
    return quorum->config.holds_partitions && quorum->log_ready &&
           log_assigned_end(quorum->log) == 0;
}

bool quorum_can_be_candidate(const struct quorum *quorum)
{
    const struct voter_history *history = &quorum->voter_history;
    size_t count = history->voters_count;
    if (quorum->repair.has_gap) {
        return false; /* The node could not serve the records, and they may change the voters. */
    }
    if (quorum_lacks_metadata(quorum)) {
        return false; /* Its pre-vote would tell the other voters that the cluster is new. */
    }
    if (quorum_self_is_voter(quorum)) {
        return true;
    }
    /* A voter whose removal is not yet committed may still be needed. If node 1 of {1,2} appends
     * its own removal and restarts before node 2 fetches it, node 2 needs node 1's vote, and cannot
     * get it with the shorter log. Only node 1 can win. */
    if (count < 2 || history->voters[count - 1]->offset < quorum->high_watermark) {
        return false;
    }
    const struct quorum_voter *before =
        quorum_set_find(&history->voters[count - 2]->set, quorum->config.node_id);
    return before != NULL &&
           quorum_voter_key_matches(before, quorum->config.node_id, &quorum->config.directory_id);
}

int64_t quorum_last_response_ms(const struct quorum *quorum, int32_t id)
{
    FOR_EACH_VOTER(quorum, i) {
        if (quorum->peers[i].voter.id == id) {
            return quorum->peers[i].last_response_ms;
        }
    }
    return -1;
}

static struct quorum_peer *new_peer(struct quorum *quorum)
{
    struct quorum_peer *peer = ARRAY_FIND(slot, quorum->peers, QUORUM_PEERS_MAX, !slot->used);
    ASSERT(peer != NULL); /* remove_unused_peers() guarantees a free slot */
    *peer = (struct quorum_peer){.used = true,
                                 .progress = quorum_unknown_progress,
                                 .last_contact_ms = -1,
                                 .last_response_ms = -1,
                                 .search.guess = -1};
    return peer;
}

/* Frees the peer table entries of all nodes except the voters, the bootstrap servers, the leader
 * and a voter that is being added. */
static void remove_unused_peers(struct quorum *quorum)
{
    FOR_EACH_PEER(quorum, i) {
        struct quorum_peer *peer = &quorum->peers[i];
        bool joins = quorum->leader.change.api_key == WIRE_ADD_RAFT_VOTER &&
                     quorum->leader.change.voter.id == peer->voter.id;
        if (!peer->is_voter && !peer->bootstrap && !joins &&
            peer->voter.id != quorum->election.leader_id) {
            peer->used = false;
        }
    }
}

static void set_address(struct quorum_peer *peer, const struct quorum_endpoint *at)
{
    memcpy(peer->voter.host, at->host, sizeof peer->voter.host);
    peer->voter.port = at->port;
}

/* A voter that was found at another address stays there until its stored address changes. */
static void update_voter(struct quorum_peer *peer, const struct quorum_voter *voter)
{
    uint64_t stored_address = hash_bytes(voter->host, strlen(voter->host)) + voter->port;
    struct quorum_endpoint found = {.port = peer->voter.port};
    memcpy(found.host, peer->voter.host, sizeof found.host);
    peer->search.is_found &= stored_address == peer->search.stored_address &&
                             uuid_equal(&peer->voter.directory_id, &voter->directory_id);
    peer->search.stored_address = stored_address;
    peer->voter = *voter;
    if (peer->search.is_found) {
        set_address(peer, &found);
    }
}

static void add_voter(struct quorum *quorum, const struct quorum_voter *voter)
{
    struct quorum_peer *peer = quorum_find_peer(quorum, voter->id);
    if (peer == NULL) {
        peer = new_peer(quorum);
        peer->voter.id = voter->id;
    } else if (!uuid_is_zero(&peer->voter.directory_id) &&
               !uuid_equal(&peer->voter.directory_id, &voter->directory_id)) {
        /* The node has a new directory ID, so its previous replica state no longer applies. */
        peer->progress = quorum_unknown_progress;
        peer->fetched = false;
        peer->ballot = BALLOT_PENDING;
        peer->has_empty_log = false;
        peer->epoch_known = false;
    }
    update_voter(peer, voter);
    peer->is_voter = true;
    const struct quorum_observer *observer =
        quorum_find_observer(quorum, voter->id, &voter->directory_id);
    if (observer != NULL && quorum->role == QUORUM_LEADER) {
        peer->progress = observer->progress;
        quorum_remove_observer(quorum, observer);
    }
}

void quorum_peers_set_voters(struct quorum *quorum, const struct quorum_voter_set *set)
{
    ASSERT(set->count >= 0 && set->count <= QUORUM_VOTERS_MAX);
    FOR_EACH_PEER(quorum, i) {
        quorum->peers[i].is_voter = false;
    }
    quorum->voter_count = set->count;
    remove_unused_peers(quorum);
    for (int32_t i = 0; i < set->count; i++) {
        add_voter(quorum, &set->voters[i]);
    }
    for (int32_t i = 0; i < QUORUM_PEERS_MAX; i++) { /* reset the progress of non-voters */
        struct quorum_peer *peer = &quorum->peers[i];
        peer->progress = peer->is_voter ? peer->progress : quorum_unknown_progress;
        peer->fetched = peer->fetched && peer->is_voter;
    }
}

void quorum_peers_update(struct quorum *quorum)
{
    bool was_voter = quorum_self_is_voter(quorum);
    quorum_peers_set_voters(quorum, quorum_voters(quorum));
    bool is_voter = quorum_self_is_voter(quorum);
    if (is_voter != was_voter && quorum->role != QUORUM_OPENING) {
        env_info(quorum->env, "quorum: node %" PRId32 " is %s voter", quorum->config.node_id,
                 is_voter ? "a" : "no longer a");
    }
}

struct quorum_peer *quorum_add_peer(struct quorum *quorum, int32_t id,
                                    const struct quorum_endpoint *at)
{
    ASSERT(id >= 0 && id != quorum->config.node_id);
    struct quorum_peer *peer = quorum_find_peer(quorum, id);
    if (peer == NULL && at == NULL) {
        return NULL;
    }
    if (peer == NULL) {
        remove_unused_peers(quorum);
        peer = new_peer(quorum);
        peer->voter.id = id;
    }
    /* A static voter always keeps its configured address. */
    if (at != NULL && (!peer->is_voter || quorum_kraft_version(quorum) > 0)) {
        set_address(peer, at);
    }
    return peer;
}

static bool is_local_endpoint(const struct quorum *quorum, const struct quorum_endpoint *at)
{
    return ARRAY_ANY(endpoint, quorum->config.endpoints, quorum->config.endpoint_count,
                     endpoint->port == at->port && strcmp(endpoint->host, at->host) == 0);
}

static bool has_moved(const struct quorum *quorum)
{
    const struct quorum_voter *stored =
        quorum_set_find(quorum_voters(quorum), quorum->config.node_id);
    struct quorum_voter self;
    quorum_voter_self(quorum, &self);
    return quorum_kraft_version(quorum) > 0 && stored != NULL &&
           (stored->port != self.port || strcmp(stored->host, self.host) != 0);
}

/* A clone of a voter's disk has the same node id and directory id, so guessing could reach the
 * clone. Only the operator can tell the two apart. The node therefore guesses only from a list of
 * bootstrap servers with at most one address for each voter, which it trusts as it would
 * controller.quorum.voters. */
const struct quorum_endpoint *quorum_guess_address(struct quorum *quorum, struct quorum_peer *peer)
{
    const struct quorum_config *config = &quorum->config;
    int64_t now_ms = env_now_ms(quorum->env);
    if (peer->search.is_found || !has_moved(quorum)) {
        return NULL;
    }
    if (config->bootstrap_count > quorum->voter_count) {
        if (peer->search.guess < 0) {
            env_warn(quorum->env,
                     "quorum: this node has a new address, but calls voter %d only at its stored "
                     "one, because controller.quorum.bootstrap.servers has %d addresses for %d "
                     "voters. If that voter has moved too, list exactly one address for each "
                     "voter, and restart this node",
                     (int)peer->voter.id, (int)config->bootstrap_count, (int)quorum->voter_count);
        }
        peer->search.guess = config->bootstrap_count;
        return NULL;
    }
    if (now_ms >= peer->search.guess_ends_ms) {
        /* The index after the last server stands for the stored address. */
        do {
            peer->search.guess = (peer->search.guess + 1) % (config->bootstrap_count + 1);
        } while (peer->search.guess < config->bootstrap_count &&
                 is_local_endpoint(quorum, &config->bootstrap[peer->search.guess]));
        peer->search.guess_ends_ms = now_ms + 2 * (int64_t)config->request_timeout_ms;
    }
    return peer->search.guess < config->bootstrap_count ? &config->bootstrap[peer->search.guess]
                                                        : NULL;
}

void quorum_note_search(struct quorum *quorum, struct quorum_peer *peer, bool is_found)
{
    const struct quorum_endpoint *at =
        peer->search.is_guessing ? &quorum->config.bootstrap[peer->search.guess] : NULL;
    peer->search.guess_ends_ms = 0;
    if (is_found && at != NULL) {
        env_info(quorum->env, "quorum: found voter %" PRId32 " at %s:%u instead of %s:%u",
                 peer->voter.id, at->host, (unsigned)at->port, peer->voter.host,
                 (unsigned)peer->voter.port);
        set_address(peer, at);
    }
    peer->search.is_found |= is_found && (at != NULL || has_moved(quorum));
}

void quorum_peers_init(struct quorum *quorum)
{
    const struct quorum_config *config = &quorum->config;
    quorum->static_voters.count = config->voter_count;
    memcpy(quorum->static_voters.voters, config->voters, sizeof quorum->static_voters.voters);
    quorum_peers_set_voters(quorum, &quorum->static_voters);
    for (int32_t i = 0; i < config->bootstrap_count; i++) {
        if (is_local_endpoint(quorum, &config->bootstrap[i])) {
            continue;
        }
        struct quorum_peer *peer = new_peer(quorum);
        peer->bootstrap = true;
        peer->voter.id = QUORUM_BOOTSTRAP_ID - i;
        peer->voter.port = config->bootstrap[i].port;
        memcpy(peer->voter.host, config->bootstrap[i].host, sizeof peer->voter.host);
    }
}

static bool find_endpoint(const struct quorum_endpoint *endpoints, int32_t count,
                          const char *listener, struct quorum_endpoint *out)
{
    for (int32_t i = 0; i < count; i++) {
        if (strcasecmp(endpoints[i].name, listener) == 0) {
            *out = endpoints[i];
            return true;
        }
    }
    return false;
}

bool quorum_leader_endpoint(const struct quorum *quorum, const char *listener,
                            struct quorum_endpoint *out)
{
    const struct quorum_config *config = &quorum->config;
    int32_t id = quorum->election.leader_id;
    listener = listener != NULL ? listener : config->listener;
    *out = (struct quorum_endpoint){0};
    if (id == config->node_id &&
        find_endpoint(config->endpoints, config->endpoint_count, listener, out)) {
        return true;
    }
    FOR_EACH_PEER(quorum, i) {
        const struct quorum_voter *voter = &quorum->peers[i].voter;
        if (id < 0 || voter->id != id || voter->port == 0) {
            continue;
        }
        if (strcasecmp(listener, config->listener) != 0) {
            return find_endpoint(voter->endpoints, voter->endpoint_count, listener, out);
        }
        snprintf(out->name, sizeof out->name, "%s", config->listener);
        memcpy(out->host, voter->host, sizeof out->host);
        out->port = voter->port;
        return true;
    }
    return false;
}
