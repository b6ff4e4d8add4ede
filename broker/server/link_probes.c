/* Happy path: the link that has been due for longest is probed: connect -> TLS and SASL, as for
 * replication or the quorum -> DescribeLinks -> close. Each probe opens a new connection, because
 * an established one outlives a certificate, a password, a DNS entry and a firewall rule.
 * A trial link uses the credentials of the node's next start. It is not listed, logged or exported.
 *
 * Failure modes: a failure counts once it has repeated for CONFIRM_MS. A probe during which this
 * node stalled is discarded, and so are the results for a peer that has restarted. A fenced broker
 * is not probed. With Apache Kafka, a probe ends after the handshake. */
#include "broker/server/link_probes.h"

#include "broker/api/handlers.h"
#include "broker/env/history_event.h"
#include "broker/metrics/samples.h"
#include "broker/rpc/node_client.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/describe_links.h"

enum {
    SPACING_MS = 100, /* Between the starts of two probes. */
    /* The probes for a verdict fit into ROUND_MS, which is within a command's default timeout. */
    ROUND_MS = 2500,
    MIN_SPACING_MS = 10,
    WATCHED_INTERVAL_MS = 20000, /* While a console keeps asking for a verdict. */
    INTERVAL_MS = 5000,
    INTERVAL_PER_LINK_MS = 500, /* In a large cluster, working links get two probes per second. */
    JITTER_PER_LINK_MS = 20,    /* A node that has started is not probed by all others at once. */
    TIMEOUT_MS = 4000,
    STALL_MS = 1000,
    RETRY_MS = 1000,
    CONFIRM_MS = 3000,
    /* The peer logs and counts each failed login, so these are rare unless an operator looks. */
    LOGIN_RETRY_MS = 60000,
    /* The metadata does not show that a dedicated controller is restarting. */
    CONTROLLER_RESTART_MS = 60000,
    TRIAL_INTERVAL_MS = 300000, /* For a trial link whose credentials are not refused. */
    REVIEW_MS = 1000
};

struct link_key {
    int32_t peer_id;
    int32_t is_controller; /* A bool would leave padding in the hash key. */
    int32_t is_trial;
};

enum probe_phase { PROBE_IDLE, PROBE_RUNNING, PROBE_ENDING };

struct node_link {
    UT_hash_handle hh;
    struct link_key key;
    struct broker *broker;
    struct node_client *client; /* It outlives a probe, because it caches the credentials. */
    char address[NODE_HOST_MAX + 8];
    struct uuid incarnation_id;
    bool is_needed;
    bool is_peer_down; /* The peer's broker is fenced or shutting down. */

    enum probe_phase phase;
    struct env_timer timer; /* Ends the probe. */
    int64_t due_ms;
    bool is_for_verdict; /* A console has brought the next probe forward. */
    int64_t began_ms;
    int64_t sent_us;
    bool has_login_failed;

    enum link_state state;
    struct err_text message;
    int64_t probed_ms;        /* When the last finished probe began, or -1. */
    int64_t failing_since_ms; /* When the first of the consecutive failures ended, or -1. */
    int64_t round_trip_us;    /* Or -1. */
    int64_t clock_offset_ms;
    bool is_failure_logged;
};

static struct node_link *find_link(const struct broker *broker, struct link_key key)
{
    return HASH_GET(broker->link_probes.links, &key, sizeof key);
}

static const char *role_of(const struct node_link *link)
{
    return link->key.is_controller ? "controller" : "broker";
}

static const struct trial_channel *trial_of(const struct node_link *link)
{
    const struct link_probes *self = &link->broker->link_probes;
    return link->key.is_controller ? &self->controller_trial : &self->broker_trial;
}

static bool is_credential_failure(enum link_state state)
{
    return state == LINK_CERTIFICATE || state == LINK_LOGIN;
}

static const struct channel_config *channel_of(const struct node_link *link)
{
    if (link->key.is_trial) {
        return trial_of(link)->config;
    }
    const struct broker_settings *settings = link->broker->settings;
    return link->key.is_controller ? &settings->controller_channel
                                   : &settings->inter_broker_channel;
}

