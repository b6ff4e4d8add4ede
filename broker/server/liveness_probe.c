/* The liveness probe: detects a crashed broker before its session expires.
 *
 * Happy path: the connection that carried a broker's heartbeats closes -> the active controller
 * connects to the endpoint at which it has reached that broker before (endpoint_verifier.h) -> the
 * connection is refused -> the broker is fenced at once. A newly active controller has no heartbeat
 * connections yet, so it probes every unfenced broker once, and shortens the sessions of voters
 * that the quorum has not heard from.
 *
 * Failure modes: the session timeout decides if there is no verified endpoint, if the attempt times
 * out, or if the connection stays open for VIGIL_PROOF_MS. The kernel may still accept for a dying
 * process, so a connection that closes sooner is retried. A refusal is ignored if the broker has
 * sent a heartbeat or registered again since the probe began. */
#include <inttypes.h>

#include "broker/server/endpoint_verifier.h"
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

enum {
    VIGIL_MAX_FRAME_BYTES = 1024, /* nothing is expected */
    VIGIL_PROOF_MS = 200,
    VIGIL_AGAIN_MS = 20, /* after a dial that was reset: its sockets are being closed */
    VIGIL_DIALS_MAX = 3
};

/* One dial under way. */
struct vigil {
    struct list node; /* broker->vigils */
    struct broker *broker;
    int32_t broker_id;
    int64_t broker_epoch;
    int64_t since_ms;
    env_conn conn;
    int dials;
    bool dialling; /* `conn` is one */
    bool connected;
    struct env_timer proof;
    char host[NODE_HOST_MAX];
    uint16_t port;
    char address[NODE_HOST_MAX + 8];
};

static void vigil_free(struct vigil *vigil)
{
    env_timer_cancel(vigil->broker->env, &vigil->proof);
    list_remove(&vigil->node);
    mem_free(vigil);
}

static void on_connected(void *ctx, env_conn conn)
{
    struct vigil *vigil = ctx;
    struct env *env = vigil->broker->env;
    ASSERT(env_conn_equal(conn, vigil->conn) && !vigil->connected);
    vigil->connected = true;
    env_timer_after(env, &vigil->proof, VIGIL_PROOF_MS);
}

static void dial(struct vigil *vigil);

static void on_proof(struct env_timer *timer)
{
    struct vigil *vigil = CONTAINER_OF(timer, struct vigil, proof);
    if (!vigil->connected) {
        dial(vigil);
        return;
    }
    trace_info(env_trace(vigil->broker->env),
               "broker %" PRId32 " answers at %s: its session goes on", vigil->broker_id,
               vigil->address);
    env_close(vigil->broker->env, vigil->conn, false);
    vigil_free(vigil);
}

static void on_frame(void *ctx, env_conn conn, struct buf *frame)
{
    (void)ctx;
    (void)conn;
    buf_unref(frame);
}

static void on_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    struct vigil *vigil = ctx;
    struct broker *broker = vigil->broker;
    ASSERT(env_conn_equal(conn, vigil->conn));
    if (vigil->connected && vigil->dials < VIGIL_DIALS_MAX) {
        dial(vigil);
        return;
    }
    if (reason == ERR_CLOSED && vigil->dials < VIGIL_DIALS_MAX) {
        vigil->dialling = false;
        env_timer_after(broker->env, &vigil->proof, VIGIL_AGAIN_MS);
        return;
    }
    if (reason == ERR_REFUSED) {
        struct err_text text;
        err_set(&text, "its process has ended, nothing listens at %s", vigil->address);
        controller_broker_died(broker->controller, vigil->broker_id, vigil->broker_epoch,
                               vigil->since_ms, text.text);
    } else {
        trace_info(env_trace(broker->env),
                   "broker %" PRId32 " may be alive (%s): its session decides", vigil->broker_id,
                   why);
    }
    vigil_free(vigil);
}

static const struct env_conn_events events = {
    .connected = on_connected, .frame = on_frame, .closed = on_closed};

