/* Creates topics on demand, for auto.create.topics.enable and for internal topics (Kafka's
 * AutoTopicCreationManager). At most one CreateTopics request per topic is in flight. */
#include <string.h>

#include "broker/server/server_internal.h"
#include "common/base/mem.h"

static void auto_topic_free(struct auto_topic *topic)
{
    HASH_DEL(topic->broker->auto_topics, topic);
    arena_free(&topic->arena);
    mem_free(topic->name);
    mem_free(topic);
}

static void on_created(struct api_call *call)
{
    struct auto_topic *topic = CONTAINER_OF(call, struct auto_topic, call);
    const struct create_topics_response *response = call->response;
    int16_t error = response->topics.count == 1 ? response->topics.items[0].error_code : KAFKA_NONE;
    if (error == KAFKA_NONE) {
        logger_info(env_logger(topic->broker->env), "auto-created topic %s for %s", topic->name,
                    topic->requester);
    } else if (error != KAFKA_TOPIC_ALREADY_EXISTS) {
        struct wire_str message = response->topics.items[0].error_message;
        logger_line(env_logger(topic->broker->env),
                    node_warning_level(topic->broker, &topic->broker->auto_create_warning, error),
                    "cannot auto-create topic %s: %s%s%.*s", topic->name, kafka_error_name(error),
                    message.size > 0 ? ": " : "", message.size > 0 ? (int)message.size : 0,
                    message.size > 0 ? message.data : "");
    }
    auto_topic_free(topic);
}

/* Returns the replication factor for __consumer_offsets. If offsets.topic.replication.factor is not
 * set, its default is capped at the number of brokers. A combined broker and controller assumes
 * that every quorum voter is also a broker, even if it has not registered yet. */
static int16_t offsets_replication_factor(const struct broker *broker)
{
    const struct settings *values = broker->settings->values;
    int32_t wanted = settings_int(values, "offsets.topic.replication.factor");
    if (settings_is_set(values, "offsets.topic.replication.factor")) {
        return (int16_t)wanted;
    }
    size_t brokers = image_broker_count(broker->image);
    if ((broker->settings->roles & BROKER_ROLE_CONTROLLER) &&
        broker->settings->voters.count > brokers) {
        brokers = broker->settings->voters.count;
    }
    return (int16_t)(brokers < (size_t)wanted ? brokers : (size_t)wanted);
}

/* Configures the offsets topic as Kafka's GroupCoordinator.offsetsTopicConfigs does. */
static void fill_offsets_topic(struct broker *broker, struct auto_topic *topic,
                               struct create_topics_request_topic *out)
{
    int32_t segment_bytes = settings_int(broker->settings->values, "offsets.topic.segment.bytes");
    const char *const configs[][2] = {
        {"cleanup.policy", "compact"},
        {"compression.type", "producer"},
        {"segment.bytes", arena_printf(&topic->arena, "%d", segment_bytes)}};
    enum { COUNT = sizeof configs / sizeof configs[0] };
    out->num_partitions = settings_int(broker->settings->values, "offsets.topic.num.partitions");
    out->replication_factor = offsets_replication_factor(broker);
    out->configs.count = COUNT;
    out->configs.items = arena_array(&topic->arena, COUNT, sizeof *out->configs.items);
    for (int i = 0; i < COUNT; i++) {
        out->configs.items[i].name = wire_str(configs[i][0]);
        out->configs.items[i].value = wire_str(configs[i][1]);
    }
}

/* Returns this broker's value of num.partitions or default.replication.factor if it is set
 * explicitly. Otherwise returns -1, which makes the controller use its own default (KIP-464). */
static int32_t creation_default(const struct broker *broker, const char *name)
{
    const struct settings *values = broker->settings->values;
    return settings_is_set(values, name) ? settings_int(values, name) : -1;
}

void node_auto_create(void *ctx, const char *name, const char *requester)
{
    struct broker *broker = ctx;
    struct auto_topic *topic = NULL;
    HASH_FIND_STR(broker->auto_topics, name, topic);
    if (topic != NULL || !node_serves(broker->phase)) {
        return;
    }
    topic = mem_zalloc(sizeof *topic);
    topic->name = mem_strdup(name);
    topic->requester = arena_strdup(&topic->arena, requester);
    topic->broker = broker;
    HASH_ADD_KEYPTR(hh, broker->auto_topics, topic->name, (unsigned)strlen(topic->name), topic);
    struct create_topics_request *request = arena_alloc(&topic->arena, sizeof *request);
    wire_defaults(&wire_create_topics_request, request);
    request->topics.count = 1;
    request->topics.items = arena_array(&topic->arena, 1, sizeof *request->topics.items);
    request->topics.items[0].name = wire_str(topic->name);
    request->topics.items[0].num_partitions = creation_default(broker, "num.partitions");
    request->topics.items[0].replication_factor =
        (int16_t)creation_default(broker, "default.replication.factor");
    if (strcmp(name, "__consumer_offsets") == 0) {
        fill_offsets_topic(broker, topic, &request->topics.items[0]);
    }
    node_controller_request(broker, &topic->call, &topic->arena, WIRE_CREATE_TOPICS, request,
                            on_created);
}

void node_auto_topics_free(struct broker *broker)
{
    struct auto_topic *topic;
    struct auto_topic *next;
    HASH_ITER(hh, broker->auto_topics, topic, next)
    {
        node_controller_cancel(broker, &topic->call);
        auto_topic_free(topic);
    }
}
