/* OffsetForLeaderEpoch (KIP-101, KIP-320) returns the end offset of an epoch in the leader's
 * log. With a private tagged field, it returns a follower's log position to a recovering leader. */
#include "broker/api/handlers.h"
#include "broker/replica/partition/log_position.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/offset_for_leader_epoch.h"

static void report_position(struct request *request, const struct image_topic *topic,
                            const struct uuid *topic_id,
                            const struct offset_for_leader_epoch_request_partition *requested,
                            struct offset_for_leader_epoch_response_partition *out)
{
    /* Access was authorized by name, so the id must belong to that name. */
    const struct replica *replica =
        topic != NULL && uuid_equal(&topic->id, topic_id)
            ? replicas_find(request->api->replicas, topic_id, requested->partition)
            : NULL;
    struct log_position position = {.last_epoch = -1, .shared_epoch = -1, .shared_end_offset = -1};
    out->partition = requested->partition;
    out->error_code = replica_log_position(replica, requested->current_leader_epoch,
                                           requested->leader_epoch, &position);
    out->leader_epoch = position.shared_epoch;
    out->end_offset = position.shared_end_offset;
    out->last_record_epoch = position.last_epoch;
    out->log_end_offset = position.end_offset;
    out->high_watermark = position.high_watermark;
}

static void handle_partition(struct request *request, const struct image_topic *topic,
                             const struct offset_for_leader_epoch_request_partition *requested,
                             struct offset_for_leader_epoch_response_partition *out)
{
    out->partition = requested->partition;
    out->leader_epoch = -1;
    out->end_offset = -1;
    struct replica *replica =
        api_replica(request, topic, false, requested->partition, &out->error_code);
    if (replica == NULL) {
        return;
    }
    replica_prioritize(replica);
    out->error_code = replica_check_for_broker(replica, requested->current_leader_epoch, true);
    if (out->error_code == KAFKA_NONE) {
        log_end_of_epoch(replica_log(replica), requested->leader_epoch, &out->leader_epoch,
                         &out->end_offset);
    }
}

void api_offset_for_leader_epoch(struct request *request)
{
    const struct offset_for_leader_epoch_request *body = request->body;
    struct offset_for_leader_epoch_response *response = api_response(request);
    FOR_EACH_ITEM(requested, body->topics) {
        const struct image_topic *topic = api_topic(request->api->image, requested->topic, NULL);
        __auto_type result = API_APPEND(request, response->topics);
        result->topic = requested->topic;
        FOR_EACH_ITEM(partition, requested->partitions) {
            __auto_type out = API_APPEND(request, result->partitions);
            if (uuid_is_zero(&requested->recovering_topic_id)) {
                handle_partition(request, topic, partition, out);
            } else {
                report_position(request, topic, &requested->recovering_topic_id, partition, out);
            }
        }
    }
    request_respond(request, response);
}
