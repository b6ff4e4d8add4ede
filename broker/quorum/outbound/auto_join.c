/* Keeps a follower's own entry in the voter set current (KIP-853, KIP-1186).
 *
 * A voter sends UpdateRaftVoter when its listeners or supported versions have changed. With
 * auto-join enabled, an observer sends AddRaftVoter, after RemoveRaftVoter if the set still
 * contains its previous directory ID. At most one such request per fetch timeout replaces a Fetch.
 *
 * At kraft.version 0 a voter sends UpdateRaftVoter once to each new leader, which needs it to
 * upgrade the version. The request is not retried if the leader does not support it. */
#include "broker/quorum/outbound/outbound.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/state/voter_set.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/add_raft_voter.h"
#include "common/wire/messages/remove_raft_voter.h"
#include "common/wire/messages/update_raft_voter.h"

static void send_update_voter(struct quorum *quorum, struct quorum_peer *leader)
{
    const struct quorum_config *config = &quorum->config;
    struct update_raft_voter_request_listener listeners[QUORUM_ENDPOINTS_MAX];
    WIRE_MESSAGE(update_raft_voter_request, request);
    request.cluster_id = wire_str(config->cluster_id);
    request.current_leader_epoch = quorum->election.epoch;
    request.voter_id = config->node_id;
    request.voter_directory_id = config->directory_id;
    QUORUM_PUT_LISTENERS(config, request.listeners, listeners);
    request.k_raft_version_feature.min_supported_version = QUORUM_KRAFT_VERSION_MIN;
    request.k_raft_version_feature.max_supported_version = QUORUM_KRAFT_VERSION_MAX;
    quorum_send(quorum, leader, WIRE_UPDATE_RAFT_VOTER, 0, 0, &request);
}

static void send_add_voter(struct quorum *quorum, struct quorum_peer *leader)
{
    const struct quorum_config *config = &quorum->config;
    struct add_raft_voter_request_listener listeners[QUORUM_ENDPOINTS_MAX];
    WIRE_MESSAGE(add_raft_voter_request, request);
    request.cluster_id = wire_str(config->cluster_id);
    request.timeout_ms = config->request_timeout_ms;
    request.voter_id = config->node_id;
    request.voter_directory_id = config->directory_id;
    QUORUM_PUT_LISTENERS(config, request.listeners, listeners);
    /* Do not wait for the voter change to commit. The commit may depend on this node's next Fetch,
     * which is not sent until this request completes. */
    request.ack_when_committed = false;
    quorum_send(quorum, leader, WIRE_ADD_RAFT_VOTER, 1, 1, &request);
}

static void send_remove_voter(struct quorum *quorum, struct quorum_peer *leader,
                              const struct quorum_voter *old)
{
    WIRE_MESSAGE(remove_raft_voter_request, request);
    request.cluster_id = wire_str(quorum->config.cluster_id);
    request.voter_id = old->id;
    request.voter_directory_id = old->directory_id;
    quorum_send(quorum, leader, WIRE_REMOVE_RAFT_VOTER, 0, 0, &request);
}

static bool voter_entry_is_stale(const struct quorum *quorum)
{
    struct quorum_voter self;
    quorum_voter_self(quorum, &self);
    if (quorum_kraft_version(quorum) == 0) {
        return !quorum->follower.voter_update_acked;
    }
    return !quorum_voter_equal(quorum_set_find(quorum_voters(quorum), self.id), &self);
}

bool quorum_join_poll(struct quorum *quorum, struct quorum_peer *leader)
{
    int64_t now_ms = env_now_ms(quorum->env);
    ASSERT(quorum->role == QUORUM_FOLLOWER);
    if (now_ms < quorum->follower.voter_update_at_ms || !quorum->config.is_controller ||
        !quorum->voting_enabled || quorum->config.endpoint_count == 0 || quorum->download.active) {
        return false;
    }
    quorum->follower.voter_update_at_ms = now_ms + quorum->config.fetch_timeout_ms;
    if (quorum_self_is_voter(quorum)) {
        bool stale = voter_entry_is_stale(quorum);
        if (stale) {
            send_update_voter(quorum, leader);
        }
        return stale;
    }
    if (!quorum->config.auto_join || quorum_kraft_version(quorum) == 0) {
        return false;
    }
    const struct quorum_voter *old = quorum_set_find(quorum_voters(quorum), quorum->config.node_id);
    env_info(quorum->env, "quorum: node %" PRId32 " is asking leader %" PRId32 " to %s",
             quorum->config.node_id, quorum->election.leader_id,
             old != NULL ? "remove this node's outdated voter entry, which has an old directory ID"
                         : "add it as a voter");
    if (old != NULL) {
        send_remove_voter(quorum, leader, old);
    } else {
        send_add_voter(quorum, leader);
    }
    return true;
}

static void on_update_voter_response(struct quorum *quorum, struct quorum_peer *peer,
                                     const struct update_raft_voter_response *response)
{
    struct quorum_endpoint at;
    int32_t leader_id = response->current_leader.leader_id;
    int32_t epoch = response->current_leader.leader_epoch;
    bool known =
        quorum_parse_endpoint(response->current_leader.host, response->current_leader.port, &at);
    if (epoch >= 0 && quorum_handle_leader_info(quorum, response->error_code, leader_id, epoch,
                                                known ? &at : NULL)) {
        return;
    }
    if (quorum->role == QUORUM_FOLLOWER && quorum->election.leader_id == peer->voter.id &&
        (response->error_code == KAFKA_NONE || response->error_code == KAFKA_UNSUPPORTED_VERSION)) {
        quorum->follower.voter_update_acked = true;
        quorum->deadline_ms = env_now_ms(quorum->env) + quorum->config.fetch_timeout_ms;
    }
}

void quorum_on_join_response(struct quorum *quorum, struct quorum_peer *peer, const void *response)
{
    enum kafka_error error = KAFKA_NONE;
    struct wire_str message = WIRE_STR_NULL;
    peer->retry_at_ms = 0; /* resume fetching immediately */
    if (peer->api_key == WIRE_UPDATE_RAFT_VOTER) {
        error = ((const struct update_raft_voter_response *)response)->error_code;
        on_update_voter_response(quorum, peer, response);
    } else if (peer->api_key == WIRE_ADD_RAFT_VOTER) {
        error = ((const struct add_raft_voter_response *)response)->error_code;
        message = ((const struct add_raft_voter_response *)response)->error_message;
    } else {
        error = ((const struct remove_raft_voter_response *)response)->error_code;
        message = ((const struct remove_raft_voter_response *)response)->error_message;
    }
    if (error != KAFKA_NONE) {
        env_warn(quorum->env,
                 "quorum: node %" PRId32 " rejected the voter change requested by node %" PRId32
                 ": %s%s%.*s",
                 peer->voter.id, quorum->config.node_id, kafka_error_name(error),
                 message.size > 0 ? ": " : "", MAX(message.size, 0),
                 message.size > 0 ? message.data : "");
    }
}

void quorum_on_join_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error)
{
    if (error == ERR_UNSUPPORTED) {
        quorum->follower.voter_update_acked = true;
        peer->retry_at_ms = 0;
        return;
    }
    quorum_on_fetch_failed(quorum, peer, error);
}
