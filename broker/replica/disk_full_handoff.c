/* A leader whose disk is full hands leadership to an in-sync follower that has free space. Apache
 * Kafka gets a similar result by taking the log directory offline.
 *
 * Happy path: shortly after an append is rejected, the leader queries each in-sync follower's free
 * space (DescribeLogDirs, KIP-827). It then proposes an ISR without itself, and the controller
 * elects the first member of that ISR.
 *
 * Failure modes: the search stops if local space is freed. A follower that does not respond is
 * skipped. If no follower has space, leadership stays and the search repeats with backoff. The same
 * happens with an Apache Kafka controller, which rejects an ISR without the leader. */
#include "broker/replica/replica_internal.h"
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"

enum {
    INITIAL_DELAY_MS = 2000,      /* Gives retention a chance to free space first. */
    DOUBLINGS_MAX = 5,            /* Limits the retry delay to about a minute. */
    DESCRIBE_LOG_DIRS_VERSION = 4 /* The first version that reports free space. */
};

/* The free space that a new leader needs, capped at a sixteenth of its volume. */
static const int64_t MIN_FREE_BYTES = INT64_C(64) << 20;

static bool is_ready_for_handoff(const struct replica *replica)
{
    return replica->wants_heir && replica->leading && replica->state == REPLICA_ONLINE &&
           log_dir_full(replica->dir) && replica->isr.change == ISR_STEADY;
}

/* ISR membership is not enough, because a lagging member may lack acks=1 records. */
static bool could_lead(const struct replica *replica, int32_t id)
{
    const struct follower *follower = followers_find(replica, id);
    return follower != NULL && isr_has(replica, id) && isr_eligible(replica, follower) &&
           follower->end >= log_end(replica->log);
}

/* Returns the next candidate in broker ID order, or -1 at the end of the round. */
static int32_t next_candidate(const struct replicas *all)
{
    int32_t next = -1;
    for (const struct replica *replica = all->by_key; replica != NULL; replica = replica->hh.next) {
        for (int32_t i = 0; i < replica->isr.count && is_ready_for_handoff(replica); i++) {
            int32_t id = replica->isr.ids[i];
            if (id > all->heirs.asked && (next < 0 || id < next) && could_lead(replica, id)) {
                next = id;
            }
        }
    }
    return next;
}

static void on_answer(struct replica_call *call, const struct replica_answer *answer);

static void query_free_space(struct replicas *all, int32_t id)
{
    struct heirs *heirs = &all->heirs;
    ASSERT(!heirs->sent);
    arena_free(&heirs->arena);
    struct describe_log_dirs_request *request = arena_alloc(&heirs->arena, sizeof *request);
    wire_defaults(&wire_describe_log_dirs_request, request);
    request->topics.items =
        arena_array(&heirs->arena, HASH_COUNT(all->by_key), sizeof *request->topics.items);
    request->topics.count = 0;
    for (struct replica *replica = all->by_key; replica != NULL; replica = replica->hh.next) {
        if (is_ready_for_handoff(replica) && could_lead(replica, id)) {
            struct describe_log_dirs_request_topic *topic =
                &request->topics.items[request->topics.count++];
            topic->topic = wire_str(arena_strdup(&heirs->arena, replica->topic));
            topic->partitions.items =
                arena_dup(&heirs->arena, &replica->key.partition, sizeof replica->key.partition);
            topic->partitions.count = 1;
        }
    }
    heirs->asked = id;
    heirs->sent = true;
    heirs->call = (struct replica_call){.broker_id = id,
                                        .channel = REPLICA_CHANNEL_LOOKUP,
                                        .api_key = WIRE_DESCRIBE_LOG_DIRS,
                                        .min_version = DESCRIBE_LOG_DIRS_VERSION,
                                        .max_version = DESCRIBE_LOG_DIRS_VERSION,
                                        .request = request,
                                        .timeout_ms = all->config.replication.socket_timeout_ms,
                                        .done = on_answer};
    all->config.links->send(all->config.links->ctx, &heirs->call);
}

