/* Handles Vote, BeginQuorumEpoch and EndQuorumEpoch requests (KIP-595, KIP-853, KIP-996). */
#include "broker/quorum/handlers/handlers.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/state/voter_set.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/begin_quorum_epoch.h"
#include "common/wire/messages/end_quorum_epoch.h"
#include "common/wire/messages/vote.h"

/* True if the request names __cluster_metadata-0 and no other partition. */
#define IS_METADATA_PARTITION(request)                                                             \
    ((request)->topics.count == 1 &&                                                               \
     wire_str_is((request)->topics.items[0].topic_name, QUORUM_TOPIC) &&                           \
     (request)->topics.items[0].partitions.count == 1 &&                                           \
     (request)->topics.items[0].partitions.items[0].partition_index == 0)

/* Fills in the partition's error code and the current leader. This is a macro because the Vote,
 * BeginQuorumEpoch and EndQuorumEpoch responses are distinct C types with the same fields. */
#define FILL_RESPONSE(quorum, call, response, error)                                               \
    do {                                                                                           \
        __typeof__((response)->topics.items) topic_ =                                              \
            QUORUM_NEW_SINGLETON((response)->topics, (call)->arena);                               \
        __typeof__(topic_->partitions.items) partition_ =                                          \
            QUORUM_NEW_SINGLETON(topic_->partitions, (call)->arena);                               \
        topic_->topic_name = wire_str(QUORUM_TOPIC);                                               \
        partition_->error_code = (error);                                                          \
        partition_->leader_id = (quorum)->election.leader_id;                                      \
        partition_->leader_epoch = (quorum)->election.epoch;                                       \
        if ((call)->version >= 1) {                                                                \
            QUORUM_PUT_LEADER_ENDPOINT(quorum, (response)->node_endpoints, (call));                \
        }                                                                                          \
    } while (0)

static bool is_local_voter_key(const struct quorum *quorum, int32_t voter_id,
                               struct uuid directory_id)
{
    if (voter_id >= 0 && voter_id != quorum->config.node_id) {
        return false;
    }
    return uuid_is_zero(&directory_id) || uuid_equal(&directory_id, &quorum->config.directory_id);
}

/* Validates the sender's node ID and epoch. Returns a Kafka error code. */
static enum kafka_error validate_sender(struct quorum *quorum, int32_t id, int32_t epoch)
{
    if (quorum->failed || quorum->closing || quorum->role == QUORUM_OPENING) {
        return KAFKA_BROKER_NOT_AVAILABLE;
    }
    if (epoch < quorum->election.epoch) {
        return KAFKA_FENCED_LEADER_EPOCH;
    }
    if (id < 0 || epoch < 0) {
        return KAFKA_INVALID_REQUEST;
    }
    /* With dynamic voters, the local voter set may be out of date, so unknown senders are accepted.
     * The candidate decides which votes count. */
    bool known =
        quorum_kraft_version(quorum) > 0 || quorum->voter_count == 0 || quorum_is_voter(quorum, id);
    if (!known) {
        return KAFKA_INCONSISTENT_VOTER_SET;
    }
    return quorum_admit_epoch(quorum, epoch, EPOCH_IN_REQUEST) ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
}

static bool voted_for(const struct quorum *quorum, const struct vote_request_partition *candidate)
{
    const struct quorum_election *election = &quorum->election;
    return election->voted_id == candidate->replica_id &&
           (uuid_is_zero(&election->voted_directory_id) ||
            uuid_equal(&election->voted_directory_id, &candidate->replica_directory_id));
}