/* Returns true for a failure that a stop or a restart of the peer does not explain. */
static bool is_broken(const struct node_link *link)
{
    bool may_be_restarting = link->state == LINK_REFUSED &&
                             image_broker(link->broker->image, link->key.peer_id) == NULL &&
                             link->probed_ms - link->failing_since_ms < CONTROLLER_RESTART_MS;
    return link->state > LINK_OK && !link->is_peer_down && !may_be_restarting;
}

static void log_change(struct node_link *link)
{
    struct env *env = link->broker->env;
    struct history_event event = {.node_id = &link->key.peer_id};
    struct err_text text;
    /* Until the node has joined, the quorum reports its failures, with more exact remedies. */
    if (is_broken(link) && !link->is_failure_logged && link->broker->phase > BROKER_STARTING) {
        event.kind = HISTORY_LINK_FAILED;
        err_set(&text, "the link to %s %d at %s is down (%s): %s", role_of(link), link->key.peer_id,
                link->address, link_state_name(link->state), link->message.text);
        if (env_logger(env) != NULL) {
            struct logger unrecorded = *env_logger(env);
            unrecorded.on_warning = NULL; /* The history gets the event instead. */
            logger_warn(&unrecorded, "%s; if that node is running, %s", text.text,
                        link_state_remedy(link->state));
        }
    } else if (link->state == LINK_OK && link->is_failure_logged) {
        event.kind = HISTORY_LINK_RESTORED;
        err_set(&text, "the link to %s %d at %s works again", role_of(link), link->key.peer_id,
                link->address);
        env_info(env, "%s", text.text);
    } else {
        return;
    }
    link->is_failure_logged = !link->is_failure_logged;
    history_record(env, &event, "%s", text.text);
}

static int64_t choose_delay_ms(const struct node_link *link, enum link_state result)
{
    const struct broker *broker = link->broker;
    if (is_credential_failure(result)) {
        return link->state == result ? LOGIN_RETRY_MS : CONFIRM_MS;
    }
    if (link->key.is_trial && link->state == result) {
        return result == LINK_OK ? TRIAL_INTERVAL_MS : LOGIN_RETRY_MS;
    }
    if (result != LINK_OK) {
        return RETRY_MS;
    }
    /* The links between controllers are few, and the whole cluster depends on them. */
    if (link->key.is_controller && (broker->settings->roles & BROKER_ROLE_CONTROLLER)) {
        return INTERVAL_MS;
    }
    return MAX(INTERVAL_MS, broker->link_probes.regular_count * INTERVAL_PER_LINK_MS);
}

/* The fault that has ended on the working link may also have been the cause on its trial link. */
static void repeat_failed_trial(const struct node_link *working)
{
    struct link_key key = working->key;
    key.is_trial = true;
    struct node_link *trial = find_link(working->broker, key);
    if (trial != NULL && trial->state != LINK_OK) {
        trial->state = LINK_UNKNOWN;
        trial->due_ms = env_now_ms(working->broker->env);
    }
}

static void record_result(struct node_link *link, enum link_state result, const char *message)
{
    struct env *env = link->broker->env;
    int64_t now_ms = env_now_ms(env);
    ASSERT(link->phase == PROBE_RUNNING && result != LINK_UNKNOWN);
    link->phase = PROBE_ENDING;
    env_timer_after(env, &link->timer, 0); /* A client cannot be closed from its own callback. */
    if (now_ms - link->began_ms > TIMEOUT_MS + STALL_MS) {
        return;
    }
    if (result == LINK_OK) {
        link->failing_since_ms = -1;
    } else if (link->failing_since_ms < 0) {
        link->failing_since_ms = now_ms;
    }
    if (result == LINK_OK && link->state != LINK_OK && !link->key.is_trial) {
        repeat_failed_trial(link);
    }
    bool is_confirmed = result == LINK_OK || now_ms - link->failing_since_ms >= CONFIRM_MS;
    link->state = is_confirmed ? result : LINK_UNKNOWN;
    link->probed_ms = link->began_ms;
    link->due_ms = now_ms + choose_delay_ms(link, result);
    const char *prefix = strstr(message, link->address);
    message = prefix != NULL ? prefix + strlen(link->address) : message;
    err_set(&link->message, "%s", message + strspn(message, ": "));
    if (!link->key.is_trial) {
        log_change(link);
    }
}

