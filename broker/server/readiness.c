#include "broker/server/readiness.h"

#include "broker/replica/statistics.h"
#include "broker/server/controller_survey.h"
#include "broker/server/server_internal.h"

static bool is_lagging(const struct broker *broker, const struct image_topic *topic,
                       const struct image_partition *partition)
{
    int32_t id = broker->node_id;
    if (partition == NULL || partition->leader < 0 || !ids_contain(partition->replicas, id) ||
        ids_contain(partition->isr, id) || ids_contain(partition->adding, id)) {
        return false;
    }
    const struct replica *replica =
        replicas_find(broker->replicas, &topic->id, partition->partition);
    return replica == NULL || !replica_statistics(replica).is_offline;
}

int32_t readiness_count_lagging_replicas(const struct broker *broker)
{
    int32_t count = 0;
    if (broker->replicas != NULL) {
        FOR_EACH_TOPIC(topic, broker->image) {
            count += ARRAY_SUM(int32_t, partition, topic->partitions, topic->partition_count,
                               is_lagging(broker, topic, *partition));
        }
    }
    return count;
}

/* A silent controller, or one that rejects this node, may well belong to a working cluster. */
static void on_controllers_surveyed(struct broker *broker, const struct controller_survey *survey)
{
    broker->awaits_stopped_controllers = survey->refused_count > 0 && survey->failed_count == 0;
}

bool readiness_awaits_stopped_controllers(struct broker *broker)
{
    if (broker->phase != BROKER_STARTING || broker->quorum == NULL ||
        server_reachable_leader(broker) >= 0 || quorum_refuses_peers(broker->quorum)) {
        broker->awaits_stopped_controllers = false;
    } else {
        controller_survey_start(broker, on_controllers_surveyed);
    }
    return broker->awaits_stopped_controllers;
}
