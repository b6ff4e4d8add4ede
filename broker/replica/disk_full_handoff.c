/* Who leads and has no room for records lets another lead that has some.
 *
 * Happy path: an append was refused since the disk is full -> a moment later those in sync are
 * asked, one after the other, how much room there is where they have the partition
 * (DescribeLogDirs, KIP-827) -> the controller is asked for an in-sync set without this broker, and
 * whom it names first leads. Apache Kafka comes to the same end by taking the directory offline.
 *
 * Failure modes: there is room here again (nobody is asked any more); nobody else has any, which is
 * how balanced disks fill up: no leadership moves, and they are asked again, ever more rarely; one
 * does not answer (the next is asked); a controller of Apache Kafka's refuses, for to it a leader
 * is always in sync: as if nobody had room. */
#include "broker/replica/replica_internal.h"
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"

enum {
    FIRST_MS = 2000, /* retention may make room meanwhile */
    DOUBLE_MAX = 5,  /* ... and about a minute at last */
    WITH_ROOM = 4    /* the first DescribeLogDirs that tells of room */
};

static const int64_t ENOUGH_BYTES = INT64_C(64) << 20; /* or a sixteenth of a small volume */

static bool wants(const struct replica *replica)
{
    return replica->wants_heir && replica->leading && replica->state == REPLICA_ONLINE &&
           log_dir_full(replica->dir) && replica->isr.change == ISR_STEADY;
}

/* Who lags is in sync for a while, but lacks what was acknowledged with acks=1. */
static bool could_lead(const struct replica *replica, int32_t id)
{
    const struct follower *follower = followers_find(replica, id);
    return follower != NULL && isr_has(replica, id) && isr_eligible(replica, follower) &&
           follower->end >= log_end(replica->log);
}

/* ---- asking ---- */

/* The one with the next higher id than was asked last; -1: that was all. */
static int32_t next_to_ask(const struct replicas *all)
{
    int32_t next = -1;
    for (const struct replica *replica = all->by_key; replica != NULL; replica = replica->hh.next) {
        for (int32_t i = 0; i < replica->isr.count && wants(replica); i++) {
            int32_t id = replica->isr.ids[i];
            if (id > all->heirs.asked && (next < 0 || id < next) && could_lead(replica, id)) {
                next = id;
            }
        }
    }
    return next;
}

static void on_answer(struct replica_call *call, const struct replica_answer *answer);

static void ask(struct replicas *all, int32_t id)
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
        if (wants(replica) && could_lead(replica, id)) {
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
                                        .min_version = WITH_ROOM,
                                        .max_version = WITH_ROOM,
                                        .request = request,
                                        .timeout_ms = all->config.replication.socket_timeout_ms,
                                        .done = on_answer};
    all->config.links->send(all->config.links->ctx, &heirs->call);
}

static void go_on(struct replicas *all)
{
    struct heirs *heirs = &all->heirs;
    int32_t next = next_to_ask(all);
    if (next >= 0) {
        ask(all, next);
        return;
    }
    heirs->asked = -1;
    bool waits = false;
    for (struct replica *replica = all->by_key; replica != NULL; replica = replica->hh.next) {
        bool leads = replica->wants_heir && replica->leading;
        if (leads && !log_dir_full(replica->dir)) {
            replica->wants_heir = false;
        }
        waits = waits || (leads && replica->wants_heir);
    }
    if (waits) {
        env_timer_after(all->env, &heirs->timer, (int64_t)FIRST_MS << heirs->rounds);
        heirs->rounds += heirs->rounds < DOUBLE_MAX;
    } else {
        heirs->rounds = 0;
    }
}

/* ---- the answer ---- */

static bool has_room(const struct describe_log_dirs_response_result *dir)
{
    int64_t enough = dir->total_bytes / 16 < ENOUGH_BYTES ? dir->total_bytes / 16 : ENOUGH_BYTES;
    return dir->error_code == KAFKA_NONE && dir->total_bytes > 0 && dir->usable_bytes >= enough;
}

static int32_t hand_over(struct replicas *all, const struct describe_log_dirs_response_topic *topic)
{
    const struct image_topic *known =
        image_topic_by_text(all->image, topic->name.data, (size_t)topic->name.size);
    int32_t count = 0;
    for (int32_t i = 0; known != NULL && i < topic->partitions.count; i++) {
        struct replica *replica =
            replicas_find(all, &known->id, topic->partitions.items[i].partition_index);
        if (replica != NULL && wants(replica) && could_lead(replica, all->heirs.asked)) {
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
        for (int32_t k = 0; has_room(dir) && k < dir->topics.count; k++) {
            count += hand_over(all, &dir->topics.items[k]);
        }
    }
    if (count > 0) {
        trace_info(env_trace(all->env),
                   "the disk is full here, and broker %d has room: asking that it leads %d "
                   "partitions",
                   all->heirs.asked, count);
    }
    go_on(all);
}

/* ---- around it ---- */

static void on_timer(struct env_timer *timer)
{
    go_on(CONTAINER_OF(timer, struct replicas, heirs.timer));
}

void heirs_want(struct replica *replica)
{
    struct heirs *heirs = &replica->all->heirs;
    bool stops = replica->all->closed != NULL;
    if (replica->all->config.links == NULL || stops) {
        return;
    }
    bool soon = !replica->wants_heir && heirs->rounds > 0; /* the others' wait is not for it */
    replica->wants_heir = true;
    heirs->rounds = soon ? 0 : heirs->rounds;
    if (!heirs->sent && (soon || !env_timer_armed(&heirs->timer))) {
        env_timer_after(replica->all->env, &heirs->timer, FIRST_MS);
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
