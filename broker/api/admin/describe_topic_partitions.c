/* DescribeTopicPartitions (KIP-966) lists topics in name order, one page of partitions per
 * response, with a cursor to the next page. It is the only API that reports eligible leader
 * replicas. */
#include "broker/api/handlers.h"
#include "broker/config/broker_config.h"
#include "common/base/config.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_topic_partitions.h"
#include "common/wire/topic_name.h"

typedef struct describe_topic_partitions_response_topic response_topic;
typedef struct describe_topic_partitions_response_partition response_partition;

struct pages {
    struct request *request;
    struct describe_topic_partitions_response *response;
    int32_t left;           /* The number of partitions that still fit in the response. */
    int32_t first;          /* The first partition to describe in the cursor's topic. */
    struct wire_str cursor; /* The topic to resume at, or null. */
    struct topic_cursor all_topics;
    /* The requested names in order, and the error of each one that is denied. */
    struct wire_str *names;
    enum kafka_error *denied;
    int32_t steps;
};

static void fill_partition(struct request *request, response_partition *out,
                           const struct image_partition *partition)
{
    wire_struct_defaults(&wire_struct_describe_topic_partitions_response_partition, out);
    out->partition_index = partition->partition;
    out->leader_id = partition->leader;
    out->leader_epoch = partition->leader_epoch;
    if (partition->leader < 0) {
        out->error_code = KAFKA_LEADER_NOT_AVAILABLE;
    } else if (api_endpoint(request, partition->leader) == NULL) {
        out->error_code = KAFKA_LISTENER_NOT_FOUND;
        out->leader_id = -1;
    }
    API_COPY_IDS(request, out->replica_nodes, partition->replicas);
    API_COPY_IDS(request, out->isr_nodes, partition->isr);
    API_COPY_IDS(request, out->eligible_leader_replicas, partition->elr);
    API_COPY_IDS(request, out->last_known_elr, partition->last_known_elr);
    out->offline_replicas.count =
        api_offline_replicas(request, partition, &out->offline_replicas.items);
}

static void set_next_cursor(struct pages *pages, struct wire_str topic, int32_t partition)
{
    struct describe_topic_partitions_response *response = pages->response;
    response->next_cursor = arena_alloc(&pages->request->arena, sizeof *response->next_cursor);
    response->next_cursor->topic_name = topic;
    response->next_cursor->partition_index = partition;
}

static response_topic *add_topic_entry(struct pages *pages, struct wire_str name)
{
    response_topic *out = API_APPEND(pages->request, pages->response->topics);
    wire_struct_defaults(&wire_struct_describe_topic_partitions_response_topic, out);
    out->name = name;
    /* This API always reports the authorized operations. */
    out->topic_authorized_operations =
        api_authorized_operations(pages->request, true, ACL_TOPIC, name);
    return out;
}

static void add_rejected(struct pages *pages, struct wire_str name, enum kafka_error error)
{
    response_topic *out = add_topic_entry(pages, name);
    out->error_code = error;
    out->topic_authorized_operations = INT32_MIN;
}

static void add_unknown(struct pages *pages, struct wire_str name)
{
    response_topic *out = add_topic_entry(pages, name);
    char *text = wire_str_dup(&pages->request->arena, name);
    out->is_internal = api_topic_internal(text);
    out->error_code = topic_name_valid(name, NULL) ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
                                                   : KAFKA_INVALID_TOPIC_EXCEPTION;
}

/* Adds a topic's partitions to the response. If the response reaches its partition limit, sets the
 * cursor for the next page. */
static void add_topic(struct pages *pages, const struct image_topic *topic)
{
    struct wire_str name = wire_str(topic->name);
    bool resumed = pages->cursor.size >= 0 && wire_str_is(pages->cursor, topic->name);
    int32_t first = resumed ? pages->first : 0;
    if (!api_is_allowed(pages->request, ACL_DESCRIBE, ACL_TOPIC, name)) {
        return; /* Not even the cursor may name this topic. */
    }
    if (pages->left == 0) {
        set_next_cursor(pages, name, 0);
        return;
    }
    first = first < topic->partition_count ? first : topic->partition_count;
    int32_t more = topic->partition_count - first;
    int32_t count = more < pages->left ? more : pages->left;
    response_topic *out = add_topic_entry(pages, name);
    out->topic_id = topic->id;
    out->is_internal = api_topic_internal(topic->name);
    API_ARRAY(pages->request, out->partitions, count);
    for (int32_t i = 0; i < count; i++) {
        fill_partition(pages->request, &out->partitions.items[i], topic->partitions[first + i]);
    }
    pages->left -= count;
    ASSERT(pages->left >= 0);
    if (count < more) {
        set_next_cursor(pages, name, first + count);
    }
}

