/* The leader's view of each follower's progress.
 *
 * Under load a follower never reaches the log end offset. It counts as caught up at the time of its
 * previous fetch once it has all that the leader had then (Kafka's
 * Replica.updateFetchStateOrThrow). In a pipelined session, it sends further requests while those
 * records are in flight, so these requests do not count as the previous fetch. */
#include "broker/replica/leader/follower_tracking.h"

#include "broker/replica/replica_internal.h"

static const int64_t long_ago_ms = INT64_MIN / 2;

static struct follower initial_state(const struct replica *replica, int32_t id)
{
    int64_t now = env_now_ms(replica->manager->env);
    return (struct follower){.id = id,
                             .end = -1,
                             .log_start = -1,
                             .served_offset = -1,
                             .last_fetch_ms = long_ago_ms,
                             .target_offset = -1,
                             .target_ms = long_ago_ms,
                             .last_caught_up_ms = isr_has(replica, id) ? now : long_ago_ms,
                             .behind_since_ms = -1,
                             .broker_epoch = EPOCH_UNSEEN};
}

struct session_clock *session_clock_new(void)
{
    return MEM_NEW(struct session_clock, .refs = 1, .last_fetch_ms = long_ago_ms);
}

void session_clock_unref(struct session_clock *clock)
{
    if (clock != NULL && --clock->refs == 0) {
        mem_free(clock);
    }
}

static void detach_clock(struct follower *follower)
{
    if (follower->clock != NULL) {
        int64_t fetch_ms = follower->clock->last_fetch_ms;
        follower->last_caught_up_ms = MAX(follower->last_caught_up_ms, fetch_ms);
        follower->last_fetch_ms = MAX(follower->last_fetch_ms, fetch_ms);
        RELEASE_AND_NULL(session_clock_unref, follower->clock);
    }
}

static void attach_clock(struct follower *follower, struct session_clock *clock)
{
    detach_clock(follower);
    if (clock != NULL) {
        follower->clock = clock;
        clock->refs++;
    }
}

void replica_detach_session(struct replica *replica, const struct session_clock *clock)
{
    ASSERT(clock != NULL);
    for (int32_t i = 0; i < replica->followers.count; i++) {
        if (replica->followers.items[i].clock == clock) {
            detach_clock(&replica->followers.items[i]);
        }
    }
}

int64_t follower_lag_ms(const struct replica *replica, const struct follower *follower)
{
    return follower->behind_since_ms >= 0
               ? env_now_ms(replica->manager->env) - follower->behind_since_ms
               : 0;
}

struct lag_record follower_lag_record(const struct replica *replica,
                                      const struct follower *follower)
{
    enum { SECONDS = 15 };
    struct lag_record record = follower->lag_record;
    uint32_t second = (uint32_t)(env_now_ms(replica->manager->env) / 1000);
    uint32_t slow = (uint32_t)record.slow_seconds << MIN(second - record.second, (uint32_t)SECONDS);
    slow &= (1U << SECONDS) - 1;
    int64_t worst_ms = slow != 0 ? record.worst_ms : 0;
    int64_t lag_ms = follower_lag_ms(replica, follower);
    if (lag_ms >= SLOW_FOLLOWER_LAG_MS && isr_has(replica, follower->id)) {
        slow |= (1U << MIN((lag_ms - SLOW_FOLLOWER_LAG_MS) / 1000 + 1, SECONDS)) - 1;
        worst_ms = MAX(worst_ms, MIN(lag_ms, INT32_MAX));
    }
    return (struct lag_record){(int32_t)worst_ms, second, (uint16_t)slow};
}

static void note_if_slow(const struct replica *replica, const struct follower *follower)
{
    int64_t lag_ms = follower_lag_ms(replica, follower);
    bool was_removed = follower->is_on_probation && follower->probation_factor > 0;
    if (lag_ms >= SLOW_FOLLOWER_LAG_MS && (was_removed || isr_has(replica, follower->id))) {
        slow_followers_note(&replica->manager->slow_followers, follower->id, lag_ms,
                            env_now_ms(replica->manager->env));
    }
}

