/* DeleteTopics, by name (v1-5) or by name or id (v6). A topic that a request names more than once
 * is not deleted and gets a single INVALID_REQUEST result, as in Kafka. */
#include <inttypes.h>

#include "broker/controller/controller_internal.h"
#include "common/wire/messages.h"

struct requested_topic {
    struct wire_str name; /* null if the topic is specified by id */
    struct uuid id;
};

static int32_t requested_count(const struct api_call *call)
{
    const struct delete_topics_request *request = call->request;
    int32_t count = call->version >= 6 ? request->topics.count : request->topic_names.count;
    return count < 0 ? 0 : count;
}

static struct requested_topic requested_at(const struct api_call *call, int32_t index)
{
    const struct delete_topics_request *request = call->request;
    if (call->version >= 6) {
        return (struct requested_topic){request->topics.items[index].name,
                                        request->topics.items[index].topic_id};
    }
    return (struct requested_topic){request->topic_names.items[index], uuid_zero()};
}

static void add_result(struct api_call *call, struct wire_str name, const struct uuid *id,
                       int16_t error, const char *message)
{
    struct delete_topics_response *response = call->response;
    __typeof__(response->responses.items) result =
        &response->responses.items[response->responses.count++];
    result->name = name;
    result->topic_id = *id;
    result->error_code = error;
    result->error_message = wire_str(error == 0 ? NULL : message);
}

static void allocate_results(struct api_call *call)
{
    struct delete_topics_response *response = call->response;
    response->responses.items = arena_array(call->arena, (size_t)requested_count(call) + 1,
                                            sizeof *response->responses.items);
    response->responses.count = 0;
}

void delete_topics_reject(struct api_call *call, int16_t error, const char *message)
{
    allocate_results(call);
    for (int32_t i = 0; i < requested_count(call); i++) {
        struct requested_topic requested = requested_at(call, i);
        add_result(call, requested.name, &requested.id, error, message);
    }
}

/* Returns true if the topic is specified either by name or by id, but not by both. */
static bool is_valid(const struct requested_topic *requested)
{
    return (requested->name.size >= 0) == uuid_is_zero(&requested->id);
}

static const struct image_topic *find_topic(const struct controller *controller,
                                            const struct requested_topic *requested)
{
    return requested->name.size >= 0 ? image_topic_by_text(controller->image, requested->name.data,
                                                           (size_t)requested->name.size)
                                     : image_topic_by_id(controller->image, &requested->id);
}

/* Tracks duplicates among the topic names, or the topic ids, of one request. */
struct references {
    struct name_set seen;
    struct name_set repeated;
    struct name_set reported;
};

struct deletion {
    struct references names;
    struct references ids;
};

static void references_free(struct references *references)
{
    name_set_free(&references->seen);
    name_set_free(&references->repeated);
    name_set_free(&references->reported);
}

/* Returns the duplicate tracker for topic names or for topic ids, depending on how the request
 * specifies this topic. Sets `key` to that name or id. */
static struct references *references_of(struct deletion *deletion,
                                        const struct requested_topic *requested,
                                        struct pmap_key *key)
{
    if (requested->name.size >= 0) {
        *key = (struct pmap_key){requested->name.data, (size_t)requested->name.size};
        return &deletion->names;
    }
    *key = (struct pmap_key){&requested->id, sizeof requested->id};
    return &deletion->ids;
}

static void delete_one(struct controller *controller, struct api_call *call, int32_t index,
                       struct deletion *deletion, struct record_list *records)
{
    static const char repeated[] =
        "the request contains this topic more than once, so it was not deleted";
    struct requested_topic requested = requested_at(call, index);
    bool by_name = requested.name.size >= 0;
    if (!is_valid(&requested)) {
        add_result(call, requested.name, &requested.id, KAFKA_INVALID_REQUEST,
                   "specify exactly one of the topic name and the topic id");
        return;
    }
    struct pmap_key key;
    struct references *references = references_of(deletion, &requested, &key);
    if (name_set_has(&references->repeated, key.data, key.size)) {
        if (name_set_add(&references->reported, key.data, key.size)) {
            add_result(call, requested.name, &requested.id, KAFKA_INVALID_REQUEST, repeated);
        }
        return;
    }
    const struct image_topic *topic = find_topic(controller, &requested);
    if (topic == NULL) {
        add_result(call, requested.name, &requested.id,
                   by_name ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_UNKNOWN_TOPIC_ID,
                   "the topic does not exist");
        return;
    }
    struct wire_str name = wire_str(arena_strdup(call->arena, topic->name));
    if (name_set_has(&deletion->names.seen, name.data, (size_t)name.size) &&
        name_set_has(&deletion->ids.seen, &topic->id, sizeof topic->id)) {
        if (name_set_add(&deletion->ids.reported, &topic->id, sizeof topic->id)) {
            add_result(call, name, &topic->id, KAFKA_INVALID_REQUEST, repeated);
        }
        return;
    }
    struct err_text text;
    int16_t error = mutation_quota_charge(call, topic->partition_count, &text);
    if (error != 0) {
        add_result(call, name, &topic->id, error, arena_strdup(call->arena, text.text));
        return;
    }
    struct remove_topic_record record;
    wire_defaults(&wire_remove_topic_record, &record);
    record.topic_id = topic->id;
    record_list_add(records, RECORD_REMOVE_TOPIC, 0, &record);
    controller_audit(controller, call, "deleted topic %s with %" PRId32 " partition(s)",
                     topic->name, topic->partition_count);
    add_result(call, name, &topic->id, 0, NULL);
}

void delete_topics_handle(struct controller *controller, struct api_call *call,
                          struct record_list *records)
{
    if (!controller->config.delete_topic_enable) {
        delete_topics_reject(
            call, call->version >= 3 ? KAFKA_TOPIC_DELETION_DISABLED : KAFKA_INVALID_REQUEST,
            "topic deletion is disabled: delete.topic.enable is false");
        return;
    }
    allocate_results(call);
    struct deletion deletion = {0};
    for (int32_t i = 0; i < requested_count(call); i++) {
        struct requested_topic requested = requested_at(call, i);
        if (is_valid(&requested)) {
            struct pmap_key key;
            struct references *references = references_of(&deletion, &requested, &key);
            name_set_count(&references->seen, &references->repeated, key.data, key.size);
        }
    }
    for (int32_t i = 0; i < requested_count(call); i++) {
        delete_one(controller, call, i, &deletion, records);
    }
    references_free(&deletion.names);
    references_free(&deletion.ids);
}
