/* A leader whose disk is full hands leadership to an in-sync follower that has free space. Apache
 * Kafka gets a similar result by taking the log directory offline.
 *
 * Happy path: shortly after an append is rejected, the leader queries each in-sync follower's free
 * space (DescribeLogDirs, KIP-827). It then proposes an ISR without itself, which begins with the
 * followers that have space and all records. The controller elects the best of those. The leader
 * does not choose, because its metadata log may be on the full disk: it would then not know that
 * broker 2 has entered maintenance since.
 *
 * Failure modes: the search stops if local space is freed. A follower that does not respond is
 * skipped, after only a second if another one has already reported space. If no follower has space,
 * leadership stays and the search repeats with backoff. The same happens with an Apache Kafka
 * controller, which rejects an ISR without the leader. */
#include "broker/replica/leader/disk_full_handoff.h"

#include "broker/metadata/evacuations.h"
#include "broker/replica/leader/follower_tracking.h"
#include "broker/replica/leader/isr.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/kafka_error.h"

enum {
    /* The wait before leadership is handed off, which gives retention a chance to free disk
     * space. It must not end at a whole second: the directory then retries its writes, and briefly
     * does not count as full. */
    INITIAL_DELAY_MS = 2200,
    /* How long a follower may take to respond once a successor is known. Writes fail meanwhile. */
    ALTERNATIVE_WAIT_MS = 1000,
    DOUBLINGS_MAX = 5,            /* The retry delay doubles up to five times, to about a minute. */
    DESCRIBE_LOG_DIRS_VERSION = 4 /* The first version that reports free space. */
};

/* The free disk space that a follower needs to take over as leader. On a small volume, a sixteenth
 * of the volume's size is enough. */
static const int64_t MIN_FREE_BYTES = INT64_C(64) << 20;

static bool is_ready_for_handoff(const struct replica *replica)
{
    return replica->needs_handoff && replica->role == REPLICA_LEADER &&
           replica->state == REPLICA_ONLINE && log_dir_full(replica->dir) &&
           replica->isr.change == ISR_STEADY;
}

/* Returns true if follower `id` can take over as leader without losing records. It must have the
 * whole log, because a lagging ISR member may lack acks=0 records. */
static bool could_lead(const struct replica *replica, int32_t id)
{
    const struct follower *follower = followers_find(replica, id);
    return follower != NULL && isr_has(replica, id) && follower_is_eligible(replica, follower) &&
           follower->end >= log_end(replica->log);
}

/* Brokers are tried in ID order, and evacuated ones last. */
static bool is_tried_before(const struct image *image, int32_t first, int32_t second)
{
    int order =
        COMPARE(evacuations_avoid_broker(image, first), evacuations_avoid_broker(image, second));
    return order != 0 ? order < 0 : first < second;
}

/* Returns the first follower after broker `previous` that could take over the partition, or -1. If
 * `previous` is -1, the search begins with the first follower. */
static int32_t next_follower(const struct replica *replica, int32_t previous)
{
    const struct image *image = replica->manager->image;
    int32_t next = -1;
    FOR_EACH(id, replica->isr.ids, replica->isr.count) {
        if (could_lead(replica, *id) && (previous < 0 || is_tried_before(image, previous, *id)) &&
            (next < 0 || is_tried_before(image, *id, next))) {
            next = *id;
        }
    }
    return next;
}

/* Returns the next broker that could take over a partition from the full disk. Returns -1 once all
 * such brokers have been tried. */
static int32_t next_candidate(const struct replica_manager *manager)
{
    int32_t next = -1;
    for (const struct replica *replica = manager->first; replica != NULL; replica = replica->next) {
        int32_t id =
            is_ready_for_handoff(replica) ? next_follower(replica, manager->handoff.candidate) : -1;
        if (id >= 0 && (next < 0 || is_tried_before(manager->image, id, next))) {
            next = id;
        }
    }
    return next;
}