static bool may_grant(const struct quorum *quorum, const struct vote_request_partition *candidate)
{
    if (candidate->pre_vote && (quorum->state_file.disk_full || quorum->is_disk_hung)) {
        /* This node could not persist its vote in the election that would follow. */
        return false;
    }
    int32_t last_epoch = 0;
    int64_t end = quorum_log_end(quorum, &last_epoch);
    /* The candidate's log must be at least as up to date as this one, or the candidate could
     * overwrite committed records (tests/scenarios/quorum/vote-for-outdated-log.txt). If this log's
     * last batch is damaged, its epoch is unknown, so the highest possible one is assumed. */
    last_epoch = MAX(last_epoch, quorum->repair.last_epoch_bound);
    bool up_to_date = candidate->last_offset_epoch > last_epoch ||
                      (candidate->last_offset_epoch == last_epoch && candidate->last_offset >= end);
    /* A node that could not grant the real vote also rejects the pre-vote. Otherwise the candidate
     * would bump the epoch for an election that it may be unable to win. */
    bool can_vote = quorum_self_is_voter(quorum) || quorum_kraft_version(quorum) > 0 ||
                    quorum->voter_count == 0;
    if (!up_to_date || !quorum->voting_enabled || !can_vote) {
        return false;
    }
    switch (quorum->role) {
    case QUORUM_UNATTACHED:
    case QUORUM_VOTED:
    case QUORUM_PROSPECTIVE:
        if (candidate->pre_vote) {
            return true;
        }
        return quorum->election.voted_id >= 0 ? voted_for(quorum, candidate)
                                              : quorum->election.leader_id < 0;
    case QUORUM_LEADER:
        return candidate->pre_vote && quorum_leader_watermark(quorum) < 0;
    case QUORUM_FOLLOWER:
        return candidate->pre_vote && !quorum->follower.leader_alive;
    case QUORUM_CANDIDATE:
    case QUORUM_RESIGNED:
        return candidate->pre_vote;
    case QUORUM_OPENING:
        break;
    }
    return false;
}

static enum kafka_error process_vote(struct quorum *quorum, const struct vote_request *request,
                                     const struct vote_request_partition *candidate, bool *granted)
{
    RETURN_IF_ERROR(validate_sender(quorum, candidate->replica_id, candidate->replica_epoch));
    if (candidate->last_offset < 0 || candidate->last_offset_epoch < 0 ||
        candidate->last_offset_epoch > candidate->replica_epoch ||
        (!candidate->pre_vote && candidate->last_offset_epoch == candidate->replica_epoch) ||
        candidate->replica_id == quorum->config.node_id) {
        return KAFKA_INVALID_REQUEST;
    }
    if (candidate->replica_epoch > quorum->election.epoch) {
        quorum_become_unattached(quorum, candidate->replica_epoch);
    }
    if (!is_local_voter_key(quorum, request->voter_id, candidate->voter_directory_id)) {
        return KAFKA_INVALID_VOTER_KEY;
    }
    quorum_detect_new_cluster(quorum, candidate->replica_id, candidate->last_offset);
    /* A node that holds partitions has been in a cluster. If its log and the candidate's are both
     * empty, disks are missing, and this vote would found a new cluster without the topics. */
    bool creates_cluster = candidate->last_offset == 0 && quorum_lacks_metadata(quorum);
    *granted = !creates_cluster && may_grant(quorum, candidate);
    if (*granted && !candidate->pre_vote && quorum->election.voted_id != candidate->replica_id) {
        /* At kraft.version 0 a voter is identified by node ID alone. */
        quorum_become_voted(quorum, candidate->replica_id,
                            quorum_kraft_version(quorum) > 0 ? candidate->replica_directory_id
                                                             : uuid_zero());
    }
    return KAFKA_NONE;
}

void quorum_handle_vote(struct quorum *quorum, struct quorum_pending *pending)
{
    const struct vote_request *request = pending->call->request;
    struct vote_response *response = pending->call->response;
    wire_defaults(&wire_vote_response, response);
    response->error_code =
        quorum_validate_target(quorum, request->cluster_id, IS_METADATA_PARTITION(request));
    if (response->error_code != KAFKA_NONE) {
        quorum_respond(pending);
        return;
    }
    bool granted = false;
    enum kafka_error error =
        process_vote(quorum, request, request->topics.items[0].partitions.items, &granted);
    FILL_RESPONSE(quorum, pending->call, response, error);
    response->topics.items[0].partitions.items[0].vote_granted = granted;
    /* A granted vote must be on disk before the candidate sees it. After a crash, this node could
     * otherwise vote for a second candidate, and the epoch would have two leaders. */
    if (granted) {
        quorum_respond_when_durable(pending);
    } else {
        quorum_respond(pending);
    }
}

static const struct quorum_endpoint *
parse_leader_endpoint(const struct quorum *quorum, const struct begin_quorum_epoch_request *request,
                      struct quorum_endpoint *out)
{
    struct quorum_voter leader = {0};
    if (!QUORUM_PARSE_LISTENERS(&leader, request->leader_endpoints, quorum->config.listener) ||
        leader.port == 0) {
        return NULL;
    }
    *out = (struct quorum_endpoint){.port = leader.port};
    memcpy(out->host, leader.host, sizeof out->host);
    return out;
}

