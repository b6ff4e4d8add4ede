/* Passes the response to an outbound request, or its failure, to the code that sent it. */
#include "broker/quorum/quorum_internal.h"
#include "broker/quorum/state/divergence_check.h"
#include "broker/quorum/state/peer_table.h"

static void on_request_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error)
{
    if (peer->api_key == WIRE_VOTE) {
        quorum_note_search(quorum, peer, false);
    }
    if (peer->search.is_guessing) {
        return; /* The failure says nothing about the voter. */
    }
    if (peer->api_key == WIRE_API_VERSIONS) {
        quorum_on_api_versions_failed(quorum, peer, error);
    } else if (peer->api_key >= WIRE_ADD_RAFT_VOTER) {
        quorum_on_join_failed(quorum, peer, error);
    } else if (peer->api_key == WIRE_FETCH || peer->api_key == WIRE_FETCH_SNAPSHOT) {
        quorum_on_fetch_failed(quorum, peer, error);
    } else if (peer->api_key == WIRE_VOTE && peer->pre_vote && error == ERR_UNSUPPORTED) {
        /* A voter that does not support pre-votes (KIP-996) is treated as having granted the
         * pre-vote. */
        peer->ballot = BALLOT_GRANTED;
        quorum_count_votes(quorum);
    } else if (peer->api_key == WIRE_VOTE && error == ERR_REFUSED) {
        peer->connection_refused = true;
        quorum_count_votes(quorum);
    }
}

/* Returns true if a majority of the voters has responded recently. A node without a leader asks
 * every voter at least once in `round_ms`. */
static bool reaches_majority(const struct quorum *quorum)
{
    const struct quorum_config *config = &quorum->config;
    int64_t round_ms = config->fetch_timeout_ms + 2 * (int64_t)config->election_timeout_ms +
                       config->election_backoff_max_ms;
    int64_t since_ms = MAX(env_now_ms(quorum->env) - round_ms, 0);
    int32_t count = 0;
    FOR_EACH_VOTER(quorum, i) {
        count += quorum->peers[i].voter.id == config->node_id ||
                 quorum->peers[i].last_response_ms >= since_ms;
    }
    return count > quorum->voter_count / 2;
}

static void note_response(struct quorum *quorum, struct quorum_peer *peer)
{
    /* The wait for an absent voter counts only from when a majority is running, and begins again
     * whenever another voter appears. If this node started a minute before the others, that minute
     * would otherwise use up a recovering partition leader's wait for them
     * (quorum_absent_since_ms). That leader deducts the time for which the quorum has waited, so
     * that a dead node is not awaited twice. */
    bool restarts_wait =
        quorum->candidate.awaits_offline_voters &&
        ((peer->is_voter && peer->last_response_ms < 0) || !reaches_majority(quorum));
    peer->last_response_ms = env_now_ms(quorum->env);
    if (restarts_wait) {
        quorum->candidate.restart_wait.began_ms =
            reaches_majority(quorum) ? peer->last_response_ms : -1;
    }
    if (quorum_suspects(quorum, peer)) {
        quorum->follower.suspect_until_ms = 0;
    }
}

void quorum_on_response(struct quorum *quorum, uint64_t token, enum err error, const void *response)
{
    struct quorum_peer *peer = NULL;
    FOR_EACH_PEER(quorum, i) {
        if (token != 0 && quorum->peers[i].token == token) {
            peer = &quorum->peers[i];
        }
    }
    if (peer == NULL || quorum->closing || quorum->failed) {
        return;
    }
    ASSERT(error != ERR_NONE || response != NULL);
    peer->token = 0;
    peer->retry_at_ms = env_now_ms(quorum->env) + quorum->config.retry_backoff_ms;
    if (error == ERR_NONE &&
        !divergence_check_response(quorum, quorum_committed_mark(quorum), peer, response)) {
        quorum_refuse_peer(quorum, peer);
        quorum_poll(quorum);
        return;
    }
    if (error == ERR_NONE) {
        note_response(quorum, peer);
    }
    if (error != ERR_NONE) {
        on_request_failed(quorum, peer, error);
    } else if (peer->api_key == WIRE_FETCH) {
        quorum_on_fetch_response(quorum, peer, response);
    } else if (peer->api_key == WIRE_FETCH_SNAPSHOT) {
        quorum_on_fetch_snapshot_response(quorum, peer, response);
    } else if (peer->api_key == WIRE_VOTE) {
        quorum_on_vote_response(quorum, peer, response);
    } else if (peer->api_key == WIRE_BEGIN_QUORUM_EPOCH) {
        quorum_on_begin_epoch_response(quorum, peer, response);
    } else if (peer->api_key == WIRE_API_VERSIONS) {
        quorum_on_api_versions(quorum, peer, response);
    } else if (peer->api_key >= WIRE_ADD_RAFT_VOTER) {
        quorum_on_join_response(quorum, peer, response);
    } else {
        ASSERT(peer->api_key == WIRE_END_QUORUM_EPOCH);
        quorum_on_end_epoch_response(quorum, peer, response);
    }
    quorum_poll(quorum);
}
