/* Happy path: every node pings the quorum leader four times a second. Pings have a connection of
 * their own and are answered at once, so unlike heartbeats and fetches they never wait for a disk.
 * The active controller replaces a broker whose pings stop
 * (controller/brokers/unresponsive_brokers.c). Its response states that timeout, which the broker
 * applies to its own leaderships too. If the leader itself stops, the voter that succeeds it counts
 * the silence from the leader's last response.
 *
 * Failure modes: a leader without the Ping API, such as Apache Kafka, gets no pings, and only
 * Kafka's timeouts apply. An unanswered ping closes its connection, and the next opens another. If
 * the timer fires late, this node was stalled, and that time is not held against other nodes.
 * After a stall or a late response the node uses longer timeouts for some minutes, and asks the
 * controller to do the same, because overload would otherwise cause one failover after another. */
#include "broker/server/failure_detector.h"

#include "broker/api/handlers.h"
#include "broker/rpc/node_client.h"
#include "broker/server/clock_check.h"
#include "broker/server/own_principals.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"

enum { PING_TIMEOUT_MS = 1000, STALL_MIN_MS = 100 };
/* Timeouts are at least DELAY_FACTOR times the longest delay of the last DELAY_MEMORY_MS. */
enum { DELAY_FACTOR = 3, DELAY_MEMORY_MS = 300000, SLOW_TIMEOUT_MAX_MS = 9000 };

int32_t failure_detector_timeout_ms(const struct settings *values)
{
    static const char name[] = "broker.unresponsive.timeout.ms";
    bool gives_way =
        settings_is_set(values, "broker.session.timeout.ms") && !settings_is_set(values, name);
    int32_t timeout_ms = gives_way ? 0 : settings_int(values, name);
    return timeout_ms < settings_int(values, "broker.session.timeout.ms") ? timeout_ms : 0;
}

/* Returns `timeout_ms`, or more if there have been long delays. */
static int32_t allow_for_delays(const struct broker *broker, int32_t timeout_ms)
{
    int64_t slow_ms = DELAY_FACTOR * broker->failure_detector.delay_ms;
    slow_ms = slow_ms < SLOW_TIMEOUT_MAX_MS ? slow_ms : SLOW_TIMEOUT_MAX_MS;
    return slow_ms > timeout_ms ? (int32_t)slow_ms : timeout_ms;
}

static void note_delay(struct broker *broker, int64_t delay_ms)
{
    struct failure_detector *self = &broker->failure_detector;
    int64_t now_ms = env_now_ms(broker->env);
    if (delay_ms > SLOW_TIMEOUT_MAX_MS) {
        return; /* This was an outage, which no timeout would have covered. */
    }
    if (delay_ms >= self->delay_ms || now_ms >= self->delay_expires_ms) {
        self->delay_ms = delay_ms;
        self->delay_expires_ms = now_ms + DELAY_MEMORY_MS;
        quorum_set_min_timeout(broker->quorum, allow_for_delays(broker, 0));
    }
}

/* Returns the timeout that this node's broker accepts, or 0 if no broker is registered here. */
static int32_t own_timeout_ms(const struct broker *broker)
{
    bool is_registered = broker->registration.phase == REGISTRATION_FENCED ||
                         broker->registration.phase == REGISTRATION_LIVE;
    int32_t timeout_ms = failure_detector_timeout_ms(broker->settings->values);
    return is_registered && timeout_ms > 0 ? allow_for_delays(broker, timeout_ms) : 0;
}

static void report_stall(void *ctx)
{
    struct broker *broker = ctx;
    struct failure_detector *self = &broker->failure_detector;
    int64_t late_ms = env_now_ms(broker->env) - self->due_ms;
    int64_t stall_ms = late_ms - self->reported_stall_ms;
    if (stall_ms >= STALL_MIN_MS) {
        self->reported_stall_ms = late_ms;
        self->leader.response_ms += self->leader.response_ms > 0 ? stall_ms : 0;
        note_delay(broker, late_ms);
        quorum_on_stall(broker->quorum, stall_ms);
        controller_on_stall(broker->controller, stall_ms);
    }
}

