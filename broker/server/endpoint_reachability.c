/* Verifies that a broker's advertised endpoint leads to that broker.
 *
 * Happy path: when a broker is unfenced, the controller connects to one of its endpoints.
 * It confirms the cluster id with DescribeCluster, and the broker id with DescribeConfigs, which a
 * broker accepts only for its own id. The check repeats every RECHECK_MS.
 *
 * Failure modes: after a failure the next endpoint is tried, with exponential backoff once all have
 * failed. An endpoint stays verified after a single failure, because the broker may have just
 * crashed, which is when the liveness probe needs the endpoint.
 *
 * The nodes' credentials go only to the nodes' listener. A dedicated controller may not know its
 * name, and then guesses until one listener has accepted them. */

#include "broker/server/endpoint_reachability.h"

#include "broker/rpc/node_client.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_configs.h"

enum {
    ATTEMPT_TIMEOUT_MS = 3000,
    BACKOFF_MIN_MS = 100,
    RECHECK_MS = 10000,
    GUESS_BACKOFF_MS = 1600
};

struct endpoint_check {
    UT_hash_handle hh; /* Entry in broker->endpoint_checks. */
    int32_t broker_id;
    int64_t broker_epoch;
    struct broker *broker;
    int32_t endpoint_index; /* Index into the endpoints of the broker's registration. */
    bool verified;
    char *proven_listener; /* The listener that was last verified, or NULL. */
    bool has_guess_failed; /* A guessed listener has refused the login. */
    int32_t failures;      /* The number of failed attempts since the last success or backoff. */
    int64_t backoff_ms;
    struct env_timer timer; /* Ends the current verification attempt, or starts the next one. */

    /* The connection to the broker, or NULL between verification attempts. */
    struct node_client *client;
    bool identified;    /* The current attempt reached the expected broker. */
    struct arena arena; /* Holds the requests of the current attempt. */
};

static struct endpoint_check *find_check(const struct broker *broker, int32_t broker_id)
{
    return HASH_GET(broker->endpoint_checks, &broker_id, sizeof broker_id);
}

static void disconnect(struct endpoint_check *check)
{
    RELEASE_AND_NULL(node_client_free, check->client);
    arena_free(&check->arena);
}

static void free_check(struct endpoint_check *check)
{
    disconnect(check);
    env_timer_cancel(check->broker->env, &check->timer);
    HASH_DEL(check->broker->endpoint_checks, check);
    mem_free(check->proven_listener);
    mem_free(check);
}

/* Records whether the endpoint led to the expected broker. Cleanup is deferred to the timer,
 * because a node_client cannot be freed from its own callback. */
static void set_result(struct endpoint_check *check, bool identified)
{
    check->identified = identified;
    env_timer_after(check->broker->env, &check->timer, 0);
}

static void on_configs_response(void *ctx, const struct client_result *reply)
{
    const struct describe_configs_response *response = reply->response;
    set_result(ctx, response != NULL && response->results.count == 1 &&
                        response->results.items[0].error_code == KAFKA_NONE);
}

static void on_cluster_response(void *ctx, const struct client_result *reply)
{
    struct endpoint_check *check = ctx;
    const struct describe_cluster_response *response = reply->response;
    if (response == NULL || response->error_code != KAFKA_NONE ||
        !wire_str_is(response->cluster_id, check->broker->cluster_id)) {
        set_result(check, false);
        return;
    }
    struct arena *arena = &check->arena;
    struct wire_str *key = arena_alloc(arena, sizeof *key);
    struct describe_configs_request_resource *resource = arena_alloc(arena, sizeof *resource);
    struct describe_configs_request *body = arena_alloc(arena, sizeof *body);
    *key = wire_str("node.id");
    *resource = (struct describe_configs_request_resource){
        .resource_type = CONFIG_RESOURCE_BROKER,
        .resource_name = wire_str(arena_printf(arena, "%d", check->broker_id)),
        .configuration_keys = {key, 1}};
    *body = (struct describe_configs_request){.resources = {resource, 1}};
    struct client_request request = client_request_of(
        WIRE_DESCRIBE_CONFIGS, body, ATTEMPT_TIMEOUT_MS, on_configs_response, check);
    node_client_send(check->client, &request);
}

