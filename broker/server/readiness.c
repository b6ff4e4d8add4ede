#include "broker/server/readiness.h"

#include "broker/replica/statistics.h"
#include "broker/server/controller_survey.h"
#include "broker/server/server_internal.h"
#include "broker/server/status.h"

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

static int32_t count_lagging_replicas(const struct broker *broker)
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

/* After the loss of its disk, the voter with this node's id is still the former directory. */
static bool awaits_vote(struct broker *broker)
{
    const struct quorum_voter_set *set = quorum_voters(broker->quorum);
    return (broker->settings->roles & BROKER_ROLE_CONTROLLER) &&
           settings_bool(broker->settings->values, "controller.quorum.auto.join.enable") &&
           quorum_kraft_version(broker->quorum) > 0 &&
           !ARRAY_ANY(voter, set->voters, set->count,
                      uuid_equal(&voter->directory_id, log_dir_id(server_metadata_dir(broker))));
}

void readiness_begin_wait(struct broker *broker)
{
    ASSERT(broker->phase != BROKER_RUNNING);
    broker->readiness.is_waiting = true;
}

/* A broker is ready while it is unfenced and not shutting down, and a dedicated controller while it
 * knows the quorum's leader. After a start, a node also waits for its replicas to be in sync and,
 * if it joins the quorum automatically, for its vote. systemd waits for the same. */
void readiness_review(struct broker *broker)
{
    if (broker->readiness.is_waiting && broker_status(broker).serves_all_logs) {
        broker->readiness.lagging_count = count_lagging_replicas(broker);
        broker->readiness.awaits_vote = awaits_vote(broker);
        broker->readiness.is_waiting =
            broker->readiness.lagging_count > 0 || broker->readiness.awaits_vote;
    }
}

/* A silent controller, or one that rejects this node, may well belong to a working cluster. */
static void on_controllers_surveyed(struct broker *broker, const struct controller_survey *survey)
{
    broker->readiness.awaits_stopped_controllers =
        survey->refused_count > 0 && survey->failed_count == 0;
}

bool readiness_awaits_stopped_controllers(struct broker *broker)
{
    if (broker->phase != BROKER_STARTING || broker->quorum == NULL ||
        server_reachable_leader(broker) >= 0 || quorum_refuses_peers(broker->quorum)) {
        broker->readiness.awaits_stopped_controllers = false;
    } else {
        controller_survey_start(broker, on_controllers_surveyed);
    }
    return broker->readiness.awaits_stopped_controllers;
}
