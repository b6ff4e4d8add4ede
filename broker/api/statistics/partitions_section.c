/* The partitions section of DescribeStatistics: the local replicas that have changed.
 *
 * A follower's lag in records is the leader's log end offset minus its last fetch offset. Its
 * lag in time counts from when it last had the whole log. */
#include "broker/api/handlers.h"
#include "broker/api/statistics/sections.h"
#include "broker/backup/backup.h"
#include "broker/log/repair/damage.h"
#include "broker/replica/statistics.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_statistics.h"

void statistics_begin_partitions(struct statistics_call *call)
{
    struct change_cursor *cursor = &call->cursor.partitions;
    if (change_table_begin(replicas_changes(call->request->api->replicas), cursor) &&
        cursor->since == 0) {
        call->response->reset_sections |= STATISTICS_PARTITIONS;
    }
}

/* Returns the entry to which the replica belongs, or NULL if the client may not describe it. */
static struct describe_statistics_response_topic *topic_of(struct statistics_call *call,
                                                           const struct replica *replica)
{
    struct describe_statistics_response *response = call->response;
    const struct uuid *id = replica_topic_id(replica);
    int32_t count = response->topics.count;
    if (count > 0 && uuid_equal(&response->topics.items[count - 1].topic_id, id)) {
        return &response->topics.items[count - 1];
    }
    if (uuid_equal(&call->denied_topic_id, id) ||
        !api_is_allowed(call->request, ACL_DESCRIBE, ACL_TOPIC, wire_str(replica_topic(replica)))) {
        call->denied_topic_id = *id;
        return NULL;
    }
    struct describe_statistics_response_topic *out = API_APPEND(call->request, response->topics);
    out->name = wire_str(arena_strdup(&call->request->arena, replica_topic(replica)));
    out->topic_id = *id;
    return out;
}

static void fill_followers(struct statistics_call *call, const struct replica *replica,
                           struct describe_statistics_response_partition *out)
{
    struct request *request = call->request;
    API_ARRAY(request, out->followers, replica_follower_count(replica));
    for (int32_t i = 0; i < out->followers.count; i++) {
        struct follower_statistics follower = replica_follower_statistics(replica, i);
        out->followers.items[i] = (struct describe_statistics_response_follower){
            .broker_id = follower.broker_id,
            .is_in_sync = follower.is_in_sync,
            .log_end_offset = follower.end_offset,
            .lag = follower.lag,
            .behind_since_ms = follower.lag > 0
                                   ? follower.behind_since_ms - request->api->statistics.started_ms
                                   : -1};
        if (call->response->has_recent) {
            out->followers.items[i].slow_seconds = (int16_t)follower.slow_seconds;
            out->followers.items[i].slow_lag_ms = follower.slow_lag_ms;
        }
    }
}

static void fill_samples(struct statistics_call *call, const struct replica *replica,
                         struct describe_statistics_response_partition *out)
{
    const struct sample_query query = statistics_sample_query(call);
    const struct replica_samples samples = replica_samples(replica, &query);
    out->watermark_samples = samples.high_watermark;
    out->bytes_in_samples = samples.bytes_in;
    out->bytes_out_samples = samples.bytes_out;
    call->entry_count += samples.high_watermark.size / SAMPLE_BYTES_PER_ENTRY;
}

static struct describe_statistics_response_remote_log *
describe_remote_log(struct statistics_call *call, const struct replica *replica)
{
    struct request *request = call->request;
    struct tiered_partition_status status = {.failure = {0, replica_tiering_disabled_message}};
    if (replica_tiered(replica) != NULL) {
        status = tiered_partition_status(replica_tiered(replica));
    }
    bool has_sizes = status.is_known && call->may_describe_cluster;
    struct describe_statistics_response_remote_log out = {
        .local_log_start_offset = log_local_start(replica_log(replica)),
        .remote_end_offset = status.is_known ? status.remote_end_offset : -1,
        .remote_bytes = has_sizes ? status.remote_bytes : -1,
        .local_only_bytes = has_sizes ? status.local_only_bytes : -1,
        .copy_lag_bytes = has_sizes ? status.copy_lag_bytes : -1,
        .failing_since_ms = statistics_failing_since_ms(request->api, status.failure),
        .error_message = statistics_failure_message(call, status.failure)};
    return arena_dup(&request->arena, &out, sizeof out);
}

