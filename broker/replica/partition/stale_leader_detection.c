/* Detects that a leader may have been replaced without knowing it.
 *
 * A broker with no controller response for a whole session, or for broker.unresponsive.timeout.ms
 * if that applies, may have been replaced, for example during a network partition or a process
 * pause. If no in-sync follower is fetching either, the leader is isolated:
 *
 * - New appends, and those that wait for replication, fail with NOT_LEADER_OR_FOLLOWER. Otherwise
 *   producers would wait for their timeout, lose their acks=0 records, or get
 *   OUT_OF_ORDER_SEQUENCE_NUMBER from an outdated log, which is fatal to some idempotent producers.
 * - For the first REDIRECT_MS, the broker rejects all client requests that need the leader and does
 *   not advertise itself as leader. It then serves reads again, because there may be no other
 *   leader, but still hides itself from the writers (api/redirect.h).
 * - Coordinators and share partitions refuse all requests for as long as the isolation lasts.
 *
 * The server also closes the connection of a rejected client, so that the client refreshes its
 * metadata from another broker.
 *
 * Known limit: a coordinator that is the only member of its ISR never notices its isolation,
 * although an eligible leader replica can replace it. It returns no offsets then, but its
 * description of a group's members can be outdated. */
#include "broker/replica/replica_internal.h"
#include "common/base/quantity.h"
#include "common/wire/messages/broker_heartbeat.h"

enum { CHECK_INTERVAL_MS = 500 };

static void on_check_timer(struct env_timer *timer)
{
    struct replica_manager *manager = CONTAINER_OF(timer, struct replica_manager, isolation.timer);
    for (struct replica *replica = manager->first; replica != NULL; replica = replica->next) {
        if (replica_is_isolated(replica)) {
            replica_reject_acks_all(replica);
            replica_fire_watches(replica);
        }
    }
    env_timer_after(manager->env, timer, CHECK_INTERVAL_MS);
}

void stale_leader_init(struct replica_manager *manager)
{
    manager->isolation =
        (struct isolation){.expires_ms = INT64_MAX, .stale_before_ms = -1, .detected_ms = -1};
    manager->isolation.timer.fire = on_check_timer;
}

void replicas_renew_session(struct replica_manager *manager, int64_t since_ms, int64_t session_ms)
{
    struct isolation *isolation = &manager->isolation;
    ASSERT(session_ms > 0);
    bool stale = isolation_session_expired(isolation, env_now_ms(manager->env)) &&
                 since_ms < isolation->stale_before_ms;
    if (manager->config.rpc == NULL || manager->closed != NULL || stale) {
        return;
    }
    if (isolation->detected_ms >= 0) {
        env_info(manager->env,
                 "the controller is reachable again; this broker accepts writes to the "
                 "partitions that it leads");
    }
    isolation->detected_ms = -1;
    isolation->stale_before_ms = -1;
    isolation->session_ms = session_ms;
    isolation->expires_ms = since_ms + session_ms;
    env_timer_set(manager->env, &isolation->timer, isolation->expires_ms);
}

void replicas_resign_all(struct replica_manager *manager)
{
    int count = 0;
    for (struct replica *replica = manager->first; replica != NULL; replica = replica->next) {
        if (replica->role == REPLICA_LEADER) {
            replica_change_role(replica, ROLE_RESIGN);
            count++;
        }
    }
    if (count > 0) {
        env_warn(manager->env,
                 "this broker was fenced because its metadata disk is full; resigning leadership "
                 "until space is freed (partitions: %d)",
                 count);
    }
}

DEFINE_ORDER(compare_keys, struct replica_key, memcmp(a, b, sizeof *a))

void replicas_resign_unlisted(struct replica_manager *manager,
                              const struct broker_heartbeat_response *response)
{
    size_t count = response->led_partitions.count > 0 ? (size_t)response->led_partitions.count : 0;
    AUTO_FREE struct replica_key *led = mem_array(count + 1, sizeof *led);
    for (size_t i = 0; i < count; i++) {
        led[i] = (struct replica_key){response->led_partitions.items[i].topic_id,
                                      response->led_partitions.items[i].partition};
    }
    qsort(led, count, sizeof *led, compare_keys);
    int resigned = 0;
    for (struct replica *replica = manager->first; replica != NULL; replica = replica->next) {
        if (replica->role == REPLICA_LEADER &&
            bsearch(&replica->key, led, count, sizeof *led, compare_keys) == NULL) {
            replica->redirect_after_ms = 0;
            replica_change_role(replica, ROLE_RESIGN);
            resigned++;
        }
    }
    if (resigned > 0) {
        env_warn(manager->env,
                 "the metadata log hangs, and this broker no longer leads %d partition%s; "
                 "redirecting their clients to other brokers",
                 QUANTITY(resigned));
    }
}

bool replicas_may_redirect(const struct replica_manager *manager)
{
    return manager->isolation.detected_ms >= 0 || manager->isolation.resigned_count > 0;
}

/* Looks up a replica whose leadership may be stale. In the normal case, when the broker is in
 * contact with the cluster and has resigned no leadership, returns NULL without a lookup. This
 * keeps Metadata requests fast, since they call this for every partition. */
static const struct replica *find_if_any_isolated(struct replica_manager *manager,
                                                  const struct uuid *topic_id, int32_t partition)
{
    return replicas_may_redirect(manager) ? replicas_find(manager, topic_id, partition) : NULL;
}

static bool has_outdated_metadata(const struct replica *replica)
{
    return replica->role == REPLICA_RESIGNED &&
           env_now_ms(replica->manager->env) >= replica->redirect_after_ms;
}

bool replicas_leader_is_isolated(struct replica_manager *manager, const struct uuid *topic_id,
                                 int32_t partition)
{
    const struct replica *replica = find_if_any_isolated(manager, topic_id, partition);
    return replica != NULL &&
           (has_outdated_metadata(replica) ||
            (manager->isolation.detected_ms >= 0 && replica_is_isolated(replica)));
}

bool replicas_should_redirect(struct replica_manager *manager, const struct uuid *topic_id,
                              int32_t partition)
{
    const struct replica *replica = find_if_any_isolated(manager, topic_id, partition);
    return replica != NULL &&
           (has_outdated_metadata(replica) ||
            (manager->isolation.detected_ms >= 0 && replica_redirects_clients(replica)));
}
