/* Sends BeginQuorumEpoch for a new leader, and EndQuorumEpoch for one that has resigned. */
#include "broker/quorum/outbound/outbound.h"
#include "broker/quorum/state/divergence_check.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/state/voter_set.h"
#include "common/wire/messages/begin_quorum_epoch.h"
#include "common/wire/messages/end_quorum_epoch.h"

static void send_begin_epoch(struct quorum *quorum, struct quorum_peer *peer)
{
    struct begin_quorum_epoch_request_partition partition = {
        .voter_directory_id = peer->voter.directory_id,
        .leader_id = quorum->config.node_id,
        .leader_epoch = quorum->election.epoch,
    };
    struct begin_quorum_epoch_request_topic topic = {
        .topic_name = wire_str(QUORUM_TOPIC), .partitions = {.items = &partition, .count = 1}};
    struct begin_quorum_epoch_request_leader_endpoint endpoints[QUORUM_ENDPOINTS_MAX];
    WIRE_MESSAGE(begin_quorum_epoch_request, request);
    request.cluster_id = wire_str(quorum->config.cluster_id);
    request.voter_id = peer->voter.id;
    request.topics.items = &topic;
    request.topics.count = 1;
    QUORUM_PUT_LISTENERS(&quorum->config, request.leader_endpoints, endpoints);
    request.commit_mark = divergence_check_field(quorum, quorum_committed_mark(quorum));
    quorum_send(quorum, peer, WIRE_BEGIN_QUORUM_EPOCH, 0, 1, &request);
}

void quorum_send_begin_epoch(struct quorum *quorum)
{
    FOR_EACH_VOTER(quorum, i) {
        if (quorum->role == QUORUM_LEADER && quorum_may_send(quorum, &quorum->peers[i])) {
            send_begin_epoch(quorum, &quorum->peers[i]);
        }
    }
}

void quorum_on_begin_epoch_response(struct quorum *quorum, struct quorum_peer *peer,
                                    const void *response)
{
    const struct begin_quorum_epoch_response *begun = response;
    if (begun->error_code != 0 || begun->topics.count != 1 ||
        begun->topics.items[0].partitions.count != 1) {
        return;
    }
    const struct begin_quorum_epoch_response_partition *partition =
        begun->topics.items[0].partitions.items;
    struct quorum_endpoint at;
    if (!quorum_handle_leader_info(
            quorum, partition->error_code, partition->leader_id, partition->leader_epoch,
            QUORUM_FIND_ENDPOINT(begun->node_endpoints, partition->leader_id, &at)) &&
        partition->error_code == 0 && quorum->role == QUORUM_LEADER) {
        /* Resend BeginQuorumEpoch only if the voter does not fetch within this time. */
        peer->retry_at_ms = env_now_ms(quorum->env) + quorum->config.fetch_timeout_ms / 2;
    }
}

static void send_end_epoch(struct quorum *quorum, struct quorum_peer *peer)
{
    /* Order the preferred successors by descending log end offset. */
    struct end_quorum_epoch_request_preferred_candidate candidates[QUORUM_VOTERS_MAX];
    int32_t successors[QUORUM_VOTERS_MAX];
    int64_t ends[QUORUM_VOTERS_MAX];
    int32_t count = 0;
    FOR_EACH_VOTER(quorum, i) {
        const struct quorum_peer *other = &quorum->peers[i];
        if (other->voter.id == quorum->config.node_id) {
            continue;
        }
        int32_t at = count++;
        for (; at > 0 && ends[at - 1] < other->progress.end_offset; at--) {
            ends[at] = ends[at - 1];
            successors[at] = successors[at - 1];
            candidates[at] = candidates[at - 1];
        }
        ends[at] = other->progress.end_offset;
        successors[at] = other->voter.id;
        candidates[at].candidate_id = other->voter.id;
        candidates[at].candidate_directory_id = other->voter.directory_id;
    }
    struct end_quorum_epoch_request_partition partition = {
        .leader_id = quorum->config.node_id,
        .leader_epoch = quorum->election.epoch,
    };
    partition.preferred_successors.items = successors;
    partition.preferred_successors.count = count;
    partition.preferred_candidates.items = candidates;
    partition.preferred_candidates.count = count;
    struct end_quorum_epoch_request_topic topic = {.topic_name = wire_str(QUORUM_TOPIC),
                                                   .partitions = {.items = &partition, .count = 1}};
    WIRE_MESSAGE(end_quorum_epoch_request, request);
    request.cluster_id = wire_str(quorum->config.cluster_id);
    request.topics.items = &topic;
    request.topics.count = 1;
    quorum_send(quorum, peer, WIRE_END_QUORUM_EPOCH, 0, 1, &request);
}

void quorum_send_end_epoch(struct quorum *quorum)
{
    FOR_EACH_VOTER(quorum, i) {
        struct quorum_peer *peer = &quorum->peers[i];
        if (quorum->role == QUORUM_RESIGNED && !peer->acked_end_epoch &&
            quorum_may_send(quorum, peer)) {
            send_end_epoch(quorum, peer);
        }
    }
}

static bool all_acked_end_epoch(const struct quorum *quorum)
{
    FOR_EACH_VOTER(quorum, i) {
        if (!quorum->peers[i].acked_end_epoch) {
            return false;
        }
    }
    return true;
}

void quorum_on_end_epoch_response(struct quorum *quorum, struct quorum_peer *peer,
                                  const void *response)
{
    const struct end_quorum_epoch_response *ended = response;
    if (ended->error_code != 0 || ended->topics.count != 1 ||
        ended->topics.items[0].partitions.count != 1) {
        return;
    }
    const struct end_quorum_epoch_response_partition *partition =
        ended->topics.items[0].partitions.items;
    peer->acked_end_epoch = true;
    struct quorum_endpoint at;
    (void)quorum_handle_leader_info(
        quorum, partition->error_code, partition->leader_id, partition->leader_epoch,
        QUORUM_FIND_ENDPOINT(ended->node_endpoints, partition->leader_id, &at));
    if (quorum->role == QUORUM_RESIGNED && !quorum_can_be_candidate(quorum) &&
        all_acked_end_epoch(quorum)) {
        /* This node is no longer a voter and will receive no BeginQuorumEpoch, so it must discover
         * the new leader itself. */
        quorum_become_unattached(quorum, quorum->election.epoch);
    }
}
