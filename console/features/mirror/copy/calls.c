/* The mirror's requests, most of which concern the partitions that one broker leads. */
#include "common/wire/kafka_constants.h"
#include "common/wire/message_keys.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/offset_commit.h"
#include "console/features/mirror/copy/mirror_internal.h"

enum { FIRST_COMMIT_WITH_IDS = 10 };

struct call *mirror_call_new(struct mirror *m, enum side side, struct job *job,
                             void (*done)(struct call *call, const struct client_result *result))
{
    struct call *call = MEM_NEW(struct call, .mirror = m, .side = side, .job = job, .done = done);
    list_push(&m->calls, &call->node);
    return call;
}

void *mirror_call_body(struct call *call, const struct wire_message *schema)
{
    call->body = arena_alloc(&call->arena, wire_message_size(schema));
    wire_defaults(schema, call->body);
    return call->body;
}

void mirror_call_free(struct call *call)
{
    FOR_EACH_MUTABLE(entry, call->entries.items, call->entries.count) {
        bytes_free(&entry->records);
    }
    list_remove(&call->node);
    arena_free(&call->arena);
    mem_free(call);
}

/* A job reports the errors within its responses, and decides what a missing API means. This reports
 * the requests that get no response, so that no job can overlook them. */
static void note_response(const struct call *call, const struct client_result *result)
{
    struct mirror_cluster *c = &call->mirror->clusters[call->side];
    struct failing_request *request =
        ARRAY_FIND(item, c->failing_requests, c->failing_request_count,
                   item->api_key == call->api_key && item->broker == call->broker);
    bool has_failed = result->response == NULL && result->error != ERR_UNSUPPORTED;
    if (request == NULL && has_failed) {
        request =
            MEM_PUSH(c->failing_requests, c->failing_request_count, c->failing_request_capacity);
        *request = (struct failing_request){.api_key = call->api_key, .broker = call->broker};
    }
    if (request != NULL) {
        mirror_note_outcome(call->mirror, &request->failure,
                            has_failed
                                ? TEXT_FORMAT("%s requests to the %s keep failing: %s",
                                              wire_api_of(call->api_key)->name,
                                              mirror_side_name(call->side), result->error_message)
                                : NULL);
    }
}

static void on_result(void *ctx, const struct client_result *result)
{
    struct call *call = ctx;
    struct mirror *m = call->mirror;
    call->done(call, result);
    if (call->job != NULL) {
        ASSERT(call->job->call_count > 0);
        call->job->call_count--;
        note_response(call, result);
    }
    mirror_call_free(call);
    mirror_wake(m);
}

static const void *build_body(void *ctx, int16_t version)
{
    struct call *call = ctx;
    return call->build_body != NULL ? call->build_body(call, version) : call->body;
}

void mirror_call_send(struct call *call, struct admin_client *client, struct cluster_target to,
                      int16_t api_key, struct call_versions versions)
{
    struct client_request request =
        client_request_of(api_key, call->body, MIRROR_TIMEOUT_MS, on_result, call);
    call->api_key = api_key;
    request.build_body = build_body;
    request.min_version = versions.min;
    request.max_version = versions.max;
    request.moves_records = api_key == WIRE_FETCH || api_key == WIRE_PRODUCE;
    if (call->job != NULL) {
        call->job->call_count++;
    }
    admin_client_send(client, to, &request);
}

struct entry *mirror_calls_add(struct call_set *set, struct mirror *m, enum side side,
                               struct partition *p)
{
    int32_t broker = p->leaders[side].id;
    ASSERT(broker >= 0);
    struct call **slot = ARRAY_FIND(item, set->items, set->count, (*item)->broker == broker);
    if (slot == NULL) {
        slot = MEM_PUSH(set->items, set->count, set->capacity);
        *slot = mirror_call_new(m, side, NULL, NULL);
        (*slot)->broker = broker;
    }
    struct call *call = *slot;
    struct entry *entry = PUSH_ITEM(&call->arena, call->entries);
    *entry = (struct entry){.partition = p,
                            .generation = p->generation,
                            .order = call->entries.count - 1,
                            .topic_id = p->topic->sides[side].id,
                            .epoch = -1};
    return entry;
}

bool mirror_entry_starts_topic(const struct call *call, const struct entry *entry)
{
    return entry == call->entries.items || entry[-1].partition->topic != entry->partition->topic;
}

DEFINE_ORDER(compare_by_name, struct entry,
             strcmp(a->partition->topic->name, b->partition->topic->name),
             COMPARE(a->partition->index, b->partition->index))
DEFINE_ORDER(compare_by_id, struct entry, memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id),
             COMPARE(a->partition->index, b->partition->index))

void mirror_call_match(struct call *call, struct wire_str name, const struct uuid *topic_id,
                       int32_t index, const void *response)
{
    bool by_id = topic_id != NULL && !uuid_is_zero(topic_id);
    __auto_type compare = by_id ? compare_by_id : compare_by_name;
    if (!call->is_sorted) {
        ARRAY_SORT(call->entries.items, call->entries.count, compare);
        call->is_sorted = true;
    }
    struct partition wanted = {.topic = by_id ? NULL : mirror_find_topic(call->mirror, name),
                               .index = index};
    struct entry key = {.partition = &wanted, .topic_id = by_id ? *topic_id : uuid_zero()};
    struct entry *entry = by_id || wanted.topic != NULL ? ARRAY_SEARCH(&key, call->entries.items,
                                                                       call->entries.count, compare)
                                                        : NULL;
    if (entry != NULL) {
        entry->response = response;
    }
}

