/* Sends Raft requests to other nodes. Each request is copied, by encoding and decoding it, because
 * it may have to wait for a connection after the caller has freed the original. A new request to a
 * voter cancels the previous request to that voter. */
#include "broker/rpc/quorum_client.h"

#include "broker/metrics/counters.h"
#include "broker/rpc/node_client.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/begin_quorum_epoch.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/vote.h"

/* The voter set can change. When the peer table is full, the least recently used slot is reused. */
enum { PEERS_MAX = 64 };

enum { DESCRIBE_TIMEOUT_MS = 5000 };

struct peer {
    struct quorum_client *peers;
    int32_t id;
    char host[256];
    uint16_t port;
    struct node_client *client; /* NULL if the slot is free. */
    uint64_t used;
    struct peer_outage outage;
    struct logger_limit mismatch_error;
    /* The request that fetches the peer's cluster id after an INCONSISTENT_CLUSTER_ID error. The
     * address of this field also serves as the callback context. */
    struct describe_cluster_request describe;
    /* The remaining fields describe the request in flight. */
    uint64_t token; /* 0 if no request is in flight. */
    int16_t api_key;
    struct wire_out encoded;
    struct arena arena;
    void *body;
    struct env_post failure; /* Reports a request that could not be copied. */
};

struct quorum_client {
    struct env *env;
    struct channel_config channel;
    const char *cluster_id;
    struct quorum *quorum;
    /* A request counter, used as a logical clock to find the least recently used peer. */
    uint64_t clock;
    /* Clients to free later, because a client cannot be freed from its own callback. */
    struct node_client **retired;
    size_t retired_count;
    size_t retired_capacity;
    struct env_post cleanup;
    struct peer peers[PEERS_MAX];
};

static void clear_request(struct peer *peer)
{
    if (peer->token != 0) {
        env_post_cancel(peer->peers->env, &peer->failure);
    }
    peer->token = 0;
    wire_out_free(&peer->encoded);
    arena_free(&peer->arena);
    MEM_FREE_AND_NULL(peer->body);
}

static struct err_text name_of(int32_t id, const char *host, uint16_t port)
{
    struct err_text name;
    err_set(&name, "%s %" PRId32 " at %s:%u", id >= 0 ? "voter" : "bootstrap server",
            id >= 0 ? id : -1 - id, host, (unsigned)port);
    return name;
}

static const char *address_source(const struct peer *peer)
{
    const struct quorum *quorum = peer->peers->quorum;
    if (peer->id < 0) {
        return "controller.quorum.bootstrap.servers";
    }
    return quorum != NULL && quorum_kraft_version(quorum) > 0
               ? "that node's advertised.listeners, or --initial-controllers in a new cluster"
               : "controller.quorum.voters";
}

void quorum_client_log_unreachable(struct env *env, struct peer_outage *outage, int32_t id,
                                   const char *host, uint16_t port, const char *cause,
                                   const char *source)
{
    struct err_text name = name_of(id, host, port);
    size_t length = strlen(name.text);
    if (strncmp(cause, name.text, length) == 0 && strncmp(cause + length, ": ", 2) == 0) {
        cause += length + 2; /* The node's name would otherwise appear twice. */
    }
    int64_t now_ms = env_now_ms(env);
    if (now_ms >= outage->expires_ms) {
        outage->warning.window_end_ms = now_ms + PEERS_WARNING_DELAY_MS;
        env_info(env, "cannot reach %s: %s", name.text, cause);
    } else if (logger_limit_is_first(&outage->warning, now_ms, PEERS_WARNING_INTERVAL_MS)) {
        env_warn(env, "cannot reach %s: %s. Retrying; if that node is running, check %s", name.text,
                 cause, source);
    }
    outage->expires_ms = now_ms + PEERS_WARNING_INTERVAL_MS;
}

