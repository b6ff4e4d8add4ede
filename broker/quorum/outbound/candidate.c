/* The prospective and candidate roles: requests and counts pre-votes and votes (KIP-595,
 * KIP-996). */
#include "broker/quorum/outbound/outbound.h"
#include "broker/quorum/state/divergence_check.h"
#include "broker/quorum/state/peer_table.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/vote.h"

static void send_vote_request(struct quorum *quorum, struct quorum_peer *peer)
{
    bool pre_vote = quorum->role == QUORUM_PROSPECTIVE;
    struct vote_request_partition partition = {0};
    partition.replica_epoch = quorum->election.epoch;
    partition.replica_id = quorum->config.node_id;
    partition.replica_directory_id = quorum->config.directory_id;
    partition.voter_directory_id = peer->voter.directory_id;
    partition.last_offset = quorum_log_end(quorum, &partition.last_offset_epoch);
    partition.pre_vote = pre_vote;
    struct vote_request_topic topic = {.topic_name = wire_str(QUORUM_TOPIC),
                                       .partitions = {.items = &partition, .count = 1}};
    WIRE_MESSAGE(vote_request, request);
    request.cluster_id = wire_str(quorum->config.cluster_id);
    request.voter_id = peer->voter.id;
    request.topics.items = &topic;
    request.topics.count = 1;
    request.commit_mark = divergence_check_field(quorum, quorum_committed_mark(quorum));
    peer->pre_vote = pre_vote;
    quorum_send(quorum, peer, WIRE_VOTE, pre_vote ? 2 : 0, 2, &request);
}

void quorum_request_votes(struct quorum *quorum)
{
    ASSERT(quorum->role == QUORUM_PROSPECTIVE || quorum->role == QUORUM_CANDIDATE);
    ASSERT(quorum->role == QUORUM_PROSPECTIVE || quorum_state_is_durable(quorum));
    FOR_EACH_VOTER(quorum, i) {
        struct quorum_peer *peer = &quorum->peers[i];
        if (peer->ballot == BALLOT_PENDING && quorum_may_send(quorum, peer)) {
            send_vote_request(quorum, peer);
        }
    }
}

static void on_election_lost(struct quorum *quorum)
{
    int32_t leader_id = quorum->election.leader_id;
    if (quorum->role == QUORUM_PROSPECTIVE && leader_id >= 0) {
        quorum_become_follower(quorum, quorum->election.epoch, leader_id);
        return;
    }
    /* Retry after a randomized exponential backoff, to avoid repeated split votes. */
    uint32_t doublings = MIN(quorum->candidate.attempts, 10);
    int64_t max_backoff_ms = (int64_t)QUORUM_BACKOFF_BASE_MS << doublings;
    max_backoff_ms = MIN(max_backoff_ms, quorum->config.election_backoff_max_ms);
    if (quorum->role == QUORUM_PROSPECTIVE) {
        quorum_become_unattached(quorum, quorum->election.epoch);
    } else {
        quorum->candidate.state = CANDIDATE_LOST;
    }
    quorum->deadline_ms = env_now_ms(quorum->env) +
                          quorum_random_ms(quorum, QUORUM_BACKOFF_BASE_MS / 2, max_backoff_ms);
}

/* Handles winning a majority of pre-votes, which normally makes this node a candidate. In a new
 * cluster, the node first waits up to one election timeout for the remaining voters.
 *
 * A voter with an empty disk may not vote until it has seen that all other voters are empty too, or
 * has caught up with a leader. The wait lets every voter become able to vote, so that the cluster
 * can replace its first leader if that dies immediately (see "Wiped disks" in quorum.h). */
static void on_pre_vote_majority(struct quorum *quorum, int32_t known, int32_t denied)
{
    if (quorum->state_file.disk_full || quorum->is_disk_hung) {
        /* This node cannot persist a vote for itself, so it must not become a candidate. */
        on_election_lost(quorum);
    } else if (known == quorum->voter_count ||
               env_now_ms(quorum->env) >= quorum->candidate.unanimous_until_ms) {
        quorum_become_candidate(quorum);
    } else if (denied > 0) {
        on_election_lost(quorum);
    } else if (quorum->deadline_ms > quorum->candidate.unanimous_until_ms) {
        quorum->deadline_ms = quorum->candidate.unanimous_until_ms;
    }
}

static int32_t count_grants_of_old_copies(const struct quorum *quorum)
{
    int32_t count = 0;
    FOR_EACH_VOTER(quorum, i) {
        const struct quorum_peer *peer = &quorum->peers[i];
        bool is_self = peer->voter.id == quorum->config.node_id;
        count += peer->ballot == BALLOT_GRANTED &&
                 (is_self ? quorum->old_copy.is_detected : peer->is_old_copy);
    }
    return count;
}

