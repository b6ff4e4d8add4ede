/* Leader hints (KIP-951): NOT_LEADER_OR_FOLLOWER and FENCED_LEADER_EPOCH responses include the
 * current leader, which saves the client a Metadata request. */
#include "broker/api/handlers.h"
#include "common/wire/kafka_error.h"

struct api_leader api_leader_hint(const struct request *request, const struct uuid *topic_id,
                                  int32_t partition, enum kafka_error error)
{
    struct api_leader leader = {-1, -1};
    if (error != KAFKA_NOT_LEADER_OR_FOLLOWER && error != KAFKA_FENCED_LEADER_EPOCH) {
        return leader;
    }
    const struct image_topic *topic = image_topic_by_id(request->api->image, topic_id);
    if (topic != NULL && partition >= 0 && partition < topic->partition_count &&
        !redirect_applies(request, topic_id, partition)) {
        leader.id = topic->partitions[partition]->leader;
        leader.epoch = topic->partitions[partition]->leader_epoch;
    }
    return leader;
}
