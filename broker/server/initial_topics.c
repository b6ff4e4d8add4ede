#include "broker/server/initial_topics.h"

#include "broker/rpc/topic_creator.h"
#include "broker/server/server_internal.h"

enum { POLL_INTERVAL_MS = 1, ERROR_TTL_MS = 60000 };

static struct initial_topic topic_at(const struct initial_topics *topics, int index)
{
    return index < INTERNAL_TOPIC_COUNT ? (struct initial_topic){internal_topics[index].name, 0}
                                        : topics->items[index - INTERNAL_TOPIC_COUNT];
}

static int count_unfenced_brokers(const struct image *image)
{
    int count = 0;
    FOR_EACH_BROKER(peer, image) {
        count += !peer->fenced;
    }
    return count;
}

static void create_if_missing(struct broker *broker, struct initial_topic topic)
{
    const char *error = topic_creator_last_error(broker->topic_creator, topic.name);
    if (error != NULL) {
        server_fail(broker, BROKER_EXIT_USAGE, "cannot create topic %s: %s", topic.name, error);
    } else if (image_topic_by_name(broker->image, topic.name) == NULL) {
        struct topic_creation creation = {.name = topic.name,
                                          .partitions = topic.partitions,
                                          .requester = "barnabasd dev",
                                          .error_ttl_ms = ERROR_TTL_MS};
        topic_creator_create(broker->topic_creator, &creation);
    }
}

static bool is_partition_served(struct broker *broker, const struct image_topic *topic,
                                const struct image_partition *partition)
{
    if (partition == NULL || partition->leader < 0) {
        return false;
    }
    if (!ids_contain(partition->replicas, broker->node_id)) {
        return true;
    }
    bool is_leader = partition->leader == broker->node_id;
    struct replica *replica = replicas_find(broker->replicas, &topic->id, partition->partition);
    if (replica == NULL || replica_check(replica, -1, is_leader) != KAFKA_NONE) {
        return false;
    }
    const struct internal_topic *internal = internal_topic_by_name(topic->name);
    enum kafka_error error = KAFKA_NONE;
    if (is_leader && internal != NULL) {
        coordinator_shard_at(broker->coordinators[internal->type], partition->partition, &error);
    }
    return error == KAFKA_NONE;
}

static bool is_topic_served(struct broker *broker, const char *name)
{
    const struct image_topic *topic = image_topic_by_name(broker->image, name);
    /* During a publication, the image may have only some of the topic's partitions. */
    return topic != NULL && broker->publication == NULL &&
           ARRAY_ALL(partition, topic->partitions, topic->partition_count,
                     is_partition_served(broker, topic, *partition));
}

static void on_poll_due(struct env_timer *timer)
{
    struct initial_topics *topics = CONTAINER_OF(timer, struct initial_topics, timer);
    struct broker *broker = topics->broker;
    int total = INTERNAL_TOPIC_COUNT + topics->count;
    if (broker->phase != BROKER_RUNNING) {
        return;
    }
    while (topics->served_count < total &&
           is_topic_served(broker, topic_at(topics, topics->served_count).name)) {
        topics->served_count++;
    }
    if (topics->served_count == total) {
        topics->done(topics);
        return;
    }
    if (controller_active(broker->controller) &&
        count_unfenced_brokers(broker->image) >= topics->broker_count) {
        for (int i = topics->served_count; i < total; i++) {
            create_if_missing(broker, topic_at(topics, i));
        }
    }
    env_timer_after(broker->env, timer, POLL_INTERVAL_MS);
}

void initial_topics_start(struct initial_topics *topics, struct broker *broker)
{
    ASSERT(topics->broker == NULL && broker->phase == BROKER_RUNNING);
    topics->broker = broker;
    topics->timer.fire = on_poll_due;
    on_poll_due(&topics->timer);
}

void initial_topics_cancel(struct initial_topics *topics)
{
    if (topics->broker != NULL) {
        env_timer_cancel(topics->broker->env, &topics->timer);
    }
}
