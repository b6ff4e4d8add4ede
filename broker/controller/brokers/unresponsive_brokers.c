/* Moves partitions away from a broker that has stopped sending pings, before its session expires.
 *
 * Happy path: a broker pings several times a second (broker/server/failure_detector.c). After
 * broker.unresponsive.timeout.ms without a ping or a metadata Fetch, it leaves every ISR that keeps
 * min.insync.replicas members without it, and so loses those leaderships. It is not fenced, so it
 * can rejoin at once. Its other partitions wait for the session timeout, as in Kafka.
 *
 * Failure modes:
 * - A broker that has sent no ping in its epoch, such as an Apache Kafka broker, keeps its session.
 * - A broker whose pings were recently late asks for a longer timeout, so that it does not flap.
 * - If most voters or most brokers are silent, the fault is probably near this controller. Every
 *   timeout then starts again when they are back.
 * - Time in which this node did not run is not counted, here or in the session. */
#include "broker/controller/brokers/broker_failover.h"

/* Twice the longest wait of an idle node's Fetch, in Kafka as in Barnabas. */
enum { FETCH_SILENCE_MS = 1000 };

/* Returns the broker's session if it is in this epoch and both nodes allow the short timeout. */
static struct session *begin_watching(struct controller *controller, int32_t broker_id,
                                      int64_t broker_epoch, int32_t timeout_ms)
{
    struct session *session = session_of(controller, broker_id);
    int32_t own_ms = controller->config.unresponsive_timeout_ms;
    if (session == NULL || session->broker_epoch != broker_epoch || timeout_ms <= 0 ||
        own_ms == 0 || broker_id == controller->config.node_id) {
        return NULL;
    }
    if (session->evidence.ping_timeout_ms == 0) {
        session->evidence.last_ping_ms = env_now_ms(controller->env);
    }
    session->evidence.ping_timeout_ms = timeout_ms > own_ms ? timeout_ms : own_ms;
    return session;
}

int32_t controller_broker_pinged(struct controller *controller, int32_t broker_id,
                                 int64_t broker_epoch, int32_t timeout_ms)
{
    struct session *session = begin_watching(controller, broker_id, broker_epoch, timeout_ms);
    if (session == NULL) {
        return 0;
    }
    int64_t now_ms = env_now_ms(controller->env);
    int64_t gap_ms = now_ms - session->evidence.last_ping_ms;
    controller->longest_ping_gap_ms = MAX(controller->longest_ping_gap_ms, gap_ms);
    if (evidence_withdraw(&session->evidence, controller->config.node_id)) {
        env_info(controller->env,
                 "controller: broker %" PRId32 " responds again after %" PRId64 " ms", broker_id,
                 gap_ms);
    }
    session->evidence.last_ping_ms = now_ms;
    bool is_active = broker_active(controller->image, broker_id) &&
                     !failover_is_pending(controller, broker_id, FAILOVER_FENCE);
    return is_active ? session->evidence.ping_timeout_ms : 0;
}

void controller_watch_predecessor(struct controller *controller, int32_t broker_id,
                                  int64_t broker_epoch, int32_t timeout_ms, int64_t silent_ms)
{
    struct session *session = begin_watching(controller, broker_id, broker_epoch, timeout_ms);
    /* After a slow election, the other voters may have been unreachable too. */
    if (session != NULL && silent_ms < 2 * (int64_t)session->evidence.ping_timeout_ms) {
        /* A predecessor that is alive has one interval in which to find this controller. */
        int64_t most_ms = session->evidence.ping_timeout_ms - CONTROLLER_PING_INTERVAL_MS;
        session->evidence.last_ping_ms -= silent_ms < most_ms ? silent_ms : most_ms;
    }
}

void controller_on_stall(struct controller *controller, int64_t stall_ms)
{
    int64_t now_ms = env_now_ms(controller->env);
    for (struct session *session = controller->sessions; session != NULL;
         session = session->hh.next) {
        int64_t ping_ms = session->evidence.last_ping_ms + stall_ms;
        int64_t silent_ms = now_ms - session->evidence.last_heartbeat_ms;
        int64_t stalled_ms = session->evidence.stalled_ms + stall_ms;
        session->evidence.last_ping_ms = ping_ms < now_ms ? ping_ms : now_ms;
        session->evidence.stalled_ms = stalled_ms < silent_ms ? stalled_ms : silent_ms;
    }
}