/* A leader counts as isolated only if no follower has fetched for as long as the lease, so the
 * lease must outlast the wait of an idle follower's Fetch. */
static void renew_lease(struct broker *broker, int64_t since_ms, int64_t timeout_ms)
{
    int64_t least_ms = 2 * settings_long(broker->settings->values, "replica.fetch.wait.max.ms");
    int64_t lease_ms = timeout_ms > least_ms ? timeout_ms : least_ms;
    int64_t session_ms = settings_int(broker->settings->values, "broker.session.timeout.ms");
    lease_ms = lease_ms < session_ms ? lease_ms : session_ms;
    broker->failure_detector.lease_end_ms = since_ms + lease_ms;
    replicas_renew_session(broker->replicas, since_ms, lease_ms);
}

void failure_detector_on_heartbeat(struct broker *broker, int64_t sent_ms)
{
    if (sent_ms >= broker->failure_detector.lease_end_ms) {
        replicas_renew_session(broker->replicas, sent_ms,
                               settings_int(broker->settings->values, "broker.session.timeout.ms"));
    }
}

static void on_response(void *ctx, const struct client_result *reply)
{
    struct broker *broker = ctx;
    struct failure_detector *self = &broker->failure_detector;
    const struct ping_response *response = reply->response;
    self->is_in_flight = false;
    self->is_unsupported = reply->not_sent && reply->error == ERR_UNSUPPORTED;
    if (self->is_unsupported) {
        clock_check_on_response(broker, self->leader_epoch, NULL);
    }
    if (reply->error != ERR_NONE || response->error_code != KAFKA_NONE ||
        broker->phase >= BROKER_STOPPING) {
        return; /* The quorum's own requests log why the leader is unreachable. */
    }
    if (self->leader.response_ms > 0) {
        note_delay(broker, env_now_ms(broker->env) - self->leader.response_ms -
                               CONTROLLER_PING_INTERVAL_MS);
    }
    self->leader.broker_epoch = response->broker_epoch;
    self->leader.timeout_ms = response->timeout_ms;
    self->leader.response_ms = env_now_ms(broker->env);
    quorum_on_ping_response(broker->quorum, self->leader_epoch);
    clock_check_on_response(broker, self->leader_epoch, response);
    if (response->session_timeout_ms > 0) {
        renew_lease(broker, self->sent_ms, response->session_timeout_ms);
    } else {
        self->lease_end_ms = 0;
    }
}

static void disconnect(struct failure_detector *self)
{
    RELEASE_AND_NULL(node_client_free, self->client);
    self->is_in_flight = false;
}

/* Returns true if there is a new leader to ping. */
static bool follow_leader(struct broker *broker)
{
    struct failure_detector *self = &broker->failure_detector;
    int32_t leader_id = quorum_leader(broker->quorum);
    struct quorum_endpoint at;
    if (self->leader_epoch == quorum_epoch(broker->quorum) || leader_id == broker->node_id ||
        !quorum_leader_endpoint(broker->quorum, NULL, &at)) {
        return false;
    }
    struct err_text name;
    err_set(&name, "quorum leader %" PRId32 " at %s:%u", leader_id, at.host, (unsigned)at.port);
    disconnect(self);
    self->client = node_client_new(broker->env, &broker->settings->controller_channel, name.text,
                                   at.host, at.port);
    self->leader_epoch = quorum_epoch(broker->quorum);
    self->is_unsupported = false;
    self->leader.id = leader_id;
    self->leader.response_ms = 0;
    return true;
}