static void dial(struct vigil *vigil)
{
    struct env *env = vigil->broker->env;
    ASSERT(vigil->dials < VIGIL_DIALS_MAX);
    env_timer_cancel(env, &vigil->proof);
    vigil->connected = false;
    vigil->dialling = true;
    vigil->dials++;
    vigil->conn = env_dial(env, vigil->host, vigil->port, VIGIL_MAX_FRAME_BYTES, &events, vigil);
}

static struct vigil *under_way(const struct broker *broker, const struct image_broker *peer)
{
    LIST_FOREACH(node, &broker->vigils) {
        struct vigil *vigil = CONTAINER_OF(node, struct vigil, node);
        if (vigil->broker_id == peer->id && vigil->broker_epoch == peer->epoch) {
            return vigil;
        }
    }
    return NULL;
}

/* Its connection was lost while an earlier dial was under way: what that one has found out, or
 * will, may be of before. */
static void begin_again(struct vigil *vigil)
{
    if (vigil->dialling) {
        env_close(vigil->broker->env, vigil->conn, false);
    }
    vigil->since_ms = env_now_ms(vigil->broker->env);
    vigil->dials = 0;
    dial(vigil);
}

static void look(struct broker *broker, const struct image_broker *peer)
{
    ASSERT(!peer->fenced && peer->id != broker->node_id);
    const struct image_endpoint *endpoint = endpoint_verifier_lookup(broker, peer);
    if (endpoint == NULL) {
        return;
    }
    struct vigil *vigil = under_way(broker, peer);
    if (vigil != NULL) {
        begin_again(vigil);
        return;
    }
    vigil = mem_zalloc(sizeof *vigil);
    vigil->broker = broker;
    vigil->broker_id = peer->id;
    vigil->broker_epoch = peer->epoch;
    vigil->since_ms = env_now_ms(broker->env);
    vigil->proof.fire = on_proof;
    vigil->port = endpoint->port;
    snprintf(vigil->host, sizeof vigil->host, "%s", endpoint->host);
    snprintf(vigil->address, sizeof vigil->address, "%s:%u", endpoint->host,
             (unsigned)endpoint->port);
    list_push(&broker->vigils, &vigil->node);
    dial(vigil);
}

static bool watched(const struct broker *broker, const struct image_broker *peer)
{
    return peer != NULL && !peer->fenced && peer->id != broker->node_id;
}

void node_vigil_connection_lost(struct broker *broker, int32_t broker_id, int64_t broker_epoch)
{
    if (broker->phase >= BROKER_STOPPING || !controller_active(broker->controller)) {
        return;
    }
    ASSERT(broker_id >= 0);
    controller_broker_unheard(broker->controller, broker_id, broker_epoch);
    const struct image_broker *peer = image_broker(controller_image(broker->controller), broker_id);
    if (watched(broker, peer) && peer->epoch == broker_epoch) {
        look(broker, peer);
    }
}

static bool look_at(void *ctx, const struct image_broker *peer)
{
    struct broker *broker = ctx;
    if (watched(broker, peer)) {
        int64_t answered_ms = quorum_answered_at_ms(broker->quorum, peer->id);
        if (answered_ms >= 0) {
            controller_broker_silent(broker->controller, peer->id, answered_ms);
        }
        look(broker, peer);
    }
    return true;
}

void node_vigil_begin(struct broker *broker)
{
    ASSERT(list_empty(&broker->vigils));
    if (broker->phase < BROKER_STOPPING && controller_active(broker->controller)) {
        image_each_broker(controller_image(broker->controller), look_at, broker);
    }
}

void node_vigil_end(struct broker *broker)
{
    while (!list_empty(&broker->vigils)) {
        struct vigil *vigil = CONTAINER_OF(broker->vigils.next, struct vigil, node);
        if (vigil->dialling) {
            env_close(broker->env, vigil->conn, false);
        }
        vigil_free(vigil);
    }
}
