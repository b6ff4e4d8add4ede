/* The partitions of a fetcher's session (KIP-227), and their fetch states (follower.h).
 *
 * Happy path: a request lists only the partitions whose position has changed, and adds at most
 * replicas_fetch_slice() partitions to the session. Idle partitions cost nothing.
 *
 * Failure modes:
 * - A failing partition leaves the session until its backoff ends.
 * - A response is ignored for a partition whose latest probe the leader had not applied yet.
 * - If a pipelined response does not continue a partition's log, the partition discards it and
 * those that follow, and probes again. */
#include "broker/replica/follower/compaction_copy.h"
#include "broker/replica/follower/fetcher.h"
#include "broker/replica/follower/fetcher_internal.h"
#include "broker/replica/replica_internal.h"
#include "common/base/cpu_cache.h"

enum { READY_CHECK_MS = 500 }; /* For a partition that waits for an event and not for a time. */
/* A self-healing move fetches as much as its rate allows in this time. Such a fetch also waits no
 * longer, so that the next move can join without superseding it, which would waste its bytes. */
enum { MOVE_STEP_MS = 50 };

static const bool LEGAL_TRANSITIONS[FETCH_STATES][FETCH_STATES] = {
    [FETCH_PAUSED] = {[FETCH_PROBING] = true},
    [FETCH_PROBING] = {[FETCH_PAUSED] = true,
                       [FETCH_REPLICATING] = true,
                       [FETCH_DRAINING] = true,
                       [FETCH_REJOINING] = true},
    [FETCH_REPLICATING] = {[FETCH_PAUSED] = true, [FETCH_DRAINING] = true},
    [FETCH_DRAINING] = {[FETCH_PAUSED] = true, [FETCH_PROBING] = true, [FETCH_REJOINING] = true},
    [FETCH_REJOINING] = {[FETCH_PAUSED] = true},
};

static void move_to_back(struct following *following)
{
    list_remove(&following->node);
    list_push(&following->fetcher->members, &following->node);
}

static void transition_to(struct following *following, enum fetch_state next)
{
    struct fetcher *fetcher = following->fetcher;
    if (following->state == next) {
        return;
    }
    ASSERT(LEGAL_TRANSITIONS[following->state][next]);
    if (following->state == FETCH_PAUSED) {
        fetcher->session_count++;
        fetcher->growth_sequence = fetcher->sent_sequence;
        move_to_back(following);
    } else if (next == FETCH_PAUSED) {
        fetcher->session_count--;
        bytes_append(&fetcher->forgotten, &following->replica->key, sizeof(struct replica_key));
    }
    ASSERT(fetcher->session_count >= 0 && fetcher->session_count <= fetcher->member_count);
    following->state = next;
}

static void dequeue(struct following *following)
{
    list_remove(&following->pending);
    if (heap_node_linked(&following->delay)) {
        heap_remove(&following->fetcher->delayed, &following->delay);
    }
}

static void enqueue(struct following *following, struct list *before)
{
    dequeue(following);
    list_push(before, &following->pending);
}

static void delay(struct following *following, int64_t now_ms)
{
    dequeue(following);
    heap_push(&following->fetcher->delayed, &following->delay,
              following->retry_at_ms > now_ms ? following->retry_at_ms : now_ms + READY_CHECK_MS);
}

bool fetcher_session_queue(struct following *following)
{
    int64_t now_ms = env_now_ms(following->fetcher->manager->env);
    if (following->state != FETCH_PAUSED) {
        enqueue(following, &following->fetcher->pending);
    } else if (!follower_ready(following->replica, now_ms)) {
        delay(following, now_ms);
    } else if (list_empty(&following->pending)) {
        enqueue(following, &following->fetcher->joining);
        return true;
    }
    return false;
}

void fetcher_session_remove(struct following *following)
{
    transition_to(following, FETCH_PAUSED);
    dequeue(following);
}

/* The partitions keep their order and go behind the joining partitions, which a session that keeps
 * failing would otherwise never reach. */
