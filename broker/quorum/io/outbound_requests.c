/* Sends and abandons requests. At most one is in flight to each peer. */
#include "broker/quorum/io/io.h"
#include "broker/quorum/state/divergence_check.h"
#include "broker/quorum/state/peer_table.h"

bool quorum_may_send(const struct quorum *quorum, const struct quorum_peer *peer)
{
    return peer->voter.id != quorum->config.node_id && peer->token == 0 &&
           peer->retry_at_ms <= env_now_ms(quorum->env);
}

void quorum_send(struct quorum *quorum, struct quorum_peer *peer, int16_t api_key,
                 int16_t min_version, int16_t max_version, const void *body)
{
    ASSERT(quorum_may_send(quorum, peer) && quorum->config.peers.send != NULL);
    peer->token = ++quorum->last_token;
    peer->api_key = api_key;
    peer->repair = false;
    const struct quorum_endpoint *guess =
        api_key == WIRE_VOTE && peer->pre_vote ? quorum_guess_address(quorum, peer) : NULL;
    peer->search.is_guessing = guess != NULL;
    struct quorum_outbound_request send = {
        .token = peer->token,
        .to = peer->voter.id,
        .host = guess != NULL ? guess->host : peer->voter.host,
        .port = guess != NULL ? guess->port : peer->voter.port,
        .api_key = api_key,
        .min_version = min_version,
        .max_version = max_version,
        .body = body,
        .timeout_ms = MAX(quorum->config.request_timeout_ms, quorum->min_timeout_ms),
    };
    quorum->config.peers.send(quorum->config.peers.ctx, &send);
}

void quorum_send_fetch_request(struct quorum *quorum, struct quorum_peer *peer, int32_t replica_id,
                               struct fetch_request_partition *partition)
{
    partition->current_leader_epoch = quorum->election.epoch;
    partition->replica_directory_id = quorum->config.directory_id;
    partition->high_watermark = quorum->high_watermark;
    struct fetch_request_topic topic = {.topic = wire_str(QUORUM_TOPIC),
                                        .topic_id = quorum_topic_id(),
                                        .partitions = {.items = partition, .count = 1}};
    WIRE_MESSAGE(fetch_request, request);
    request.cluster_id = wire_str(quorum->config.cluster_id);
    request.commit_mark = divergence_check_field(quorum, quorum_committed_mark(quorum));
    request.replica_state.replica_id = replica_id;
    /* Limit the long poll to half the fetch timeout, so that an idle leader responds before this
     * follower considers it dead. */
    int32_t wait_ms = quorum->config.fetch_timeout_ms / 2;
    request.max_wait_ms = MIN(wait_ms, QUORUM_FETCH_WAIT_MS);
    request.max_bytes = quorum->config.fetch_bytes;
    request.topics.items = &topic;
    request.topics.count = 1;
    /* Dynamic voters must send their directory ID, which requires version 17 (KIP-853). */
    bool needs_directory_id = quorum_kraft_version(quorum) > 0;
    quorum_send(quorum, peer, WIRE_FETCH, needs_directory_id ? 17 : 15, 18, &request);
}

void quorum_abandon_outbound(struct quorum *quorum)
{
    FOR_EACH_PEER(quorum, i) {
        quorum->peers[i].token = 0;
        quorum->peers[i].retry_at_ms = 0;
    }
}

void quorum_download_cancel(struct quorum *quorum)
{
    quorum->download = (struct quorum_download){0};
}
