/* Request handlers, one file per Kafka API. A handler receives a decoded request, calls other
 * modules through struct api_context, and responds with request_respond().
 *
 * A handler either responds before it returns or delays the request: it sets `cancel` and responds
 * from a later callback. A connection's requests start in order (enum api_order). If the
 * connection closes first, the server calls `cancel` and frees the request; the handler must then
 * stop waiting and must not respond. */
#pragma once

#include "broker/api/access.h"
#include "broker/api/producer_sequence_guard.h"
#include "broker/api/redirect.h"
#include "broker/api/statistics/statistics.h"
#include "broker/env/history_event.h"
#include "broker/env/scheduler.h"
#include "broker/metrics/client_table.h"
#include "broker/security/principal.h"

struct api_call;
struct request;
struct api_row;
struct client_job;

/* The maximum memory that decoding one request may allocate, which is enough for a million
 * partitions. Without this limit, a request with tens of millions of array elements could exhaust
 * the broker's memory. */
enum { API_DECODED_MAX_BYTES = 64 << 20 };
/* Decoding may allocate this much whatever the settings are. */
enum { API_DECODED_MIN_BYTES = 1 << 20 };

enum api_listener { API_BROKER = 1, API_CONTROLLER = 2 };

/* The modules and server callbacks that handlers use. The server fills this in at startup. */
struct api_context {
    struct env *env;
    const struct broker_settings *settings;
    int32_t broker_id;
    const char *cluster_id;      /* The server sets the cluster id before it serves clients. */
    bool auto_create_topics;     /* auto.create.topics.enable */
    int32_t fetch_max_bytes;     /* fetch.max.bytes */
    int32_t max_request_entries; /* max.request.entries */
    struct fetch_sessions *fetch_sessions;
    struct client_quotas *quotas;
    struct client_table *clients;
    struct access_audit *access_audit;
    struct node_activity *activity; /* NULL on a dedicated controller. */
    struct telemetry *telemetry;
    struct metadata_cache *metadata_cache;
    uint64_t quota_tickets;    /* The latest request->quota_ticket. */
    struct counters *counters; /* The same as env->counters. */
    bool rack_aware;           /* replica.selector.class is RackAwareReplicaSelector */
    /* The committed metadata. Pointers into it are valid only during one event-loop callback. */
    const struct image *image;
    struct authorizer *authorizer; /* NULL unless authorizer.class.name is set. */
    bool acls_loaded;              /* The node has caught up with the metadata log at least once. */
    struct quorum *quorum;         /* NULL until the log directories are formatted. */
    struct replica_manager *replicas;
    struct tier *tier; /* NULL unless tiered storage is enabled. */
    struct groups *groups;
    struct transactions *transactions;
    struct share_coordinator *share_coordinator;
    struct shares *shares;
    struct topic_creator *topic_creator;
    struct produce_forwarding *produce_forwarding;
    struct log_dir **dirs;
    int dir_count;
    /* Sends a request to the active controller. `call` must stay valid until its `done` callback
     * runs. */
    void (*controller_submit)(void *ctx, struct api_call *call);
    /* Cancels a request to the controller; its `done` callback will not run. */
    void (*controller_cancel)(void *ctx, struct api_call *call);
    void *controller_client;                    /* The `ctx` of those two functions. */
    const struct image_feature_range *features; /* The feature ranges that this build supports. */
    int32_t feature_count;
    /* A finished request is handed back to the network layer, which frees it, through one of these
     * two callbacks. send_response sends the encoded response, if there is one. drop_connection
     * logs the reason `why`, and closes the client's connection after the earlier responses. */
    void (*send_response)(void *ctx, struct request *request);
    void (*drop_connection)(void *ctx, struct request *request, const char *why);
    /* Pauses (if `held` is true) or resumes the reading of further requests from this request's
     * connection. An API_PIPELINED handler holds the connection until its changes are applied. */
    void (*mute_connection)(void *ctx, struct request *request, bool muted);
    /* Sets whether a network thread may validate the connection's later batches before they are
     * authorized. */
    void (*validate_ahead)(void *ctx, struct request *request, bool enabled);
    /* Stops reading from the request's connection until request->throttled_until_ms, because its
     * client has exceeded the named quota. */
    void (*throttle_connection)(void *ctx, struct request *request, const char *quota);
    /* Handles SaslHandshake and SaslAuthenticate, which change the state of the connection. */
    void (*authenticate)(void *ctx, struct request *request);
    void (*ping)(void *ctx, struct request *request); /* Handles the private Ping API. */
    void (*relay)(struct request *request);           /* Handles the private Relay API. */
    void (*describe_links)(void *ctx, struct request *request);
    void (*describe_metrics)(struct request *request); /* Handles STATISTICS_METRICS. */
    /* Returns the `numbers` of dirs[dir_index], or of the node for -1, in the request's arena. */
    struct wire_bytes (*render_numbers)(struct request *request, int dir_index);
    void *ctx;
    /* The record batch validation jobs that are running on worker threads. The server initializes
     * the list. */
    struct list validations;
    void (*drained)(void *ctx); /* The callback passed to api_drain(). */
    struct sequence_guard sequence_guard;
    struct redirected_writers redirected_writers;
    struct api_statistics statistics;
    /* ListOffsets lookups whose client has disconnected. The server initializes the list. */
    struct list orphans;
    struct list skips; /* The SkipDamage calls that a log has not finished. Initialized likewise. */
};