void fetcher_session_requeue(struct fetcher *fetcher, bool keeps_session)
{
    struct list *before = &fetcher->joining;
    struct list *node = fetcher->members.prev;
    for (int32_t left = fetcher->session_count; left > 0; node = node->prev) {
        ASSERT(node != &fetcher->members);
        struct following *following = CONTAINER_OF(node, struct following, node);
        if (following->state == FETCH_PAUSED) {
            continue;
        }
        left--;
        following->last_sent.leader_epoch = -1;
        if (!keeps_session) {
            fetcher_session_remove(following);
        }
        if (list_empty(&following->pending)) {
            enqueue(following, before);
            before = &following->pending;
        }
    }
}

/* `replica` may be NULL. */
static bool is_in_session(const struct fetcher *fetcher, const struct replica *replica)
{
    return replica != NULL && replica->following != NULL &&
           replica->following->fetcher == fetcher && replica->following->state != FETCH_PAUSED;
}

static void deliver(struct fetcher *fetcher, struct replica *replica,
                    const struct fetch_response_partition *part, struct buf *frame)
{
    int32_t appended_bytes = follower_handle_response(replica, part, frame);
    if (!is_in_session(fetcher, replica)) {
        return;
    }
    struct following *following = replica->following;
    if (appended_bytes > 0) {
        move_to_back(following); /* One partition must not use up every response's size limit. */
    }
    if (fetcher->is_pipelined && appended_bytes > 0 && appended_bytes == part->records.size) {
        following->next_offset = log_assigned_end(replica->log);
        transition_to(following, FETCH_REPLICATING);
    } else if (part->records.size > 0 || part->error_code != KAFKA_NONE ||
               part->diverging_epoch.epoch >= 0) {
        transition_to(following, FETCH_DRAINING);
    }
}

static void handle_partition(const struct fetch_call *call, const struct uuid *topic_id,
                             const struct fetch_response_partition *part, struct buf *frame)
{
    struct fetcher *fetcher = call->fetcher;
    struct replica *replica = replicas_find(fetcher->manager, topic_id, part->partition_index);
    if (!is_in_session(fetcher, replica)) {
        return;
    }
    struct following *following = replica->following;
    fetcher_mark_changed(replica);
    if (call->rpc.is_superseded) {
        /* The data may be older than a later response. The leader repeats records and errors, but
         * repeats its offsets only for a partition that is new in the session. */
        transition_to(following, FETCH_REJOINING);
    } else if (following->state == FETCH_REPLICATING && !follower_is_continued_by(replica, part)) {
        transition_to(following, FETCH_DRAINING);
    } else if (following->state == FETCH_REPLICATING ||
               (following->state == FETCH_PROBING &&
                following->probe_sequence <= fetcher->applied_sequence)) {
        deliver(fetcher, replica, part, frame);
    }
}

/* Prefetches the partitions from `first` on, which may belong to several topics. */
static void prefetch_partitions(struct replica_manager *manager,
                                const struct fetch_response *response,
                                const struct fetch_response_response *topic, int32_t first)
{
    const struct fetch_response_response *end =
        response->responses.items + response->responses.count;
    struct replica_prefetch prefetch = {0};
    for (int left = REPLICA_PREFETCH_MAX; topic < end && left > 0; topic++, first = 0) {
        for (int32_t i = first; i < topic->partitions.count && left > 0; i++, left--) {
            const struct fetch_response_partition *part = &topic->partitions.items[i];
            cpu_cache_load(part, sizeof *part);
            replica_prefetch_add(&prefetch,
                                 replicas_find(manager, &topic->topic_id, part->partition_index),
                                 part->records.data, part->records.size);
        }
    }
    replica_prefetch_finish(&prefetch);
}

int32_t fetcher_session_apply(const struct fetch_call *call, const struct client_result *result)
{
    const struct fetch_response *response = result->response;
    int32_t handled_count = 0;
    int32_t written_count = 0;
    FOR_EACH_ITEM(topic, response->responses) {
        for (int32_t i = 0; i < topic->partitions.count; i++) {
            if (handled_count++ % REPLICA_PREFETCH_MAX == 0) {
                prefetch_partitions(call->fetcher->manager, response, topic, i);
            }
            written_count += topic->partitions.items[i].records.size > 0;
            handle_partition(call, &topic->topic_id, &topic->partitions.items[i], result->frame);
        }
    }
    return written_count;
}