static int64_t last_fetch_ms(const struct controller *controller, int32_t node_id)
{
    return controller->writer.last_fetch_ms(controller->writer.ctx, node_id);
}

/* Pings and metadata fetches use separate connections, so one lost packet does not delay both. */
static int64_t silence_of(const struct controller *controller, const struct session *session)
{
    return env_now_ms(controller->env) -
           MAX(session->evidence.last_ping_ms, last_fetch_ms(controller, session->broker_id));
}

static bool is_watched(const struct controller *controller, const struct session *session)
{
    const struct image_broker *broker = image_broker(controller->image, session->broker_id);
    return session->evidence.ping_timeout_ms > 0 && broker != NULL && !broker->fenced &&
           broker->epoch == session->broker_epoch;
}

static bool is_fetching(const struct controller *controller, int32_t node_id)
{
    return node_id == controller->config.node_id ||
           last_fetch_ms(controller, node_id) >=
               MAX(env_now_ms(controller->env) - FETCH_SILENCE_MS, 0);
}

static bool hears_most_voters(const struct controller *controller)
{
    int32_t count = 0;
    int32_t heard = 0;
    for (int32_t id; (id = controller->writer.voter_at(controller->writer.ctx, count)) >= 0;
         count++) {
        heard += is_fetching(controller, id);
    }
    return heard > count / 2;
}

static bool hears_half_of_brokers(const struct controller *controller)
{
    int32_t heard = 0;
    int32_t silent = 0;
    HASH_FOREACH(session, controller->sessions) {
        if (is_watched(controller, session)) {
            bool is_silent =
                silence_of(controller, session) > controller->config.unresponsive_timeout_ms / 2;
            silent += is_silent;
            heard += !is_silent;
        } else if (broker_active(controller->image, session->broker_id)) {
            heard += is_fetching(controller, session->broker_id);
        }
    }
    return heard >= silent;
}

static bool has_timed_out(struct controller *controller, const struct session *session)
{
    int32_t timeout_ms = session->evidence.ping_timeout_ms;
    struct evidence_scope scope = {.leader = NO_BROKER};
    return is_watched(controller, session) &&
           !failover_is_pending(controller, session->broker_id, FAILOVER_FENCE) &&
           silence_of(controller, session) >= timeout_ms &&
           env_now_ms(controller->env) >= controller->isolated_ms + timeout_ms &&
           (session_faults(controller, session->broker_id, scope) & FAULT_UNRESPONSIVE) == 0;
}

static bool replace_broker(struct controller *controller, struct session *session)
{
    struct err_text event;
    err_set(&event, "has not responded for %" PRId64 " ms", silence_of(controller, session));
    struct fault_report report = {.kind = FAULT_UNRESPONSIVE,
                                  .reporter = controller->config.node_id};
    evidence_add(&session->evidence, report);
    env_warn(controller->env,
             "controller: broker %" PRId32 " %s (broker.unresponsive.timeout.ms); removing it "
             "from the ISRs that can spare it. It will be fenced if its session expires",
             session->broker_id, event.text);
    struct failover_request request = {
        .kind = FAILOVER_UNHEALTHY, .broker_id = session->broker_id, .event = event.text};
    return failover_start_now(controller, request);
}

void controller_check_pings(struct controller *controller)
{
    if (controller->epoch == -1) {
        return;
    }
    if (!hears_most_voters(controller) || !hears_half_of_brokers(controller)) {
        controller->isolated_ms = env_now_ms(controller->env);
    }
    for (struct session *session = controller->sessions; session != NULL;
         session = session->hh.next) {
        if (!has_timed_out(controller, session)) {
            continue;
        }
        tasks_finish(controller);
        if (controller->resigned ||
            (has_timed_out(controller, session) && !replace_broker(controller, session))) {
            return;
        }
    }
}

int64_t controller_longest_ping_gap_ms(const struct controller *controller)
{
    return controller->longest_ping_gap_ms;
}
