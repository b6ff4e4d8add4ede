/* Happy path: partitions that this broker leads are read directly. The other leaders are queried in
 * parallel with ListOffsets, in requests that are small enough not to delay either event loop.
 *
 * Failure modes: a high watermark stays unknown if the partition has no leader, or if its leader
 * returns an error or misses the deadline. A follower's copy is never used, as it may be stale. */
#include "broker/server/watermarks.h"

#include "broker/server/server_internal.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/list_offsets.h"

enum { PARTITIONS_PER_REQUEST = 500, DEADLINE_MS = 3000 };

struct watermark_topic {
    const char *name;
    struct uuid id;
    int32_t partition_count;
    UT_hash_handle hh;
    struct watermark *partitions[]; /* An entry is NULL unless it was requested. */
};

struct leader_query {
    struct leader_query *next;
    struct watermarks *all;
    struct watermark *unsent;
    struct rpc_call call;
    struct list_offsets_request request;
    struct list_offsets_request_topic topics[PARTITIONS_PER_REQUEST];
    struct list_offsets_request_partition partitions[PARTITIONS_PER_REQUEST];
};

static struct watermark_topic *find_topic(const struct watermarks *all, struct wire_str name)
{
    return HASH_GET(all->topics, name.data, name.size);
}

const struct watermark *watermarks_request(struct watermarks *all, const struct image_topic *topic,
                                           int32_t partition)
{
    struct arena *arena = all->arena;
    struct watermark_topic *entry = find_topic(all, wire_str(topic->name));
    if (entry == NULL) {
        entry = arena_alloc(arena, sizeof *entry +
                                       (size_t)topic->partition_count * sizeof(struct watermark *));
        entry->name = arena_strdup(arena, topic->name);
        entry->id = topic->id;
        entry->partition_count = topic->partition_count;
        HASH_ADD_KEYPTR(hh, all->topics, entry->name, (unsigned)strlen(entry->name), entry);
    }
    if (partition >= entry->partition_count || !uuid_equal(&entry->id, &topic->id)) {
        return NULL;
    }
    if (entry->partitions[partition] == NULL) {
        struct watermark added = {entry, partition, -1, all->unresolved};
        all->unresolved = entry->partitions[partition] = arena_dup(arena, &added, sizeof added);
    }
    return entry->partitions[partition];
}

static void send_request(struct leader_query *query)
{
    struct broker *broker = query->all->broker;
    struct list_offsets_request_topic *topic = NULL;
    query->request = (struct list_offsets_request){.replica_id = REPLICA_ID_CONSUMER,
                                                   .topics = {query->topics, 0}};
    for (int i = 0; i < PARTITIONS_PER_REQUEST && query->unsent != NULL; i++) {
        const struct watermark *wanted = query->unsent;
        query->unsent = wanted->next;
        if (topic == NULL || topic->name.data != wanted->topic->name) {
            topic = &query->topics[query->request.topics.count++];
            *topic = (struct list_offsets_request_topic){.name = wire_str(wanted->topic->name),
                                                         .partitions = {&query->partitions[i], 0}};
        }
        topic->partitions.count++;
        query->partitions[i] =
            (struct list_offsets_request_partition){.partition_index = wanted->partition,
                                                    .current_leader_epoch = -1,
                                                    .timestamp = TIMESTAMP_LATEST};
    }
    query->call.timeout_ms = query->all->deadline_ms - env_now_ms(broker->env);
    rpc_send(broker->rpc, &query->call);
}

/* Returns the error code of a partition that failed, or 0. */
static enum kafka_error store_offsets(struct watermarks *all,
                                      const struct list_offsets_response *response)
{
    enum kafka_error error = KAFKA_NONE;
    FOR_EACH_ITEM(in, response->topics) {
        struct watermark_topic *topic = find_topic(all, in->name);
        for (int32_t k = 0; topic != NULL && k < in->partitions.count; k++) {
            const struct list_offsets_response_partition *result = &in->partitions.items[k];
            int32_t index = result->partition_index;
            if (result->error_code != KAFKA_NONE) {
                error = result->error_code;
            } else if (index >= 0 && index < topic->partition_count &&
                       topic->partitions[index] != NULL) {
                topic->partitions[index]->offset = result->offset;
            }
        }
    }
    return error;
}

static void on_response(struct rpc_call *call, const struct client_result *result)
{
    struct leader_query *query = CONTAINER_OF(call, struct leader_query, call);
    struct watermarks *all = query->all;
    struct broker *broker = all->broker;
    bool responded = result->error == ERR_NONE;
    enum kafka_error error =
        responded ? store_offsets(all, result->response) : KAFKA_NETWORK_EXCEPTION;
    if (error != KAFKA_NONE && all->warnings != NULL) {
        env_log(broker->env, warning_limit_level(broker->env, all->warnings, KAFKA_NONE),
                "metrics: group lag is incomplete, because ListOffsets to broker %d failed: %s",
                call->broker_id, responded ? kafka_error_name(error) : result->error_message);
    }
    if (responded && query->unsent != NULL && env_now_ms(broker->env) < all->deadline_ms) {
        send_request(query);
    } else if (--all->pending_queries == 0) {
        env_post(broker->env, all->resume);
    }
}

static struct leader_query *query_for(struct watermarks *all, int32_t leader)
{
    struct leader_query **link = &all->queries;
    while (*link != NULL && (*link)->call.broker_id != leader) {
        link = &(*link)->next;
    }
    if (*link == NULL) {
        struct leader_query *query = arena_alloc(all->arena, sizeof *query);
        query->all = all;
        query->call = (struct rpc_call){.broker_id = leader,
                                        .channel = RPC_CHANNEL_METRICS,
                                        .api_key = WIRE_LIST_OFFSETS,
                                        .min_version = 5,
                                        .max_version = 7,
                                        .request = &query->request,
                                        .done = on_response};
        *link = query;
    }
    return *link;
}

static void resolve(struct watermarks *all, struct watermark *wanted)
{
    struct broker *broker = all->broker;
    const struct image_partition *partition =
        image_partition_of(broker->image, &wanted->topic->id, wanted->partition);
    if (partition == NULL || partition->leader < 0) {
        return;
    }
    if (partition->leader != broker->node_id) {
        struct leader_query *query = query_for(all, partition->leader);
        wanted->next = query->unsent;
        query->unsent = wanted;
        return;
    }
    const struct replica *replica =
        replicas_find(broker->replicas, &wanted->topic->id, wanted->partition);
    if (replica != NULL && replica_check(replica, -1, true) == KAFKA_NONE &&
        replica_high_watermark_known(replica)) {
        wanted->offset = replica_high_watermark(replica);
    }
}

bool watermarks_step(struct watermarks *all)
{
    struct watermark *wanted = all->unresolved;
    if (wanted != NULL) {
        all->unresolved = wanted->next;
        resolve(all, wanted);
        return true;
    }
    all->deadline_ms = env_now_ms(all->broker->env) + DEADLINE_MS;
    for (struct leader_query *query = all->queries; query != NULL; query = query->next) {
        all->pending_queries++;
        send_request(query);
    }
    return false;
}

void watermarks_free(struct watermarks *all)
{
    for (struct leader_query *query = all->queries; query != NULL; query = query->next) {
        rpc_cancel(&query->call);
    }
    HASH_CLEAR(hh, all->topics);
}
