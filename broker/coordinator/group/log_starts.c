/* Known limit: a consumer that asks for its start in a newborn partition without a leader gets
 * offset 0. If retention or DeleteRecords has removed that offset, the consumer applies
 * auto.offset.reset once the partition is back, and with latest it skips the remaining records. */
#include "broker/coordinator/group/log_starts.h"

#include "broker/rpc/batch.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/messages/list_offsets.h"

enum { DEADLINE_MS = 5000, TIMEOUT_MS = 2000 };

struct question {
    struct rpc_entry base;
    int32_t leader_epoch;
    int64_t *offset;
    enum kafka_error *error;
};

/* A leader refuses a request that repeats a partition. */
static bool may_share(const struct rpc_entry *a, const struct rpc_entry *b)
{
    return a->partition != b->partition || strcmp(a->topic, b->topic) != 0;
}

/* The leader epoch keeps a broker with older metadata from answering for a deleted topic of the
 * same name. */
static const void *build_request(struct rpc_entry *const *entries, int32_t count,
                                 struct arena *arena)
{
    struct list_offsets_request *request = arena_alloc(arena, sizeof *request);
    request->replica_id = -1;
    ITEMS_NEW_EXACT(arena, request->topics, count);
    for (int32_t i = 0; i < count; i++) {
        request->topics.items[i].name = wire_str(entries[i]->topic);
        *ITEMS_NEW(arena, request->topics.items[i].partitions, 1) =
            (struct list_offsets_request_partition){
                .partition_index = entries[i]->partition,
                .current_leader_epoch = ((const struct question *)entries[i])->leader_epoch,
                .timestamp = TIMESTAMP_EARLIEST};
    }
    return request;
}

/* Returns NULL unless the response, which may be NULL, has the partition's offset. */
static const int64_t *find_offset(const struct rpc_entry *entry,
                                  const struct list_offsets_response *response)
{
    for (int32_t i = 0; response != NULL && i < response->topics.count; i++) {
        const struct list_offsets_response_topic *topic = &response->topics.items[i];
        FOR_EACH_ITEM(found, topic->partitions) {
            if (found->partition_index == entry->partition && found->error_code == KAFKA_NONE &&
                found->offset >= 0 && wire_str_is(topic->name, entry->topic)) {
                return &found->offset;
            }
        }
    }
    return NULL;
}

static bool should_retry(struct rpc_entry *entry, const void *response)
{
    const struct log_starts *starts = entry->ctx;
    const struct image_topic *topic = groups_find_topic(starts->service, wire_str(entry->topic));
    if (topic != NULL && entry->partition < topic->partition_count) {
        ((struct question *)entry)->leader_epoch =
            topic->partitions[entry->partition]->leader_epoch;
    }
    return find_offset(entry, response) == NULL;
}

static void on_done(struct rpc_entry *entry, const struct client_result *result)
{
    struct log_starts *starts = entry->ctx;
    const struct question *question = (const struct question *)entry;
    const int64_t *offset = find_offset(entry, result->response);
    if (offset != NULL) {
        *question->offset = *offset;
        *question->error = KAFKA_NONE;
    }
    if (--starts->pending_count == 0) {
        starts->on_idle(starts);
    }
}

void log_starts_init(struct log_starts *starts, struct groups *service,
                     void (*on_idle)(struct log_starts *starts))
{
    *starts = (struct log_starts){.service = service,
                                  .on_idle = on_idle,
                                  .deadline_ms = env_now_ms(service->env) + DEADLINE_MS};
    list_init(&starts->entries);
}

void log_starts_request(struct log_starts *starts, const struct image_topic *topic,
                        int32_t partition, bool may_wait, int64_t *offset, enum kafka_error *error)
{
    /* RPC_CHANNEL_METRICS carries OffsetFetch requests. Two brokers that read each other's groups
     * would each wait behind the request that they have to answer. */
    static const struct rpc_entry_type type = {.api_key = WIRE_LIST_OFFSETS,
                                               .min_version = 4,
                                               .max_version = 7,
                                               .channel = RPC_CHANNEL_LOOKUP,
                                               .entry_bytes = sizeof(struct question),
                                               .may_share = may_share,
                                               .build_request = build_request,
                                               .should_retry = should_retry,
                                               .done = on_done,
                                               .timeout_ms = TIMEOUT_MS};
    ASSERT(starts->pending_count < LOG_STARTS_PENDING_MAX);
    int64_t left_ms = starts->deadline_ms - env_now_ms(starts->service->env);
    if (left_ms <= 0) {
        return;
    }
    struct question *question =
        rpc_enqueue(starts->service->config.batcher, &type, &starts->entries);
    question->base.topic = arena_strdup(&question->base.arena, topic->name);
    question->base.partition = partition;
    question->base.retry_ms = may_wait ? left_ms : 0;
    question->base.ctx = starts;
    question->leader_epoch = topic->partitions[partition]->leader_epoch;
    question->offset = offset;
    question->error = error;
    starts->pending_count++;
}

void log_starts_cancel(struct log_starts *starts)
{
    rpc_cancel_entries(&starts->entries);
    starts->pending_count = 0;
}