static enum link_state classify_error(const struct node_link *link,
                                      const struct client_result *result)
{
    const char *message = result->error_message;
    if (link->has_login_failed) {
        return LINK_LOGIN;
    }
    if (result->error == ERR_UNREACHABLE) {
        /* A failed lookup and a missing route have the same error code. */
        bool lacks_route = strstr(message, strerror(EHOSTUNREACH)) != NULL ||
                           strstr(message, strerror(ENETUNREACH)) != NULL;
        return lacks_route ? LINK_SILENT : LINK_NAME;
    }
    /* With TLS 1.3, the peer's rejection of this node's certificate is an error of a read. */
    if (security_protocol_uses_tls(channel_of(link)->protocol) &&
        (result->error == ERR_ACCESS || result->error == ERR_UNSUPPORTED ||
         result->error == ERR_IO)) {
        return LINK_CERTIFICATE;
    }
    return result->error == ERR_TIMEOUT ? LINK_SILENT : LINK_REFUSED;
}

static void on_response(void *ctx, const struct client_result *result)
{
    struct node_link *link = ctx;
    struct env *env = link->broker->env;
    const struct describe_links_response *response = result->response;
    if (result->error == ERR_UNSUPPORTED && node_client_is_ready(link->client)) {
        record_result(link, LINK_OK, "");
    } else if (response == NULL) {
        record_result(link, classify_error(link, result), result->error_message);
    } else if (response->error_code != KAFKA_NONE) {
        record_result(link, LINK_LOGIN, kafka_error_name(response->error_code));
    } else if (response->node_id != link->key.peer_id ||
               !wire_str_is(response->cluster_id, link->broker->cluster_id)) {
        record_result(link, LINK_NAME, "another node responds at this address");
    } else {
        int64_t peer_ms = MIN(MAX(response->wall_ms, 0), INT64_MAX / 2);
        link->round_trip_us = env_stopwatch_us(env) - link->sent_us;
        link->clock_offset_ms = peer_ms - env_wall_ms(env) + link->round_trip_us / 2000;
        record_result(link, LINK_OK, "");
    }
}

/* This runs after the handshake, which the round trip therefore excludes. */
static const void *build_probe(void *ctx, UNUSED int16_t version)
{
    static const struct describe_links_request probe = {.is_probe = true};
    struct node_link *link = ctx;
    link->sent_us = env_stopwatch_us(link->broker->env);
    return &probe;
}

static void on_probe_timer(struct env_timer *timer)
{
    struct node_link *link = CONTAINER_OF(timer, struct node_link, timer);
    node_client_disconnect(link->client);
    if (link->phase == PROBE_RUNNING) {
        record_result(link, LINK_SILENT, "a new connection gets no response");
    } else {
        link->phase = PROBE_IDLE;
        link_probes_update(link->broker);
    }
}

static int64_t choose_spacing_ms(const struct node_link *link)
{
    int64_t share_ms = ROUND_MS / MAX(link->broker->link_probes.regular_count, 1);
    return link->is_for_verdict ? MIN(MAX(share_ms, MIN_SPACING_MS), SPACING_MS) : SPACING_MS;
}

