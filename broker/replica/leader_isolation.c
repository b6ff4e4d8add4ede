/* Detects that a leader may have been replaced without knowing it.
 *
 * A broker with no controller response for a whole session may have been fenced, for example during
 * a network partition or a process pause. If no in-sync follower is fetching either, the leader is
 * isolated:
 *
 * - New and waiting acks=all appends fail with NOT_LEADER_OR_FOLLOWER. Otherwise producers would
 *   wait for their timeout, or get OUT_OF_ORDER_SEQUENCE_NUMBER from an outdated log, which is
 *   fatal to some idempotent producers.
 * - For the first REDIRECT_MS, the broker rejects all client requests that need the leader and does
 *   not advertise itself as leader. It then serves again, as Kafka always does, because there may
 *   be no other leader.
 *
 * The server also closes the connection of a rejected client, so that the client refreshes its
 * metadata from another broker. */
#include "broker/replica/replica_internal.h"
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"

enum { REDIRECT_MS = 5000, CHECK_INTERVAL_MS = 500 };
/* If the session expiry is noticed more than LATE_MS late, the process was paused. It then ignores
 * fetches and heartbeats for STALE_MS, because they may come from socket buffers or from a
 * co-located controller that was paused too. */
enum { LATE_MS = 1000, STALE_MS = 200 };

static bool session_expired(struct standing *standing, int64_t now)
{
    if (now < standing->until_ms) {
        return false;
    }
    if (standing->trust_ms < 0) {
        bool was_paused = now > standing->until_ms + LATE_MS;
        standing->trust_ms = was_paused ? now + STALE_MS : 0;
    }
    return true;
}

static bool has_recent_isr_fetch(const struct replica *replica, int64_t now)
{
    const struct standing *standing = &replica->all->standing;
    int64_t since_ms = now - standing->session_ms;
    since_ms = since_ms > standing->trust_ms ? since_ms : standing->trust_ms;
    for (int32_t i = 0; i < replica->followers.count; i++) {
        const struct follower *follower = &replica->followers.items[i];
        if (isr_has(replica, follower->id) && follower_heard_ms(follower) > since_ms) {
            return true;
        }
    }
    return false;
}

bool standing_doubtful(const struct replica *replica)
{
    struct standing *standing = &replica->all->standing;
    int64_t now = env_now_ms(replica->all->env);
    if (!session_expired(standing, now) || !replica->leading || replica->isr.count <= 1 ||
        has_recent_isr_fetch(replica, now)) {
        return false; /* A leader that is the only ISR member cannot have been replaced. */
    }
    if (standing->noticed_ms < 0) {
        standing->noticed_ms = now;
        trace_warn(env_trace(replica->all->env),
                   "no controller response for %lld ms and no follower fetches; this broker may "
                   "have lost leadership, so it rejects acks=all and redirects clients for %d ms",
                   (long long)(now - standing->until_ms + standing->session_ms), REDIRECT_MS);
    }
    return true;
}

bool standing_declines(const struct replica *replica)
{
    return standing_doubtful(replica) &&
           env_now_ms(replica->all->env) < replica->all->standing.noticed_ms + REDIRECT_MS;
}

static void on_check_timer(struct env_timer *timer)
{
    struct replicas *all = CONTAINER_OF(timer, struct replicas, standing.timer);
    struct replica *replica;
    struct replica *next;
    HASH_ITER(hh, all->by_key, replica, next)
    {
        if (standing_doubtful(replica)) {
            replica_refuse_replicated(replica);
            replica_fire_watches(replica);
        }
    }
    env_timer_after(all->env, timer, CHECK_INTERVAL_MS);
}

void standing_init(struct replicas *all)
{
    all->standing = (struct standing){.until_ms = INT64_MAX, .trust_ms = -1, .noticed_ms = -1};
    all->standing.timer.fire = on_check_timer;
}

void replicas_stand(struct replicas *all, int64_t since_ms, int64_t session_ms)
{
    struct standing *standing = &all->standing;
    ASSERT(session_ms > 0);
    bool stale = session_expired(standing, env_now_ms(all->env)) && since_ms < standing->trust_ms;
    if (all->config.links == NULL || all->closed != NULL || stale) {
        return;
    }
    if (standing->noticed_ms >= 0) {
        trace_info(env_trace(all->env),
                   "the controller is reachable again; leader isolation has ended");
    }
    standing->noticed_ms = -1;
    standing->trust_ms = -1;
    standing->session_ms = session_ms;
    standing->until_ms = since_ms + session_ms;
    env_timer_set(all->env, &standing->timer, standing->until_ms);
}

void replicas_lead_no_more(struct replicas *all)
{
    struct replica *replica;
    struct replica *next;
    int count = 0;
    HASH_ITER(hh, all->by_key, replica, next)
    {
        if (replica->leading) {
            replica_lead_no_more(replica);
            count++;
        }
    }
    if (count > 0) {
        trace_warn(env_trace(all->env),
                   "this broker was fenced because its metadata disk is full; resigning leadership "
                   "until space is freed (partitions: %d)",
                   count);
    }
}

/* Skips the lookup if no leader is isolated or has resigned, because a Metadata request calls this
 * for every partition. */
static const struct replica *find_if_any_isolated(struct replicas *all, const struct uuid *topic_id,
                                                  int32_t partition)
{
    bool any = all->standing.noticed_ms >= 0 || all->standing.deposed > 0;
    return any ? replicas_find(all, topic_id, partition) : NULL;
}

bool replicas_doubt(struct replicas *all, const struct uuid *topic_id, int32_t partition)
{
    const struct replica *replica = find_if_any_isolated(all, topic_id, partition);
    return replica != NULL &&
           (replica->deposed || (all->standing.noticed_ms >= 0 && standing_doubtful(replica)));
}

bool replicas_send_away(struct replicas *all, const struct uuid *topic_id, int32_t partition)
{
    const struct replica *replica = find_if_any_isolated(all, topic_id, partition);
    return replica != NULL &&
           (replica->deposed || (all->standing.noticed_ms >= 0 && standing_declines(replica)));
}
