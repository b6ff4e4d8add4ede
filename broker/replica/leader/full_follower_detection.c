/* A leader removes a follower whose disk is full from the ISR, without waiting for
 * replica.lag.time.max.ms. Kafka gets that result by taking the log directory offline.
 *
 * Happy path: an in-sync follower has not caught up for a second -> the leader queries its free
 * space (DescribeLogDirs, KIP-827) -> the replica's directory has none -> the leader shrinks the
 * ISR. The leader repeats the query, and lets the follower rejoin only after it has stored more
 * records and has some spare space. Both requests are standard, so any node may be a Kafka node.
 *
 * Failure modes: if the query fails or is not authorized, replica.lag.time.max.ms applies. A new
 * leader has to detect the full disk again. */
#include "broker/replica/leader/full_follower_detection.h"

#include "broker/replica/leader/disk_full_handoff.h"
#include "broker/replica/leader/follower_tracking.h"
#include "broker/replica/leader/isr.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_log_dirs.h"

enum { STALLED_MS = 1000 };

/* The DescribeLogDirs request to one broker. */
struct space_query {
    struct list node; /* Entry in follower_watch.space_queries. */
    struct replica_manager *manager;
    struct rpc_call call;
    struct describe_log_dirs_request request;
    size_t topic_count;
    size_t topic_capacity;
    struct arena arena;
    bool sent;
};

static void query_free(struct space_query *query)
{
    list_remove(&query->node);
    mem_free(query->request.topics.items);
    arena_free(&query->arena);
    mem_free(query);
}

static bool is_full(const struct follower *follower)
{
    return follower->fault == FOLLOWER_DISK_FULL;
}

static bool is_behind_in_isr(const struct replica *replica, const struct follower *follower)
{
    return follower->end < log_end(replica->log) && isr_maximal_has(replica, follower->id);
}

/* Returns the space that a follower needs to rejoin: 32 MiB, or 1/40 of a small volume. */
static int64_t spare_bytes(int64_t total_bytes)
{
    int64_t bytes = 2 * log_reserved_bytes(total_bytes);
    return bytes < total_bytes / 40 ? bytes : total_bytes / 40;
}

static void apply_free_space(struct replica *replica, struct follower *follower,
                             const struct describe_log_dirs_response_result *dir)
{
    bool uses_reserve = replica->settings->log.frees_space;
    /* Below the minimum, nothing is committed, so neither uploads nor retention free more space. */
    bool is_needed = replica->isr.count < replica_min_isr(replica);
    if (is_full(follower) && uses_reserve && follower->end != follower->disk_full_end) {
        follower->fault = FOLLOWER_NO_FAULT;
    } else if (dir->usable_bytes == 0 && is_behind_in_isr(replica, follower)) {
        follower->fault = FOLLOWER_DISK_FULL;
        follower->disk_full_end = follower->end;
    } else if (is_full(follower) && follower->end != follower->disk_full_end &&
               dir->usable_bytes >= (is_needed ? 1 : spare_bytes(dir->total_bytes))) {
        follower->fault = FOLLOWER_NO_FAULT;
    }
}

static void apply_topic(struct space_query *query,
                        const struct describe_log_dirs_response_result *dir,
                        const struct describe_log_dirs_response_topic *topic)
{
    const struct image_topic *known =
        image_topic_by_text(query->manager->image, topic->name.data, (size_t)topic->name.size);
    for (int32_t i = 0; known != NULL && i < topic->partitions.count; i++) {
        struct replica *replica =
            replicas_find(query->manager, &known->id, topic->partitions.items[i].partition_index);
        struct follower *follower = replica != NULL && replica->role == REPLICA_LEADER
                                        ? followers_find(replica, query->call.broker_id)
                                        : NULL;
        if (follower != NULL && !topic->partitions.items[i].is_future_key) {
            apply_free_space(replica, follower, dir);
        }
    }
}

static void on_response(struct rpc_call *call, const struct client_result *result)
{
    struct space_query *query = CONTAINER_OF(call, struct space_query, call);
    const struct describe_log_dirs_response *response = result->response;
    bool rejected = result->error == ERR_NONE && response->error_code != KAFKA_NONE;
    for (int32_t i = 0; result->error == ERR_NONE && i < response->results.count; i++) {
        const struct describe_log_dirs_response_result *dir = &response->results.items[i];
        for (int32_t k = 0; dir->total_bytes > 0 && k < dir->topics.count; k++) {
            apply_topic(query, dir, &dir->topics.items[k]);
        }
    }
    int logged = 0;
    struct list *watched = &query->manager->follower_watch.replicas;
    LIST_FOREACH_ENTRY(replica, watched, struct replica, lag_node) {
        struct follower *follower = followers_find(replica, call->broker_id);
        if (follower != NULL && is_full(follower) && rejected) {
            follower->fault = FOLLOWER_NO_FAULT; /* The leader can no longer learn of free space. */
        } else if (follower != NULL && is_full(follower)) {
            isr_maybe_shrink(replica, &logged);
        }
    }
    query_free(query);
}

static struct space_query *find_or_add_query(struct replica_manager *manager, int32_t broker_id)
{
    LIST_FOREACH_ENTRY(query, &manager->follower_watch.space_queries, struct space_query, node) {
        if (query->call.broker_id == broker_id) {
            return query;
        }
    }
    struct space_query *query = mem_zalloc(sizeof *query);
    query->manager = manager;
    query->call = free_space_call(broker_id, &query->request, on_response);
    list_init(&query->node);
    list_push(&manager->follower_watch.space_queries, &query->node);
    return query;
}

bool full_followers_check(struct replica *replica)
{
    int64_t now_ms = env_now_ms(replica->manager->env);
    bool keep_watching = false;
    FOR_EACH_ITEM(follower, replica->followers) {
        if (!is_full(follower) && !is_behind_in_isr(replica, follower)) {
            continue;
        }
        keep_watching = true;
        if (!is_full(follower) && now_ms - follower->last_caught_up_ms < STALLED_MS) {
            continue;
        }
        struct space_query *query = find_or_add_query(replica->manager, follower->id);
        if (!query->sent) {
            *MEM_PUSH(query->request.topics.items, query->topic_count, query->topic_capacity) =
                free_space_topic(replica, &query->arena);
        }
    }
    return keep_watching;
}

void full_followers_send_queries(struct replica_manager *manager)
{
    LIST_FOREACH_ENTRY(query, &manager->follower_watch.space_queries, struct space_query, node) {
        if (!query->sent) {
            query->sent = true;
            query->request.topics.count = (int32_t)query->topic_count;
            replicas_send(manager, &query->call);
        }
    }
}

void full_followers_cancel_queries(struct replica_manager *manager)
{
    LIST_FOREACH_ENTRY(query, &manager->follower_watch.space_queries, struct space_query, node) {
        rpc_cancel(&query->call);
        query_free(query);
    }
}
