/* The parts of StreamsGroupHeartbeat (KIP-1071) that depend on the client's rights: the topics of a
 * topology are authorized before the coordinator sees it, and the group's missing internal topics
 * are created afterwards, as the member. Source: Kafka's KafkaApis.handleStreamsGroupHeartbeat. */
#include "broker/api/handlers.h"
#include "broker/api/request_metrics.h"
#include "broker/api/throttling.h"
#include "broker/coordinator/group/group.h"
#include "broker/coordinator/group/streams/endpoints.h"
#include "broker/coordinator/group/streams/internal_topics.h"
#include "broker/rpc/topic_creator.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/streams_group_heartbeat.h"
#include "common/wire/reflection.h"
#include "common/wire/topic_name.h"

enum { PROBLEMS_SHOWN_MAX = 3, ERROR_SHOWN_MAX_BYTES = 2048 };

/* Calls `check` for each topic of the request's topology, until it returns an error. */
static enum kafka_error check_topics(struct request *request,
                                     enum kafka_error (*check)(struct request *request,
                                                               struct wire_str topic))
{
    static const char *const lists[] = {"source_topics", "repartition_sink_topics",
                                        "repartition_source_topics", "state_changelog_topics"};
    const struct streams_group_heartbeat_request *body = request->body;
    if (body->topology == NULL) {
        return KAFKA_NONE;
    }
    struct wire_value topology = wire_value_field(
        wire_value_of(&wire_streams_group_heartbeat_request, 0, request->body), "topology");
    topology.at = body->topology; /* The field is a pointer. */
    struct wire_value subtopologies = wire_value_field(topology, "subtopologies");
    enum kafka_error error = KAFKA_NONE;
    for (int32_t s = 0; error == KAFKA_NONE && s < wire_value_count(subtopologies); s++) {
        for (size_t k = 0; k < ARRAY_LENGTH(lists); k++) {
            struct wire_value list = wire_value_field(wire_value_item(subtopologies, s), lists[k]);
            for (int32_t i = 0; error == KAFKA_NONE && i < wire_value_count(list); i++) {
                error = check(request, wire_value_name(wire_value_item(list, i)));
            }
        }
    }
    return error;
}

static enum kafka_error check_name(struct request *request, struct wire_str topic)
{
    struct coordinator_call *call = request->state;
    struct streams_group_heartbeat_response *response = call->response;
    const char *name = topic.size < 256 ? wire_str_dup(&request->arena, topic) : "...";
    const char *problem = !topic_name_valid(topic, NULL) ? "is not a valid topic name"
                          : api_topic_internal(name)     ? "is one of Kafka's internal topics"
                                                         : NULL;
    if (problem == NULL) {
        return KAFKA_NONE;
    }
    response->error_message =
        wire_str(arena_printf(&request->arena, "the topology uses '%s', which %s", name, problem));
    return KAFKA_STREAMS_INVALID_TOPOLOGY;
}

static enum kafka_error check_rights(struct request *request, struct wire_str topic)
{
    return api_authorize(request, ACL_DESCRIBE, ACL_TOPIC, topic);
}

/* Up to PROBLEMS_SHOWN_MAX items for a status detail, and the number of all. */
struct problems {
    const char *text;
    int32_t count;
};

static void add_problem(struct problems *problems, struct arena *arena, const char *item)
{
    if (++problems->count <= PROBLEMS_SHOWN_MAX) {
        problems->text =
            problems->count == 1 ? item : arena_printf(arena, "%s, %s", problems->text, item);
    }
}

static void append_problems(struct wire_str *detail, struct arena *arena, const char *heading,
                            struct problems problems)
{
    int32_t hidden = problems.count - PROBLEMS_SHOWN_MAX;
    if (problems.count > 0) {
        *detail = wire_str(arena_printf(
            arena, "%.*s; %s %s%s.", detail->size, detail->data, heading, problems.text,
            hidden > 0 ? arena_printf(arena, " and %d more", hidden) : ""));
    }
}

static void create_topic(struct request *request, const struct missing_internal_topic *topic,
                         const char *name, int64_t retry_ms)
{
    int32_t count = topic->spec->topic_configs.count;
    struct topic_creation_config *configs =
        arena_array(&request->arena, (size_t)count, sizeof *configs);
    for (int32_t i = 0; i < count; i++) {
        configs[i] = (struct topic_creation_config){topic->spec->topic_configs.items[i].key,
                                                    topic->spec->topic_configs.items[i].value};
    }
    LOCAL_ARENA(arena);
    struct wire_bytes principal = principal_serialize(request->context.principal, &arena);
    struct topic_creation creation = {.name = name,
                                      .partitions = topic->partitions,
                                      .replication_factor = topic->spec->replication_factor,
                                      .configs = configs,
                                      .config_count = count,
                                      .principal = &principal,
                                      .client_host = request->context.peer.host,
                                      .error_ttl_ms = retry_ms};
    topic_creator_create(request->api->topic_creator, &creation);
}