struct rpc_call free_space_call(int32_t broker_id, struct describe_log_dirs_request *request,
                                void (*done)(struct rpc_call *call,
                                             const struct client_result *result))
{
    return (struct rpc_call){.broker_id = broker_id,
                             .channel = RPC_CHANNEL_LOOKUP,
                             .api_key = WIRE_DESCRIBE_LOG_DIRS,
                             .min_version = DESCRIBE_LOG_DIRS_VERSION,
                             .max_version = DESCRIBE_LOG_DIRS_VERSION,
                             .request = request,
                             .done = done};
}

struct describe_log_dirs_request_topic free_space_topic(const struct replica *replica,
                                                        struct arena *arena)
{
    return (struct describe_log_dirs_request_topic){
        .topic = wire_str(arena_strdup(arena, replica->topic)),
        .partitions = {arena_dup(arena, &replica->key.partition, sizeof(int32_t)), 1}};
}

static void on_response(struct rpc_call *call, const struct client_result *result);

static void query_free_space(struct replica_manager *manager, int32_t id)
{
    struct handoff *handoff = &manager->handoff;
    ASSERT(!handoff->sent);
    arena_free(&handoff->arena);
    struct describe_log_dirs_request *request = arena_alloc(&handoff->arena, sizeof *request);
    wire_defaults(&wire_describe_log_dirs_request, request);
    ITEMS_RESERVE_EXACT(&handoff->arena, request->topics, manager->count);
    request->topics.count = 0;
    for (struct replica *replica = manager->first; replica != NULL; replica = replica->next) {
        if (is_ready_for_handoff(replica) &&
            ARRAY_ANY(follower, replica->followers.items, replica->followers.count,
                      follower->has_free_space)) {
            env_timer_after(manager->env, &handoff->timer, ALTERNATIVE_WAIT_MS);
        }
        if (is_ready_for_handoff(replica) && could_lead(replica, id)) {
            request->topics.items[request->topics.count++] =
                free_space_topic(replica, &handoff->arena);
        }
    }
    handoff->candidate = id;
    handoff->sent = true;
    handoff->call = free_space_call(id, request, on_response);
    replicas_send(manager, &handoff->call);
}

static void forget_free_space(struct replica *replica)
{
    FOR_EACH_MUTABLE(follower, replica->followers.items, replica->followers.count) {
        follower->has_free_space = false;
    }
}

static void continue_search(struct replica_manager *manager)
{
    struct handoff *handoff = &manager->handoff;
    int32_t next = next_candidate(manager);
    if (next >= 0) {
        query_free_space(manager, next);
        return;
    }
    handoff->candidate = -1;
    bool any_waiting = false;
    for (struct replica *replica = manager->first; replica != NULL; replica = replica->next) {
        forget_free_space(replica);
        bool leads = replica->needs_handoff && replica->role == REPLICA_LEADER;
        if (leads && !log_dir_full(replica->dir)) {
            replica->needs_handoff = false;
        }
        any_waiting = any_waiting || (leads && replica->needs_handoff);
    }
    if (any_waiting) {
        env_timer_after(manager->env, &handoff->timer,
                        (int64_t)INITIAL_DELAY_MS << handoff->rounds);
        handoff->rounds += handoff->rounds < DOUBLINGS_MAX;
    } else {
        handoff->rounds = 0;
    }
}

static bool has_free_space(const struct describe_log_dirs_response_result *dir)
{
    int64_t enough =
        dir->total_bytes / 16 < MIN_FREE_BYTES ? dir->total_bytes / 16 : MIN_FREE_BYTES;
    return dir->error_code == KAFKA_NONE && dir->total_bytes > 0 && dir->usable_bytes >= enough;
}