static bool is_unchanged_in_session(const struct replica *replica)
{
    const struct following *following = replica->following;
    enum fetch_state sent_state =
        following->last_sent.is_replicating ? FETCH_REPLICATING : FETCH_PROBING;
    return following->state == sent_state &&
           following->last_sent.offset == replica_local_end(replica) &&
           following->last_sent.log_start == log_durable_start(replica->log) &&
           following->last_sent.clean_offset == compaction_reported_offset(replica) &&
           following->last_sent.needs_copy == compaction_needs_copy(replica) &&
           following->last_sent.is_damaged == (replica->repair != NULL) &&
           following->last_sent.leader_epoch == replica->leader_epoch &&
           following->last_sent.last_epoch == log_last_epoch(replica->log);
}

static void fill_partition(struct fetcher *fetcher, struct replica *replica,
                           struct fetch_request_partition *part)
{
    struct following *following = replica->following;
    /* The leader counts the fetch offset towards the high watermark, so it is the end of the stored
     * records, even if later ones have been received
     * (tests/scenarios/replica/pipelined-fetch.txt). */
    following->last_sent.offset = replica_local_end(replica);
    following->last_sent.log_start = log_durable_start(replica->log);
    following->last_sent.clean_offset = compaction_reported_offset(replica);
    following->last_sent.needs_copy = compaction_needs_copy(replica);
    following->last_sent.is_damaged = replica->repair != NULL;
    following->last_sent.leader_epoch = replica->leader_epoch;
    following->last_sent.last_epoch = log_last_epoch(replica->log);
    following->last_sent.is_replicating = following->state == FETCH_REPLICATING;
    if (following->state != FETCH_REPLICATING) {
        transition_to(following, FETCH_PROBING);
        following->probe_sequence = fetcher->sent_sequence;
        following->next_offset = following->last_sent.offset;
    }
    ASSERT(following->next_offset == log_assigned_end(replica->log));
    wire_struct_defaults(&wire_struct_fetch_request_partition, part);
    part->partition = replica->key.partition;
    part->current_leader_epoch = following->last_sent.leader_epoch;
    part->fetch_offset = following->last_sent.offset;
    part->last_fetched_epoch = following->last_sent.last_epoch;
    part->log_start_offset = following->last_sent.log_start;
    part->clean_offset = following->last_sent.clean_offset;
    part->needs_copy = following->last_sent.needs_copy;
    part->is_damaged = following->last_sent.is_damaged;
    part->is_replicating = following->last_sent.is_replicating;
    part->partition_max_bytes = fetcher->manager->config.replication.fetch_max_bytes;
    part->high_watermark = replica->high_watermark;
}

static void limit_move(const struct replica *replica, struct fetch_request_partition *part,
                       int64_t *wake_ms)
{
    int64_t rate = follower_move_rate(replica);
    if (rate == 0) {
        return;
    }
    int64_t step_bytes = rate / (1000 / MOVE_STEP_MS) + 1;
    if (step_bytes < part->partition_max_bytes) {
        part->partition_max_bytes = (int32_t)step_bytes;
    }
    int64_t end_ms = env_now_ms(replica->manager->env) + MOVE_STEP_MS;
    *wake_ms = end_ms < *wake_ms ? end_ms : *wake_ms;
}

/* Makes a slice of the joining partitions pending. Those whose delay is over queue behind them. */
static void admit_partitions(struct fetcher *fetcher, int64_t now_ms)
{
    int64_t limit = fetcher->lists_all ? INT64_MAX : replicas_fetch_slice(fetcher->manager);
    for (int64_t i = 0; i < limit; i++) {
        struct heap_node *first = heap_first(&fetcher->delayed);
        if (first != NULL && first->key <= now_ms) {
            enqueue(CONTAINER_OF(first, struct following, delay), &fetcher->joining);
        }
        if (list_empty(&fetcher->joining)) {
            return;
        }
        list_push(&fetcher->pending, list_pop(&fetcher->joining));
    }
}

static void review_partition(struct following *following, int64_t now_ms)
{
    struct replica *replica = following->replica;
    if (following->state == FETCH_REPLICATING) {
        if (follower_may_pipeline(replica, now_ms)) {
            if (is_unchanged_in_session(replica)) {
                dequeue(following);
            }
            return;
        }
        transition_to(following, FETCH_DRAINING);
    }
    if (following->state == FETCH_DRAINING && !list_empty(&following->writing)) {
        dequeue(following); /* The end of the write queues the partition again. */
        return;
    }
    follower_maybe_pause(replica, now_ms);
    if (!follower_ready(replica, now_ms)) {
        transition_to(following, FETCH_PAUSED);
        delay(following, now_ms);
    } else if (following->state == FETCH_REJOINING) {
        transition_to(following, FETCH_PAUSED);
        enqueue(following, &following->fetcher->joining);
    } else if (is_unchanged_in_session(replica)) {
        dequeue(following);
    }
}

