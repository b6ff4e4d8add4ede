/* Lets a follower skip the records that are in remote storage (KIP-405, KIP-1023).
 *
 * Happy path: the leader answers OFFSET_MOVED_TO_TIERED_STORAGE -> the follower asks for its local
 * log start offset -> it loads the state of the remote segment before that offset -> the leader
 * confirms that its log has the segment's last record -> the log restarts after the segment. With
 * follower.fetch.last.tiered.offset.enable, an empty follower asks for the last tiered offset
 * instead, and does so even if the leader has all records locally.
 *
 * Failure modes:
 * - After an unclean election, the segment may end with records that the leader lacks. It may also
 *   be damaged. The follower then tries the other of the two offsets, and backs off after that.
 * - Kafka's followers ask for the earliest offset that is pending upload, which is undefined once
 *   everything is uploaded. The last tiered offset also works for an idle partition. */
#include "broker/replica/follower/tiered_follower.h"

#include "broker/replica/follower/follower.h"
#include "broker/replica/replica_internal.h"
#include "broker/tier/follower_state.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/offset_for_leader_epoch.h"

enum { EPOCH_QUERY_VERSION = 4 };

static void on_offset_listed(struct rpc_call *call, const struct client_result *result);

static void fail_attempt(struct probe *probe, const char *reason)
{
    struct replica *replica = probe->replica;
    log_remote_state_free(&probe->state);
    if (probe->fallback_timestamp != 0) {
        replica_log_line(replica, LOGGER_DEBUG, "%s-%d: trying another remote segment: %s",
                         replica->topic, replica->key.partition, reason);
        probe->timestamp = probe->fallback_timestamp;
        probe->fallback_timestamp = 0;
        follower_probe_list_offset(probe, probe->timestamp, on_offset_listed);
        return;
    }
    struct err_text text;
    err_set(&text, "cannot skip the records in remote storage: %s", reason);
    if (probe->is_optional) {
        replica_log_line(replica, LOGGER_INFO, "%s-%d: %s; copying them from the leader",
                         replica->topic, replica->key.partition, text.text);
    } else {
        follower_back_off(replica, text.text);
    }
    follower_probe_end(replica);
}

static void restart_log(struct probe *probe)
{
    struct replica *replica = probe->replica;
    replica_log_line(replica, LOGGER_INFO,
                     "%s-%d: the offsets %lld to %lld are in remote storage; replacing the local "
                     "log, which ends at offset %lld, and fetching the later records",
                     replica->topic, replica->key.partition, (long long)probe->start_offset,
                     (long long)probe->state.end_offset - 1,
                     (long long)log_assigned_end(replica->log));
    log_restart_from_remote(replica->log, probe->start_offset, &probe->state);
    replica->high_watermark = log_local_start(replica->log); /* Remote records are committed. */
    replica_clamp_high_watermark(replica);
    replica->following->failures = 0;
    follower_probe_end(replica);
}

static void on_epoch_end(struct rpc_call *call, const struct client_result *result)
{
    struct probe *probe = CONTAINER_OF(call, struct probe, call);
    const struct offset_for_leader_epoch_response *response = result->response;
    if (result->error != ERR_NONE) {
        fail_attempt(probe, result->error_message);
        return;
    }
    if (response->topics.count != 1 || response->topics.items[0].partitions.count != 1) {
        fail_attempt(probe, "the partition is missing from the OffsetForLeaderEpoch response");
        return;
    }
    const struct offset_for_leader_epoch_response_partition *part =
        &response->topics.items[0].partitions.items[0];
    if (part->error_code != KAFKA_NONE) {
        fail_attempt(probe, kafka_error_name(part->error_code));
    } else if (part->leader_epoch != epochs_last(&probe->state.epochs) ||
               part->end_offset < probe->state.end_offset) {
        fail_attempt(probe, "the remote segment ends with records that the leader does not have");
    } else {
        restart_log(probe);
    }
}

