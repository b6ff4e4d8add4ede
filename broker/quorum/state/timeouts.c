/* How long this node waits for its leader and for the voters. An unresponsive leader becomes a
 * suspect, so that it cannot delay its own replacement. */
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/state/state.h"

int64_t quorum_random_ms(struct quorum *quorum, int64_t at_least, int64_t below)
{
    ASSERT(at_least >= 0);
    if (below <= at_least) {
        return at_least;
    }
    return at_least + (int64_t)(env_random(quorum->env) % (uint64_t)(below - at_least));
}

void quorum_set_min_timeout(struct quorum *quorum, int32_t timeout_ms)
{
    bool is_set = quorum->config.is_fetch_timeout_set || quorum->config.is_request_timeout_set;
    quorum->min_timeout_ms = is_set ? 0 : timeout_ms;
}

int32_t quorum_fetch_timeout_ms(const struct quorum *quorum)
{
    int32_t timeout_ms = quorum->config.fetch_timeout_ms;
    return timeout_ms > quorum->min_timeout_ms ? timeout_ms : quorum->min_timeout_ms;
}

int64_t quorum_majority_timeout_ms(const struct quorum *quorum)
{
    return (int64_t)quorum_fetch_timeout_ms(quorum) * 3 / 2;
}

void quorum_suspect_leader(struct quorum *quorum)
{
    quorum->follower.suspect_id = quorum->election.leader_id;
    quorum->follower.suspect_until_ms =
        env_now_ms(quorum->env) + quorum->config.election_timeout_ms;
}

bool quorum_suspects_id(const struct quorum *quorum, int32_t id)
{
    return id == quorum->follower.suspect_id &&
           env_now_ms(quorum->env) < quorum->follower.suspect_until_ms;
}

bool quorum_suspects(const struct quorum *quorum, const struct quorum_peer *peer)
{
    FOR_EACH_PEER(quorum, i) {
        const struct quorum_voter *known = &quorum->peers[i].voter;
        if (quorum_suspects_id(quorum, known->id)) {
            return known == &peer->voter || (peer->bootstrap && known->port == peer->voter.port &&
                                             strcmp(known->host, peer->voter.host) == 0);
        }
    }
    return false;
}

void quorum_begin_restart_wait(struct quorum *quorum)
{
    quorum->candidate.awaits_offline_voters = true;
    quorum->candidate.restart_wait.began_ms = -1;
    quorum->candidate.unanimous_until_ms = env_now_ms(quorum->env) + quorum->config.restart_wait_ms;
}

void quorum_end_restart_wait(struct quorum *quorum)
{
    if (quorum->candidate.awaits_offline_voters) {
        quorum->candidate.awaits_offline_voters = false;
        quorum->candidate.unanimous_until_ms = env_now_ms(quorum->env);
        quorum->candidate.restart_wait.ended_ms = env_now_ms(quorum->env);
        quorum->candidate.restart_wait.end_offset = log_end(quorum->log);
    }
}

int64_t quorum_absent_since_ms(const struct quorum *quorum, int32_t id, int64_t registered_offset)
{
    const __typeof__(quorum->candidate.restart_wait) *wait = &quorum->candidate.restart_wait;
    /* A broker that has run since the wait ended has registered again, at a later offset. */
    bool is_absent = quorum_is_voter(quorum, id) && quorum_last_response_ms(quorum, id) < 0 &&
                     registered_offset < wait->end_offset;
    return is_absent && env_now_ms(quorum->env) < wait->ended_ms + quorum->config.restart_wait_ms
               ? wait->began_ms
               : -1;
}