bool followers_on_log_growth(struct replica *replica)
{
    bool is_any_behind = false;
    FOR_EACH_MUTABLE(follower, replica->followers.items, replica->followers.count) {
        if (follower->end < log_end(replica->log)) {
            detach_clock(follower);
            note_if_slow(replica, follower);
            is_any_behind = true;
            if (follower->behind_since_ms < 0) {
                follower->behind_since_ms = env_now_ms(replica->manager->env);
            }
        }
    }
    return is_any_behind;
}

void followers_free(struct followers *followers)
{
    for (int32_t i = 0; i < followers->count; i++) {
        session_clock_unref(followers->items[i].clock);
    }
    mem_free(followers->items);
    *followers = (struct followers){0};
}

void followers_rebuild(struct replica *replica, bool keep_progress)
{
    struct followers old = replica->followers;
    struct followers *now = &replica->followers;
    now->items = NULL;
    now->count = 0;
    for (int32_t i = 0; i < replica->replica_count; i++) {
        int32_t id = replica->replica_ids[i];
        if (id == replica->manager->config.broker_id) {
            continue;
        }
        now->items = mem_realloc(now->items, (size_t)(now->count + 1) * sizeof *now->items);
        struct follower *follower = &now->items[now->count++];
        *follower = initial_state(replica, id);
        for (int32_t k = 0; keep_progress && k < old.count; k++) {
            if (old.items[k].id == id) {
                *follower = old.items[k];
                old.items[k].clock = NULL;
            }
        }
    }
    followers_free(&old);
    ASSERT(now->count <= replica->replica_count);
}

struct follower *followers_find(const struct replica *replica, int32_t id)
{
    return ARRAY_FIND(item, replica->followers.items, replica->followers.count, item->id == id);
}

bool follower_lags(const struct replica *replica, const struct follower *follower)
{
    ASSERT(replica->role == REPLICA_LEADER);
    int64_t lag_ms = env_now_ms(replica->manager->env) - follower_caught_up_ms(follower);
    return follower->end != log_end(replica->log) &&
           lag_ms > replica->manager->config.replication.lag_time_max_ms;
}

bool follower_caught_up(const struct replica *replica, const struct follower *follower)
{
    return follower->fault == FOLLOWER_NO_FAULT && !follower_lags(replica, follower);
}

void follower_forget_progress(struct follower *follower)
{
    detach_clock(follower);
    follower->last_caught_up_ms = long_ago_ms;
    follower->last_fetch_ms = long_ago_ms;
    follower->target_ms = long_ago_ms;
}

int32_t replica_list_read_replicas(const struct replica *replica, int64_t offset,
                                   struct read_replica *readers)
{
    int32_t count = 0;
    for (int32_t i = 0; replica->role == REPLICA_LEADER && i < replica->followers.count; i++) {
        const struct follower *follower = &replica->followers.items[i];
        if (isr_has(replica, follower->id) && follower->end >= offset &&
            follower->log_start <= offset) {
            readers[count++] =
                (struct read_replica){.broker_id = follower->id,
                                      .end = follower->end,
                                      .caught_up_ms = follower_caught_up_ms(follower)};
        }
    }
    ASSERT(count <= replica->replica_count);
    return count;
}

/* Returns true if the follower's log directory is online (KIP-858). Kafka's leader has no such
 * check and treats a follower with a failed directory as a slow one. */
static bool has_online_dir(const struct replica *replica, const struct image_broker *broker)
{
    const struct image_partition *partition = replica_metadata(replica);
    for (int32_t i = 0; partition != NULL && i < partition->replicas.count; i++) {
        if (partition->replicas.ids[i] == broker->id) {
            return image_has_directory(broker, &partition->directories[i]);
        }
    }
    /* The follower's log directory is unknown, so leave the check to the controller. */
    return true;
}

bool follower_is_eligible(const struct replica *replica, const struct follower *follower)
{
    const struct image_broker *broker = replicas_broker(replica->manager, follower->id);
    return broker != NULL && !broker->fenced && !broker->in_controlled_shutdown &&
           (follower->broker_epoch == -1 || follower->broker_epoch == broker->epoch) &&
           follower->fault == FOLLOWER_NO_FAULT && has_online_dir(replica, broker);
}