static void start_probe(struct node_link *link)
{
    struct broker *broker = link->broker;
    struct client_request request =
        client_request_of(WIRE_DESCRIBE_LINKS, NULL, TIMEOUT_MS, on_response, link);
    request.build_body = build_probe;
    ASSERT(link->phase == PROBE_IDLE);
    link->phase = PROBE_RUNNING;
    link->began_ms = env_now_ms(broker->env);
    link->has_login_failed = false;
    broker->link_probes.next_probe_ms = link->began_ms + choose_spacing_ms(link);
    link->is_for_verdict = false;
    broker->link_probes.probe_count++;
    node_client_send(link->client, &request);
    env_timer_after(broker->env, &link->timer, TIMEOUT_MS);
}

static void reset_link(struct node_link *link, const char *host, uint16_t port)
{
    struct env *env = link->broker->env;
    uint64_t jitter_ms = (uint64_t)HASH_COUNT(link->broker->link_probes.links) * JITTER_PER_LINK_MS;
    env_timer_cancel(env, &link->timer);
    node_client_free(link->client);
    link->client = node_client_new(env, channel_of(link), link->address, host, port);
    node_client_flag_login_failures(link->client, &link->has_login_failed);
    if (link->key.is_trial) {
        node_client_use_tls_context(link->client, trial_of(link)->tls_context);
    }
    link->phase = PROBE_IDLE;
    link->state = LINK_UNKNOWN;
    link->message.text[0] = '\0';
    link->probed_ms = link->failing_since_ms = link->round_trip_us = -1;
    link->due_ms = env_now_ms(env) + (int64_t)(env_random(env) % (jitter_ms + 1));
}

static void keep_link(struct broker *broker, struct link_key key, const char *host, uint16_t port,
                      struct uuid incarnation_id)
{
    if (key.peer_id == broker->node_id) {
        return;
    }
    struct node_link *link = find_link(broker, key);
    if (link == NULL) {
        link =
            MEM_NEW(struct node_link, .key = key, .broker = broker, .timer.fire = on_probe_timer);
        HASH_ADD(hh, broker->link_probes.links, key, sizeof key, link);
        broker->link_probes.regular_count += !key.is_trial;
    }
    const struct image_broker *peer = image_broker(broker->image, key.peer_id);
    bool is_peer_down = peer != NULL && (peer->fenced || peer->in_controlled_shutdown);
    char address[sizeof link->address];
    snprintf(address, sizeof address, strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host, port);
    link->is_needed = true;
    if (strcmp(address, link->address) != 0 || is_peer_down != link->is_peer_down ||
        !uuid_equal(&incarnation_id, &link->incarnation_id)) {
        memcpy(link->address, address, sizeof address);
        link->is_peer_down = is_peer_down;
        link->incarnation_id = incarnation_id;
        reset_link(link, host, port);
    }
}

static void free_link(struct broker *broker, struct node_link *link)
{
    env_timer_cancel(broker->env, &link->timer);
    node_client_free(link->client);
    HASH_DEL(broker->link_probes.links, link);
    broker->link_probes.regular_count -= !link->key.is_trial;
    mem_free(link);
}

/* The next start may use another controller listener, and so another port. */
static void keep_voter_trial(struct broker *broker, const struct quorum_voter *voter,
                             struct uuid incarnation_id)
{
    const struct channel_config *channel = broker->link_probes.controller_trial.config;
    const struct broker_settings *next = channel->settings;
    struct link_key key = {.peer_id = voter->id, .is_controller = true, .is_trial = true};
    const struct voter *fixed =
        ARRAY_FIND(item, next->voters.items, next->voters.count, item->id == voter->id);
    const struct quorum_endpoint *endpoint =
        ARRAY_FIND(item, voter->endpoints, voter->endpoint_count,
                   strcasecmp(item->name, channel->listener) == 0);
    if (strcasecmp(channel->listener, broker->settings->controller_channel.listener) == 0) {
        keep_link(broker, key, voter->host, voter->port, incarnation_id);
    } else if (endpoint != NULL) {
        keep_link(broker, key, endpoint->host, endpoint->port, incarnation_id);
    } else if (fixed != NULL) {
        keep_link(broker, key, fixed->host, fixed->port, incarnation_id);
    }
}

