/* Decides whether a replica may serve a request. partition/stale_leader_detection.c describes when
 * a leader counts as isolated. */
#include "broker/replica/replica_internal.h"

enum { REDIRECT_MS = 5000 };
/* If the broker notices the expiry of its controller session more than LATE_MS late, it assumes
 * that its process was paused. Follower fetches and heartbeat responses may then be left over from
 * before the pause. For the next STALE_MS, they do not count as proof that the broker is still the
 * leader. */
enum { LATE_MS = 1000, STALE_MS = 200 };

bool isolation_session_expired(struct isolation *isolation, int64_t now)
{
    if (now < isolation->expires_ms) {
        return false;
    }
    if (isolation->stale_before_ms < 0) {
        bool was_paused = now > isolation->expires_ms + LATE_MS;
        isolation->stale_before_ms = was_paused ? now + STALE_MS : 0;
    }
    return true;
}

int64_t follower_caught_up_ms(const struct follower *follower)
{
    const struct session_clock *clock = follower->clock;
    return clock != NULL ? MAX(follower->last_caught_up_ms, clock->last_fetch_ms)
                         : follower->last_caught_up_ms;
}

static int64_t follower_last_fetch_ms(const struct follower *follower)
{
    return MAX(follower_caught_up_ms(follower), follower->last_fetch_ms);
}

static bool has_recent_isr_fetch(const struct replica *replica, int64_t now)
{
    const struct isolation *isolation = &replica->manager->isolation;
    int64_t since_ms = now - isolation->session_ms;
    since_ms = since_ms > isolation->stale_before_ms ? since_ms : isolation->stale_before_ms;
    return ARRAY_ANY(follower, replica->followers.items, replica->followers.count,
                     isr_has(replica, follower->id) && follower_last_fetch_ms(follower) > since_ms);
}

bool replica_is_isolated(const struct replica *replica)
{
    struct isolation *isolation = &replica->manager->isolation;
    int64_t now = env_now_ms(replica->manager->env);
    if (!isolation_session_expired(isolation, now) || replica->role != REPLICA_LEADER ||
        replica->isr.count <= 1 || has_recent_isr_fetch(replica, now)) {
        return false; /* The only ISR member has no followers whose silence would tell. */
    }
    if (isolation->detected_ms < 0) {
        isolation->detected_ms = now;
        env_warn(replica->manager->env,
                 "no controller response for %lld ms, and followers have stopped fetching, so "
                 "this broker may have lost leadership. It redirects producers to other brokers "
                 "until the contact returns, and consumers for %d ms",
                 (long long)(now - isolation->expires_ms + isolation->session_ms), REDIRECT_MS);
    }
    return true;
}

bool replica_redirects_clients(const struct replica *replica)
{
    return replica_is_isolated(replica) &&
           env_now_ms(replica->manager->env) <
               replica->manager->isolation.detected_ms + REDIRECT_MS;
}

enum kafka_error replica_check_for_broker(const struct replica *replica,
                                          int32_t current_leader_epoch, bool need_leader)
{
    if (replica->state == REPLICA_FAILED) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    if (replica->state != REPLICA_ONLINE) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    if (current_leader_epoch != -1) {
        if (current_leader_epoch < replica->leader_epoch) {
            return KAFKA_FENCED_LEADER_EPOCH;
        }
        if (current_leader_epoch > replica->leader_epoch) {
            return KAFKA_UNKNOWN_LEADER_EPOCH;
        }
    }
    if (need_leader && (replica->role != REPLICA_LEADER || replica_redirects_clients(replica))) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    return KAFKA_NONE;
}

enum kafka_error replica_check(const struct replica *replica, int32_t current_leader_epoch,
                               bool need_leader)
{
    enum kafka_error error = replica_check_for_broker(replica, current_leader_epoch, need_leader);
    if (error == KAFKA_NONE && need_leader && replica_is_restoring(replica)) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    return error;
}
