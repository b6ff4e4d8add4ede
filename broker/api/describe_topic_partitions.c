/* DescribeTopicPartitions (KIP-966) lists topics in name order, one page of partitions per
 * response, with a cursor to the next page. It is the only API that reports eligible leader
 * replicas. */
#include <stdlib.h>
#include <string.h>

#include "broker/api/handlers.h"
#include "common/base/assert.h"

typedef struct describe_topic_partitions_response_topic response_topic;
typedef struct describe_topic_partitions_response_partition response_partition;

struct pages {
    struct request *request;
    struct describe_topic_partitions_response *response;
    int32_t left;           /* The number of partitions that still fit in the response. */
    int32_t first;          /* The first partition to describe in the cursor's topic. */
    struct wire_str cursor; /* The topic to resume at, or null. */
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
    API_ARRAY(request, out->offline_replicas, partition->replicas.count);
    out->offline_replicas.count = 0;
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        if (api_replica_offline(request, partition, i)) {
            out->offline_replicas.items[out->offline_replicas.count++] = partition->replicas.ids[i];
        }
    }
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
    response_topic *out = &pages->response->topics.items[pages->response->topics.count++];
    wire_struct_defaults(&wire_struct_describe_topic_partitions_response_topic, out);
    out->name = name;
    /* This API always reports the authorized operations. */
    out->topic_authorized_operations =
        api_authorized_operations(pages->request, true, ACL_TOPIC, name);
    return out;
}

static void add_rejected(struct pages *pages, struct wire_str name, int16_t error)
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
    out->error_code = api_topic_name_valid(name) ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
                                                 : KAFKA_INVALID_TOPIC_EXCEPTION;
}

/* Adds a topic's partitions to the response. If the response reaches its partition limit, sets the
 * cursor for the next page and returns false. */
static bool add_topic(void *ctx, const struct image_topic *topic)
{
    struct pages *pages = ctx;
    struct wire_str name = wire_str(topic->name);
    bool resumed = pages->cursor.size >= 0 && wire_str_is(pages->cursor, topic->name);
    int32_t first = resumed ? pages->first : 0;
    if (!api_is_allowed(pages->request, ACL_DESCRIBE, ACL_TOPIC, name)) {
        return true; /* Not even the cursor may name this topic. */
    }
    if (pages->left == 0) {
        set_next_cursor(pages, name, 0);
        return false;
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
        return false;
    }
    return true;
}

static void describe_all(struct pages *pages)
{
    struct request *request = pages->request;
    const struct image *image = request->api->image;
    size_t topics = image_topic_count(image);
    size_t limit = topics < (size_t)pages->left + 1 ? topics : (size_t)pages->left + 1;
    API_ARRAY(request, pages->response->topics, limit);
    pages->response->topics.count = 0;
    const char *from = pages->cursor.size > 0 ? wire_str_dup(&request->arena, pages->cursor) : "";
    image_each_topic_from(image, from, add_topic, pages);
}

static int compare(struct wire_str a, struct wire_str b)
{
    size_t size = (size_t)(a.size < b.size ? a.size : b.size);
    int order = size == 0 ? 0 : memcmp(a.data, b.data, size);
    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

static int by_name(const void *a, const void *b)
{
    return compare(*(const struct wire_str *)a, *(const struct wire_str *)b);
}

static void describe_named(struct pages *pages)
{
    struct request *request = pages->request;
    const struct describe_topic_partitions_request *body = request->body;
    int32_t count = body->topics.count;
    struct wire_str *names = arena_array(&request->arena, (size_t)count, sizeof *names);
    for (int32_t i = 0; i < count; i++) {
        names[i] = body->topics.items[i].name;
    }
    qsort(names, (size_t)count, sizeof *names, by_name);
    API_ARRAY(request, pages->response->topics, count);
    pages->response->topics.count = 0;
    int16_t *denied = arena_array(&request->arena, (size_t)count, sizeof *denied);
    bool has_space = true;
    for (int32_t i = 0; i < count; i++) {
        bool duplicate = i > 0 && compare(names[i - 1], names[i]) == 0;
        bool before = pages->cursor.size >= 0 && compare(names[i], pages->cursor) < 0;
        if (duplicate || before) {
            continue;
        }
        denied[i] = api_authorize(request, ACL_DESCRIBE, ACL_TOPIC, names[i]);
        if (denied[i] != KAFKA_NONE || !has_space) {
            continue;
        }
        const struct image_topic *topic = api_topic(request->api->image, names[i], NULL);
        if (topic != NULL) {
            has_space = add_topic(pages, topic);
        } else if (pages->left > 0) {
            add_unknown(pages, names[i]);
        } else {
            set_next_cursor(pages, names[i], 0);
            has_space = false;
        }
    }
    for (int32_t i = 0; i < count; i++) {
        if (denied[i] != KAFKA_NONE) {
            add_rejected(pages, names[i], denied[i]);
        }
    }
}

static bool lists_cursor_topic(const struct describe_topic_partitions_request *body)
{
    for (int32_t i = 0; i < body->topics.count; i++) {
        if (compare(body->topics.items[i].name, body->cursor->topic_name) == 0) {
            return true;
        }
    }
    return body->topics.count == 0;
}

/* The response has no top-level error code, so each requested topic carries the error. */
static void reject_all(struct pages *pages, int16_t error)
{
    const struct describe_topic_partitions_request *body = pages->request->body;
    API_ARRAY(pages->request, pages->response->topics, body->topics.count);
    pages->response->topics.count = 0;
    for (int32_t i = 0; i < body->topics.count; i++) {
        add_rejected(pages, body->topics.items[i].name, error);
    }
}

void api_describe_topic_partitions(struct request *request)
{
    const struct describe_topic_partitions_request *body = request->body;
    int64_t limit =
        settings_int(request->api->settings->values, "max.request.partition.size.limit");
    struct pages pages = {.request = request,
                          .response = api_response(request),
                          .left = body->response_partition_limit,
                          .cursor = WIRE_STR_NULL};
    pages.left = pages.left < limit ? pages.left : (int32_t)limit;
    pages.left = pages.left > 1 ? pages.left : 1;
    if (body->cursor != NULL) {
        pages.cursor = body->cursor->topic_name;
        pages.first = body->cursor->partition_index;
    }
    if (pages.first < 0 || (body->cursor != NULL && !lists_cursor_topic(body))) {
        reject_all(&pages, KAFKA_INVALID_REQUEST); /* The cursor is invalid. */
    } else if (body->topics.count == 0) {
        describe_all(&pages);
    } else {
        describe_named(&pages);
    }
    request_respond(request, pages.response);
}