/* Selects the credentials for an endpoint: this node's inter-broker ones for the inter-broker
 * listener, and otherwise those for the controller listener, which are all that a controller-only
 * node has. Returns false if none fit. A password is never sent over a different protocol. */
static bool select_channel(const struct broker_settings *settings,
                           const struct image_endpoint *endpoint, struct channel_config *out)
{
    bool is_inter_broker = strcasecmp(endpoint->listener, settings->inter_broker_listener) == 0;
    *out = is_inter_broker ? settings->inter_broker_channel : settings->controller_channel;
    if (endpoint->security_protocol == SECURITY_PLAINTEXT ||
        (endpoint->security_protocol == SECURITY_SSL &&
         security_protocol_uses_tls(out->protocol))) {
        out->protocol = (enum security_protocol)endpoint->security_protocol;
    }
    return endpoint->security_protocol == (int16_t)out->protocol;
}

/* Returns the endpoint at which `peer` expects other nodes, or NULL if that is unknown. */
static const struct image_endpoint *find_node_endpoint(const struct broker *broker,
                                                       const struct image_broker *peer)
{
    struct channel_config channel;
    const struct image_endpoint *endpoint =
        image_broker_endpoint(peer, broker->settings->inter_broker_listener);
    if (endpoint != NULL && select_channel(broker->settings, endpoint, &channel)) {
        return endpoint;
    }
    HASH_FOREACH(other, broker->endpoint_checks) {
        if (other->proven_listener != NULL) {
            return image_broker_endpoint(peer, other->proven_listener);
        }
    }
    return NULL;
}

/* A guess beyond the first endpoint waits, because another broker may reveal the listener. */
static bool may_try(const struct endpoint_check *check, const struct image_endpoint *endpoint,
                    const struct image_endpoint *node_endpoint)
{
    if (endpoint->security_protocol == SECURITY_PLAINTEXT || check->verified) {
        return true;
    }
    return node_endpoint != NULL
               ? endpoint == node_endpoint
               : check->endpoint_index == 0 || check->backoff_ms >= GUESS_BACKOFF_MS;
}

static void begin_attempt(struct endpoint_check *check, const struct image_endpoint *endpoint,
                          const struct channel_config *channel, bool is_guess)
{
    struct env *env = check->broker->env;
    struct describe_cluster_request *body = arena_alloc(&check->arena, sizeof *body);
    wire_defaults(&wire_describe_cluster_request, body);
    struct client_request request = client_request_of(
        WIRE_DESCRIBE_CLUSTER, body, ATTEMPT_TIMEOUT_MS, on_cluster_response, check);
    check->identified = false;
    check->client = node_client_new(env, channel, endpoint->host, endpoint->host, endpoint->port);
    if (is_guess) {
        node_client_flag_login_failures(check->client, &check->has_guess_failed);
    }
    node_client_send(check->client, &request);
    env_timer_after(env, &check->timer, ATTEMPT_TIMEOUT_MS);
}

static void record_success(struct endpoint_check *check, const struct image_endpoint *endpoint)
{
    if (!check->verified) {
        env_info(check->broker->env, "broker %d is reachable at %s:%u (listener %s)",
                 check->broker_id, endpoint->host, endpoint->port, endpoint->listener);
        mem_free(check->proven_listener);
        check->proven_listener = mem_strdup(endpoint->listener);
        check->has_guess_failed = false;
    }
    check->verified = true;
    check->failures = 0;
    check->backoff_ms = BACKOFF_MIN_MS;
}

/* Records a failed verification attempt and selects the endpoint to try next. Returns the delay
 * before the next attempt, in milliseconds. */
