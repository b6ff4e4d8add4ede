/* A Kafka client that routes requests to the brokers of a cluster, like Kafka's NetworkClient.
 *
 * It performs no I/O itself: the owner supplies a transport and the current time. Each address has
 * at most one connection, opened on demand. The bootstrap servers and then the discovered brokers
 * are tried until one responds. Broker addresses come from Metadata requests sent on demand, and
 * from the caller's own Metadata and DescribeCluster responses.
 *
 * Failure modes: a lost connection fails its in-flight requests, and is reopened on demand with
 * exponential backoff. Requests are never resent. The caller handles retries and the error codes
 * inside responses.
 *
 * After every call, the owner schedules cluster_tick for cluster_next_deadline. Requests are sent
 * from a tick or a transport event, never from within cluster_send.
 *
 * `done` callbacks run only from cluster_tick and the three transport events. They may call
 * cluster_send and cluster_forget_coordinator, but must not free the cluster. */
#pragma once

#include "common/client/conn.h"

struct cluster;
struct cluster_link; /* a broker address and its connection */

struct cluster_transport {
    /* Starts connecting and returns a non-NULL handle. The transport reports the result later, by
     * passing `link` to the event functions below. `host` is valid only during the call. */
    void *(*connect)(void *ctx, const char *host, uint16_t port, struct cluster_link *link);
    /* Sends a complete, length-prefixed frame. Takes ownership of the reference. */
    void (*send)(void *ctx, void *handle, struct buf *frame);
    /* Closes the connection. The transport must not report further events for it. */
    void (*close)(void *ctx, void *handle);
};

enum { CLIENT_HOST_BYTES = 256 };

struct client_address {
    char host[CLIENT_HOST_BYTES]; /* an IPv6 address is stored without brackets */
    uint16_t port;                /* 0 if no port was given */
};
/* Parses HOST, HOST:PORT or [IPV6]:PORT. On ERR_INVALID, the message does not repeat the input. */
enum err client_address_parse(const char *s, struct client_address *out, struct err_text *text);
/* Returns true if two bootstrap lists share an address. Host names are not resolved. */
bool client_address_lists_overlap(const char *first, const char *second);

struct cluster_options {
    const char *client_id; /* optional; NULL if not set */
    int64_t connect_ms;    /* timeout for connecting, including the handshake */
    int64_t backoff_ms;    /* initial reconnect backoff, doubled after each failure */
    int64_t backoff_limit_ms;
    /* Creates the SASL session for each new connection. NULL disables authentication. */
    client_sasl_create *create_sasl;
    void *sasl_ctx;
    /* Advice for the user that is appended to the error message when a broker's advertised address
     * is unreachable. A static string, or NULL. */
    const char *unreachable_hint;
    /* Examines each response before anything uses it. Returns NULL to accept it, or else a static
     * reason, and the request then fails with ERR_TOO_LARGE. May be NULL. */
    const char *(*check_response)(int16_t api_key, int16_t version, const void *response);
    /* The client tries this address first if it is one of its own, and stores here the bootstrap
     * server that responded first. Clients that share it wait only once for silent servers. It may
     * be NULL, and must otherwise outlive the client. */
    struct client_address *preferred;
    /* CLUSTER_ANY requests go to a node with the newest metadata. To compare the nodes, the client
     * connects to several of them, which can delay such a request by up to half of its timeout. */
    bool prefers_newest_metadata;
    /* A request for a broker is sent only if its address leads to that broker (KIP-1242). */
    bool verifies_brokers;
    bool waits_out_throttles; /* See client_conn_wait_out_throttles(). */
};
/* Returns the defaults: a 10 s connect timeout, backoff from 100 ms to 2 s, no client ID and no
 * SASL. */
struct cluster_options cluster_options_default(void);

/* Creates a client without connecting. `bootstrap` is HOST:PORT[,HOST:PORT...], where the port
 * defaults to 9092 and IPv6 addresses need brackets; anything else is ERR_INVALID. Strings are
 * copied. `transport` must outlive the cluster. */
enum err cluster_new(const char *bootstrap, const struct cluster_options *options,
                     const struct cluster_transport *transport, void *transport_ctx,
                     struct cluster **out, struct err_text *text);
/* Closes every connection and discards pending requests without calling `done`. */
void cluster_free(struct cluster *c);

/* Whatever its target, a request that only the controller serves goes there if the brokers do not
 * forward it, as in a cluster with ZooKeeper. */
enum cluster_target_kind {
    CLUSTER_ANY,    /* the connected broker with the fewest in-flight requests */
    CLUSTER_BROKER, /* the broker with ID `broker_id` */
    CLUSTER_NODE, /* the broker or voter `broker_id`; only for the console's admin_client_send() */
    CLUSTER_COORDINATOR /* the coordinator of `group` */
};

struct cluster_target {
    enum cluster_target_kind kind;
    int32_t broker_id;
    const char *group;
};

