/* Lists records of the activity store, in slices and pages.
 *
 * A group's series add up all of its topics, and would reveal their traffic, so the caller must be
 * allowed to describe each of them. Writers have the rights of the clients section. */
#include "broker/api/statistics/past_section.h"

#include "broker/api/handlers.h"
#include "broker/api/large_request.h"
#include "broker/history/node_activity.h"
#include "common/wire/messages/describe_statistics.h"

enum { PAGE_BYTES = 2 << 20 };

struct past_listing {
    const struct describe_statistics_request_past *query;
    struct describe_statistics_response *response;
    struct describe_statistics_response_past page;
    bool is_by_name;
    bool may_describe_cluster;
    int32_t next; /* A slot, or an index into the query's topics and then its groups. */
    struct wire_out records;
};

/* A deleted topic is not listed, although its record stays while the topic is held. */
static bool may_describe_topic(const struct request *request, const struct uuid *id)
{
    const struct image_topic *topic = image_topic_by_id(request->api->image, id);
    return topic != nullptr &&
           api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, wire_str(topic->name));
}

static bool may_describe_topics_of(const struct request *request,
                                   const struct activity_record *record)
{
    return ARRAY_ALL(topic, record->read_topics.items, record->read_topics.count,
                     topic->name.size >= 0
                         ? api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic->name)
                         : api_is_allowed_on_all(request, ACL_DESCRIBE, ACL_TOPIC));
}

static bool is_listed(struct request *request, const struct activity_record *record, int64_t now_ms)
{
    struct past_listing *listing = request->state;
    if (record->group_id.size == 0) {
        return (listing->is_by_name || now_ms - record->active_ms < ACTIVITY_DAY_MS) &&
               may_describe_topic(request, &record->topic_id);
    }
    if ((!listing->is_by_name && record->stalls.count == 0) ||
        !api_is_allowed(request, ACL_DESCRIBE, ACL_GROUP, record->group_id)) {
        return false;
    }
    bool is_allowed = may_describe_topics_of(request, record);
    if (!is_allowed && listing->is_by_name) {
        *API_APPEND(request, listing->page.hidden_groups) =
            wire_str(wire_str_dup(&request->arena, record->group_id));
    }
    return is_allowed;
}

static void add_record(struct request *request, int32_t slot)
{
    struct past_listing *listing = request->state;
    const struct node_activity *activity = request->api->activity;
    int64_t now_ms = node_activity_now_ms(activity);
    LOCAL_ARENA(scratch);
    struct activity_record record;
    if (!activity_store_describe(node_activity_store(activity), slot, listing->query->series,
                                 now_ms, &scratch, &record) ||
        !is_listed(request, &record, now_ms)) {
        return;
    }
    record.owner = 0;
    record.read_topics.count = 0;
    record.writers.count = listing->may_describe_cluster ? record.writers.count : 0;
    enum err error = wire_encode(&wire_activity_record, 0, &record, &listing->records);
    ASSERT(error == ERR_NONE); /* The store limits its strings. */
    request->state_bytes = listing->records.bytes.size;
}

static struct wire_bytes take_bytes(struct request *request, struct wire_out *out)
{
    struct wire_bytes bytes = {arena_dup(&request->arena, out->bytes.data, out->bytes.size),
                               (int32_t)out->bytes.size};
    wire_out_free(out);
    *out = (struct wire_out){};
    return bytes;
}

static void respond(struct request *request, const struct activity_store *store)
{
    struct past_listing *listing = request->state;
    listing->page.records = take_bytes(request, &listing->records);
    request->state_bytes = 0;
    if (store != nullptr) {
        struct activity_coverage coverage =
            activity_store_coverage(store, node_activity_now_ms(request->api->activity));
        struct wire_out out = {};
        enum err error = wire_encode(&wire_activity_coverage, 0, &coverage, &out);
        ASSERT(error == ERR_NONE);
        listing->page.coverage = take_bytes(request, &out);
        listing->response->past = &listing->page;
    }
    request_respond(request, listing->response);
}

static int32_t find_named_slot(const struct activity_store *store,
                               const struct describe_statistics_request_past *query, int32_t index)
{
    return index < query->topic_ids.count
               ? activity_store_find_topic(store, &query->topic_ids.items[index])
               : activity_store_find_group(store,
                                           query->group_ids.items[index - query->topic_ids.count]);
}

static bool step(struct request *request)
{
    struct past_listing *listing = request->state;
    const struct describe_statistics_request_past *query = listing->query;
    const struct activity_store *store = node_activity_store(request->api->activity);
    int32_t end = store == nullptr      ? 0
                  : listing->is_by_name ? query->topic_ids.count + query->group_ids.count
                                        : activity_store_slot_count(store);
    if (listing->next >= end || listing->records.bytes.size >= PAGE_BYTES) {
        listing->page.next_slot = listing->next < end ? listing->next : 0;
        respond(request, store);
        return false;
    }
    int32_t index = listing->next++;
    add_record(request, listing->is_by_name ? find_named_slot(store, query, index) : index);
    return true;
}

static void cancel(struct request *request)
{
    wire_out_free(&((struct past_listing *)request->state)->records);
}

void statistics_describe_past(struct request *request)
{
    const struct describe_statistics_request_past *query =
        ((const struct describe_statistics_request *)request->body)->past;
    if (query == nullptr || query->first_slot < 0 || query->topic_ids.count > ACTIVITY_NAMES_MAX ||
        query->group_ids.count > ACTIVITY_NAMES_MAX) {
        api_respond_error(request, KAFKA_INVALID_REQUEST,
                          "the section of the past needs the field `past`, with a first slot that "
                          "is not negative and at most 64 topics and 64 groups");
        return;
    }
    struct past_listing *listing = arena_alloc(&request->arena, sizeof *listing);
    *listing = (struct past_listing){
        .query = query,
        .response = api_response(request),
        .is_by_name = query->topic_ids.count > 0 || query->group_ids.count > 0,
        .may_describe_cluster =
            api_is_allowed(request, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME),
        .next = query->first_slot};
    request->state = listing;
    request->cancel = cancel;
    request_run_in_slices(request, step);
}
