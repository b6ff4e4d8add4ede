/* Handles Fetch requests for the metadata log from voters and observers (KIP-595).
 *
 * Happy path: the replica's epoch and last record match the leader's log. A voter's fetch offset
 * acknowledges all earlier records, so the high watermark is recomputed. The response includes
 * records that the leader has not fsynced yet, so that both nodes fsync in parallel. Without new
 * records, the request waits for a write, a higher high watermark or its timeout. A replica that
 * needs records below the log start offset gets the newest snapshot's ID instead (KIP-630).
 *
 * Failure modes: a different epoch returns FENCED_LEADER_EPOCH or UNKNOWN_LEADER_EPOCH, and a
 * non-leader returns NOT_LEADER_OR_FOLLOWER, each with the current leader. A diverged replica gets
 * a DivergingEpoch. Losing leadership completes all delayed fetches. A fetch of damaged records
 * waits for the snapshot that replaces them.
 *
 * A request that repairs damage (repair_fetch.c) is served in any role, and never waits. */
#include "broker/quorum/handlers/handlers.h"
#include "broker/quorum/state/old_copy.h"
#include "broker/quorum/state/peer_table.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"

static void init_response(struct quorum_pending *pending)
{
    struct fetch_response *response = pending->call->response;
    struct fetch_response_response *topic =
        QUORUM_NEW_SINGLETON(response->responses, pending->call->arena);
    wire_struct_defaults(&wire_struct_fetch_response_response, topic);
    struct fetch_response_partition *partition =
        QUORUM_NEW_SINGLETON(topic->partitions, pending->call->arena);
    wire_struct_defaults(&wire_struct_fetch_response_partition, partition);
    topic->topic = wire_str(QUORUM_TOPIC);
    topic->topic_id = quorum_topic_id();
    partition->records.data = (const uint8_t *)"";
    partition->records.size = 0;
}

static bool is_metadata_partition(const struct fetch_request *request, int16_t version)
{
    if (request->topics.count != 1 || request->topics.items[0].partitions.count != 1 ||
        request->topics.items[0].partitions.items[0].partition != 0) {
        return false;
    }
    struct uuid id = quorum_topic_id();
    return version >= 13 ? uuid_equal(&request->topics.items[0].topic_id, &id)
                         : wire_str_is(request->topics.items[0].topic, QUORUM_TOPIC);
}

static enum kafka_error validate_fetch(const struct quorum_pending *pending,
                                       const struct fetch_request_partition *requested)
{
    enum kafka_error error = quorum_validate_source(pending);
    bool valid = requested->fetch_offset >= 0 && requested->last_fetched_epoch >= 0;
    return valid || error == KAFKA_BROKER_NOT_AVAILABLE ? error : KAFKA_INVALID_REQUEST;
}

/* Returns true, and sets the snapshot ID in the response, if the replica must fetch a snapshot
 * first (KafkaRaftLog.validateOffsetAndEpoch). */
static bool needs_snapshot(const struct quorum *quorum,
                           const struct fetch_request_partition *requested,
                           struct fetch_response_partition *partition)
{
    const struct quorum_snapshot *oldest = quorum_snapshot_oldest(quorum);
    int64_t start = log_start(quorum->log);
    if (oldest == NULL || (start == 0 && requested->fetch_offset == 0)) {
        return false;
    }
    bool known =
        requested->fetch_offset > start ||
        (requested->fetch_offset == start && requested->last_fetched_epoch == oldest->id.epoch);
    if (known && requested->last_fetched_epoch >= oldest->id.epoch) {
        return false;
    }
    const struct quorum_snapshot *newest = quorum_snapshot_newest(quorum);
    partition->snapshot_id.end_offset = newest->id.end_offset;
    partition->snapshot_id.epoch = newest->id.epoch;
    return true;
}

/* A peer has lost a snapshot that ended at `end_offset` in `epoch`, and asks for a replacement. A
 * snapshot holds only committed records, so if the local log has the same last record, it is
 * committed up to there. Without a leader, this node could not learn that in any other way, and
 * could never apply those records and write the snapshot. */
static void learn_committed(struct quorum *quorum, int64_t end_offset, int32_t epoch)
{
    if (quorum->role != QUORUM_LEADER && epoch > 0 && end_offset > quorum->high_watermark &&
        end_offset > log_start(quorum->log) && end_offset <= log_durable_end(quorum->log) &&
        quorum_epoch_before(quorum, end_offset) == epoch) {
        quorum->high_watermark = end_offset;
        log_set_high_watermark(quorum->log, end_offset);
        quorum_wake_listener(quorum);
    }
}

/* Returns true if a damaged node asks for a snapshot that reaches its LogStartOffset field. Sets
 * the snapshot ID in the response, or has a snapshot written for the node's next request. */