static inline struct cluster_target cluster_any(void)
{
    return (struct cluster_target){CLUSTER_ANY, -1, NULL};
}

static inline struct cluster_target cluster_broker(int32_t broker_id)
{
    return (struct cluster_target){CLUSTER_BROKER, broker_id, NULL};
}

static inline struct cluster_target cluster_node(int32_t node_id)
{
    return (struct cluster_target){CLUSTER_NODE, node_id, NULL};
}

static inline struct cluster_target cluster_coordinator(const char *group)
{
    return (struct cluster_target){CLUSTER_COORDINATOR, -1, group};
}

/* Queues a request. `request` and target.group are copied, but the body must stay valid until
 * `done` runs. The timeout covers lookups, connecting and the response.
 *
 * `done` may receive these errors:
 * - ERR_TIMEOUT, or ERR_UNSUPPORTED if there is no common API version;
 * - ERR_NOT_FOUND if the cluster has no such broker;
 * - ERR_STALE if the broker's address leads to another node;
 * - a transport error, such as ERR_REFUSED, ERR_UNREACHABLE or ERR_CLOSED;
 * - ERR_CORRUPT for a malformed response;
 * - ERR_BUSY or ERR_ACCESS, with kafka_error set, if the coordinator lookup failed.
 *
 * Only client_result.not_sent proves that the request had no effect. */
void cluster_send(struct cluster *c, struct cluster_target target,
                  const struct client_request *request, int64_t now_ms);
/* Closes the connection to a broker if it owes responses, so that later requests do not wait for
 * them. Their `done` callbacks run with ERR_TIMEOUT. Do not call this from such a callback. */
void cluster_abandon_requests(struct cluster *c, int32_t broker_id, int64_t now_ms);
/* Discards the cached coordinator of a group. Call this after NOT_COORDINATOR. */
void cluster_forget_coordinator(struct cluster *c, const char *group);

struct cluster_node {
    int32_t id;
    const char *host;
    uint16_t port;
    const char *rack; /* optional; NULL if not set */
};

/* Returns the known brokers, sorted by ID. The array is valid until the cluster is next
 * modified. */
const struct cluster_node *cluster_brokers(const struct cluster *c, size_t *count);
/* Returns the cluster ID, or NULL before the first Metadata or DescribeCluster response. */
const char *cluster_id(const struct cluster *c);
int32_t cluster_controller_id(const struct cluster *c); /* -1 if the controller is unknown */
/* True if the client is connected to KRaft controllers instead of brokers (KIP-919). In that case
 * cluster_brokers lists the controllers, cluster_controller_id is the active controller, and
 * broker-only APIs fail with ERR_UNSUPPORTED. */
bool cluster_uses_controller_endpoints(const struct cluster *c);
/* Returns the connection to a broker, or NULL if none is ready. The pointer is valid until the
 * cluster is next modified. */
const struct client_conn *cluster_conn(const struct cluster *c, int32_t broker_id);
/* Returns the error that ended the last connection or attempt to connect to a broker, and sets
 * `text`. Returns ERR_NONE if there is none, if the broker is connected, or if it is unknown.
 * Returns ERR_STALE if the connection leads to another node. */
enum err cluster_connect_error(const struct cluster *c, int32_t broker_id, struct err_text *text);
/* Returns the highest metadata offset that a connected node has reported, or -1. */
int64_t cluster_newest_metadata_offset(const struct cluster *c);
/* Returns the latest client_conn_throttled_until() of the open connections. */
int64_t cluster_throttled_until(const struct cluster *c);
/* True if every bootstrap server and known broker has failed since the last successful connection.
 * `text` receives each address with its error. */
bool cluster_unreachable(const struct cluster *c, struct err_text *text);
/* True if the cluster is unreachable because SASL or TLS authentication failed at every address.
 * Retrying will not help until the configuration changes. */
bool cluster_auth_failed(const struct cluster *c);

void cluster_tick(struct cluster *c, int64_t now_ms);
/* Returns the time of the next cluster_tick: INT64_MAX for never, INT64_MIN for immediately. */
int64_t cluster_next_deadline(const struct cluster *c);

/* The network layer calls the next three functions when a connection opens, receives a frame or
 * closes. Any of them may close the connection through the transport's `close` callback. `link`
 * must not be used once the connection has been closed by either side. */
void cluster_link_connected(struct cluster_link *link, int64_t now_ms);
/* Delivers a received frame without its length prefix. Takes ownership of the reference. */
void cluster_link_frame(struct cluster_link *link, struct buf *frame, int64_t now_ms);
/* Reports a lost connection or a failed connection attempt. `why` need not include the address. */
void cluster_link_closed(struct cluster_link *link, enum err reason, const char *why,
                         int64_t now_ms);
/* See client_conn_partial_frame(). A transport need not call this. */
bool cluster_link_partial_frame(struct cluster_link *link, size_t received_bytes, int64_t now_ms);
/* Returns the transport_ctx that was passed to cluster_new. */
void *cluster_link_ctx(const struct cluster_link *link);
