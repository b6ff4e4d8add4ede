/* A leader removes a follower that holds up writes from the ISR, without waiting for
 * replica.lag.time.max.ms. Otherwise a follower that is 12 s behind makes every write take 12 s.
 * A producer that gives up after 10 s sends its batch again, and the log has it twice.
 *
 * Happy path: writes wait for a follower that has not caught up for replica.contact.timeout.ms,
 * while enough others are prompt -> the leader shrinks the ISR -> the follower is on probation: it
 * rejoins when it has kept up for replica.lag.time.max.ms. Catching up once is not enough, or the
 * follower above would rejoin every 12 s.
 *
 * Failure modes:
 * - min.insync.replicas members remain, and at least two, so no record depends on one disk.
 * - The probation ends if the ISR lacks that many prompt members, or if the follower restarts.
 * - The follower keeps up only while it is outside the ISR. Each removal doubles its probation.
 * - All followers are slow: none leaves, because the writes would wait just as long.
 * - The leader was paused. Every follower then seems late, so each gets the whole timeout again.
 * - A handover is requested. It removes slow followers itself, and knows which of the others a
 *   reassignment is about to delete.
 * - A new leader has to detect the slow follower again.
 *
 * Known limit: a slow follower is judged for each partition and leader epoch. If writes are
 * further apart than its probation, it rejoins between them, and delays each by a few seconds. */
#include "broker/replica/leader/slow_follower_removal.h"

#include "broker/replica/replica_internal.h"

enum {
    MEMBERS_MIN = 2,
    /* These two are multiples of replica.lag.time.max.ms. */
    PROBATION_MAX = 8,
    REMOVAL_MEMORY = 16
};

static int64_t lag_limit_ms(const struct replica *replica)
{
    return replica->manager->config.replication.contact_timeout_ms;
}

/* Returns true if enough ISR members, counting the leader, lag by less than `limit_ms`. */
static bool has_enough_members(const struct replica *replica, int64_t limit_ms)
{
    int32_t count = 1;
    FOR_EACH_ITEM(follower, replica->followers) {
        count += isr_has(replica, follower->id) && follower->fault == FOLLOWER_NO_FAULT &&
                 follower_lag_ms(replica, follower) < limit_ms;
    }
    return count >= MAX(replica_min_isr(replica), MEMBERS_MIN);
}

/* The high watermark also waits for a follower that is about to join the ISR. */
static bool is_awaited(const struct replica *replica, const struct follower *follower)
{
    return follower->end < replica->awaited_offset &&
           follower_limits_high_watermark(replica, follower);
}

static bool has_just_resumed(const struct replica *replica)
{
    const struct replica_manager *manager = replica->manager;
    return env_now_ms(manager->env) - manager->follower_watch.resumed_ms < lag_limit_ms(replica);
}

static bool holds_up_writes(const struct replica *replica, const struct follower *follower)
{
    int64_t lag_ms = follower_lag_ms(replica, follower);
    return lag_ms >= lag_limit_ms(replica) && follower->end < replica_local_end(replica) &&
           has_enough_members(replica, MIN(lag_limit_ms(replica), lag_ms / 2));
}

static void remove_from_isr(struct replica *replica, struct follower *follower)
{
    struct replica_manager *manager = replica->manager;
    int64_t now_ms = env_now_ms(manager->env);
    int64_t lag_time_ms = manager->config.replication.lag_time_max_ms;
    bool is_repeated = follower->probation_factor > 0 &&
                       (now_ms - follower->slow_removal_ms) / REMOVAL_MEMORY < lag_time_ms;
    follower->probation_factor =
        is_repeated ? MIN(2 * follower->probation_factor, PROBATION_MAX) : 1;
    follower->slow_removal_ms = now_ms;
    /* One slow broker can leave thousands of ISRs at once. */
    bool warns = logger_limit_is_first(&manager->follower_watch.warning, now_ms, lag_time_ms);
    replica_log_line(replica, warns ? LOGGER_WARN : LOGGER_INFO,
                     "%s-%d: shrinking the ISR: broker %d has held up writes for %lld ms (fetch "
                     "offset %lld, log end offset %lld), and rejoins when it has kept up for %.0f "
                     "s; check its disk and its network",
                     replica->topic, replica->key.partition, follower->id,
                     (long long)follower_lag_ms(replica, follower), (long long)follower->end,
                     (long long)log_end(replica->log),
                     follower->probation_factor * ((double)lag_time_ms / 1000));
    isr_propose_removal(replica, follower->id);
}

static void stop_waiting_for(struct replica *replica, struct follower *follower)
{
    if (!isr_maximal_has(replica, follower->id)) {
        follower->probation_factor = 0; /* A new replica may join as soon as it keeps up. */
        env_post(replica->manager->env, &replica->advance_post);
    } else if (replica->isr.change == ISR_STEADY && replica->handover_cause == HANDOVER_NONE) {
        remove_from_isr(replica, follower);
    } else {
        return;
    }
    follower->is_on_probation = true;
    follower->last_slow_ms = env_now_ms(replica->manager->env);
}

bool slow_follower_removal_check(struct replica *replica)
{
    if (lag_limit_ms(replica) == 0) {
        return false;
    }
    bool is_any_awaited = false;
    FOR_EACH_MUTABLE(follower, replica->followers.items, replica->followers.count) {
        if (is_awaited(replica, follower)) {
            is_any_awaited = true;
            if (!has_just_resumed(replica) && holds_up_writes(replica, follower)) {
                stop_waiting_for(replica, follower);
            }
        }
    }
    return is_any_awaited;
}

void slow_follower_removal_on_fetch(struct replica *replica, struct follower *follower,
                                    int64_t broker_epoch)
{
    if (broker_epoch != follower->broker_epoch && follower->broker_epoch != EPOCH_UNSEEN) {
        follower->probation_factor = 0;
    }
    if (!follower->is_on_probation || isr_has(replica, follower->id)) {
        return;
    }
    int64_t now_ms = env_now_ms(replica->manager->env);
    bool is_slow = follower_lag_ms(replica, follower) >= lag_limit_ms(replica);
    follower->last_slow_ms = is_slow ? now_ms : follower->last_slow_ms;
    int64_t lag_times =
        (now_ms - follower->last_slow_ms) / replica->manager->config.replication.lag_time_max_ms;
    bool has_kept_up = !is_slow && lag_times >= follower->probation_factor;
    if (has_kept_up || !has_enough_members(replica, lag_limit_ms(replica))) {
        follower->is_on_probation = false;
    }
}