void quorum_count_votes(struct quorum *quorum)
{
    int32_t granted = 0;
    int32_t denied = 0;
    int32_t offline = 0;
    int32_t majority = quorum->voter_count / 2 + 1;
    FOR_EACH_VOTER(quorum, i) {
        granted += quorum->peers[i].ballot == BALLOT_GRANTED;
        denied += quorum->peers[i].ballot == BALLOT_REJECTED;
        offline += quorum->peers[i].ballot == BALLOT_PENDING &&
                   (quorum->peers[i].connection_refused ||
                    quorum_suspects_id(quorum, quorum->peers[i].voter.id));
    }
    if (quorum->candidate.state != CANDIDATE_UNDECIDED) {
        return;
    }
    /* Once any voter has rejected this candidate, count unreachable voters as rejections too. A
     * split vote after the leader's death is then retried without waiting for the election
     * timeout. */
    if (quorum->role == QUORUM_CANDIDATE && denied > 0) {
        denied += offline;
    }
    /* A voter with an old copy of its disk may have acknowledged records that it no longer has, so
     * its pre-vote does not prove that this log is complete (old_copy.h). The exception is a
     * unanimous pre-vote: no voter then has a longer log, so waiting could save no record. */
    if (quorum->role == QUORUM_PROSPECTIVE && granted < quorum->voter_count) {
        granted -= count_grants_of_old_copies(quorum);
    }
    if (granted >= majority && quorum->role == QUORUM_PROSPECTIVE) {
        if (quorum->voting_enabled) {
            int32_t excused = quorum->candidate.awaits_offline_voters ? 0 : offline;
            on_pre_vote_majority(quorum, granted + excused, denied);
        }
    } else if (granted >= majority) {
        ASSERT(quorum->role == QUORUM_CANDIDATE && quorum_state_is_durable(quorum));
        quorum->candidate.state = CANDIDATE_WON;
        quorum->deadline_ms = INT64_MAX;
        quorum->election.leader_id = quorum->config.node_id;
        quorum_state_file_write(quorum);
    } else if (denied > quorum->voter_count - majority) {
        on_election_lost(quorum);
    }
}

static void on_vote_error(struct quorum *quorum, struct quorum_peer *peer, enum kafka_error error,
                          int32_t epoch)
{
    /* The voter is probably starting up, or is another of the bootstrap servers. */
    if (error == KAFKA_BROKER_NOT_AVAILABLE || peer->search.is_guessing) {
        peer->retry_at_ms = env_now_ms(quorum->env) + quorum->config.election_timeout_ms / 10;
        return;
    }
    if (error == KAFKA_INVALID_VOTER_KEY && epoch == 0 &&
        !uuid_is_zero(&peer->voter.directory_id)) {
        /* The node has another disk, so it is no voter and sends no Vote request that could show
         * its empty log. No record precedes epoch 1. */
        quorum_detect_new_cluster(quorum, peer->voter.id, 0);
    }
    /* The network client has already logged a cluster ID mismatch. */
    if (error != KAFKA_INCONSISTENT_CLUSTER_ID) {
        env_warn(quorum->env, "quorum: node %" PRId32 " rejected a Vote request: %s",
                 peer->voter.id, kafka_error_name(error));
    }
    peer->retry_at_ms = env_now_ms(quorum->env) + quorum->config.request_timeout_ms;
}

void quorum_on_vote_response(struct quorum *quorum, struct quorum_peer *peer, const void *response)
{
    const struct vote_response *vote = response;
    enum kafka_error error = vote->error_code;
    int32_t leader_id = -1;
    int32_t epoch = quorum->election.epoch;
    bool granted = false;
    if (error == 0 && vote->topics.count == 1 && vote->topics.items[0].partitions.count == 1) {
        const struct vote_response_partition *partition = vote->topics.items[0].partitions.items;
        error = partition->error_code;
        leader_id = partition->leader_id;
        epoch = partition->leader_epoch;
        granted = partition->vote_granted;
    } else if (error == 0) {
        error = KAFKA_INVALID_REQUEST;
    }
    if (error == KAFKA_NONE || error == KAFKA_INVALID_VOTER_KEY) {
        quorum_note_search(quorum, peer, error == KAFKA_NONE);
    }
    struct quorum_endpoint at;
    if (quorum_handle_leader_info(quorum, error, leader_id, epoch,
                                  QUORUM_FIND_ENDPOINT(vote->node_endpoints, leader_id, &at))) {
        return;
    }
    if (error != KAFKA_NONE) {
        on_vote_error(quorum, peer, error, epoch);
        return;
    }
    if (quorum->role == QUORUM_PROSPECTIVE && !granted && quorum_suspects_id(quorum, leader_id)) {
        /* The voter will grant the pre-vote once its own fetch timeout has expired. */
        peer->retry_at_ms = env_now_ms(quorum->env) + quorum->config.election_timeout_ms / 10;
        return;
    }
    bool campaigning = quorum->role == QUORUM_PROSPECTIVE || quorum->role == QUORUM_CANDIDATE;
    if (campaigning && peer->ballot == BALLOT_PENDING && epoch == quorum->election.epoch) {
        peer->ballot = granted ? BALLOT_GRANTED : BALLOT_REJECTED;
        quorum_count_votes(quorum);
    }
}

void quorum_check_candidate(const struct quorum *quorum)
{
    bool won = quorum->candidate.state == CANDIDATE_WON;
    if (quorum->role == QUORUM_CANDIDATE) {
        ASSERT(quorum->voting_enabled && quorum->election.voted_id == quorum->config.node_id);
        ASSERT(quorum->election.leader_id == (won ? quorum->config.node_id : -1));
    } else {
        ASSERT(quorum->candidate.state == CANDIDATE_UNDECIDED);
    }
}