static void send_ping(struct broker *broker)
{
    struct failure_detector *self = &broker->failure_detector;
    if (self->is_unsupported) {
        disconnect(self);
    }
    if (self->client == NULL || self->is_in_flight) {
        return;
    }
    self->request =
        (struct ping_request){.cluster_id = wire_str(broker->cluster_id),
                              .leader_epoch = self->leader_epoch,
                              .broker_epoch = broker->registration.broker_epoch,
                              .timeout_ms = own_timeout_ms(broker),
                              .is_waiting_for_disk = quorum_is_waiting_for_disk(broker->quorum)};
    own_principals_describe(broker, &self->request);
    clock_check_fill_ping(broker, &self->request);
    self->is_in_flight = true;
    self->sent_ms = env_now_ms(broker->env);
    int32_t timeout_ms = allow_for_delays(broker, 2 * PING_TIMEOUT_MS) / 2;
    struct client_request request =
        client_request_of(WIRE_PING, &self->request, timeout_ms, on_response, broker);
    node_client_send(self->client, &request);
}

static void on_timer(struct env_timer *timer);

static void arm_timer(struct broker *broker)
{
    struct failure_detector *self = &broker->failure_detector;
    self->timer.fire = on_timer;
    self->due_ms = env_now_ms(broker->env) + CONTROLLER_PING_INTERVAL_MS;
    self->reported_stall_ms = 0;
    env_timer_set(broker->env, &self->timer, self->due_ms);
    broker->env->on_clock_update = report_stall;
    broker->env->clock_ctx = broker;
}

static void on_timer(struct env_timer *timer)
{
    struct broker *broker = CONTAINER_OF(timer, struct broker, failure_detector.timer);
    note_delay(broker, 0);
    arm_timer(broker);
    (void)follow_leader(broker);
    send_ping(broker);
    controller_check_pings(broker->controller);
    struct ping_request own = {0};
    own_principals_describe(broker, &own);
    controller_node_reported(broker->controller, &own, own.principals.items[0].data);
}

void failure_detector_update(struct broker *broker)
{
    if (broker->phase >= BROKER_STOPPING || server_is_only_node(broker)) {
        return;
    }
    if (!env_timer_armed(&broker->failure_detector.timer)) {
        arm_timer(broker);
    }
    if (follow_leader(broker)) {
        send_ping(broker);
    }
}

void failure_detector_on_activated(struct broker *broker)
{
    struct failure_detector *self = &broker->failure_detector;
    disconnect(self);
    self->lease_end_ms = 0;
    if (broker->phase < BROKER_STOPPING && self->leader.response_ms > 0) {
        arm_timer(broker);
        controller_watch_predecessor(broker->controller, self->leader.id, self->leader.broker_epoch,
                                     self->leader.timeout_ms,
                                     env_now_ms(broker->env) - self->leader.response_ms);
    }
    self->leader.response_ms = 0;
}

void failure_detector_on_deactivated(struct broker *broker)
{
    struct failure_detector *self = &broker->failure_detector;
    if (broker->phase < BROKER_STOPPING && self->pinged_ms > 0 && own_timeout_ms(broker) > 0) {
        renew_lease(broker, self->pinged_ms, own_timeout_ms(broker));
    }
    self->pinged_ms = 0;
}

void failure_detector_handle_ping(void *ctx, struct request *request)
{
    struct broker *broker = ctx;
    const struct ping_request *ping = request->body;
    struct ping_response *response = api_response(request);
    response->error_code = KAFKA_INCONSISTENT_CLUSTER_ID;
    if (wire_str_is(ping->cluster_id, broker->cluster_id)) {
        response->error_code = quorum_on_ping(broker->quorum, ping->node_id, ping->leader_epoch,
                                              ping->is_waiting_for_disk);
    }
    if (response->error_code == KAFKA_NONE) {
        response->session_timeout_ms = controller_broker_pinged(
            broker->controller, ping->node_id, ping->broker_epoch, ping->timeout_ms);
        controller_node_reported(broker->controller, ping, request->context.principal->text);
        clock_check_answer_ping(broker, request, response);
        response->broker_epoch = broker->registration.broker_epoch;
        response->timeout_ms = own_timeout_ms(broker);
        broker->failure_detector.pinged_ms = env_now_ms(broker->env);
    }
    request_respond(request, response);
}

void failure_detector_stop(struct broker *broker)
{
    struct failure_detector *self = &broker->failure_detector;
    env_timer_cancel(broker->env, &self->timer);
    broker->env->on_clock_update = NULL;
    disconnect(self);
}