static enum kafka_error
process_begin_epoch(struct quorum *quorum, const struct begin_quorum_epoch_request *request,
                    const struct begin_quorum_epoch_request_partition *partition)
{
    RETURN_IF_ERROR(validate_sender(quorum, partition->leader_id, partition->leader_epoch));
    struct quorum_endpoint at;
    if (!quorum_maybe_transition(quorum, partition->leader_epoch, partition->leader_id,
                                 parse_leader_endpoint(quorum, request, &at))) {
        env_error(quorum->env,
                  "quorum: node %" PRId32 " claims to be the leader of epoch %" PRId32
                  ", but node %" PRId32 " is the known leader",
                  partition->leader_id, partition->leader_epoch, quorum->election.leader_id);
        return KAFKA_INVALID_REQUEST;
    }
    return is_local_voter_key(quorum, request->voter_id, partition->voter_directory_id)
               ? KAFKA_NONE
               : KAFKA_INVALID_VOTER_KEY;
}

void quorum_handle_begin_epoch(struct quorum *quorum, struct quorum_pending *pending)
{
    const struct begin_quorum_epoch_request *request = pending->call->request;
    struct begin_quorum_epoch_response *response = pending->call->response;
    wire_defaults(&wire_begin_quorum_epoch_response, response);
    response->error_code =
        quorum_validate_target(quorum, request->cluster_id, IS_METADATA_PARTITION(request));
    if (response->error_code == KAFKA_NONE) {
        enum kafka_error error =
            process_begin_epoch(quorum, request, &request->topics.items[0].partitions.items[0]);
        FILL_RESPONSE(quorum, pending->call, response, error);
    }
    quorum_respond(pending);
}

/* Returns this node's rank among the resigning leader's preferred successors. An unlisted node
 * ranks last, and so does one whose disk is not the one that the leader ranked. */
static int32_t successor_rank(const struct quorum *quorum, int16_t version,
                              const struct end_quorum_epoch_request_partition *partition)
{
    int32_t count = version >= 1 ? partition->preferred_candidates.count
                                 : partition->preferred_successors.count;
    for (int32_t i = 0; i < count; i++) {
        int32_t id = version >= 1 ? partition->preferred_candidates.items[i].candidate_id
                                  : partition->preferred_successors.items[i];
        struct uuid directory_id =
            version >= 1 ? partition->preferred_candidates.items[i].candidate_directory_id
                         : uuid_zero();
        if (id >= 0 && is_local_voter_key(quorum, id, directory_id)) {
            return i;
        }
    }
    return count > 0 ? count : 1;
}

static enum kafka_error
process_end_epoch(struct quorum *quorum, int16_t version,
                  const struct end_quorum_epoch_request_partition *partition)
{
    RETURN_IF_ERROR(validate_sender(quorum, partition->leader_id, partition->leader_epoch));
    if (!quorum_maybe_transition(quorum, partition->leader_epoch, partition->leader_id, NULL)) {
        return KAFKA_INVALID_REQUEST;
    }
    if (quorum->role == QUORUM_FOLLOWER && quorum->election.leader_id == partition->leader_id) {
        int32_t rank = successor_rank(quorum, version, partition);
        int64_t backoff_ms =
            rank == 0 ? 0 : (int64_t)QUORUM_BACKOFF_BASE_MS << (rank < 10 ? rank : 10);
        backoff_ms = MIN(backoff_ms, quorum->config.election_backoff_max_ms);
        quorum->deadline_ms = env_now_ms(quorum->env) + backoff_ms;
        /* The leader has resigned. Mark it as not alive, so that this follower starts granting
         * pre-votes. */
        quorum->follower.leader_alive = false;
        quorum->follower.leader_resigned = true;
    }
    return KAFKA_NONE;
}

void quorum_handle_end_epoch(struct quorum *quorum, struct quorum_pending *pending)
{
    const struct end_quorum_epoch_request *request = pending->call->request;
    struct end_quorum_epoch_response *response = pending->call->response;
    wire_defaults(&wire_end_quorum_epoch_response, response);
    response->error_code =
        quorum_validate_target(quorum, request->cluster_id, IS_METADATA_PARTITION(request));
    if (response->error_code == KAFKA_NONE) {
        enum kafka_error error = process_end_epoch(quorum, pending->call->version,
                                                   &request->topics.items[0].partitions.items[0]);
        FILL_RESPONSE(quorum, pending->call, response, error);
    }
    quorum_respond(pending);
}