struct offset_lookup {
    mirror_offset_fn *found;
    enum offset_kind kind;
};

static void on_offsets(struct call *call, const struct client_result *result)
{
    const struct list_offsets_response *response = result->response;
    const struct offset_lookup *lookup = call->ctx;
    for (int32_t i = 0; response != NULL && i < response->topics.count; i++) {
        FOR_EACH_ITEM(in, response->topics.items[i].partitions) {
            mirror_call_match(call, response->topics.items[i].name, NULL, in->partition_index, in);
        }
    }
    FOR_EACH_ITEM(entry, call->entries) {
        const struct list_offsets_response_partition *in = entry->response;
        enum kafka_error error = in != NULL ? in->error_code : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        if (error == KAFKA_NONE && mirror_is_valid_offset(in->offset)) {
            lookup->found(call->mirror, entry, in->offset, NULL);
            continue;
        }
        if (error == KAFKA_NONE && lookup->kind == OFFSET_AT_TIME && in->offset == -1) {
            lookup->found(call->mirror, entry, INT64_MAX, NULL);
            continue;
        }
        call->mirror->clusters[call->side].needs_listing = true;
        lookup->found(call->mirror, entry, -1,
                      TEXT_FORMAT("cannot list offsets on the %s: %s", mirror_side_name(call->side),
                                  MIRROR_ERROR_TEXT(result, error != KAFKA_NONE
                                                                ? error
                                                                : KAFKA_OFFSET_NOT_AVAILABLE)));
    }
}

void mirror_list_offsets(struct call_set *set, struct job *job, enum offset_kind kind,
                         mirror_offset_fn *found)
{
    for (size_t i = 0; i < set->count; i++) {
        struct call *call = set->items[i];
        struct list_offsets_request *body = MIRROR_CALL_BODY(call, list_offsets_request);
        body->replica_id = -1;
        body->isolation_level = kind == OFFSET_STABLE_END;
        body->timeout_ms = MIRROR_TIMEOUT_MS;
        struct list_offsets_request_topic *topic = NULL;
        FOR_EACH_ITEM(entry, call->entries) {
            const struct partition *p = entry->partition;
            if (topic == NULL || mirror_entry_starts_topic(call, entry)) {
                topic = PUSH_ITEM(&call->arena, body->topics);
                topic->name = wire_str(p->topic->name);
            }
            *PUSH_ITEM(&call->arena, topic->partitions) = (struct list_offsets_request_partition){
                p->index, p->leaders[call->side].epoch,
                kind == OFFSET_START         ? TIMESTAMP_EARLIEST
                : kind == OFFSET_LOCAL_START ? TIMESTAMP_EARLIEST_LOCAL
                : kind == OFFSET_AT_TIME     ? entry->offset
                                             : TIMESTAMP_LATEST};
        }
        call->job = job;
        call->done = on_offsets;
        call->ctx = arena_dup(&call->arena, &(struct offset_lookup){found, kind},
                              sizeof(struct offset_lookup));
        mirror_call_send(call, call->mirror->clusters[call->side].control,
                         cluster_broker(call->broker), WIRE_LIST_OFFSETS, ANY_VERSION);
    }
    mem_free(set->items);
}

struct call *mirror_commit_new(struct mirror *m, struct job *job, const char *group,
                               void (*done)(struct call *call, const struct client_result *result))
{
    struct call *call = mirror_call_new(m, DESTINATION, job, done);
    struct offset_commit_request *body = MIRROR_CALL_BODY(call, offset_commit_request);
    body->group_id = wire_str(group);
    body->mirror = arena_alloc(&call->arena, sizeof *body->mirror);
    return call;
}

void mirror_commit_add(struct call *call, struct partition *p, int64_t offset, const char *metadata)
{
    struct offset_commit_request *body = call->body;
    struct entry *entry = PUSH_ITEM(&call->arena, call->entries);
    *entry = (struct entry){.partition = p, .topic_id = p->topic->sides[DESTINATION].id};
    if (mirror_entry_starts_topic(call, entry)) {
        PUSH_ITEM(&call->arena, body->topics)->topic_id = entry->topic_id;
    }
    /* The source's leader epochs mean nothing on the destination. */
    *PUSH_ITEM(&call->arena, body->topics.items[body->topics.count - 1].partitions) =
        (struct offset_commit_request_partition){p->index, offset, -1, wire_str(metadata)};
}

void mirror_commit_send(struct call *call)
{
    const struct offset_commit_request *body = call->body;
    mirror_call_send(call, call->mirror->clusters[DESTINATION].control,
                     cluster_coordinator(body->group_id.data), WIRE_OFFSET_COMMIT,
                     (struct call_versions){FIRST_COMMIT_WITH_IDS, INT16_MAX});
}

void mirror_commit_match(struct call *call, const struct client_result *result)
{
    const struct offset_commit_response *response = result->response;
    for (int32_t i = 0; response != NULL && i < response->topics.count; i++) {
        const struct offset_commit_response_topic *topic = &response->topics.items[i];
        FOR_EACH_ITEM(in, topic->partitions) {
            mirror_call_match(call, topic->name, &topic->topic_id, in->partition_index, in);
        }
    }
    FOR_EACH_ITEM(entry, call->entries) {
        if (mirror_commit_error(entry) == MIRROR_ERROR_WRONG_KIND) {
            mirror_refresh_topic(call->mirror, entry->partition->topic);
        }
    }
}

enum kafka_error mirror_commit_error(const struct entry *entry)
{
    const struct offset_commit_response_partition *in = entry->response;
    return in != NULL ? in->error_code : KAFKA_REQUEST_TIMED_OUT;
}