static struct describe_statistics_response_backup *
describe_leader_backup(struct statistics_call *call, const struct replica *replica)
{
    struct backup_report backup = backup_report(replica);
    const struct backup_health *health = &backup.health;
    int64_t started_ms = call->request->api->statistics.started_ms;
    struct describe_statistics_response_backup out = {
        .target_ms = backup.target_ms,
        .end_offset = backup.status.end_offset,
        .is_exposed = backup.status.is_exposed,
        .exposed_since_ms = backup.status.exposed_since_ms - started_ms,
        .check_state = (int8_t)health->state,
        .checked_ms = health->checked_ms >= 0 ? MAX(health->checked_ms - started_ms, 0) : -1,
        .check_message =
            statistics_failure_message(call, (struct tier_failure){0, health->message}),
        .purge_before_ms = health->purge_before_ms,
        .unknown_objects = health->unknown_objects,
        .loss_point_ms = health->loss_point_ms,
        .loss_start_offset = health->loss_start_offset,
        .loss_end_offset = health->loss_end_offset,
        .is_history_at_risk = health->is_history_at_risk,
        .error_message =
            backup.is_enabled ? statistics_failure_message(call, backup.failure) : WIRE_STR_NULL};
    return backup.is_enabled ? arena_dup(&call->request->arena, &out, sizeof out) : NULL;
}

static void fill_log(struct statistics_call *call, const struct replica *replica,
                     struct describe_statistics_response_partition *out)
{
    const struct api_context *api = call->request->api;
    const struct log *log = replica_log(replica);
    struct replica_statistics statistics = replica_statistics(replica);
    out->is_leader = statistics.is_leader;
    out->log_start_offset = log_start(log);
    out->high_watermark = replica_high_watermark(replica);
    out->log_end_offset = log_end(log);
    if (log_last_stable_known(log)) {
        out->last_stable_offset = log_last_stable_offset(log, out->high_watermark);
    }
    fill_followers(call, replica, out);
    if (statistics.is_leader && call->response->has_recent) {
        fill_samples(call, replica, out);
    }
    out->backup = statistics.is_leader ? describe_leader_backup(call, replica) : NULL;
    if (statistics.is_leader && log_configuration(log)->tiered) {
        out->remote_log = describe_remote_log(call, replica);
    }
    if (!call->may_describe_cluster) {
        return; /* The rest is what DescribeLogDirs reveals. */
    }
    out->size_bytes = log_bytes(log);
    const struct log_damage *remote = NULL;
    out->has_damage = tiered_partition_damage(replica_tiered(replica), &remote) > 0 ||
                      log_damage_count(log) > 0 || statistics.conflict_offset >= 0;
    for (int i = 0; i < api->dir_count; i++) {
        if (api->dirs[i] == replica_dir(replica)) {
            out->log_dir = (int16_t)i;
        }
    }
}

static bool is_requested(const struct statistics_call *call, const struct replica *replica)
{
    const struct describe_statistics_request *body = call->request->body;
    return !replica_is_deleted(replica) &&
           (body->only_topic.size == 0 || wire_str_is(body->only_topic, replica_topic(replica)));
}

bool statistics_step_partitions(struct statistics_call *call)
{
    const struct replica *replica =
        change_table_next(replicas_changes(call->request->api->replicas), &call->cursor.partitions);
    if (replica == NULL) {
        return false;
    }
    struct describe_statistics_response_topic *topic =
        is_requested(call, replica) ? topic_of(call, replica) : NULL;
    if (topic == NULL) {
        return true;
    }
    const struct replica_traffic *traffic = replica_traffic(replica);
    struct describe_statistics_response_partition *out =
        API_APPEND(call->request, topic->partitions);
    *out = (struct describe_statistics_response_partition){
        .partition = replica_partition(replica),
        .error_code = replica_check(replica, -1, false),
        .leader_epoch = replica_leader_epoch(replica),
        .log_start_offset = -1,
        .high_watermark = -1,
        .last_stable_offset = -1,
        .log_end_offset = -1,
        .size_bytes = -1,
        .log_dir = -1,
        .bytes_in = traffic->bytes_in,
        .records_in = traffic->records_in,
        .bytes_out = traffic->bytes_out,
        .records_out = traffic->records_out};
    if (out->error_code == KAFKA_NONE) {
        fill_log(call, replica, out);
    }
    call->entry_count++;
    return true;
}