static void log_mismatch(void *ctx, const struct client_result *reply)
{
    struct peer *peer = CONTAINER_OF(ctx, struct peer, describe);
    const struct describe_cluster_response *response = reply->response;
    bool known = response != NULL && response->cluster_id.size > 0;
    struct wire_str theirs = known ? response->cluster_id : wire_str("(id not available)");
    struct err_text name = name_of(peer->id, peer->host, peer->port);
    env_error(peer->peers->env,
              "INCONSISTENT_CLUSTER_ID: %s belongs to cluster %.*s, but this node belongs to "
              "cluster %s (meta.properties). If the address is wrong, correct %s. If a node has "
              "the wrong id, correct or unset its cluster.id and restart it with new log.dirs and "
              "without its old log.dirs.state.file",
              name.text, (int)theirs.size, theirs.data, peer->peers->cluster_id,
              address_source(peer));
}

/* Returns true if a Fetch, Vote or BeginQuorumEpoch response has the error INCONSISTENT_CLUSTER_ID.
 * These are the first requests that a node sends to a peer. */
static bool is_mismatch(int16_t api_key, const void *response)
{
    enum kafka_error error = KAFKA_NONE;
    if (api_key == WIRE_FETCH) {
        error = ((const struct fetch_response *)response)->error_code;
    } else if (api_key == WIRE_VOTE) {
        error = ((const struct vote_response *)response)->error_code;
    } else if (api_key == WIRE_BEGIN_QUORUM_EPOCH) {
        error = ((const struct begin_quorum_epoch_response *)response)->error_code;
    }
    return error == KAFKA_INCONSISTENT_CLUSTER_ID &&
           !quorum_is_divergence_refusal(api_key, response);
}

static void log_failure(struct peer *peer, const struct client_result *reply)
{
    struct env *env = peer->peers->env;
    /* Do not warn about a voter that is too old to support pre-vote (KIP-996); the election code
     * handles that case. */
    if (reply->error == ERR_UNSUPPORTED && peer->api_key == WIRE_VOTE) {
        return;
    }
    if (reply->error != ERR_NONE) {
        quorum_client_log_unreachable(env, &peer->outage, peer->id, peer->host, peer->port,
                                      reply->error_message, address_source(peer));
        return;
    }
    if (env_now_ms(env) < peer->outage.expires_ms) {
        env_info(env, "%s is now reachable", name_of(peer->id, peer->host, peer->port).text);
        peer->outage = (struct peer_outage){0};
    }
    if (is_mismatch(peer->api_key, reply->response) &&
        logger_limit_is_first(&peer->mismatch_error, env_now_ms(env), PEERS_WARNING_INTERVAL_MS)) {
        /* The error response does not contain the other node's cluster id, so fetch it with
         * DescribeCluster for the log message. */
        peer->describe.endpoint_type = ENDPOINT_CONTROLLERS;
        struct client_request request =
            client_request_of(WIRE_DESCRIBE_CLUSTER, &peer->describe, DESCRIBE_TIMEOUT_MS,
                              log_mismatch, &peer->describe);
        node_client_send(peer->client, &request);
    }
}

static void on_response(void *ctx, const struct client_result *reply)
{
    struct peer *peer = ctx;
    ASSERT(peer->token != 0);
    uint64_t token = peer->token;
    if (reply->frame != NULL) {
        counters_add(peer->peers->env->counters, METRIC_QUORUM_RESPONSES, 1);
        counters_add(peer->peers->env->counters, METRIC_QUORUM_BYTES_IN,
                     (int64_t)reply->frame->size);
    }
    clear_request(peer);
    log_failure(peer, reply);
    if (peer->peers->quorum != NULL) {
        quorum_on_response(peer->peers->quorum, token, reply->error, reply->response);
    }
}

static void on_copy_failed(struct env_post *post)
{
    on_response(
        CONTAINER_OF(post, struct peer, failure),
        &(struct client_result){.error = ERR_INVALID,
                                .error_message = "internal error: the request cannot be encoded"});
}

/* Copies the request into peer->body. Returns false if the request cannot be encoded. */
static bool copy_request(struct peer *peer, const struct quorum_outbound_request *send)
{
    const struct wire_message *message = wire_api_of(send->api_key)->request;
    if (wire_encode(message, send->max_version, send->body, &peer->encoded) != ERR_NONE) {
        return false;
    }
    peer->body = mem_zalloc(wire_message_size(message));
    struct wire_in in = wire_in_of(peer->encoded.bytes.data, peer->encoded.bytes.size);
    return wire_decode(message, send->max_version, &in, peer->body, &peer->arena) == ERR_NONE;
}