/* Waits for the request handlers' worker jobs at shutdown; call it after closing all connections.
 * Returns true if no job is running. Otherwise returns false and calls `drained` with api->ctx when
 * the last job ends. */
bool api_drain(struct api_context *api, void (*drained)(void *ctx));
/* Frees the offset lookups and validation jobs that cancelled requests left behind. Call this at
 * shutdown, after the logs have been freed. */
void api_free_orphans(struct api_context *api);

/* The origin of a request. For a forwarded request, the principal and the address are those of the
 * original client, and the port is 0. */
struct request_context {
    struct principal *principal;    /* Never NULL. The request holds a reference. */
    struct memory_account *account; /* The client's memory. The request holds a reference. */
    enum api_listener listener;
    bool uses_tls;             /* The response is encrypted, so it cannot use sendfile. */
    const char *listener_name; /* The listener that received the request, such as "PLAINTEXT". */
    struct env_peer peer;
    int64_t connected_ms; /* When the connection was accepted, in monotonic time, or 0. */
    bool is_recovery_login;
    uint64_t audit_client; /* From access_audit_new_client(), or 0 without a connection. */
    /* From the connection's ApiVersions, or NULL. A handler may read it only before it returns. */
    const struct client_software *software;
};

struct request {
    struct api_context *api;
    const struct api_row *row;
    struct wire_request_header header;
    /* The header of the Envelope in which a broker forwarded this request, or NULL. */
    const struct wire_request_header *envelope;
    const struct api_row *envelope_row; /* Set with `envelope`. */
    /* Set with `local`. Ends the call of a completed request, and frees the request. `failure` is
     * NULL, or the reason for which a client's connection would have been closed. */
    void (*finish_local)(struct request *request, const char *failure);
    struct request_context context;
    struct access_state *access; /* Private to access.c. */
    void *body;                  /* The API's decoded request struct. */
    struct buf *frame;           /* The raw request; strings and bytes in `body` point into it. */
    struct arena arena;          /* Holds the body, the response and the handler's state. */
    void *state;                 /* Private to the handler. */
    size_t state_bytes;          /* An estimate of the handler's memory outside the arena. */
    struct arena adopted_arena;  /* Holds a forwarded response that a worker has decoded. */
    /* The work of a network thread on `frame`, or NULL. It is in `arena`. */
    const struct decoded_frame *decoded;
    /* Called if the client disconnects before the response is ready. A handler that responds
     * asynchronously must set this. */
    void (*cancel)(struct request *request);
    /* An API_SERIAL handler sets this if it makes changes in later callbacks. The connection is not
     * read until the response, as in Kafka, so the client may close it without losing them. */
    bool must_finish;
    /* The response is sent only when the history has stored the node's changes. A handler sets this
     * if the API's row does not have `audit`. */
    bool is_change;
    struct history_wait history_wait; /* Private to the server. */
    /* An API_SERIAL handler sets this to let the connection's next request start, if it has the
     * same API. For any other API it is called, and must make this request and earlier ones respond
     * soon, in a later turn. */
    void (*end_wait)(struct request *request);
    struct scheduler_client *client; /* The connection's. The request holds a reference. */
    struct client_ref counted_as;    /* Zeroed until the client has authenticated. */
    enum kafka_error last_error;     /* The last error code in the response, for `counted_as`. */
    struct loop_topic_choice *topic_choice; /* NULL unless the event loop is being profiled. */
    /* Private to request.c: the handler's pending slice and jobs. */
    void (*resume)(struct request *request);
    struct turn turn;
    struct list jobs;
    /* Private to large_request.c. */
    bool (*step)(struct request *request);
    struct image *image;   /* NULL unless the request is large. */
    bool is_borrowed;      /* A job reads the request's memory. */
    bool is_released;      /* request_free() has been called. */
    int64_t queued_us;     /* How long the request has waited for a turn. */
    int64_t dispatched_us; /* These three are on the clock of env_stopwatch_us(). */
    int64_t delayed_us;    /* When the handler returned without a response, or 0. */
    int64_t completed_us;
    int64_t arrived_ms;     /* When the earlier requests of the connection let this one start. */
    int64_t session_end_ms; /* When the SASL session expires, or INT64_MAX. */
    int64_t throttled_until_ms; /* 0 unless the client has exceeded a quota. */
    int64_t throttled_total_ms;
    /* 0 unless a batch of this Produce request was forwarded to another leader. Then the time at
     * which such forwarding ends, by which the client must have learned of that leader. */
    int64_t forwarding_ends_ms;
    unsigned throttled_kinds;    /* A bit for each enum quota_kind that has delayed the client. */
    uint64_t quota_ticket;       /* The order among requests that have waited for a quota, or 0. */
    const char *quota_client_id; /* The client id as a C string, once a quota has needed it. */
    void *conn;                  /* Private to broker/connections. NULL if `local` is set. */
    struct local_request *local; /* Set if this broker sent the request to itself. */
    struct list *share_sessions; /* The share sessions that end with the connection. */
    struct fetch_set **kept_fetch; /* The connection's field of this name, or NULL. */
    struct list node;              /* Entry in the connection's request queue. */
    struct env_send_part *pieces;  /* The encoded response. The array is in the arena. */
    int piece_count;
    /* The API version in which the response is encoded. It equals the request's version, except
     * that an ApiVersions request of an unknown version gets a version 0 response. */
    int16_t encode_version;
    bool unsupported_version;  /* This is an ApiVersions request of an unknown version (KIP-511). */
    bool has_too_many_denials; /* request_respond() rejects the request instead of responding. */
    bool is_own; /* A local request that acts for no client: no ACL or quota applies. */
    bool close_after_response;
    bool ends_connection; /* The connection closes in place of a response; private to the server. */
    bool is_response_queued; /* It waits for an earlier response; private to the server. */
    bool completed;
};