static void keep_broker_links(struct broker *broker, const char *listener, bool is_trial)
{
    FOR_EACH_BROKER(peer, broker->image) {
        const struct image_endpoint *endpoint = image_broker_endpoint(peer, listener);
        if (endpoint != NULL) {
            keep_link(broker, (struct link_key){.peer_id = peer->id, .is_trial = is_trial},
                      endpoint->host, endpoint->port, peer->incarnation_id);
        }
    }
}

static void follow_metadata(struct broker *broker)
{
    const struct link_probes *self = &broker->link_probes;
    const struct quorum_voter_set *voters = quorum_voters(broker->quorum);
    FOR_EACH(voter, voters->voters, voters->count) {
        const struct image_controller *peer = image_controller(broker->image, voter->id);
        struct uuid incarnation_id = peer != NULL ? peer->incarnation_id : (struct uuid){0};
        keep_link(broker, (struct link_key){.peer_id = voter->id, .is_controller = true},
                  voter->host, voter->port, incarnation_id);
        if (self->controller_trial.config != NULL) {
            keep_voter_trial(broker, voter, incarnation_id);
        }
    }
    if (broker->settings->roles & BROKER_ROLE_BROKER) {
        keep_broker_links(broker, broker->settings->inter_broker_listener, false);
    }
    if (self->broker_trial.config != NULL) {
        keep_broker_links(broker, self->broker_trial.config->listener, true);
    }
    HASH_FOREACH(link, broker->link_probes.links) {
        if (link->is_needed) {
            link->is_needed = false;
        } else {
            free_link(broker, link);
        }
    }
}

static void shorten_interval(struct node_link *link)
{
    link->due_ms = MIN(link->due_ms, link->began_ms + INTERVAL_MS);
}

/* Replication may notice a failure long before the link's next probe. */
static void follow_replication(void *ctx, const struct replication_link *used)
{
    struct node_link *link = find_link(ctx, (struct link_key){.peer_id = used->broker_id});
    if (link != NULL && link->state == LINK_OK && used->is_outbound_lost) {
        link->state = LINK_UNKNOWN;
        err_set(&link->message, "replication gets no response");
        shorten_interval(link);
    }
}

static void on_timer(struct env_timer *timer)
{
    struct broker *broker = CONTAINER_OF(timer, struct broker, link_probes.timer);
    int64_t now_ms = env_now_ms(broker->env);
    int64_t wake_ms = now_ms + REVIEW_MS;
    struct node_link *next = NULL;
    follow_metadata(broker);
    if (broker->replicas != NULL) {
        replicas_each_link(broker->replicas, follow_replication, broker);
    }
    HASH_FOREACH(link, broker->link_probes.links) {
        if (link->phase == PROBE_IDLE && (link->key.is_controller || !link->is_peer_down) &&
            link->due_ms < wake_ms) {
            next = link;
            wake_ms = link->due_ms;
        }
    }
    if (next != NULL && wake_ms <= now_ms) {
        start_probe(next);
    }
    env_timer_set(broker->env, timer, MAX(wake_ms, broker->link_probes.next_probe_ms));
}

void link_probes_update(struct broker *broker)
{
    struct link_probes *self = &broker->link_probes;
    int64_t now_ms = env_now_ms(broker->env);
    if (broker->phase >= BROKER_STOPPING || server_is_only_node(broker)) {
        return;
    }
    if (self->timer.fire == NULL) {
        self->timer.fire = on_timer;
        self->started_ms = now_ms;
    }
    env_timer_set(broker->env, &self->timer, MAX(now_ms, self->next_probe_ms));
}

enum link_state link_probes_state(const struct broker *broker, int32_t peer_id, bool is_controller)
{
    const struct node_link *link =
        find_link(broker, (struct link_key){.peer_id = peer_id, .is_controller = is_controller});
    return link != NULL ? link->state : LINK_UNKNOWN;
}