static void record_free_space(struct replica_manager *manager,
                              const struct describe_log_dirs_response_topic *topic)
{
    const struct image_topic *known =
        image_topic_by_text(manager->image, topic->name.data, (size_t)topic->name.size);
    for (int32_t i = 0; known != NULL && i < topic->partitions.count; i++) {
        struct replica *replica =
            replicas_find(manager, &known->id, topic->partitions.items[i].partition_index);
        if (replica != NULL && !topic->partitions.items[i].is_future_key &&
            is_ready_for_handoff(replica) && could_lead(replica, manager->handoff.candidate)) {
            followers_find(replica, manager->handoff.candidate)->has_free_space = true;
        }
    }
}

/* Proposes the followers that have reported free space. Returns false if there is none. */
static bool propose_successors(struct replica *replica)
{
    LOCAL_ARENA(arena);
    int32_t *ids = arena_array(&arena, (size_t)replica->isr.count, sizeof *ids);
    int32_t count = 0;
    for (int32_t id = next_follower(replica, -1); id >= 0; id = next_follower(replica, id)) {
        if (followers_find(replica, id)->has_free_space) {
            ids[count++] = id;
        }
    }
    if (count > 0) {
        isr_propose_handoff(replica, ids, count);
        forget_free_space(replica); /* A rejected proposal waits for the next search. */
    }
    return count > 0;
}

/* Hands off the partitions whose followers have all been asked, and asks the next broker. */
static void end_query(struct replica_manager *manager)
{
    manager->handoff.sent = false;
    env_timer_cancel(manager->env, &manager->handoff.timer);
    int32_t count = 0;
    for (struct replica *replica = manager->first; replica != NULL; replica = replica->next) {
        if (is_ready_for_handoff(replica) &&
            next_follower(replica, manager->handoff.candidate) < 0) {
            count += propose_successors(replica);
        }
    }
    if (count > 0) {
        env_warn(manager->env,
                 "disk is full; handing leadership to followers that have free space "
                 "(partitions: %d)",
                 count);
    }
    continue_search(manager);
}

static void on_response(struct rpc_call *call, const struct client_result *result)
{
    struct replica_manager *manager = CONTAINER_OF(call, struct replica_manager, handoff.call);
    const struct describe_log_dirs_response *response = result->response;
    for (int32_t i = 0; result->error == ERR_NONE && i < response->results.count; i++) {
        const struct describe_log_dirs_response_result *dir = &response->results.items[i];
        for (int32_t k = 0; has_free_space(dir) && k < dir->topics.count; k++) {
            record_free_space(manager, &dir->topics.items[k]);
        }
    }
    end_query(manager);
}

static void on_timer(struct env_timer *timer)
{
    struct replica_manager *manager = CONTAINER_OF(timer, struct replica_manager, handoff.timer);
    if (manager->handoff.sent) {
        rpc_cancel(&manager->handoff.call);
        end_query(manager);
    } else {
        continue_search(manager);
    }
}

void handoff_request(struct replica *replica)
{
    struct handoff *handoff = &replica->manager->handoff;
    if (replica->manager->config.rpc == NULL || replica->manager->closed != NULL) {
        return;
    }
    /* This partition may be newly affected by the full disk. If so, reset the backoff from earlier
     * failed handoff attempts, so that its leadership moves promptly. */
    bool reset_backoff = !replica->needs_handoff && handoff->rounds > 0;
    replica->needs_handoff = true;
    handoff->rounds = reset_backoff ? 0 : handoff->rounds;
    if (!handoff->sent && (reset_backoff || !env_timer_armed(&handoff->timer))) {
        env_timer_after(replica->manager->env, &handoff->timer, INITIAL_DELAY_MS);
    }
}

void handoff_init(struct replica_manager *manager)
{
    manager->handoff.candidate = -1;
    manager->handoff.timer.fire = on_timer;
}

void handoff_stop(struct replica_manager *manager)
{
    struct handoff *handoff = &manager->handoff;
    env_timer_cancel(manager->env, &handoff->timer);
    if (handoff->sent) {
        handoff->sent = false;
        rpc_cancel(&handoff->call);
    }
    arena_free(&handoff->arena);
}
