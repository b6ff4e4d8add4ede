/* The liveness probe: detects a crashed broker before its session expires.
 *
 * Happy path: the connection that carried a broker's heartbeats closes -> the active controller
 * connects to the endpoint at which it has reached that broker before (endpoint_reachability.h) ->
 * the connection is refused -> the broker is fenced at once. A newly active controller has no
 * heartbeat connections yet, so it probes every unfenced broker once, and shortens the sessions of
 * voters that the quorum has not heard from.
 *
 * Failure modes: the session timeout decides if there is no verified endpoint, if the attempt times
 * out, or if the connection stays open for PROBE_ALIVE_MS. The kernel may still accept for a dying
 * process, so a connection that closes sooner is retried. A refusal is ignored if the broker has
 * sent a heartbeat or registered again since the probe began. */
#include "broker/server/endpoint_reachability.h"
#include "broker/server/server_internal.h"

enum {
    /* The probe only opens a connection and expects no data, so the limit is small. */
    PROBE_MAX_FRAME_BYTES = 1024,
    /* On a busy host, a killed process can take hundreds of milliseconds to close its sockets. */
    PROBE_ALIVE_MS = 2000,
    /* The retry delay after a connection reset, which a dying broker can cause. */
    PROBE_RETRY_MS = 20,
    /* Brokers that are killed together close their connections some time apart. After the first is
     * fenced, the others wait this long, so that no ISR shrinks to a broker that is exiting. */
    PROBE_DELAY_MS = 250,
    PROBE_ATTEMPTS_MAX = 3
};

/* A liveness probe of one broker. */
struct liveness_probe {
    struct list node; /* Entry in the list of running probes. */
    struct broker *broker;
    int32_t broker_id;
    int64_t broker_epoch;
    int64_t since_ms;
    env_conn conn;
    int attempts;
    bool conn_open; /* `conn` is open or connecting. */
    bool connected;
    bool was_delayed;
    struct env_timer timer;
    char host[NODE_HOST_MAX];
    uint16_t port;
    char address[NODE_HOST_MAX + 8];
};

static void probe_free(struct liveness_probe *probe)
{
    env_timer_cancel(probe->broker->env, &probe->timer);
    list_remove(&probe->node);
    mem_free(probe);
}

static void on_connected(void *ctx, env_conn conn)
{
    struct liveness_probe *probe = ctx;
    struct env *env = probe->broker->env;
    ASSERT(env_conn_equal(conn, probe->conn) && !probe->connected);
    probe->connected = true;
    env_timer_after(env, &probe->timer, PROBE_ALIVE_MS);
}

static void connect_probe(struct liveness_probe *probe);

static void on_timer(struct env_timer *timer)
{
    struct liveness_probe *probe = CONTAINER_OF(timer, struct liveness_probe, timer);
    if (!probe->connected) {
        connect_probe(probe);
        return;
    }
    env_info(probe->broker->env,
             "broker %" PRId32
             " still accepts connections at %s, so it is not fenced before its session expires",
             probe->broker_id, probe->address);
    env_close(probe->broker->env, probe->conn, false);
    probe_free(probe);
}

static void on_frame(UNUSED void *ctx, UNUSED env_conn conn, struct buf *frame)
{
    buf_unref(frame);
}

static void on_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    struct liveness_probe *probe = ctx;
    struct broker *broker = probe->broker;
    ASSERT(env_conn_equal(conn, probe->conn));
    if (probe->connected && probe->attempts < PROBE_ATTEMPTS_MAX) {
        connect_probe(probe);
        return;
    }
    if (reason == ERR_CLOSED && probe->attempts < PROBE_ATTEMPTS_MAX) {
        probe->conn_open = false;
        env_timer_after(broker->env, &probe->timer, PROBE_RETRY_MS);
        return;
    }
    int64_t now_ms = env_now_ms(broker->env);
    if (reason == ERR_REFUSED && !probe->was_delayed && now_ms < broker->probes_delayed_until_ms) {
        probe->was_delayed = true;
        probe->conn_open = false;
        probe->attempts = 0;
        env_timer_set(broker->env, &probe->timer, broker->probes_delayed_until_ms);
        return;
    }
    if (reason == ERR_REFUSED) {
        struct err_text text;
        err_set(&text, "the broker process has exited (connection refused at %s)", probe->address);
        if (controller_broker_died(broker->controller, probe->broker_id, probe->broker_epoch,
                                   probe->since_ms, text.text)) {
            broker->probes_delayed_until_ms = now_ms + PROBE_DELAY_MS;
        }
    } else {
        env_info(broker->env,
                 "broker %" PRId32 " could not be probed for liveness (%s); waiting for a "
                 "heartbeat or the session timeout",
                 probe->broker_id, why);
    }
    probe_free(probe);
}

