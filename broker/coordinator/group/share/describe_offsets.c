/* DescribeShareGroupOffsets (KIP-932), with the lag (KIP-1226).
 *
 * Happy path: for each group, and a limited number of its partitions at a time, the handler reads
 * the state's summary from the share coordinator, and then the high watermark from each leader. The
 * lag is the number of offsets from the start offset on whose delivery is not complete. Version 0
 * has no lag, and so needs no leader.
 *
 * Failure modes: a partition whose summary or high watermark is not available in time has an error.
 * Apache Kafka reports an unavailable summary as "no offset" instead. */
#include "broker/coordinator/group/share/share_group.h"
#include "broker/coordinator/share/persister.h"
#include "broker/rpc/batch.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/list_offsets.h"

enum { PARTITIONS_PER_ROUND = 1024, REQUEST_TIMEOUT_MS = 15000, LEADER_RETRY_MS = 2000 };
enum { FIRST_VERSION_WITH_LAG = 1 };

typedef struct describe_share_group_offsets_response_group group_entry;
typedef struct describe_share_group_offsets_response_topic topic_entry;
typedef struct describe_share_group_offsets_response_partition offset_entry;

/* A partition of the response whose offsets are being read. */
struct lookup {
    const topic_entry *topic;
    offset_entry *out;
    int64_t completed_until; /* The start offset plus the number of completed deliveries. */
};

struct describe_operation {
    struct group_loop loop;
    struct coordinator_call *call;
    int64_t deadline_ms;
    /* The current group's partitions. */
    struct {
        struct lookup *items;
        int32_t count;
    } lookups;
    int32_t next_lookup;
    struct persister_call summaries; /* For the round that begins at `next_lookup`. */
    struct list watermarks;          /* Its pending struct watermark_entry. */
};

struct watermark_entry {
    struct rpc_entry base;
    struct lookup *lookup;
};

static void set_error(offset_entry *out, enum kafka_error error, const char *message)
{
    out->error_code = error;
    out->error_message = wire_str(message);
}

static void end_round(struct describe_operation *d)
{
    d->next_lookup += d->summaries.partition_count;
    coordinator_call_yield(d->call, d->loop.service->env, group_loop_run);
}

static bool may_share(const struct rpc_entry *a, const struct rpc_entry *b)
{
    return a->ctx == b->ctx;
}

static const void *build_request(struct rpc_entry *const *entries, int32_t count,
                                 struct arena *arena)
{
    struct list_offsets_request *request = arena_alloc(arena, sizeof *request);
    struct list_offsets_request_partition *partitions =
        arena_array(arena, (size_t)count, sizeof *partitions);
    request->replica_id = -1;
    ITEMS_RESERVE_EXACT(arena, request->topics, count);
    struct list_offsets_request_topic *topic = NULL;
    for (int32_t i = 0; i < count; i++) {
        if (topic == NULL || !wire_str_is(topic->name, entries[i]->topic)) {
            topic = &request->topics.items[request->topics.count++];
            *topic = (struct list_offsets_request_topic){wire_str(entries[i]->topic),
                                                         {&partitions[i], 0}};
        }
        partitions[i] = (struct list_offsets_request_partition){
            .partition_index = entries[i]->partition, .current_leader_epoch = -1, .timestamp = -1};
        topic->partitions.count++;
    }
    return request;
}

/* Returns NULL if there is no response, or if it lacks the partition. */
static const struct list_offsets_response_partition *
find_result(const struct rpc_entry *entry, const struct list_offsets_response *response)
{
    for (int32_t t = 0; response != NULL && t < response->topics.count; t++) {
        const struct list_offsets_response_topic *topic = &response->topics.items[t];
        int32_t count = wire_str_is(topic->name, entry->topic) ? topic->partitions.count : 0;
        for (int32_t p = 0; p < count; p++) {
            if (topic->partitions.items[p].partition_index == entry->partition) {
                return &topic->partitions.items[p];
            }
        }
    }
    return NULL;
}

static bool should_retry(struct rpc_entry *entry, const void *response)
{
    const struct list_offsets_response_partition *result = find_result(entry, response);
    return result != NULL && kafka_error_retriable(result->error_code);
}

static void on_watermark(struct rpc_entry *entry, const struct client_result *result)
{
    struct describe_operation *d = entry->ctx;
    struct lookup *lookup = ((struct watermark_entry *)entry)->lookup;
    const struct list_offsets_response_partition *found = find_result(entry, result->response);
    if (found != NULL && found->error_code == KAFKA_NONE) {
        lookup->out->lag = found->offset - lookup->completed_until;
    } else {
        set_error(lookup->out, found != NULL ? found->error_code : KAFKA_LEADER_NOT_AVAILABLE,
                  "the partition's leader did not report its end offset");
    }
    if (list_empty(&d->watermarks)) {
        end_round(d);
    }
}