/* The high watermark also waits for a caught-up follower that is not in the ISR yet. Otherwise, on
 * a busy partition, the follower might never reach the high watermark and so never join the ISR. */
bool follower_limits_high_watermark(const struct replica *replica, const struct follower *follower)
{
    return isr_maximal_has(replica, follower->id) ||
           (follower_caught_up(replica, follower) && follower_is_eligible(replica, follower) &&
            !follower->is_on_probation && !handover_is_running(replica->handover));
}

int64_t followers_min_end(const struct replica *replica)
{
    ASSERT(replica->role == REPLICA_LEADER);
    int64_t end = replica_local_end(replica);
    FOR_EACH_ITEM(follower, replica->followers) {
        if (follower->end < end && follower_limits_high_watermark(replica, follower)) {
            end = follower->end;
        }
    }
    return end;
}

bool replica_advance_high_watermark(struct replica *replica)
{
    /* The high watermark stops while the ISR is below min.insync.replicas. The replicas that left
     * the ISR last are eligible leaders, so they must keep having every committed record (KIP-966;
     * tests/scenarios/replica/below-min-isr.txt).
     *
     * It also stops while a metadata update has yet to reach this replica, because an update
     * applies configs first. If one update replaces this leader and then lowers min.insync.replicas
     * from 2 to 1, this broker would otherwise commit records alone that its successor lacks. */
    if (replica->role != REPLICA_LEADER || replica->awaits_update ||
        replica->isr.count < replica_min_isr(replica)) {
        return false;
    }
    int64_t end = followers_min_end(replica);
    if (end <= replica->high_watermark) {
        return false;
    }
    /* A leader that starts with a checkpoint of 100 and a log up to 900 has not received 800
     * records just now. */
    replica_note_change(replica, &replica->manager->watermark_samples, &replica->watermark_trail,
                        replica->high_watermark < replica->epoch_start ? -1
                                                                       : replica->high_watermark);
    replica->high_watermark = end;
    replica_mark_changed(replica);
    log_set_high_watermark(replica->log, end);
    return true;
}

bool replica_awaits_followers(const struct replica *replica)
{
    return ARRAY_ANY(item, replica->followers.items, replica->followers.count,
                     item->end < 0 && isr_has(replica, item->id));
}

void follower_record_fetch(struct replica *replica, struct follower *follower,
                           const struct replica_fetch *fetch)
{
    int64_t now = env_now_ms(replica->manager->env);
    int64_t leader_end = log_end(replica->log);
    note_if_slow(replica, follower);
    if (follower_lag_ms(replica, follower) >= SLOW_FOLLOWER_LAG_MS) {
        follower->lag_record = follower_lag_record(replica, follower);
    }
    attach_clock(follower, fetch->fetch_offset >= leader_end ? fetch->clock : NULL);
    if (fetch->fetch_offset >= leader_end) {
        follower->last_caught_up_ms = now;
    } else if (fetch->fetch_offset >= follower->target_offset) {
        follower->last_caught_up_ms = MAX(follower->last_caught_up_ms, follower->target_ms);
    }
    bool is_target_in_flight = fetch->fetch_offset < follower->target_offset &&
                               follower->target_offset <= fetch->sent_offset;
    if (!is_target_in_flight) {
        follower->target_offset = leader_end;
        follower->target_ms = now;
    }
    int64_t behind_since_ms = -1;
    if (fetch->fetch_offset < leader_end) {
        behind_since_ms = follower->behind_since_ms >= 0
                              ? MAX(follower->behind_since_ms, follower->last_caught_up_ms)
                              : now;
    }
    if (follower->end != fetch->fetch_offset || follower->behind_since_ms != behind_since_ms) {
        replica_mark_changed(replica);
    }
    follower->behind_since_ms = behind_since_ms;
    follower->last_fetch_ms = now;
    follower->end = fetch->fetch_offset;
    follower->log_start = fetch->log_start_offset;
    follower->is_damaged = fetch->is_damaged;
    follower->broker_epoch = fetch->broker_epoch;
}
