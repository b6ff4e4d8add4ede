#include "broker/metadata/internal_topics.h"

#include "broker/metadata/image.h"
#include "common/base/utf8.h"

/* The configs are those with which Kafka 4.4.0 creates the topics, except retention.bytes. Without
 * it, log.retention.bytes could delete the state of share groups. */
const struct internal_topic internal_topics[INTERNAL_TOPIC_COUNT] = {
    {.type = COORDINATOR_GROUP,
     .name = "__consumer_offsets",
     .keys = "groups",
     .contents = "committed offsets",
     .partitions_setting = "offsets.topic.num.partitions",
     .replication_factor_setting = "offsets.topic.replication.factor",
     .configs = {{.name = "cleanup.policy"},
                 {"compression.type", .value = "producer"},
                 {"segment.bytes", .setting = "offsets.topic.segment.bytes"}}},
    {.type = COORDINATOR_TRANSACTION,
     .name = "__transaction_state",
     .keys = "transactional ids",
     .contents = "transaction state",
     .partitions_setting = "transaction.state.log.num.partitions",
     .replication_factor_setting = "transaction.state.log.replication.factor",
     .configs = {{.name = "cleanup.policy"},
                 {"compression.type", .value = "uncompressed"},
                 {"segment.bytes", .setting = "transaction.state.log.segment.bytes"},
                 {"unclean.leader.election.enable", .value = "false"},
                 {"min.insync.replicas", .setting = "transaction.state.log.min.isr"}}},
    {.type = COORDINATOR_SHARE,
     .name = "__share_group_state",
     .keys = "share groups",
     .contents = "acknowledgements",
     .partitions_setting = "share.coordinator.state.topic.num.partitions",
     .replication_factor_setting = "share.coordinator.state.topic.replication.factor",
     .configs = {{.name = "cleanup.policy"},
                 {"compression.type", .value = "producer"},
                 {"segment.bytes", .setting = "share.coordinator.state.topic.segment.bytes"},
                 {"min.insync.replicas", .setting = "share.coordinator.state.topic.min.isr"},
                 {.name = "retention.ms"},
                 {.name = "retention.bytes"}}},
};

/* Unlike Kafka, this also keeps the cluster's defaults for retention.bytes, syncing and unclean
 * elections from losing records. Replicas delete local segments because of those records. */
const struct internal_topic remote_log_metadata_topic = {
    .name = REMOTE_LOG_METADATA_TOPIC,
    .keys = "tiered partitions",
    .contents = "the metadata of remote segments",
    .partitions_setting = "rlmm.config.remote.log.metadata.topic.num.partitions",
    .replication_factor_setting = "rlmm.config.remote.log.metadata.topic.replication.factor",
    .configs = {
        {.name = "cleanup.policy"},
        {"remote.storage.enable", .value = "false"},
        {"retention.ms", .setting = "rlmm.config.remote.log.metadata.topic.retention.ms"},
        {.name = "retention.bytes"},
        {"flush.messages", .value = "1"},
        {"unclean.leader.election.enable", .value = "false"},
        {"min.insync.replicas", .setting = "rlmm.config.remote.log.metadata.topic.min.isr"}}};

const struct internal_topic *broker_topic_at(int index)
{
    ASSERT(index >= 0 && index < BROKER_TOPIC_COUNT);
    return index < INTERNAL_TOPIC_COUNT ? &internal_topics[index] : &remote_log_metadata_topic;
}

int broker_topic_index_of(const char *name)
{
    return FIND_INDEX(i, BROKER_TOPIC_COUNT, strcmp(name, broker_topic_at(i)->name) == 0);
}

const struct internal_topic *internal_topic_by_name(const char *name)
{
    return ARRAY_FIND(topic, internal_topics, INTERNAL_TOPIC_COUNT, strcmp(name, topic->name) == 0);
}

int32_t coordinator_partition_for(struct wire_str key, int32_t count)
{
    ASSERT(count > 0);
    return utf8_java_hash_abs(key.data, key.size > 0 ? (size_t)key.size : 0) % count;
}

int32_t internal_topic_coordinator(const struct internal_topic *topic, const struct image *image,
                                   struct wire_str key)
{
    const struct image_topic *found = image_topic_by_name(image, topic->name);
    if (found == NULL || found->partition_count == 0) {
        return -1;
    }
    const struct image_partition *partition =
        found->partitions[coordinator_partition_for(key, found->partition_count)];
    return partition != NULL ? partition->leader : -1;
}
