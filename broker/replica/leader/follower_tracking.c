/* The leader's handling of follower fetches, and its view of each follower's progress.
 *
 * Happy path: the fetch offset shows what the follower has stored, which may advance the high
 * watermark and add the follower to the ISR. The follower may read up to the log end offset.
 *
 * Failure modes: a wrong leader epoch (FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH), a stale broker
 * epoch (NOT_LEADER_OR_FOLLOWER), a diverging log (KIP-595), or an offset that is out of range or
 * only in remote storage (KIP-405). None of them updates the follower's state.
 *
 * Under load a follower never reaches the log end offset. It counts as caught up at the time of its
 * previous fetch once it has all that the leader had then (Kafka's
 * Replica.updateFetchStateOrThrow). In a pipelined session, it sends further requests while those
 * records are in flight, so these requests do not count as the previous fetch. */
#include "broker/replica/leader/follower_tracking.h"

#include "broker/log/repair/damage.h"
#include "broker/replica/follower/compaction_copy.h"
#include "broker/replica/leader/full_follower_detection.h"
#include "broker/replica/leader/isr.h"
#include "broker/replica/partition/leader_recovery.h"
#include "broker/replica/state/move_throttle.h"
#include "common/wire/kafka_error.h"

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

void followers_on_log_growth(struct replica *replica)
{
    FOR_EACH_MUTABLE(follower, replica->followers.items, replica->followers.count) {
        if (follower->end < log_end(replica->log)) {
            detach_clock(follower);
            full_followers_watch(replica);
            if (follower->behind_since_ms < 0) {
                follower->behind_since_ms = env_now_ms(replica->manager->env);
            }
        }
    }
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

static int64_t caught_up_at(const struct follower *follower)
{
    const struct session_clock *clock = follower->clock;
    return clock != NULL ? MAX(follower->last_caught_up_ms, clock->last_fetch_ms)
                         : follower->last_caught_up_ms;
}

int64_t follower_last_fetch_ms(const struct follower *follower)
{
    return MAX(caught_up_at(follower), follower->last_fetch_ms);
}

bool follower_lags(const struct replica *replica, const struct follower *follower)
{
    ASSERT(replica->role == REPLICA_LEADER);
    int64_t lag_ms = env_now_ms(replica->manager->env) - caught_up_at(follower);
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

int32_t replica_count(const struct replica *replica)
{
    return replica->replica_count;
}

int32_t replica_list_read_replicas(const struct replica *replica, int64_t offset,
                                   struct read_replica *readers)
{
    int32_t count = 0;
    for (int32_t i = 0; replica->role == REPLICA_LEADER && i < replica->followers.count; i++) {
        const struct follower *follower = &replica->followers.items[i];
        if (isr_has(replica, follower->id) && follower->end >= offset &&
            follower->log_start <= offset) {
            readers[count++] = (struct read_replica){.broker_id = follower->id,
                                                     .end = follower->end,
                                                     .caught_up_ms = caught_up_at(follower)};
        }
    }
    ASSERT(count <= replica->replica_count);
    return count;
}

int64_t followers_min_end(const struct replica *replica)
{
    ASSERT(replica->role == REPLICA_LEADER);
    int64_t end = replica_local_end(replica);
    FOR_EACH_ITEM(follower, replica->followers) {
        /* The high watermark also waits for a caught-up follower that is not in the ISR yet.
         * Otherwise, on a busy partition, the follower might never reach the high watermark and so
         * never join the ISR. */
        bool counts = isr_maximal_has(replica, follower->id) ||
                      (follower_caught_up(replica, follower) && isr_eligible(replica, follower));
        if (counts && follower->end < end) {
            end = follower->end;
        }
    }
    return end;
}

bool replica_awaits_followers(const struct replica *replica)
{
    return ARRAY_ANY(item, replica->followers.items, replica->followers.count,
                     item->end < 0 && isr_has(replica, item->id));
}

static bool reject_fetch(struct replica_fetch *fetch, enum kafka_error error)
{
    fetch->error = error;
    return false;
}

/* Checks that the follower's log is a prefix of the leader's (KIP-320, KIP-595). The leader's log
 * includes batches that are still queued for writing. */
static bool validate_fetch(const struct replica *replica, struct replica_fetch *fetch)
{
    const struct log *log = replica->log;
    int32_t epoch = -1;
    int64_t end = -1;
    if (fetch->last_fetched_epoch >= 0) {
        log_end_of_epoch(log, fetch->last_fetched_epoch, &epoch, &end);
        if (epoch < 0 || end < 0) {
            return reject_fetch(fetch, KAFKA_OFFSET_OUT_OF_RANGE);
        }
        if (epoch == log_last_epoch(log)) {
            end = log_assigned_end(log);
        }
    }
    if (fetch->fetch_offset < log_start(log)) {
        return reject_fetch(fetch, KAFKA_OFFSET_OUT_OF_RANGE);
    }
    if (epoch < fetch->last_fetched_epoch && log_damage_hides_epochs(log, end)) {
        /* The follower may not have diverged, and would truncate the batches that repair this log.
         */
        return reject_fetch(fetch, KAFKA_KAFKA_STORAGE_ERROR);
    }
    if (fetch->last_fetched_epoch >= 0 &&
        (epoch < fetch->last_fetched_epoch || end < fetch->fetch_offset)) {
        fetch->diverging_epoch = epoch;
        fetch->diverging_end_offset = end;
        return false;
    }
    if (fetch->fetch_offset < log_local_start(log)) {
        return reject_fetch(fetch, KAFKA_OFFSET_MOVED_TO_TIERED_STORAGE);
    }
    return fetch->fetch_offset <= log_assigned_end(log) ||
           reject_fetch(fetch, KAFKA_OFFSET_OUT_OF_RANGE);
}

/* Returns true if the fetch carries an older broker epoch than the follower's registration, which
 * means that the follower sent it before it restarted. */
static bool has_stale_broker_epoch(const struct replica *replica, const struct replica_fetch *fetch)
{
    const struct image_broker *broker = replicas_broker(replica->manager, fetch->replica_id);
    return fetch->broker_epoch >= 0 && broker != NULL && broker->epoch > fetch->broker_epoch;
}

static void record_fetch(struct replica *replica, struct follower *follower,
                         const struct replica_fetch *fetch)
{
    int64_t now = env_now_ms(replica->manager->env);
    int64_t leader_end = log_end(replica->log);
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

static void fill_offsets(const struct replica *replica, struct replica_fetch *fetch)
{
    int64_t high_watermark = replica->high_watermark;
    fetch->high_watermark = high_watermark;
    fetch->leader_log_start_offset = log_start(replica->log);
    fetch->limit_offset = log_end(replica->log);
    /* End the follower's long poll early if the high watermark has advanced. Skip this if the
     * leader is still writing new records, because the response with those records will carry the
     * high watermark. */
    fetch->offsets_changed = high_watermark > fetch->known_high_watermark &&
                             fetch->fetch_offset > fetch->known_high_watermark &&
                             fetch->sent_offset >= log_assigned_end(replica->log);
    fetch->offsets_changed =
        fetch->offsets_changed || fetch->leader_log_start_offset > fetch->known_log_start;
}

/* A follower serves only its own leader, which copies the records that it lacks. */
static bool serve_recovering_leader(const struct replica *replica, struct replica_fetch *fetch)
{
    if (fetch->replica_id != replica->leader_id || fetch->current_leader_epoch < 0) {
        return reject_fetch(fetch, KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
    if (replica->tiered != NULL && fetch->fetch_offset < log_local_start(replica->log)) {
        /* Only the leader may have known the log start offset, before it lost its log. */
        tiered_partition_skip_deleted(replica->tiered);
        tiered_partition_serve_leader(replica->tiered);
    }
    bool valid = validate_fetch(replica, fetch);
    fill_offsets(replica, fetch);
    return valid && fetch->sent_offset < fetch->limit_offset;
}

/* A follower that has caught up is not delayed, because the high watermark waits for it. */
static int32_t throttle_move(const struct replica *replica, struct follower *follower)
{
    int64_t rate = move_throttle_rate(replica, follower->id);
    if (rate == 0 || follower_caught_up(replica, follower)) {
        return 0;
    }
    /* The follower throttles itself until it reaches the high watermark of a response. It must not
     * count as caught up before that, although the log may grow while its fetch is delayed. */
    follower->target_offset = log_end(replica->log);
    return move_throttle_delay_ms(&replica->manager->moves_out, rate,
                                  env_now_ms(replica->manager->env));
}

bool replica_follower_fetch(struct replica *replica, struct replica_fetch *fetch)
{
    ASSERT(fetch->replica_id >= 0);
    fetch->sent_offset = MAX(fetch->sent_offset, fetch->fetch_offset);
    fetch->diverging_epoch = -1;
    fetch->diverging_end_offset = -1;
    fetch->high_watermark = -1;
    fetch->leader_log_start_offset = -1;
    fetch->offsets_changed = false;
    fetch->needs_recheck = false;
    fetch->is_outside_isr = false;
    fetch->move_delay_ms = 0;
    /* Check leadership separately from replica_check(), which would reject the fetch if this leader
     * has lost contact with the cluster. A follower's fetch must still be accepted then, since it
     * shows that this broker is still the leader. */
    fetch->error = replica_check(replica, fetch->current_leader_epoch, false);
    if (fetch->error != KAFKA_NONE) {
        return false;
    }
    if (replica->role != REPLICA_LEADER) {
        return serve_recovering_leader(replica, fetch);
    }
    struct follower *follower = followers_find(replica, fetch->replica_id);
    if (follower == NULL) {
        /* The follower may have been added in metadata that this broker has not seen yet. */
        return reject_fetch(fetch, KAFKA_UNKNOWN_LEADER_EPOCH);
    }
    if (has_stale_broker_epoch(replica, fetch)) {
        return reject_fetch(fetch, KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
    if (!validate_fetch(replica, fetch)) {
        if (leader_recovery_needs(replica, follower->id)) {
            return reject_fetch(fetch, KAFKA_NOT_LEADER_OR_FOLLOWER);
        }
        fill_offsets(replica, fetch);
        return false;
    }
    /* A partition that changes its fetcher is briefly in two sessions. The new session does not
     * repeat its offset, so a late request of the old one must not replace it. */
    bool is_outdated = fetch->continues_probe && fetch->fetch_offset < follower->end;
    if (!fetch->recorded && !is_outdated) {
        fetch->recorded = true;
        bool start_changed = follower->log_start != fetch->log_start_offset;
        record_fetch(replica, follower, fetch);
        compaction_on_fetch(replica, follower, fetch);
        isr_maybe_expand(replica, follower);
        if (replica_advance_high_watermark(replica) || start_changed) {
            env_post(replica->manager->env, &replica->advance_post);
        }
    }
    if (compaction_allows_copy(replica, follower)) {
        return reject_fetch(fetch, KAFKA_INELIGIBLE_REPLICA);
    }
    fill_offsets(replica, fetch);
    fetch->is_outside_isr = !isr_maximal_has(replica, follower->id);
    fetch->needs_recheck = follower->needs_copy || fetch->sent_offset < fetch->limit_offset;
    fetch->repeated = fetch->sent_offset <= follower->served_offset;
    fetch->throttled = replica->throttled_leader;
    if (fetch->throttled && !isr_has(replica, follower->id) &&
        throttle_exceeded(&replica->manager->leader_throttle, env_now_ms(replica->manager->env))) {
        return false;
    }
    fetch->move_delay_ms = throttle_move(replica, follower);
    return fetch->move_delay_ms == 0 && fetch->sent_offset < fetch->limit_offset;
}

void replicas_note_served(struct replica_manager *manager, const struct uuid *topic_id,
                          int32_t partition, const struct replica_fetch *fetch, int64_t bytes)
{
    const struct replica *replica = replicas_find(manager, topic_id, partition);
    struct follower *follower = replica != NULL ? followers_find(replica, fetch->replica_id) : NULL;
    if (follower != NULL) {
        follower->served_offset = fetch->sent_offset;
        move_throttle_charge(&manager->moves_out, move_throttle_rate(replica, follower->id),
                             env_now_ms(manager->env), bytes);
    }
}
