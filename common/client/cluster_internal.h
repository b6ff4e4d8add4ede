/* Private declarations of the cluster client. */
#pragma once

#include "common/base/hash.h"
#include "common/base/list.h"
#include "common/base/min_heap.h"
#include "common/client/cluster.h"
#include "common/client/conn.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/metadata.h"

/* Writes the error message "PEER: WHY" to `text`. The broker address `peer` is omitted if `why`
 * already contains it. */
void client_err_of_peer(struct err_text *text, const char *peer, const char *why);

/* The backoff after an authentication failure. Rapid retries could get the account locked. */
enum { CLUSTER_AUTH_BACKOFF_MS = 30000 };

enum link_state { LINK_IDLE, LINK_CONNECTING, LINK_HANDSHAKING, LINK_READY };

/* What is known about the node at the other end of the current connection. */
struct link_identity {
    bool is_asking;
    int32_t asked_id;  /* -1 if the response no longer applies */
    int32_t broker_id; /* -1 until a broker has confirmed its id */
    int32_t *refuted_ids;
    size_t refuted_count;
    size_t refuted_capacity;
    int64_t reconnect_ms; /* INT64_MAX unless an id was refuted */
};

/* A broker address and its connection, if there is one. */
struct cluster_link {
    struct list node;
    struct cluster *cluster;
    char *host;
    uint16_t port;
    char *name;     /* the address as "host:port", for error messages */
    bool bootstrap; /* listed in the bootstrap servers */
    bool known;     /* the latest cluster metadata lists a broker at this address */
    bool was_ready; /* has completed a handshake at least once */
    bool tried; /* True if this address has failed in the current search for a reachable broker. */
    bool auth_failed;   /* SASL or TLS authentication failed */
    bool address_stale; /* metadata must be refreshed before reconnecting */
    enum link_state state;
    void *handle;             /* the transport's socket handle; NULL while disconnected */
    struct client_conn *conn; /* the connection's protocol state; NULL while disconnected */
    int64_t deadline_ms;      /* deadline for connecting and the handshake */
    int64_t backoff_ms;
    int64_t retry_ms;     /* earliest time of the next connection attempt */
    struct err_text why;  /* message of the last failure, or "" */
    int64_t tried_ms;     /* when `tried` was last set */
    enum err error;       /* the code that belongs to `why` */
    int64_t handshake_ms; /* how long connecting and the handshake took */
    /* While the link is ready: the node's last applied metadata offset or -1, and when it was read.
     */
    int64_t metadata_offset;
    int64_t metadata_read_ms;
    bool is_surveyed; /* the survey that began at surveyed_ms has no response yet */
    int64_t surveyed_ms;
    struct link_identity identity;
};

/* A request that has not completed yet. It stays on the client's `waiting` list until its broker is
 * connected, and then moves to the `sent` list. If it cannot be sent, it moves to the `failed` list
 * until its callback runs. */
struct pending_request {
    struct list node;
    struct heap_node due; /* the request's timeout while it waits to be sent */
    struct cluster *cluster;
    struct client_request request;
    enum cluster_target_kind kind;
    int32_t broker_id;
    struct coordinator *coordinator;
    int64_t deadline_ms;
    /* The client's count of metadata refreshes when the request was queued. If the target broker is
     * still unknown after a later refresh, the request fails. */
    uint64_t lookups_seen;
    bool needs_metadata;       /* waiting for a metadata refresh */
    struct cluster_link *link; /* the connection that the request is waiting for, or was sent on */
    enum err error;
    enum kafka_error kafka_error;
    char *why;
    int64_t created_ms;
};

/* The cached coordinator of a group. Entries are kept until the cluster is freed. */
struct coordinator {
    UT_hash_handle hh;
    struct cluster *cluster;
    char *group;
    int32_t broker_id; /* the coordinator's broker ID, or -1 if unknown */
    bool lookup_in_flight;
    struct wire_str key;
    struct find_coordinator_request request;
};

struct cluster {
    const struct cluster_transport *transport;
    void *transport_ctx;
    struct cluster_options options;
    char *client_id;
    int64_t now_ms; /* the time passed to the latest cluster_tick call */

    struct list links;
    bool needs_any_broker;
    bool unreachable;
    int64_t next_attempt_ms; /* when another address is tried, if none has connected by then */
    bool at_controllers;
    bool lacks_forwarding; /* The brokers do not forward requests to the controller (KIP-590). */

