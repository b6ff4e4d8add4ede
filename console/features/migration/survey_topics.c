#include "common/wire/kafka_error.h"
#include "console/client/admin/partitions.h"
#include "console/client/admin/topics.h"
#include "console/features/migration/rules.h"
#include "console/features/migration/survey_internal.h"

enum { CONFIGS_PER_REQUEST = 200, MAGIC_POSITION = 16 };

static void check_configs(struct survey s, const char *const names[], int count)
{
    LOCAL_ARENA(scratch);
    s.admin.arena = &scratch;
    auto described =
        admin_describe_configs(survey_ask(&s, "topics", "configs"), CONFIG_RESOURCE_TOPIC, names,
                               count, (struct admin_config_query){.with_own_settings = true});
    survey_check(&s, &described->result);
    FOR_EACH_ITEM(topic, *described) {
        s.object = survey_name(&s, "topic", topic->name);
        if (survey_check_code(&s, topic->code)) {
            migration_check_configs(s.report, s.object, topic);
        }
    }
}

/* Metadata silently omits the topics that the user may not describe. DescribeLogDirs lists all. */
static void find_hidden_topics(struct survey *s, const struct admin_metadata *metadata,
                               int32_t broker)
{
    auto stored = admin_list_stored_topics(
        survey_ask(s, survey_node_name(s, broker), "complete list of topics"), broker);
    survey_check(s, stored);
    FOR_EACH_ITEM(topic, stored->entries) {
        if (admin_find_topic(metadata, topic->name) == NULL) {
            survey_check_code(s, KAFKA_TOPIC_AUTHORIZATION_FAILED);
        }
    }
}

static void check_first_batch(struct survey s, int32_t leader, const struct admin_entry *start)
{
    LOCAL_ARENA(scratch);
    s.admin.arena = &scratch;
    auto logs = admin_read_batch(
        survey_ask(&s, s.object, s.subject), leader,
        (struct admin_partition){start->name, start->partition, .offset = start->offset});
    if (survey_check(&s, &logs->result) &&
        survey_check_code(&s, logs->count > 0 ? KAFKA_NONE : KAFKA_THROTTLING_QUOTA_EXCEEDED)) {
        FOR_EACH_ITEM(p, *logs) {
            if (survey_check_code(&s, p->code) && p->records.size > MAGIC_POSITION &&
                p->records.data[MAGIC_POSITION] < 2) {
                migration_report_add(
                    s.report, MIGRATION_BLOCKER, s.object,
                    "Wait until retention has deleted their segments, or copy the records to a new "
                    "topic and delete this one.",
                    "Records in the message formats from before Kafka 0.11 cannot be read.");
            }
        }
    }
}

/* The old formats have no leader epochs, so only logs that start without an epoch are fetched. */
static void check_message_formats(struct survey *s, const struct admin_metadata *metadata,
                                  int32_t leader)
{
    struct admin_partitions led = {0};
    FOR_EACH_ITEM(topic, metadata->topics) {
        FOR_EACH_ITEM(p, topic->partitions) {
            if (p->broker == leader) {
                ADMIN_ADD_PARTITION(s->admin.arena, led, topic->name, p->partition);
            }
        }
    }
    if (led.count == 0) {
        return;
    }
    auto starts = admin_list_offsets(survey_ask(s, survey_node_name(s, leader), "message format"),
                                     leader, led, ADMIN_LOG_START);
    survey_check(s, starts);
    FOR_EACH_ITEM(start, starts->entries) {
        s->object = survey_name(s, "topic", start->name);
        if (survey_check_code(s, start->code) && start->leader_epoch < 0) {
            check_first_batch(*s, leader, start);
        }
    }
}

void survey_topics(struct survey *s, const struct admin_metadata *metadata)
{
    const char **names = NULL;
    int count = 0;
    FOR_EACH_ITEM(topic, metadata->topics) {
        *ARENA_PUSH(s->admin.arena, names, count) = topic->name;
        FOR_EACH_ITEM(p, topic->partitions) {
            if (p->broker < 0 || p->has_offline_replica) {
                migration_report_add(
                    s->report, MIGRATION_UNCHECKED, survey_name(s, "topic", topic->name),
                    "Start or repair the brokers that `barnabas cluster check` names, and repeat "
                    "the "
                    "check.",
                    "Some replicas are offline, so their brokers and records cannot be read.");
            }
        }
    }
    for (int at = 0; at < count; at += CONFIGS_PER_REQUEST) {
        check_configs(*s, names + at, MIN(count - at, CONFIGS_PER_REQUEST));
    }
    FOR_EACH_ITEM(broker, metadata->brokers) {
        LOCAL_ARENA(scratch);
        struct survey one = *s;
        one.admin.arena = &scratch;
        find_hidden_topics(&one, metadata, broker->id);
        check_message_formats(&one, metadata, broker->id);
    }
}