static bool describe_next_topic(struct request *request)
{
    struct pages *pages = request->state;
    const struct image_topic *topic = topic_cursor_next(&pages->all_topics, request);
    if (topic == NULL || pages->response->next_cursor != NULL) {
        request_respond(request, pages->response);
        return false;
    }
    add_topic(pages, topic);
    return true;
}

DEFINE_ORDER(by_name, struct wire_str, wire_str_order(*a, *b))

static void describe_name(struct pages *pages, int32_t i)
{
    struct request *request = pages->request;
    struct wire_str name = pages->names[i];
    bool duplicate = i > 0 && wire_str_order(pages->names[i - 1], name) == 0;
    if (duplicate || (pages->cursor.size >= 0 && wire_str_order(name, pages->cursor) < 0)) {
        return;
    }
    pages->denied[i] = api_authorize(request, ACL_DESCRIBE, ACL_TOPIC, name);
    if (pages->denied[i] != KAFKA_NONE || pages->response->next_cursor != NULL) {
        return;
    }
    const struct image_topic *topic = api_topic(request_image(request), name, NULL);
    if (topic != NULL) {
        add_topic(pages, topic);
    } else if (pages->left > 0) {
        add_unknown(pages, name);
    } else {
        set_next_cursor(pages, name, 0);
    }
}

/* A second pass over the names puts the denied ones at the end. */
static bool describe_next_name(struct request *request)
{
    struct pages *pages = request->state;
    const struct describe_topic_partitions_request *body = request->body;
    int32_t count = body->topics.count;
    int32_t i = pages->steps++;
    if (i == 2 * count) {
        request_respond(request, pages->response);
        return false;
    }
    if (i < count) {
        describe_name(pages, i);
    } else if (pages->denied[i - count] != KAFKA_NONE) {
        add_rejected(pages, pages->names[i - count], pages->denied[i - count]);
    }
    return true;
}

static void describe_named(struct pages *pages)
{
    struct request *request = pages->request;
    const struct describe_topic_partitions_request *body = request->body;
    size_t count = (size_t)body->topics.count;
    pages->names = arena_array(&request->arena, count, sizeof *pages->names);
    pages->denied = arena_array(&request->arena, count, sizeof *pages->denied);
    for (size_t i = 0; i < count; i++) {
        pages->names[i] = body->topics.items[i].name;
    }
    qsort(pages->names, count, sizeof *pages->names, by_name);
    request_run_in_slices(request, describe_next_name);
}

static bool lists_cursor_topic(const struct describe_topic_partitions_request *body)
{
    return ARRAY_ANY(topic, body->topics.items, body->topics.count,
                     wire_str_order(topic->name, body->cursor->topic_name) == 0) ||
           body->topics.count == 0;
}

/* The response has no top-level error code, so each requested topic carries the error. */
static void reject_all(struct pages *pages, enum kafka_error error)
{
    const struct describe_topic_partitions_request *body = pages->request->body;
    for (int32_t i = 0; i < body->topics.count; i++) {
        add_rejected(pages, body->topics.items[i].name, error);
    }
}

void api_describe_topic_partitions(struct request *request)
{
    const struct describe_topic_partitions_request *body = request->body;
    int64_t limit =
        settings_int(request->api->settings->values, "max.request.partition.size.limit");
    struct pages *pages = arena_alloc(&request->arena, sizeof *pages);
    pages->request = request;
    pages->response = api_response(request);
    pages->left =
        body->response_partition_limit < limit ? body->response_partition_limit : (int32_t)limit;
    pages->left = pages->left > 1 ? pages->left : 1;
    pages->cursor = body->cursor != NULL ? body->cursor->topic_name : WIRE_STR_NULL;
    pages->first = body->cursor != NULL ? body->cursor->partition_index : 0;
    request->state = pages;
    if (pages->first < 0 || (body->cursor != NULL && !lists_cursor_topic(body))) {
        reject_all(pages, KAFKA_INVALID_REQUEST); /* The cursor is invalid. */
        request_respond(request, pages->response);
    } else if (body->topics.count == 0) {
        pages->all_topics.from = wire_str_dup(&request->arena, pages->cursor);
        request_run_in_slices(request, describe_next_topic);
    } else {
        describe_named(pages);
    }
}