static void request_watermark(struct describe_operation *d, struct lookup *lookup)
{
    static const struct rpc_entry_type type = {.api_key = WIRE_LIST_OFFSETS,
                                               .min_version = 1,
                                               .max_version = 7,
                                               .channel = RPC_CHANNEL_METRICS,
                                               .entry_bytes = sizeof(struct watermark_entry),
                                               .may_share = may_share,
                                               .build_request = build_request,
                                               .should_retry = should_retry,
                                               .done = on_watermark};
    struct groups *service = d->loop.service;
    struct watermark_entry *entry = rpc_enqueue(service->config.batcher, &type, &d->watermarks);
    entry->base.topic = wire_str_dup(&entry->base.arena, lookup->topic->topic_name);
    entry->base.partition = lookup->out->partition_index;
    entry->base.retry_ms = env_now_ms(service->env) < d->deadline_ms ? LEADER_RETRY_MS : 0;
    entry->base.ctx = d;
    entry->lookup = lookup;
}

static void on_summaries(struct persister_call *call)
{
    struct describe_operation *d = call->ctx;
    for (int32_t i = 0; i < call->partition_count; i++) {
        const struct share_state *state = &call->partitions[i];
        struct lookup *lookup = &d->lookups.items[d->next_lookup + i];
        if (state->error == KAFKA_NONE) {
            lookup->out->start_offset = state->start_offset;
            lookup->out->leader_epoch = state->leader_epoch;
        } else if (state->error != KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
            set_error(lookup->out, state->error,
                      "the share coordinator did not report the partition's state");
        }
        if (d->call->api_version >= FIRST_VERSION_WITH_LAG && lookup->out->start_offset >= 0 &&
            state->delivery_complete_count >= 0 &&
            !__builtin_add_overflow(state->start_offset, state->delivery_complete_count,
                                    &lookup->completed_until)) {
            request_watermark(d, lookup);
        }
    }
    if (list_empty(&d->watermarks)) {
        end_round(d);
    }
}

static void begin_round(struct describe_operation *d)
{
    struct groups *service = d->loop.service;
    int32_t left = d->lookups.count - d->next_lookup;
    int64_t left_ms = d->deadline_ms - env_now_ms(service->env);
    d->summaries.partition_count = left < PARTITIONS_PER_ROUND ? left : PARTITIONS_PER_ROUND;
    d->summaries.timeout_ms = left_ms > 1 ? (int32_t)left_ms : 1;
    mem_free(d->summaries.partitions);
    d->summaries.partitions =
        mem_array((size_t)d->summaries.partition_count, sizeof(struct share_state));
    for (int32_t i = 0; i < d->summaries.partition_count; i++) {
        const struct lookup *lookup = &d->lookups.items[d->next_lookup + i];
        d->summaries.partitions[i].topic_id = lookup->topic->topic_id;
        d->summaries.partitions[i].partition = lookup->out->partition_index;
    }
    persister_submit(service->config.share.persister, &d->summaries);
}

/* `topic` is NULL if it does not exist, or if the client may not know. */
static void add_topic(struct describe_operation *d, topic_entry *out,
                      const struct image_topic *topic, const int32_t *partitions, int32_t count,
                      enum kafka_error error)
{
    out->topic_id = topic != NULL ? topic->id : uuid_zero();
    ALLOC_ITEMS(d->call->arena, out->partitions, count);
    for (int32_t i = 0; i < count; i++) {
        out->partitions.items[i] =
            (offset_entry){.partition_index = partitions[i], .start_offset = -1, .lag = -1};
        set_error(&out->partitions.items[i], error,
                  error != KAFKA_NONE
                      ? "Topic authorization failed. Describe is required on the topic"
                      : NULL);
        if (topic != NULL && partitions[i] >= 0 && partitions[i] < topic->partition_count) {
            *PUSH_ITEM(d->call->arena, d->lookups) =
                (struct lookup){.topic = out, .out = &out->partitions.items[i]};
        }
    }
}