static bool asks_for_snapshot(struct quorum_pending *pending,
                              const struct fetch_request_partition *requested)
{
    struct quorum *quorum = pending->quorum;
    if (!pending->repair || requested->fetch_offset != 0 || requested->log_start_offset <= 0) {
        return false;
    }
    learn_committed(quorum, requested->log_start_offset, requested->last_fetched_epoch);
    const struct quorum_snapshot *newest = quorum_snapshot_newest_intact(quorum);
    if (newest != NULL && newest->id.end_offset >= requested->log_start_offset) {
        quorum_fetch_partition(pending)->snapshot_id.end_offset = newest->id.end_offset;
        quorum_fetch_partition(pending)->snapshot_id.epoch = newest->id.epoch;
    } else if (quorum->listener.next_offset >= requested->log_start_offset &&
               !quorum->generator.writing) {
        quorum->generator.needed_by_peer = true;
        quorum_wake_listener(quorum);
    }
    return true;
}

/* Returns true, and sets DivergingEpoch in the response, if the replica's log has diverged. */
static bool report_divergence(struct quorum_pending *pending)
{
    int32_t epoch = -1;
    int64_t end_offset = -1;
    if (!quorum_fetch_diverges(pending, &epoch, &end_offset)) {
        return false;
    }
    quorum_fetch_partition(pending)->diverging_epoch.epoch = epoch;
    quorum_fetch_partition(pending)->diverging_epoch.end_offset = end_offset;
    return true;
}

/* An observer starts no election and gets no BeginQuorumEpoch. If a stray request has raised its
 * epoch to 9 while the quorum is in epoch 7, every Fetch of that observer fails for ever. The
 * leader therefore steps down to epoch 9, and the next election passes it. */
static void adopt_observer_epoch(struct quorum *quorum, int32_t replica_id,
                                 const struct fetch_request_partition *requested)
{
    if (quorum->role == QUORUM_LEADER &&
        quorum_find_voter_by_key(quorum, replica_id, &requested->replica_directory_id) == NULL &&
        quorum_admit_epoch(quorum, requested->current_leader_epoch, EPOCH_IN_REQUEST)) {
        quorum_become_unattached(quorum, requested->current_leader_epoch);
    }
}

void quorum_handle_fetch(struct quorum *quorum, struct quorum_pending *pending)
{
    const struct fetch_request *request = pending->call->request;
    struct fetch_response *response = pending->call->response;
    wire_defaults(&wire_fetch_response, response);
    response->error_code = quorum_validate_target(
        quorum, request->cluster_id, is_metadata_partition(request, pending->call->version));
    if (response->error_code != KAFKA_NONE) {
        quorum_respond(pending);
        return;
    }
    init_response(pending);
    const struct fetch_request_partition *requested = request->topics.items[0].partitions.items;
    pending->epoch = requested->current_leader_epoch;
    int32_t replica_id =
        pending->call->version >= 15 ? request->replica_state.replica_id : request->replica_id;
    pending->repair = replica_id == QUORUM_REPAIR_REPLICA_ID;
    /* A voter with a wiped disk fetches without its id; see quorum_send_fetch(). */
    if (replica_id == -1) {
        old_copy_on_wiped_peer(quorum);
    }
    pending->fetch_offset = requested->fetch_offset;
    pending->last_fetched_epoch = requested->last_fetched_epoch;
    pending->known_high_watermark = requested->high_watermark;
    pending->max_bytes = (uint32_t)MIN(MAX(request->max_bytes, 1), QUORUM_FETCH_BYTES);
    pending->deadline_ms = env_now_ms(quorum->env) + MAX(request->max_wait_ms, 0);
    enum kafka_error error = validate_fetch(pending, requested);
    if (error != KAFKA_NONE || asks_for_snapshot(pending, requested) ||
        needs_snapshot(quorum, requested, quorum_fetch_partition(pending)) ||
        report_divergence(pending)) {
        quorum_fetch_respond(pending, error);
        if (error == KAFKA_UNKNOWN_LEADER_EPOCH && request->cluster_id.size >= 0) {
            adopt_observer_epoch(quorum, replica_id, requested);
        }
        return;
    }
    struct quorum_peer *peer =
        quorum_find_voter_by_key(quorum, replica_id, &requested->replica_directory_id);
    if (peer == NULL && !pending->repair) {
        quorum_on_observer_fetch(quorum, replica_id, requested->fetch_offset,
                                 &requested->replica_directory_id);
    } else if (peer != NULL && replica_id != quorum->config.node_id) {
        quorum_on_voter_fetch(quorum, peer, requested->fetch_offset,
                              &requested->replica_directory_id);
    }
    /* A voter's fetch can complete the delayed fetches, so this one joins them only now. Otherwise
     * it would be answered twice. */
    quorum_fetch_delay(pending);
}