int64_t fetcher_session_review(struct fetcher *fetcher)
{
    int64_t now_ms = env_now_ms(fetcher->manager->env);
    /* Add no further partitions until the leader has applied the previous slice. The requests that
     * report stored records would otherwise queue at the leader behind all the slices. */
    bool awaits_slice =
        fetcher->is_pipelined && fetcher->slice_sequence > fetcher->applied_sequence;
    if (!awaits_slice) {
        admit_partitions(fetcher, now_ms);
    }
    LIST_FOREACH_ENTRY(following, &fetcher->pending, struct following, pending) {
        review_partition(following, now_ms);
    }
    if (awaits_slice) {
        return INT64_MAX;
    }
    if (!list_empty(&fetcher->joining)) {
        return now_ms;
    }
    const struct heap_node *first = heap_first(&fetcher->delayed);
    return first != NULL ? MAX(first->key, now_ms) : INT64_MAX;
}

/* Adjacent partitions of a topic share one topic entry. */
static void add_partitions(struct fetch_call *call, struct fetch_request *request, int64_t *wake_ms)
{
    struct fetcher *fetcher = call->fetcher;
    int32_t count = 0;
    LIST_FOREACH(node, &fetcher->pending) {
        count++;
    }
    struct fetch_request_partition *parts = arena_array(&call->arena, (size_t)count, sizeof *parts);
    ITEMS_RESERVE_EXACT(&call->arena, request->topics, count);
    request->topics.count = 0;
    LIST_DRAIN(following, &fetcher->pending, struct following, pending) {
        struct replica *replica = following->replica;
        struct fetch_request_topic *topic = NULL;
        if (request->topics.count > 0) {
            topic = &request->topics.items[request->topics.count - 1];
        }
        if (topic == NULL || !uuid_equal(&topic->topic_id, &replica->key.topic_id)) {
            topic = &request->topics.items[request->topics.count++];
            wire_struct_defaults(&wire_struct_fetch_request_topic, topic);
            topic->topic_id = replica->key.topic_id;
            topic->partitions.items = parts;
            topic->partitions.count = 0;
        }
        fill_partition(fetcher, replica, parts);
        limit_move(replica, parts++, wake_ms);
        topic->partitions.count++;
    }
}

/* Fills the request's forgotten_topics_data with the partitions that left the fetch session. Each
 * is sent only once, because a lost request is followed by a full fetch. */
static void add_forgotten(struct fetch_call *call, struct fetch_request *request)
{
    struct fetcher *fetcher = call->fetcher;
    const struct replica_key *keys = (const void *)fetcher->forgotten.data;
    size_t count = fetcher->forgotten.size / sizeof *keys;
    __typeof__(request->forgotten_topics_data.items) topics =
        arena_array(&call->arena, count, sizeof *topics);
    request->forgotten_topics_data.items = topics;
    for (size_t i = 0; i < count; i++) {
        /* The leader applies removals after additions, so it would drop a rejoined partition. */
        if (!is_in_session(fetcher,
                           replicas_find(fetcher->manager, &keys[i].topic_id, keys[i].partition))) {
            topics->topic_id = keys[i].topic_id;
            topics->partitions.items = arena_dup(&call->arena, &keys[i].partition, sizeof(int32_t));
            topics->partitions.count = 1;
            topics++;
        }
    }
    request->forgotten_topics_data.count = (int32_t)(topics - request->forgotten_topics_data.items);
    fetcher->forgotten.size = 0;
}

void fetcher_session_fill(struct fetch_call *call, struct fetch_request *request, int64_t *wake_ms)
{
    if (!list_empty(&call->fetcher->joining) &&
        *wake_ms <= env_now_ms(call->fetcher->manager->env)) {
        call->fetcher->slice_sequence = call->sequence;
    }
    add_partitions(call, request, wake_ms);
    add_forgotten(call, request);
}