static void disconnect_peer(struct peer *peer)
{
    if (peer->client != NULL) {
        if (peer->token != 0) {
            node_client_cancel(peer->client, peer);
        }
        node_client_cancel(peer->client, &peer->describe);
        struct quorum_client *peers = peer->peers;
        *MEM_PUSH(peers->retired, peers->retired_count, peers->retired_capacity) = peer->client;
        env_post(peers->env, &peers->cleanup);
        peer->client = NULL;
    }
    clear_request(peer);
}

static void free_retired(struct quorum_client *peers)
{
    while (peers->retired_count > 0) {
        node_client_free(peers->retired[--peers->retired_count]);
    }
}

static void on_cleanup(struct env_post *post)
{
    free_retired(CONTAINER_OF(post, struct quorum_client, cleanup));
}

static struct peer *find_slot(struct quorum_client *peers, int32_t id)
{
    struct peer *slot = &peers->peers[0];
    FOR_EACH_MUTABLE(peer, peers->peers, PEERS_MAX) {
        if (peer->client != NULL && peer->id == id) {
            return peer;
        }
        if (slot->client != NULL && (peer->client == NULL || peer->used < slot->used)) {
            slot = peer;
        }
    }
    return slot;
}

static struct peer *connect_peer(struct quorum_client *peers,
                                 const struct quorum_outbound_request *send)
{
    struct peer *peer = find_slot(peers, send->to);
    bool same_address = peer->client != NULL && peer->id == send->to && peer->port == send->port &&
                        strcmp(peer->host, send->host) == 0;
    if (!same_address) {
        struct err_text name = name_of(send->to, send->host, send->port);
        disconnect_peer(peer);
        peer->outage = (struct peer_outage){0};
        peer->mismatch_error = (struct logger_limit){0};
        snprintf(peer->host, sizeof peer->host, "%s", send->host);
        peer->peers = peers;
        peer->id = send->to;
        peer->port = send->port;
        peer->client =
            node_client_new(peers->env, &peers->channel, name.text, send->host, send->port);
    }
    peer->used = ++peers->clock;
    return peer;
}

static void send_to(void *ctx, const struct quorum_outbound_request *send)
{
    struct quorum_client *peers = ctx;
    struct peer *peer = connect_peer(peers, send);
    ASSERT(send->token != 0);
    if (peer->token != 0) {
        node_client_cancel(peer->client, peer);
        clear_request(peer);
    }
    peer->token = send->token;
    peer->api_key = send->api_key;
    env_post_init(&peer->failure, on_copy_failed);
    if (!copy_request(peer, send)) {
        env_post(peers->env, &peer->failure);
        return;
    }
    struct client_request request =
        client_request_of(send->api_key, peer->body, send->timeout_ms, on_response, peer);
    request.min_version = send->min_version;
    request.max_version = send->max_version;
    counters_add(peers->env->counters, METRIC_QUORUM_REQUESTS, 1);
    counters_add(peers->env->counters, METRIC_QUORUM_BYTES_OUT, (int64_t)peer->encoded.bytes.size);
    node_client_send(peer->client, &request);
}

struct quorum_client *quorum_client_new(struct env *env, const struct channel_config *channel,
                                        const char *cluster_id)
{
    struct quorum_client *peers = mem_zalloc(sizeof *peers);
    peers->env = env;
    peers->channel = *channel;
    peers->cluster_id = cluster_id;
    env_post_init(&peers->cleanup, on_cleanup);
    return peers;
}

struct quorum_transport quorum_client_sender(struct quorum_client *peers)
{
    return (struct quorum_transport){.send = send_to, .ctx = peers};
}

void quorum_client_attach(struct quorum_client *peers, struct quorum *quorum)
{
    peers->quorum = quorum;
}

void quorum_client_free(struct quorum_client *peers)
{
    if (peers == NULL) {
        return;
    }
    for (int32_t i = 0; i < PEERS_MAX; i++) {
        node_client_free(peers->peers[i].client);
        clear_request(&peers->peers[i]);
    }
    free_retired(peers);
    env_post_cancel(peers->env, &peers->cleanup);
    mem_free(peers->retired);
    mem_free(peers);
}