static int64_t record_failure(struct endpoint_check *check, int32_t endpoint_count)
{
    check->failures++;
    if (check->verified && check->failures == 1) {
        return RECHECK_MS;
    }
    check->verified = false;
    check->endpoint_index = (check->endpoint_index + 1) % endpoint_count;
    if (check->failures < endpoint_count) {
        return 0;
    }
    check->failures = 0;
    if (check->backoff_ms < RECHECK_MS) {
        check->backoff_ms *= 2;
        if (check->backoff_ms >= RECHECK_MS) {
            env_warn(check->broker->env,
                     "this controller cannot reach broker %d at any of its "
                     "advertised.listeners. If that broker crashes, failover will start only "
                     "after broker.session.timeout.ms has passed. For faster failover, "
                     "advertise a listener that the controller can reach and authenticate to%s",
                     check->broker_id,
                     check->has_guess_failed ? ". A listener that the controller could only guess "
                                               "has refused its login, and may be meant for clients"
                                             : "");
        }
    }
    return check->backoff_ms;
}

static void on_timer(struct env_timer *timer)
{
    struct endpoint_check *check = CONTAINER_OF(timer, struct endpoint_check, timer);
    if (check->broker->phase >= BROKER_STOPPING) {
        /* Stop verifying endpoints during shutdown, because the broker to verify may no longer be
         * in the metadata image. */
        return;
    }
    const struct image_broker *peer = image_broker(check->broker->image, check->broker_id);
    const struct image_endpoint *endpoint = &peer->endpoints[check->endpoint_index];
    struct channel_config channel;
    const struct image_endpoint *node_endpoint = find_node_endpoint(check->broker, peer);
    if (check->client == NULL && may_try(check, endpoint, node_endpoint) &&
        select_channel(check->broker->settings, endpoint, &channel)) {
        begin_attempt(check, endpoint, &channel, node_endpoint == NULL);
        return;
    }
    int64_t delay_ms = RECHECK_MS;
    if (check->identified) {
        record_success(check, endpoint);
    } else {
        delay_ms = record_failure(check, peer->endpoint_count);
    }
    disconnect(check);
    env_timer_after(check->broker->env, timer, delay_ms);
}

static void add_check(struct broker *broker, const struct image_broker *peer)
{
    const struct image_endpoint *preferred =
        image_broker_endpoint(peer, broker->settings->inter_broker_listener);
    struct endpoint_check *check = mem_zalloc(sizeof *check);
    check->broker = broker;
    check->broker_id = peer->id;
    check->broker_epoch = peer->epoch;
    check->endpoint_index = preferred != NULL ? (int32_t)(preferred - peer->endpoints) : 0;
    check->backoff_ms = BACKOFF_MIN_MS;
    check->timer.fire = on_timer;
    HASH_ADD(hh, broker->endpoint_checks, broker_id, sizeof check->broker_id, check);
    env_timer_after(broker->env, &check->timer, 0);
}

/* Returns true if `check` still matches the broker's registration. The endpoint index is checked
 * too, because a broker can re-register with different endpoints and keep its epoch. */
static bool check_applies(const struct endpoint_check *check, const struct image_broker *peer)
{
    return check->broker_epoch == peer->epoch && check->endpoint_index < peer->endpoint_count;
}

void endpoint_reachability_update(struct broker *broker, const struct image_delta *delta)
{
    if (!(broker->settings->roles & BROKER_ROLE_CONTROLLER)) {
        return;
    }
    for (size_t i = 0; i < delta->broker_count; i++) {
        const struct image_broker *peer = image_broker(broker->image, delta->brokers[i]);
        struct endpoint_check *check = find_check(broker, delta->brokers[i]);
        bool needed = peer != NULL && !peer->fenced && peer->id != broker->node_id &&
                      peer->endpoint_count > 0;
        if (check != NULL && !(needed && check_applies(check, peer))) {
            RELEASE_AND_NULL(free_check, check);
        }
        if (check == NULL && needed) {
            add_check(broker, peer);
        }
    }
}

const struct image_endpoint *endpoint_reachability_lookup(const struct broker *broker,
                                                          const struct image_broker *peer)
{
    const struct endpoint_check *check = find_check(broker, peer->id);
    if (check == NULL || !check->verified || !check_applies(check, peer)) {
        return NULL;
    }
    return &peer->endpoints[check->endpoint_index];
}

void endpoint_reachability_stop(struct broker *broker)
{
    HASH_FOREACH(check, broker->endpoint_checks) {
        free_check(check);
    }
}
