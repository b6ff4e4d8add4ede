#include "console/client/admin/topics.h"

#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/metadata.h"
#include "console/base/text_format.h"
#include "console/client/admin/call.h"

/* The first versions of Metadata with the cluster's id, with a way to forbid the creation of
 * topics, and with the authorized operations (KIP-430). */
enum { WITH_CLUSTER_ID = 2, WITH_CREATION_FLAG = 4, WITH_OPERATIONS = 8 };

DEFINE_ORDER(compare_nodes, struct admin_node, COMPARE(a->id, b->id))
DEFINE_ORDER(compare_topics, struct admin_topic, strcmp(a->name, b->name))

static void read_metadata(struct admin_result *result, struct arena *arena)
{
    struct admin_metadata *metadata = (struct admin_metadata *)result;
    const struct metadata_response *from = result->response;
    metadata->cluster_id = text_or(from->cluster_id.data, "");
    FOR_EACH_ITEM(b, from->brokers) {
        *PUSH_ITEM(arena, metadata->brokers) =
            (struct admin_node){b->node_id, b->host.data, b->port, .rack = b->rack.data};
    }
    FOR_EACH_ITEM(t, from->topics) {
        struct admin_topic *topic = PUSH_ITEM(arena, metadata->topics);
        *topic = (struct admin_topic){text_or(t->name.data, ""), t->topic_id, t->error_code,
                                      t->is_internal,
                                      .authorized_operations = t->topic_authorized_operations};
        FOR_EACH_ITEM(p, t->partitions) {
            *PUSH_ITEM(arena, topic->partitions) = (struct admin_leader){
                p->partition_index, p->leader_id, p->offline_replicas.count > 0};
        }
    }
    ARRAY_SORT(metadata->brokers.items, metadata->brokers.count, compare_nodes);
    ARRAY_SORT(metadata->topics.items, metadata->topics.count, compare_topics);
    if (metadata->brokers.count == 0) {
        result->code = KAFKA_LEADER_NOT_AVAILABLE;
        result->message = "no broker is ready";
    }
}

static void adapt_metadata(void *body, int16_t version)
{
    struct metadata_request *request = body;
    request->allow_auto_topic_creation |= version < WITH_CREATION_FLAG; /* It names no topic. */
    request->include_topic_authorized_operations &= version >= WITH_OPERATIONS;
}

static const struct admin_metadata *ask_metadata(struct admin admin, struct metadata_request body)
{
    return ADMIN_CALL(admin, metadata, &body, .adapt = adapt_metadata,
                      .min_version = body.topics.count > 0 ? WITH_CREATION_FLAG : WITH_CLUSTER_ID,
                      ADMIN_READS(admin_metadata, read_metadata));
}

const struct admin_metadata *admin_list_brokers(struct admin admin)
{
    return ask_metadata(admin, (struct metadata_request){});
}

const struct admin_metadata *admin_list_topics(struct admin admin)
{
    return ask_metadata(admin, (struct metadata_request){.topics.count = -1});
}

const struct admin_metadata *admin_describe_topics(struct admin admin, const char *const names[],
                                                   int count, struct admin_topic_query query)
{
    struct metadata_request body = {.allow_auto_topic_creation = query.may_create,
                                    .include_topic_authorized_operations = query.with_operations};
    FOR_EACH(name, names, count) {
        PUSH_ITEM(admin.arena, body.topics)->name = wire_str(*name);
    }
    return ask_metadata(admin, body);
}

const struct admin_topic *admin_find_topic(const struct admin_metadata *metadata, const char *name)
{
    struct admin_topic key = {.name = name};
    return ARRAY_SEARCH(&key, metadata->topics.items, metadata->topics.count, compare_topics);
}

static void read_dirs(struct admin_result *result, UNUSED struct arena *arena)
{
    const struct describe_log_dirs_response *from = result->response;
    FOR_EACH_ITEM(dir, from->results) {
        if (result->code == KAFKA_NONE) {
            result->code = dir->error_code;
        }
    }
}

const struct admin_result *admin_list_stored_topics(struct admin admin, int32_t broker)
{
    struct describe_log_dirs_request body = {.topics.count = -1};
    return ADMIN_CALL(admin, describe_log_dirs, &body, .node = cluster_broker(broker),
                      .entries = "results.topics", .read = read_dirs);
}

static void read_creation(struct admin_result *result, UNUSED struct arena *arena)
{
    struct admin_creation *creation = (struct admin_creation *)result;
    const struct create_topics_response *from = result->response;
    int16_t code = admin_entry_at(result, 0).code;
    creation->exists = code == KAFKA_TOPIC_ALREADY_EXISTS;
    if (code == KAFKA_NONE) {
        creation->partitions = from->topics.items->num_partitions;
        creation->replicas = from->topics.items->replication_factor;
    }
}

struct admin_creation *admin_create_topics(struct admin admin, const struct resource_change *topics,
                                           int count)
{
    struct create_topics_request body = {.timeout_ms = ADMIN_TIMEOUT_MS,
                                         .validate_only = admin.validate_only};
    FOR_EACH(from, topics, count) {
        struct create_topics_request_topic *to = PUSH_ITEM(admin.arena, body.topics);
        to->name = wire_str(from->name);
        to->num_partitions = from->partitions;
        to->replication_factor = (int16_t)from->replicas;
        FOR_EACH_ITEM(c, from->configs) {
            *PUSH_ITEM(admin.arena, to->configs) =
                (struct create_topics_request_config){wire_str(c->key), wire_str(c->value)};
        }
    }
    return ADMIN_CALL(admin, create_topics, &body, .entries = "topics",
                      ADMIN_READS(admin_creation, read_creation));
}

const struct admin_result *admin_add_partitions(struct admin admin,
                                                const struct resource_change *topics, int count)
{
    struct create_partitions_request body = {.timeout_ms = ADMIN_TIMEOUT_MS,
                                             .validate_only = admin.validate_only};
    FOR_EACH(t, topics, count) {
        *PUSH_ITEM(admin.arena, body.topics) = (struct create_partitions_request_topic){
            .name = wire_str(t->name), .count = t->partitions, .assignments.count = -1};
    }
    return ADMIN_CALL(admin, create_partitions, &body, .entries = "results");
}

const struct admin_result *admin_delete_topics(struct admin admin, const char *const names[],
                                               int count)
{
    enum { BY_ID = 6 };
    struct delete_topics_request body = {.timeout_ms = ADMIN_TIMEOUT_MS};
    FOR_EACH(name, names, count) {
        *PUSH_ITEM(admin.arena, body.topic_names) = wire_str(*name);
    }
    return ADMIN_CALL(admin, delete_topics, &body, .below_version = BY_ID, .entries = "responses");
}