static void on_state_loaded(void *ctx, struct log_remote_state *state, const char *why)
{
    struct probe *probe = ctx;
    struct replica *replica = probe->replica;
    probe->load = NULL;
    if (state == NULL) {
        fail_attempt(probe, why);
        return;
    }
    probe->state = *state;
    *state = (struct log_remote_state){0};
    struct offset_for_leader_epoch_request_partition *part =
        arena_alloc(&probe->arena, sizeof *part);
    struct offset_for_leader_epoch_request_topic *topic = arena_alloc(&probe->arena, sizeof *topic);
    struct offset_for_leader_epoch_request *request = arena_alloc(&probe->arena, sizeof *request);
    *part = (struct offset_for_leader_epoch_request_partition){
        .partition = replica->key.partition,
        .current_leader_epoch = replica->leader_epoch,
        .leader_epoch = epochs_last(&probe->state.epochs)};
    *topic = (struct offset_for_leader_epoch_request_topic){
        .topic = wire_str(replica->topic), .partitions = {.items = part, .count = 1}};
    if (replica->following->source != replica->leader_id) {
        topic->recovering_topic_id = replica->key.topic_id; /* See log_position_query.c. */
    }
    *request = (struct offset_for_leader_epoch_request){
        .replica_id = replica->manager->config.broker_id, .topics = {.items = topic, .count = 1}};
    probe->call = (struct rpc_call){.broker_id = replica->following->source,
                                    .channel = RPC_CHANNEL_LOOKUP,
                                    .api_key = WIRE_OFFSET_FOR_LEADER_EPOCH,
                                    .min_version = EPOCH_QUERY_VERSION,
                                    .max_version = EPOCH_QUERY_VERSION,
                                    .request = request,
                                    .done = on_epoch_end};
    replicas_send(replica->manager, &probe->call);
}

static void on_offset_listed(struct rpc_call *call, const struct client_result *result)
{
    struct probe *probe = CONTAINER_OF(call, struct probe, call);
    struct replica *replica = probe->replica;
    const char *reason = NULL;
    const struct list_offsets_response_partition *part =
        follower_probe_listed_offset(probe, result, &reason);
    if (part == NULL) {
        fail_attempt(probe, reason);
        return;
    }
    int64_t last_skipped =
        part->offset - (probe->timestamp == TIMESTAMP_EARLIEST_LOCAL && part->offset > 0);
    if (last_skipped < log_assigned_end(replica->log) || last_skipped < probe->start_offset) {
        if (probe->is_optional) {
            follower_probe_end(replica);
        } else {
            fail_attempt(probe, "the leader reports no remote records at the fetch offset");
        }
        return;
    }
    probe->load = follower_state_load(replica->tiered, last_skipped,
                                      part->leader_epoch >= 0 ? part->leader_epoch : INT32_MAX,
                                      on_state_loaded, probe);
}

/* Returns true if the follower is empty, and should start after the last tiered offset. */
static bool skips_all_tiered(const struct replica *replica)
{
    return replica->tiered != NULL && log_start(replica->log) == log_assigned_end(replica->log) &&
           follower_state_skips_tiered(replica->tiered);
}

bool tiered_follower_intercept(struct replica *replica, const struct fetch_response_partition *part)
{
    bool has_moved = part->error_code == KAFKA_OFFSET_MOVED_TO_TIERED_STORAGE;
    /* A follower below the high watermark is not in the ISR, so no producer waits for it. */
    bool may_skip = part->error_code == KAFKA_NONE && !replica->following->tried_to_skip &&
                    part->high_watermark > log_assigned_end(replica->log);
    if (!has_moved && !(may_skip && skips_all_tiered(replica))) {
        return false;
    }
    if (replica->tiered == NULL) {
        follower_back_off(replica, "the fetch offset is only in remote storage; this broker needs "
                                   "remote.log.storage.system.enable=true to follow the partition");
        return true;
    }
    replica->following->tried_to_skip = true;
    struct probe *probe = follower_probe_start(replica);
    int64_t start_offset = log_start(replica->log);
    probe->start_offset = MAX(part->log_start_offset, start_offset);
    probe->is_optional = !has_moved;
    probe->timestamp =
        skips_all_tiered(replica) ? TIMESTAMP_LATEST_TIERED : TIMESTAMP_EARLIEST_LOCAL;
    if (has_moved) {
        probe->fallback_timestamp = probe->timestamp == TIMESTAMP_LATEST_TIERED
                                        ? TIMESTAMP_EARLIEST_LOCAL
                                        : TIMESTAMP_LATEST_TIERED;
    }
    follower_probe_list_offset(probe, probe->timestamp, on_offset_listed);
    return true;
}