void link_probes_set_trial(struct broker *broker, struct trial_channel controller,
                           struct trial_channel inter_broker)
{
    HASH_FOREACH(link, broker->link_probes.links) {
        if (link->key.is_trial) {
            free_link(broker, link);
        }
    }
    broker->link_probes.controller_trial = controller;
    broker->link_probes.broker_trial = inter_broker;
    link_probes_update(broker);
}

bool link_probes_find_failed_trial(const struct broker *broker, struct err_text *why)
{
    HASH_FOREACH(link, broker->link_probes.links) {
        /* A peer that is starting may not have loaded its credentials yet. */
        if (!link->key.is_trial || !is_credential_failure(link->state) || link->is_peer_down) {
            continue;
        }
        /* If the same settings fail already, the peer may be at fault, and the link is reported. */
        if (broker->settings->restart_settings != NULL ||
            link_probes_state(broker, link->key.peer_id, link->key.is_controller) == LINK_OK) {
            err_set(why, "listener %s: the credentials on disk fail with %s %d: %s",
                    channel_of(link)->listener, role_of(link), link->key.peer_id,
                    link->message.text);
            return true;
        }
    }
    return false;
}

static void list_links(struct broker *broker, struct request *request,
                       struct describe_links_response *response)
{
    const struct describe_links_request *body = request->body;
    API_RESERVE(request, response->links, HASH_COUNT(broker->link_probes.links));
    HASH_FOREACH(link, broker->link_probes.links) {
        if (link->key.is_trial) {
            continue;
        }
        int64_t age_ms = link->probed_ms < 0 ? -1 : env_now_ms(broker->env) - link->probed_ms;
        enum link_state state = link->state;
        if (state != LINK_OK) {
            shorten_interval(link);
        } else if (body->max_age_ms >= 0) {
            bool is_outdated = age_ms > body->max_age_ms;
            state = is_outdated ? LINK_UNKNOWN : LINK_OK;
            /* The links keep their random order, so that the nodes do not all probe one peer. */
            link->due_ms =
                MIN(link->due_ms, link->began_ms + (is_outdated ? 0 : WATCHED_INTERVAL_MS));
            link->is_for_verdict = true;
        }
        if (state == LINK_OK && !body->includes_working) {
            continue;
        }
        response->links.items[response->links.count++] = (struct describe_links_response_link){
            .peer_id = link->key.peer_id,
            .is_controller = link->key.is_controller,
            .address = wire_str(arena_strdup(&request->arena, link->address)),
            .state = (int8_t)state,
            .message = wire_str(arena_strdup(&request->arena, link->message.text)),
            .age_ms = age_ms,
            .round_trip_us = state == LINK_OK ? link->round_trip_us : -1,
            .clock_offset_ms = link->clock_offset_ms};
    }
    if (response->links.count > 0) {
        link_probes_update(broker);
    }
}

void link_probes_describe(void *ctx, struct request *request)
{
    struct broker *broker = ctx;
    const struct describe_links_request *body = request->body;
    struct describe_links_response *response = api_response(request);
    response->cluster_id = wire_str(broker->cluster_id);
    response->node_id = broker->node_id;
    response->wall_ms = env_wall_ms(broker->env);
    response->uptime_ms = env_now_ms(broker->env) - broker->link_probes.started_ms;
    if (!body->is_probe) {
        list_links(broker, request, response);
    }
    request_respond(request, response);
}

void link_probes_add_metrics(const struct broker *broker, struct samples *out)
{
    HASH_FOREACH(link, broker->link_probes.links) {
        if (link->key.is_trial) {
            continue;
        }
        char id[16];
        snprintf(id, sizeof id, "%d", link->key.peer_id);
        const struct labels *peer = samples_label(out, NULL, "peer", id);
        samples_add(out, METRIC_NODE_LINK_DOWN, samples_label(out, peer, "role", role_of(link)),
                    is_broken(link));
    }
}

void link_probes_stop(struct broker *broker)
{
    env_timer_cancel(broker->env, &broker->link_probes.timer);
    HASH_FOREACH(link, broker->link_probes.links) {
        free_link(broker, link);
    }
}