static void continue_search(struct replicas *all)
{
    struct heirs *heirs = &all->heirs;
    int32_t next = next_candidate(all);
    if (next >= 0) {
        query_free_space(all, next);
        return;
    }
    heirs->asked = -1;
    bool any_waiting = false;
    for (struct replica *replica = all->by_key; replica != NULL; replica = replica->hh.next) {
        bool leads = replica->wants_heir && replica->leading;
        if (leads && !log_dir_full(replica->dir)) {
            replica->wants_heir = false;
        }
        any_waiting = any_waiting || (leads && replica->wants_heir);
    }
    if (any_waiting) {
        env_timer_after(all->env, &heirs->timer, (int64_t)INITIAL_DELAY_MS << heirs->rounds);
        heirs->rounds += heirs->rounds < DOUBLINGS_MAX;
    } else {
        heirs->rounds = 0;
    }
}

static bool has_free_space(const struct describe_log_dirs_response_result *dir)
{
    int64_t enough =
        dir->total_bytes / 16 < MIN_FREE_BYTES ? dir->total_bytes / 16 : MIN_FREE_BYTES;
    return dir->error_code == KAFKA_NONE && dir->total_bytes > 0 && dir->usable_bytes >= enough;
}

static int32_t hand_off_partitions(struct replicas *all,
                                   const struct describe_log_dirs_response_topic *topic)
{
    const struct image_topic *known =
        image_topic_by_text(all->image, topic->name.data, (size_t)topic->name.size);
    int32_t count = 0;
    for (int32_t i = 0; known != NULL && i < topic->partitions.count; i++) {
        struct replica *replica =
            replicas_find(all, &known->id, topic->partitions.items[i].partition_index);
        if (replica != NULL && is_ready_for_handoff(replica) &&
            could_lead(replica, all->heirs.asked)) {
            isr_hand_over(replica, all->heirs.asked);
            count++;
        }
    }
    return count;
}

static void on_answer(struct replica_call *call, const struct replica_answer *answer)
{
    struct replicas *all = CONTAINER_OF(call, struct replicas, heirs.call);
    const struct describe_log_dirs_response *response = answer->response;
    int32_t count = 0;
    all->heirs.sent = false;
    for (int32_t i = 0; answer->error == ERR_NONE && i < response->results.count; i++) {
        const struct describe_log_dirs_response_result *dir = &response->results.items[i];
        for (int32_t k = 0; has_free_space(dir) && k < dir->topics.count; k++) {
            count += hand_off_partitions(all, &dir->topics.items[k]);
        }
    }
    if (count > 0) {
        trace_warn(
            env_trace(all->env),
            "disk is full; handing leadership to broker %d, which has free space (partitions: %d)",
            all->heirs.asked, count);
    }
    continue_search(all);
}

static void on_timer(struct env_timer *timer)
{
    continue_search(CONTAINER_OF(timer, struct replicas, heirs.timer));
}

void heirs_want(struct replica *replica)
{
    struct heirs *heirs = &replica->all->heirs;
    bool closing = replica->all->closed != NULL;
    if (replica->all->config.links == NULL || closing) {
        return;
    }
    /* A newly affected partition resets the backoff. */
    bool reset_backoff = !replica->wants_heir && heirs->rounds > 0;
    replica->wants_heir = true;
    heirs->rounds = reset_backoff ? 0 : heirs->rounds;
    if (!heirs->sent && (reset_backoff || !env_timer_armed(&heirs->timer))) {
        env_timer_after(replica->all->env, &heirs->timer, INITIAL_DELAY_MS);
    }
}

bool heirs_keep_away(const struct replica *replica)
{
    return replica->wants_heir && log_dir_full(replica->dir) &&
           !isr_has(replica, replica->all->config.broker_id);
}

void heirs_init(struct replicas *all)
{
    all->heirs.asked = -1;
    all->heirs.timer.fire = on_timer;
}

void heirs_stop(struct replicas *all)
{
    struct heirs *heirs = &all->heirs;
    env_timer_cancel(all->env, &heirs->timer);
    if (heirs->sent) {
        heirs->sent = false;
        all->config.links->cancel(all->config.links->ctx, &heirs->call);
    }
    arena_free(&heirs->arena);
}