    /* The broker table, sorted by ID. node_links[i] is the connection to nodes[i]. */
    struct cluster_node *nodes;
    struct cluster_link **node_links;
    size_t node_count;
    char *id;
    int32_t controller_id;

    bool needs_metadata;
    bool metadata_in_flight;
    /* The API used to discover nodes: Metadata on brokers, DescribeCluster on controllers. */
    int16_t metadata_api;
    uint64_t lookups; /* number of successful internal metadata requests */
    struct metadata_request metadata_request;
    struct describe_cluster_request controllers_request;
    struct coordinator *coordinators;

    int64_t survey_began_ms;
    int64_t next_survey_ms;
    int64_t survey_wake_ms; /* when a request stops waiting for the survey, or INT64_MAX */

    struct list waiting;
    struct list sent;
    struct list failed;
    struct heap due; /* deadlines of the waiting requests */
    bool dirty;      /* True if the next cluster_tick must try again to send the queued requests. */
};

/* Parses the bootstrap list and adds each server to the connection pool. */
enum err bootstrap_parse(struct cluster *c, const char *bootstrap, struct err_text *text);

/* Copies `request` and adds it to the waiting list. */
void pending_new(struct cluster *c, struct cluster_target target,
                 const struct client_request *request, int64_t now_ms);
/* Fails a request that has not been sent yet. Its callback runs at the end of cluster_tick. */
void pending_fail(struct pending_request *pending, enum err error, enum kafka_error kafka_error,
                  const char *why);

/* Returns the pool entry for an address, creating it if necessary. */
struct cluster_link *link_get(struct cluster *c, const char *host, uint16_t port);
void link_free(struct cluster_link *link);
/* Starts connecting to the broker if it is disconnected and its reconnect backoff has expired. */
void link_ensure_connecting(struct cluster_link *link, int64_t now_ms);
struct cluster_link *links_choose_any(struct cluster *c);
/* Connects to the next untried address, for requests that any broker can handle. */
void links_connect_any(struct cluster *c, int64_t now_ms);
void links_tick(struct cluster *c, int64_t now_ms);
int64_t links_next_deadline(const struct cluster *c);
/* Writes each bootstrap and broker address, with its last connection error, to `text`. */
void links_describe_errors(const struct cluster *c, struct err_text *text);

enum identity_verdict { IDENTITY_ACCEPTED, IDENTITY_UNKNOWN, IDENTITY_MISROUTED };
/* Tells whether requests for a broker may use the link. A link that is not ready is accepted. */
enum identity_verdict identity_judge(const struct cluster_link *link, int32_t broker_id);
/* Explains IDENTITY_MISROUTED, and returns ERR_STALE. */
enum err identity_describe_error(const struct cluster_link *link, int32_t broker_id,
                                 struct err_text *text);
/* Returns true if the link may lead to another cluster. */
bool identity_is_doubtful(const struct cluster_link *link);
/* Sends the requests that resolve IDENTITY_UNKNOWN. */
void identity_verify_all(struct cluster *c, int64_t now_ms);
void identity_forget(struct cluster_link *link);

/* Stores the metadata offset of a node's ApiVersions response. */
void survey_note_versions(struct cluster_link *link, const struct api_versions_response *r);

/* Returns true if a CLUSTER_ANY request must wait until other nodes have been compared with `best`,
 * which is ready. Starts that comparison if it is due. */
bool survey_delays_request(struct pending_request *pending, const struct cluster_link *best,
                           int64_t now_ms);

/* Returns the index of a broker in the broker table, or -1. */
int discovery_find_broker(const struct cluster *c, int32_t id);
struct coordinator *discovery_get_coordinator(struct cluster *c, const char *group);
void discovery_free(struct cluster *c);
/* Returns the connection pool entry of the request's target broker. Returns NULL if the broker is
 * still being discovered or the request has failed. */
struct cluster_link *discovery_resolve(struct pending_request *pending, int64_t now_ms);
/* Queues a metadata request if one is needed and none is in flight. Returns true if it did. */
bool discovery_start(struct cluster *c, int64_t now_ms);
/* Updates the broker table from a Metadata or DescribeCluster response. Ignores other APIs. */
void discovery_apply_response(struct cluster *c, int16_t api_key, const void *response);
/* Discards the cached group coordinators that are on the disconnected broker. */
void discovery_on_disconnect(struct cluster_link *link);
