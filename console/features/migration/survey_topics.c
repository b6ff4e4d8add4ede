#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/metadata.h"
#include "console/features/migration/rules.h"
#include "console/features/migration/survey_internal.h"

enum { EARLIEST_TIMESTAMP = -2, MAGIC_POSITION = 16, LAST_FETCH_BY_NAME = 12 };

static int compare_topics(const void *left, const void *right)
{
    struct wire_str a = ((const struct metadata_response_topic *)left)->name;
    struct wire_str b = ((const struct metadata_response_topic *)right)->name;
    int32_t shared = MIN(a.size, b.size);
    int order = shared > 0 ? memcmp(a.data, b.data, (size_t)shared) : 0;
    return order != 0 ? order : a.size - b.size;
}

/* Metadata silently omits the topics that the user may not describe. DescribeLogDirs lists all. */
static void find_hidden_topics(const struct survey *s, const struct metadata_response *metadata,
                               int32_t broker)
{
    struct describe_log_dirs_request body = {.topics.count = -1};
    struct describe_log_dirs_response response;
    struct survey_request r = {survey_node_name(s, broker), "complete list of topics", broker,
                               WIRE_DESCRIBE_LOG_DIRS, .body = &body};
    if (!survey_call(s, &r, &response) || !survey_succeeded(s, &r, response.error_code)) {
        return;
    }
    FOR_EACH_ITEM(dir, response.results) {
        survey_succeeded(s, &r, dir->error_code);
        FOR_EACH_ITEM(topic, dir->topics) {
            struct metadata_response_topic key = {.name = topic->name};
            if (metadata->topics.count <= 0 ||
                bsearch(&key, metadata->topics.items, (size_t)metadata->topics.count, sizeof key,
                        compare_topics) == NULL) {
                survey_succeeded(s, &r, KAFKA_TOPIC_AUTHORIZATION_FAILED);
            }
        }
    }
}

static void check_first_batch(const struct survey *s, int32_t leader, struct wire_str name,
                              const struct list_offsets_response_partition *start)
{
    LOCAL_ARENA(scratch);
    struct survey fetch = *s;
    fetch.arena = &scratch;
    struct fetch_request_partition partition;
    wire_struct_defaults(&wire_struct_fetch_request_partition, &partition);
    partition.partition = start->partition_index;
    partition.fetch_offset = start->offset;
    partition.partition_max_bytes = 1; /* The first batch is returned whatever its size. */
    struct fetch_request_topic topic = {.topic = name,
                                        .partitions = {.items = &partition, .count = 1}};
    struct fetch_request body;
    struct fetch_response response;
    wire_defaults(&wire_fetch_request, &body);
    body.topics.items = &topic;
    body.topics.count = 1;
    struct survey_request r = {
        survey_name(&fetch, "topic", name), "message format", leader, WIRE_FETCH, .body = &body,
        .max_version = LAST_FETCH_BY_NAME};
    /* A throttled fetch returns no topics. */
    if (survey_call(&fetch, &r, &response) && survey_succeeded(s, &r, response.error_code) &&
        survey_succeeded(
            s, &r, response.responses.count > 0 ? KAFKA_NONE : KAFKA_THROTTLING_QUOTA_EXCEEDED)) {
        FOR_EACH_ITEM(p, response.responses.items[0].partitions) {
            if (survey_succeeded(s, &r, p->error_code) && p->records.size > MAGIC_POSITION &&
                p->records.data[MAGIC_POSITION] < 2) {
                migration_report_add(
                    s->report, MIGRATION_BLOCKER, r.object,
                    "Wait until retention has deleted their segments, or copy the records to a new "
                    "topic and delete this one.",
                    "Records in the message formats from before Kafka 0.11 cannot be read.");
            }
        }
    }
}

/* The old formats have no leader epochs, so only logs that start without an epoch are fetched. */
static void check_message_formats(const struct survey *s, const struct metadata_response *metadata,
                                  int32_t leader)
{
    struct list_offsets_request body = {.replica_id = -1};
    struct list_offsets_response response;
    ITEMS_RESERVE(s->arena, body.topics, metadata->topics.count);
    FOR_EACH_ITEM(topic, metadata->topics) {
        struct list_offsets_request_topic *to = &body.topics.items[body.topics.count];
        to->name = topic->name;
        ITEMS_RESERVE(s->arena, to->partitions, topic->partitions.count);
        FOR_EACH_ITEM(p, topic->partitions) {
            if (p->leader_id == leader) {
                to->partitions.items[to->partitions.count++] =
                    (struct list_offsets_request_partition){.partition_index = p->partition_index,
                                                            .current_leader_epoch = -1,
                                                            .timestamp = EARLIEST_TIMESTAMP};
            }
        }
        body.topics.count += to->partitions.count > 0;
    }
    struct survey_request r = {survey_node_name(s, leader), "message format", leader,
                               WIRE_LIST_OFFSETS, .body = &body};
    if (body.topics.count == 0 || !survey_call(s, &r, &response)) {
        return;
    }
    FOR_EACH_ITEM(topic, response.topics) {
        r.object = survey_name(s, "topic", topic->name);
        FOR_EACH_ITEM(p, topic->partitions) {
            if (survey_succeeded(s, &r, p->error_code) && p->leader_epoch < 0) {
                check_first_batch(s, leader, topic->name, p);
            }
        }
    }
}

void survey_topics(const struct survey *s, struct metadata_response *metadata)
{
    size_t count = (size_t)metadata->topics.count;
    struct describe_configs_request_resource *resources =
        arena_array(s->arena, count, sizeof *resources);
    ARRAY_SORT(metadata->topics.items, count, compare_topics);
    for (size_t i = 0; i < count; i++) {
        const struct metadata_response_topic *topic = &metadata->topics.items[i];
        resources[i] = (struct describe_configs_request_resource){.resource_type = MIGRATION_TOPIC,
                                                                  .resource_name = topic->name,
                                                                  .configuration_keys.count = -1};
        FOR_EACH_ITEM(p, topic->partitions) {
            if (p->leader_id < 0 || p->offline_replicas.count > 0) {
                migration_report_add(
                    s->report, MIGRATION_UNCHECKED, survey_name(s, "topic", topic->name),
                    "Start or repair the brokers that `barnabas cluster check` names, and repeat "
                    "the "
                    "check.",
                    "Some replicas are offline, so their brokers and records cannot be read.");
            }
        }
    }
    survey_configs(s, "topic", resources, (int32_t)count);
    FOR_EACH_ITEM(broker, metadata->brokers) {
        LOCAL_ARENA(scratch);
        struct survey one = *s;
        one.arena = &scratch;
        find_hidden_topics(&one, metadata, broker->node_id);
        check_message_formats(&one, metadata, broker->node_id);
    }
}
