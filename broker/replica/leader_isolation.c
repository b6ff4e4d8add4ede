/* Whether a leader may still take itself for one.
 *
 * A broker that no controller has answered for a session may have been fenced, and others may lead
 * what it leads: cut off, or asleep meanwhile, it is the last to know. While followers fetch from
 * it, it does lead; where neither is heard of it is in doubt:
 *
 * - acks=all is refused with NOT_LEADER_OR_FOLLOWER, and what waits is told the same. It would wait
 *   in vain until the producer's time is up, who sends nothing to the next leader as long. Or be
 *   judged by a log that lacks what the next leader has taken: OUT_OF_ORDER_SEQUENCE_NUMBER, which
 *   ends some idempotent producers.
 * - From the moment that this is noticed, for DECLINE_MS, no client is served as by a leader, nor
 *   told that this broker leads: who can reach others finds the next one there. Afterwards it
 *   serves on, as Apache Kafka's leader does all the time: there may be nobody else.
 *
 * Who has been told either loses the connection: a client asks whom it is connected to for the
 * leader, and may be connected to nobody but us. */
#include "broker/replica/replica_internal.h"
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"

enum { DECLINE_MS = 5000, LOOK_MS = 500 };
/* Who looks so much later than on_look should have has slept. For a moment it hears what is no sign
 * of today: fetches that lie in its sockets, and its own controller, which slept as well. */
enum { LATE_MS = 1000, STALE_MS = 200 };

static bool is_over(struct standing *standing, int64_t now)
{
    if (now < standing->until_ms) {
        return false;
    }
    if (standing->trust_ms < 0) {
        bool slept = now > standing->until_ms + LATE_MS;
        standing->trust_ms = slept ? now + STALE_MS : 0;
    }
    return true;
}

static bool heard_of(const struct replica *replica, int64_t now)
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
    if (!is_over(standing, now) || !replica->leading || replica->isr.count <= 1 ||
        heard_of(replica, now)) {
        return false; /* alone in sync, nobody else may lead */
    }
    if (standing->noticed_ms < 0) {
        standing->noticed_ms = now;
        trace_warn(
            env_trace(replica->all->env),
            "no controller has answered for %lld ms, nor do followers fetch: others may lead "
            "what this broker leads; acks=all is refused, clients are sent away for %d ms",
            (long long)(now - standing->until_ms + standing->session_ms), DECLINE_MS);
    }
    return true;
}

bool standing_declines(const struct replica *replica)
{
    return standing_doubtful(replica) &&
           env_now_ms(replica->all->env) < replica->all->standing.noticed_ms + DECLINE_MS;
}

static void on_look(struct env_timer *timer)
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
    env_timer_after(all->env, timer, LOOK_MS);
}

void standing_init(struct replicas *all)
{
    all->standing = (struct standing){.until_ms = INT64_MAX, .trust_ms = -1, .noticed_ms = -1};
    all->standing.timer.fire = on_look;
}

void replicas_stand(struct replicas *all, int64_t since_ms, int64_t session_ms)
{
    struct standing *standing = &all->standing;
    ASSERT(session_ms > 0);
    bool stale = is_over(standing, env_now_ms(all->env)) && since_ms < standing->trust_ms;
    if (all->config.links == NULL || all->closed != NULL || stale) {
        return;
    }
    if (standing->noticed_ms >= 0) {
        trace_info(env_trace(all->env), "a controller answers again");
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
        trace_warn(
            env_trace(all->env),
            "this broker is fenced, for it has no room for metadata: the %d partitions it led "
            "are others' until there is some",
            count);
    }
}

/* NULL also where nothing is in doubt: Metadata asks for every partition. */
static const struct replica *find_doubtful(struct replicas *all, const struct uuid *topic_id,
                                           int32_t partition)
{
    bool any = all->standing.noticed_ms >= 0 || all->standing.deposed > 0;
    return any ? replicas_find(all, topic_id, partition) : NULL;
}

bool replicas_doubt(struct replicas *all, const struct uuid *topic_id, int32_t partition)
{
    const struct replica *replica = find_doubtful(all, topic_id, partition);
    return replica != NULL &&
           (replica->deposed || (all->standing.noticed_ms >= 0 && standing_doubtful(replica)));
}

bool replicas_send_away(struct replicas *all, const struct uuid *topic_id, int32_t partition)
{
    const struct replica *replica = find_doubtful(all, topic_id, partition);
    return replica != NULL &&
           (replica->deposed || (all->standing.noticed_ms >= 0 && standing_declines(replica)));
}