/* Returns how many of the topics this heartbeat covers, which is at most 100
 * (AUTO_CREATE_TOPICS_MAX). Later heartbeats create the others. */
static int32_t max_creations(const struct missing_internal_topic *topics, int32_t count)
{
    int64_t partitions = 0;
    for (int32_t i = 0; i < count; i++) {
        partitions += topics[i].partitions;
        if (i == AUTO_CREATE_TOPICS_MAX || (i > 0 && partitions > AUTO_CREATE_PARTITIONS_MAX)) {
            return i;
        }
    }
    return count;
}

/* Creates the next missing topics or, if the member may not create every missing one, none. */
static void create_internal_topics(struct request *request, int64_t retry_ms,
                                   struct wire_str *detail)
{
    const struct streams_group_heartbeat_request *body = request->body;
    struct arena *arena = &request->arena;
    struct missing_internal_topic *topics;
    int32_t count =
        groups_missing_internal_topics(request->api->groups, body->group_id, arena, &topics);
    bool may_create_all = api_is_allowed(request, ACL_CREATE, ACL_CLUSTER, ACL_CLUSTER_NAME);
    struct problems denied = {0};
    struct problems failed = {0};
    for (int32_t i = 0; !may_create_all && i < count; i++) {
        if (api_authorize(request, ACL_CREATE, ACL_TOPIC, topics[i].spec->name) != KAFKA_NONE) {
            add_problem(&denied, arena, wire_str_dup(arena, topics[i].spec->name));
        }
    }
    count = denied.count == 0 ? max_creations(topics, count) : 0;
    for (int32_t i = 0; i < count; i++) {
        const char *name = wire_str_dup(arena, topics[i].spec->name);
        const char *error = topic_creator_last_error(request->api->topic_creator, name);
        if (error == NULL) {
            create_topic(request, &topics[i], name, retry_ms);
        } else {
            error = strlen(error) <= ERROR_SHOWN_MAX_BYTES ? error : "see the broker's log";
            add_problem(&failed, arena, arena_printf(arena, "%s (%s)", name, error));
        }
    }
    append_problems(detail, arena, "Unauthorized to CREATE on topics", denied);
    append_problems(detail, arena, "Creation failed:", failed);
}

static void respond_with_endpoints(struct request *request,
                                   struct streams_group_heartbeat_response *response)
{
    const struct streams_group_heartbeat_request *body = request->body;
    int32_t *epoch = &response->endpoint_information_epoch;
    const struct slice *tail =
        *epoch == ENDPOINT_EPOCH_PENDING && !request->has_too_many_denials
            ? groups_encoded_endpoints(request->api->groups, body->group_id, epoch)
            : NULL;
    if (tail == NULL) {
        request_respond(request, response);
        return;
    }
    struct wire_out out;
    struct api_range range = {.bytes = buf_ref(tail->owner),
                              .at = tail->data - tail->owner->data,
                              .size = (uint32_t)tail->size};
    request_metrics_errors(request, response);
    const char *invalid = request_encode_frame(request, throttling_finish(request, response), &out);
    out.bytes.size -= ENDPOINTS_NULL_TAIL_BYTES;
    out.spliced_bytes = (int64_t)tail->size;
    *MEM_PUSH(out.splices, out.splice_count, out.splice_capacity) =
        (struct wire_splice){out.bytes.size, &range, (int32_t)range.size};
    request_send_encoded(request, &out, invalid);
}

static void on_done(struct coordinator_call *call)
{
    struct streams_group_heartbeat_response *response = call->response;
    for (int32_t i = 0; i < response->status.count; i++) {
        if (response->status.items[i].status_code == STREAMS_MISSING_INTERNAL_TOPICS) {
            /* A failure is kept long enough for every member to see it. */
            create_internal_topics(call->ctx, 2 * (int64_t)response->heartbeat_interval_ms,
                                   &response->status.items[i].status_detail);
        }
    }
    respond_with_endpoints(call->ctx, response);
}

void api_streams_group_heartbeat(struct request *request)
{
    struct coordinator_call *call = api_coordinator_call(request);
    struct streams_group_heartbeat_response *response = call->response;
    response->error_code = check_topics(request, check_name);
    if (response->error_code == KAFKA_NONE) {
        response->error_code = check_topics(request, check_rights);
    }
    if (response->error_code != KAFKA_NONE) {
        request_respond(request, response);
        return;
    }
    call->done = on_done;
    groups_submit(request->api->groups, call);
}