static const struct env_conn_events events = {
    .connected = on_connected, .frame = on_frame, .closed = on_closed};

static void connect_probe(struct liveness_probe *probe)
{
    struct env *env = probe->broker->env;
    ASSERT(probe->attempts < PROBE_ATTEMPTS_MAX);
    env_timer_cancel(env, &probe->timer);
    probe->connected = false;
    probe->conn_open = true;
    probe->attempts++;
    probe->conn = env_connect(env, probe->host, probe->port, PROBE_MAX_FRAME_BYTES, &events, probe);
}

static struct liveness_probe *find_probe(const struct broker *broker,
                                         const struct image_broker *peer)
{
    return LIST_FIND(probe, &broker->probes, struct liveness_probe, node,
                     probe->broker_id == peer->id && probe->broker_epoch == peer->epoch);
}

/* Restarts a running probe when the broker's heartbeat connection closes again, because the probe
 * may have connected before the broker crashed. */
static void restart_probe(struct liveness_probe *probe)
{
    if (probe->conn_open) {
        env_close(probe->broker->env, probe->conn, false);
    }
    probe->since_ms = env_now_ms(probe->broker->env);
    probe->attempts = 0;
    connect_probe(probe);
}

static void start_probe(struct broker *broker, const struct image_broker *peer)
{
    ASSERT(!peer->fenced && peer->id != broker->node_id);
    const struct image_endpoint *endpoint = endpoint_reachability_lookup(broker, peer);
    if (endpoint == NULL) {
        return;
    }
    struct liveness_probe *probe = find_probe(broker, peer);
    if (probe == NULL) {
        probe = mem_zalloc(sizeof *probe);
        probe->broker = broker;
        probe->broker_id = peer->id;
        probe->broker_epoch = peer->epoch;
        probe->timer.fire = on_timer;
        probe->port = endpoint->port;
        snprintf(probe->host, sizeof probe->host, "%s", endpoint->host);
        snprintf(probe->address, sizeof probe->address, "%s:%u", endpoint->host,
                 (unsigned)endpoint->port);
        list_push(&broker->probes, &probe->node);
    }
    restart_probe(probe);
}

static bool should_probe(const struct broker *broker, const struct image_broker *peer)
{
    return peer != NULL && !peer->fenced && peer->id != broker->node_id;
}

void liveness_probe_on_disconnect(void *ctx, int32_t broker_id, int64_t broker_epoch)
{
    struct broker *broker = ctx;
    if (broker->phase >= BROKER_STOPPING || !controller_active(broker->controller)) {
        return;
    }
    ASSERT(broker_id >= 0);
    controller_broker_disconnected(broker->controller, broker_id, broker_epoch);
    const struct image_broker *peer = image_broker(controller_image(broker->controller), broker_id);
    if (should_probe(broker, peer) && peer->epoch == broker_epoch) {
        start_probe(broker, peer);
    }
}

void liveness_probe_start_all(struct broker *broker)
{
    ASSERT(list_empty(&broker->probes));
    if (broker->phase < BROKER_STOPPING && controller_active(broker->controller)) {
        FOR_EACH_BROKER(peer, controller_image(broker->controller)) {
            if (should_probe(broker, peer)) {
                int64_t last_response_ms = quorum_last_response_ms(broker->quorum, peer->id);
                if (last_response_ms >= 0) {
                    controller_broker_unresponsive(broker->controller, peer->id, last_response_ms);
                }
                start_probe(broker, peer);
            }
        }
    }
}

void liveness_probe_cancel_all(struct broker *broker)
{
    while (!list_empty(&broker->probes)) {
        struct liveness_probe *probe =
            CONTAINER_OF(broker->probes.next, struct liveness_probe, node);
        if (probe->conn_open) {
            env_close(broker->env, probe->conn, false);
        }
        probe_free(probe);
    }
}