/* These functions decode a request from `in`, which must point into request->frame. The first sets
 * `header` and `row`, and the second sets `body`. They return 0, or else UNSUPPORTED_VERSION or
 * INVALID_REQUEST with a message in `why`. */
enum kafka_error request_decode_header(struct request *request, struct wire_in *in,
                                       struct err_text *why);
enum kafka_error request_decode_body(struct request *request, struct wire_in *in,
                                     struct err_text *why);
/* Executes a decoded request, which may be completed and freed before this function returns. */
void request_dispatch(struct request *request);

/* Calls `resume` in the client's next turn. A handler does this when scheduler_turn_is_over(). If
 * the connection closes first, `resume` does not run, and `cancel` does if it is set. */
void request_yield(struct request *request, void (*resume)(struct request *request));
/* Submits a job from client_job_new(), which is cancelled if the connection closes. Its `done` may
 * therefore use the request, but its `run` must not. `cancel` is optional, as above. */
void request_submit_job(struct request *request, struct client_job *job);

/* Encodes `response` and queues it for sending to the client. The request must not be used
 * afterwards. If the response cannot be encoded or exceeds the maximum frame size, the connection
 * is closed instead.
 *
 * To send fetched records without copying them, set the `splice` pointer of the response's records
 * field to a struct api_range. */
void request_respond(struct request *request, const void *response);
/* Completes a request without a response (acks=0). The request must not be used afterwards. */
void request_finish(struct request *request);
/* Logs `why` and closes the connection. The request must not be used afterwards. */
void request_close_connection(struct request *request, const char *why);

/* Frees a request and its buffers. Only the server calls this. */
void request_free(struct request *request);

/* The records of one partition in a Fetch response, as a range of a segment file or as a buffer.
 * request_respond() takes over the reference. */
struct api_range {
    struct env_file *file;
    struct buf *bytes; /* Holds the records if `file` is NULL. */
    int64_t at;
    uint32_t size;
    struct env_validation validation;
};

/* A broker forwards an API_FORWARDED request to the active controller in an Envelope (KIP-590). */
enum { API_IN_ENVELOPE = 4, API_FORWARDED = API_BROKER | API_CONTROLLER | API_IN_ENVELOPE };
/* Every node serves an API_RELAYED request itself, and a broker also relays it to any voter
 * (forwarding/relay.h). The API must be read-only. A controller listener runs the handler even
 * while api->quorum, api->replicas and api->groups are NULL. */
enum { API_IN_RELAY = 8, API_RELAYED = API_BROKER | API_CONTROLLER | API_IN_RELAY };

/* When a request may start while earlier requests of its connection are unfinished. Kafka handles
 * a connection's requests one at a time, and clients rely on a request seeing everything that the
 * responses before it report. Source: Kafka's SocketServer. */
enum api_order {
    /* The request waits until all earlier requests have finished. */
    API_SERIAL,
    /* The request does not wait for earlier requests of the same API, so that they share a sync.
     * The handler must apply its changes in order, and then wait only for them to be committed. */
    API_PIPELINED,
    /* The request never waits. This is for APIs that only nodes send: their modules share a
     * connection, and a heartbeat or a vote must not wait for an unrelated commit. */
    API_INDEPENDENT
};

struct api_row {
    int16_t key;
    int listeners; /* A mask of enum api_listener, or API_FORWARDED or API_RELAYED. */
    enum api_order order;
    void (*handle)(struct request *request);
    struct access_check access[ACCESS_CHECKS_MAX];
};

/* Returns the supported APIs in key order. ApiVersions advertises this table. */
const struct api_row *api_table(int *count);
const struct api_row *api_row_of(int16_t key);

/* Looks up a topic by name or, if the name is null or empty, by id. Returns NULL if it is
 * unknown. */
const struct image_topic *api_topic(const struct image *image, struct wire_str name,
                                    const struct uuid *id);