/* As in Kafka, any broker answers this, because it does not need the group. */
static void list_requested(struct describe_operation *d,
                           const struct describe_share_group_offsets_request_group *in,
                           group_entry *out)
{
    struct coordinator_call *call = d->call;
    ALLOC_ITEMS(call->arena, out->topics, in->topics.count);
    for (int32_t t = 0; t < in->topics.count; t++) {
        const struct describe_share_group_offsets_request_topic *topic = &in->topics.items[t];
        enum kafka_error error = call->authorize_topic != NULL
                                     ? call->authorize_topic(call, topic->topic_name)
                                     : KAFKA_NONE;
        out->topics.items[t].topic_name = topic->topic_name;
        add_topic(d, &out->topics.items[t],
                  error == KAFKA_NONE ? groups_find_topic(d->loop.service, topic->topic_name)
                                      : NULL,
                  topic->partitions.items, topic->partitions.count, error);
    }
}

static void list_initialized(struct describe_operation *d, const struct modern_group *group,
                             group_entry *out)
{
    struct coordinator_call *call = d->call;
    struct topic_slice *slices;
    int32_t count = share_list_partitions(&share_group_of(group)->partitions, SHARE_INITIALIZED,
                                          call->arena, &slices);
    ITEMS_RESERVE_EXACT(call->arena, out->topics, count);
    for (int32_t t = 0; t < count; t++) {
        const struct image_topic *topic =
            image_topic_by_id(group->service->image, &slices[t].topic_id);
        if (topic != NULL && call->may_describe_topic(call, wire_str(topic->name))) {
            topic_entry *entry = &out->topics.items[out->topics.count++];
            entry->topic_name = coordinator_call_str(call, topic->name);
            add_topic(d, entry, topic, slices[t].partitions, slices[t].count, KAFKA_NONE);
        }
    }
}

static enum kafka_error list_partitions(struct describe_operation *d,
                                        const struct describe_share_group_offsets_request_group *in,
                                        group_entry *out)
{
    struct groups *service = d->loop.service;
    enum kafka_error error = KAFKA_NONE;
    out->group_id = in->group_id;
    out->error_message = wire_str(share_protocol_disabled_reason(service));
    if (out->error_message.size >= 0) {
        return KAFKA_UNSUPPORTED_VERSION;
    }
    if (in->topics.count > 0 && in->group_id.size <= 0) {
        return KAFKA_INVALID_GROUP_ID;
    }
    if (in->topics.count >= 0) {
        list_requested(d, in, out);
        return KAFKA_NONE;
    }
    const struct modern_group *group = modern_group_find(
        &share_protocol, groups_find_shard(service, in->group_id, &error), in->group_id);
    if (group != NULL && group_loop_is_repeated(&d->loop, in->group_id)) {
        out->error_message = wire_str("the request lists this group more than once");
        return KAFKA_INVALID_REQUEST;
    }
    if (group != NULL) {
        list_initialized(d, group, out);
    }
    return error;
}

static bool describe_entry(struct coordinator_call *call)
{
    const struct describe_share_group_offsets_request *request = call->request;
    struct describe_share_group_offsets_response *response = call->response;
    struct describe_operation *d = call->state;
    if (d->next_lookup == 0) {
        group_entry *out = &response->groups.items[d->loop.index];
        out->error_code = list_partitions(d, &request->groups.items[d->loop.index], out);
        d->summaries.group_id = wire_str_dup(call->arena, out->group_id);
    }
    d->loop.is_suspended = d->next_lookup < d->lookups.count;
    if (d->loop.is_suspended) {
        begin_round(d);
    } else {
        d->next_lookup = d->lookups.count = 0;
    }
    return !d->loop.is_suspended;
}

static void end_describe(struct coordinator_call *call)
{
    struct describe_operation *d = call->state;
    persister_cancel(&d->summaries);
    rpc_cancel_entries(&d->watermarks);
    mem_free(d->summaries.partitions);
    string_set_free(&d->loop.seen);
}

void share_group_describe_offsets(struct groups *service, struct coordinator_call *call)
{
    const struct describe_share_group_offsets_request *request = call->request;
    struct describe_share_group_offsets_response *response = call->response;
    ALLOC_ITEMS(call->arena, response->groups, request->groups.count);
    struct describe_operation *d =
        group_loop_new(service, call, sizeof *d, request->groups.count, describe_entry);
    d->call = call;
    d->deadline_ms = env_now_ms(service->env) + REQUEST_TIMEOUT_MS;
    d->summaries = (struct persister_call){
        .api_key = WIRE_READ_SHARE_GROUP_STATE_SUMMARY, .done = on_summaries, .ctx = d};
    list_init(&d->watermarks);
    call->cancel = end_describe;
    group_loop_run(call);
}
