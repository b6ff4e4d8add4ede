/* Creates topics on demand, for auto.create.topics.enable and for internal topics (Kafka's
 * AutoTopicCreationManager). At most one CreateTopics request per topic is in flight. */
#include <string.h>

#include "broker/env/audit.h"
#include "broker/server/internal_topics.h"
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
        struct audit_batch audit = {0};
        audit_add(&audit, topic->requester, "auto-created topic %s", topic->name);
        audit_write(topic->broker->env, &audit, true);
    } else if (error != KAFKA_TOPIC_ALREADY_EXISTS) {
        struct wire_str message = response->topics.items[0].error_message;
        const char *remedy = error == KAFKA_INVALID_REPLICATION_FACTOR
                                 ? arena_printf(&topic->arena, "; start more brokers, or lower %s",
                                                topic->replication_setting)
                                 : "";
        logger_line(env_logger(topic->broker->env),
                    node_warning_level(topic->broker, &topic->broker->auto_create_warning, error),
                    "cannot auto-create topic %s: %s%s%.*s%s", topic->name, kafka_error_name(error),
                    message.size > 0 ? ": " : "", message.size > 0 ? (int)message.size : 0,
                    message.size > 0 ? message.data : "", remedy);
    }
    auto_topic_free(topic);
}

enum { INTERNAL_CONFIGS_MAX = 5 };

/* The first three fields are the names of broker settings. */
struct internal_topic {
    const char *partitions;
    const char *replication_factor;
    const char *segment_bytes;
    const char *compression;
};

static const struct internal_topic offsets_topic = {"offsets.topic.num.partitions",
                                                    "offsets.topic.replication.factor",
                                                    "offsets.topic.segment.bytes", "producer"};
static const struct internal_topic transaction_topic = {
    "transaction.state.log.num.partitions", "transaction.state.log.replication.factor",
    "transaction.state.log.segment.bytes", "uncompressed"};

static void add_config(struct create_topics_request_topic *out, const char *name, const char *value)
{
    out->configs.items[out->configs.count].name = wire_str(name);
    out->configs.items[out->configs.count++].value = wire_str(value);
}

/* Configures an internal topic as Kafka does. */
static void fill_internal_topic(struct auto_topic *topic, const struct internal_topic *kind,
                                struct create_topics_request_topic *out)
{
    const struct settings *values = topic->broker->settings->values;
    struct arena *arena = &topic->arena;
    int32_t segment_bytes = settings_int(values, kind->segment_bytes);
    topic->replication_setting = kind->replication_factor;
    out->num_partitions = settings_int(values, kind->partitions);
    out->replication_factor =
        internal_topics_replication_factor(topic->broker, kind->replication_factor);
    out->configs.items = arena_array(arena, INTERNAL_CONFIGS_MAX, sizeof *out->configs.items);
    add_config(out, "cleanup.policy", "compact");
    add_config(out, "compression.type", kind->compression);
    add_config(out, "segment.bytes", arena_printf(arena, "%d", segment_bytes));
}

static void fill_transaction_topic(struct auto_topic *topic,
                                   struct create_topics_request_topic *out)
{
    int32_t min_isr =
        settings_int(topic->broker->settings->values, "transaction.state.log.min.isr");
    fill_internal_topic(topic, &transaction_topic, out);
    add_config(out, "unclean.leader.election.enable", "false");
    add_config(out, "min.insync.replicas", arena_printf(&topic->arena, "%d", min_isr));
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
    topic->replication_setting = "default.replication.factor";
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
        fill_internal_topic(topic, &offsets_topic, &request->topics.items[0]);
    } else if (strcmp(name, "__transaction_state") == 0) {
        fill_transaction_topic(topic, &request->topics.items[0]);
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
