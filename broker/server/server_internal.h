/* The state of a node, and the functions that the files of the server module share. */
#ifndef BROKER_SERVER_SERVER_INTERNAL_H
#define BROKER_SERVER_SERVER_INTERNAL_H

#include <stdio.h>
#include "common/base/hash.h"

#include "broker/api/api.h"
#include "broker/controller/controller.h"
#include "broker/security/client_quotas.h"
#include "broker/server/broker.h"
#include "broker/connections/client_backlog.h"
#include "broker/connections/connection_limits.h"
#include "broker/server/failure_detector.h"
#include "broker/connections/listener_tls.h"
#include "broker/connections/request_memory.h"
#include "broker/quorum/quorum.h"
#include "common/base/logger_limit.h"

enum { NODE_DIRS_MAX = 64, NODE_LISTENERS_MAX = 8, NODE_HOST_MAX = 256, NODE_FEATURES_MAX = 16 };
enum { NODE_INTERNAL_TOPICS = 2 };
_Static_assert((int)BROKER_LISTENERS_MAX <= (int)NODE_LISTENERS_MAX &&
                   (int)BROKER_VOTERS_MAX <= (int)QUORUM_VOTERS_MAX,
               "the node's arrays must hold the maximum number of listeners and voters that can be "
               "configured");

/* Rate-limits one recurring warning; see node_warning_level(). */
struct warning_limit {
    struct logger_limit rate;
    int16_t error;
};

struct listener_sasl {
    struct jwks_cache *keys; /* The OAuth signing keys, or NULL if the listener has none. */
};

struct node_listener {
    struct token_bucket connection_rate;
    struct broker *broker;
    enum api_listener kind;
    enum security_protocol protocol;
    struct listener_sasl sasl;
    char name[64];
    char host[NODE_HOST_MAX]; /* The bind address. */
    uint16_t port;
    char advertised_host[NODE_HOST_MAX];
    uint16_t advertised_port;
    struct env_listener env;
    struct ssl_principal_mapper *principal_mapper; /* NULL unless the protocol is SSL. */
    /* Failed logins have their own log limit, so that malformed requests cannot hide them. */
    struct logger_limit failures;
    struct logger_limit rejections;
    int64_t failed_authentications;
    int conn_count;
    struct warning_limit full_warning;
    bool listening;
};

struct conn {
    struct broker *broker;
    struct node_listener *listener;
    env_conn id;
    struct env_peer peer;
    /* User:ANONYMOUS until authentication replaces it. The connection holds a reference. */
    struct principal *principal;
    struct memory_account *account;        /* The principal's account, also with a reference. */
    struct authentication *authentication; /* NULL if the listener does not use SASL. */
    struct list node; /* Entry in broker->conns, which is ordered least recently used first. */
    int64_t used_ms;
    struct list requests;        /* Pending requests, in order of arrival. */
    struct memory_charge charge; /* For the connection itself. */
    struct client_binding counted_as;
    struct conn_memory memory;
    struct conn_backlog backlog;
    int request_count;
    size_t request_bytes;     /* Total frame size of the pending requests. */
    size_t response_bytes;    /* Total size of the responses queued behind an unfinished request. */
    struct request *handling; /* The request whose handler is currently running. */
    /* The last of `requests` if it waits for its turn or its quota, or NULL. */
    struct request *deferred;
    struct turn start_deferred;
    struct scheduler_client *client; /* Belongs to the tenant of `principal`. */
    /* The request whose handler was running when the connection closed. It is freed after the
     * handler returns. */
    struct request *orphaned;
    /* The id of the broker that sends heartbeats on this connection, or -1. */
    int32_t heartbeat_broker_id;
    int64_t heartbeat_epoch;
    /* The nesting depth of start_request(). The connection must not be freed while this is
     * positive. */
    int depth;
    struct env_timer throttle; /* Armed while a quota keeps the connection paused. */
    int64_t throttled_until_ms;
    bool held; /* A handler has paused reading until it finishes its request. */
    bool in_tls_handshake;
    bool thread_is_chosen; /* num.network.threads has been applied to the connection. */
    bool paused;
    bool closing; /* One of `requests` has ends_connection set. */
    bool closed;
};

enum broker_phase {
    BROKER_STARTING,
    BROKER_RUNNING,
    BROKER_CONTROLLED_SHUTDOWN, /* In controlled shutdown: still serving while leaderships move. */
    BROKER_STOPPING,
    BROKER_STOPPED
};

/* A broker keeps serving requests during controlled shutdown. */
static inline bool node_serves(enum broker_phase phase)
{
    return phase == BROKER_RUNNING || phase == BROKER_CONTROLLED_SHUTDOWN;
}

/* The state of this broker's registration with the controller. */
enum registration_phase {
    REGISTRATION_NONE,
    REGISTRATION_PENDING,  /* A BrokerRegistration request is in flight. */
    REGISTRATION_ACCEPTED, /* Accepted, but not yet in the local metadata image. */
    REGISTRATION_FENCED,   /* The broker stays fenced while its partitions open. */
    REGISTRATION_LIVE,     /* The controller has unfenced the broker. */
    /* The broker was unregistered, or another process registered with its id. It must be restarted
     * to register again. */
    REGISTRATION_LOST
};

struct registration {
    enum registration_phase phase;
    struct uuid incarnation_id;
    int64_t broker_epoch;
    struct env_timer timer;         /* Schedules the next registration attempt or heartbeat. */
    uint32_t failures;              /* Consecutive rejected registrations, for the backoff. */
    int16_t last_error;             /* The last rejection by a controller, or KAFKA_NONE. */
    struct env_timer initial_timer; /* Expires after initial.broker.registration.timeout.ms. */
    bool heartbeat_in_flight;
    int64_t heartbeat_ms;    /* When the last heartbeat was sent. */
    bool heartbeat_outdated; /* Send another heartbeat as soon as the one in flight completes. */
    bool replicas_opened;
    int64_t opening_since_ms; /* When the broker began to open its replicas. */
    /* When the broker stopped applying metadata because its disk was full. stalled_offset is the
     * metadata offset at which it stopped. */
    int64_t stalled_since_ms;
    int64_t stalled_offset;
    int64_t disk_full_ms;  /* The last time that the metadata log lacked disk space. */
    bool metadata_stalled; /* The last heartbeat requested fencing because metadata is stalled. */
    int reported_failed_dirs; /* The number of offline directories at the last heartbeat. */
    /* The sum of the epochs of other brokers in controlled shutdown, used to detect changes. */
    int64_t peer_shutdown_epochs;
    bool shutting_down;
    struct env_timer
        shutdown_timer; /* Ends controlled shutdown if the controller does not respond. */
    int64_t shutdown_deadline_ms;
    struct arena arena;
    struct api_call call;
    struct warning_limit warning;
};

/* The state of this node's ControllerRegistration request. */
struct controller_registration {
    bool in_flight;
    struct uuid seen;        /* The incarnation that the image last had for this node id. */
    struct uuid predecessor; /* The one that it had before this process first registered. */
    bool was_registered;
    int reversions; /* How often the predecessor has replaced this process's registration. */
    struct env_timer retry;
    struct arena arena;
    struct api_call call;
    struct warning_limit warning;
};

/* The state of this broker's AssignReplicasToDirs request. */
struct assignments {
    bool in_flight;
    uint32_t failures; /* Consecutive failures, for the backoff. */
    struct env_timer retry;
    struct replica_dir_assignment
        *items; /* The assignments in the request, allocated from `arena`. */
    size_t count;
    struct arena arena;
    struct api_call call;
    struct warning_limit warning;
};

/* Tracks whether all acknowledged records have been synced; see durability_state.c. */
struct durability_state {
    /* True if some topic has had flush.messages > 1, so that records may be acknowledged before
     * they are fsynced. */
    bool allows_unsynced;
    /* The log directories contain the marker file which states that all acknowledged records are
     * fsynced. */
    bool marked;
    /* A durability marker file could not be removed because the disk was full. */
    bool removal_failed;
    int waiting; /* The number of log directories whose durability marker file is being removed. */
};

struct producer_ids {
    int64_t next;
    int64_t end; /* The end of the current block of ids, exclusive. */
    bool in_flight;
    /* The callbacks (struct env_post) of InitProducerId requests that are waiting for a new block
     * of producer ids. Cancelling a callback removes it from this list. */
    struct list waiting;
    struct env_timer retry;
    struct arena arena;
    struct api_call call;
    struct warning_limit warning;
};

/* A cached connection to one controller address. */
struct controller_connection {
    int32_t id;
    char host[256];
    uint16_t port;
    bool forwards; /* The connection carries topic creations and client requests. */
    struct node_client *client;
};

/* An automatic topic creation that is in progress. */
struct auto_topic {
    char *name;
    const char *requester;
    const char *replication_setting; /* The setting that gave the replication factor. */
    struct broker *broker;
    struct arena arena;
    struct api_call call;
    UT_hash_handle hh;
};

struct broker {
    struct env *env;
    struct broker_settings *settings;
    struct broker_callbacks callbacks;
    enum broker_phase phase;
    int32_t node_id;
    char cluster_id[64];
    /* Set while the voters are being queried for the cluster id. */
    struct cluster_id_resolver *cluster_id_resolver;

    struct batch_cache *batch_cache;
    /* The entries of log.dirs, followed by metadata.log.dir if it is not one of them. */
    struct log_dir *dirs[NODE_DIRS_MAX + 1];
    struct log_dir_open_result found[NODE_DIRS_MAX + 1];
    int dir_count;     /* The directories that may hold partitions. */
    int all_dir_count; /* Also counts a separate metadata directory. */
    int dirs_waiting;  /* The number of directories being opened, formatted or closed. */
    bool stop_waits;   /* Shutdown is waiting for directories that are being opened or formatted. */
    bool is_restart;   /* The metadata log already had records at startup. */
    bool format_only;
    struct broker_format_options format_options;
    struct image_feature_range supported[NODE_FEATURES_MAX]; /* Feature ranges for ApiVersions. */
    struct node_format *format; /* Set only if `barnabasd format` was given voters or users. */
    struct image *bootstrap;    /* The records that were chosen at formatting, or NULL. */
    /* The SCRAM credentials that were on disk at startup, or NULL once the metadata has been
     * replayed. Controllers need them to authenticate each other before they have a quorum. */
    struct image *startup_credentials;

    struct node_listener listeners[NODE_LISTENERS_MAX];
    int listener_count;
    bool tls_loaded; /* Every TLS listener has its certificates. */
    struct list conns;
    struct address_count *address_counts; /* Open connections, in a hash table keyed by address. */
    struct request_memory *request_memory;
    struct env_timer idle_conns;
    bool serving;
    struct token_bucket connection_rate;
    struct backlogs backlogs;
    struct warning_limit backlog_warning;
    struct warning_limit quota_warning;
    struct warning_limit redirect_warning;
    struct warning_limit conn_limit_warning;
    struct warning_limit dropped_warning;
    struct env_timer no_leader_warning; /* Armed while the metadata quorum has no leader. */
    struct voter_query *leader_query;   /* Private to duplicate_leader.c. */
    struct warning_limit fenced_warning;
    struct warning_limit auto_create_warning;
    struct warning_limit group_lag_warning;

    struct node_preflight *preflight; /* Set while the metadata on disk is being checked. */
    struct controller_feature features[NODE_FEATURES_MAX];
    size_t feature_count;
    struct quorum *quorum;
    struct quorum_client *peers; /* The quorum's connections to the other voters. */
    struct controller *controller;
    struct failure_detector failure_detector;
    struct list probes; /* Liveness probes in progress. */
    /* The state of verifying each broker's advertised endpoints, in a hash table keyed by broker
     * id. */
    struct endpoint_check *endpoint_checks;
    /* Connections to controllers, created on demand and kept until shutdown. */
    struct controller_connection *controller_conns;
    size_t controller_conn_count;
    size_t controller_conn_capacity;
    struct image *image;
    struct image *loading; /* The partial image of a snapshot being loaded, or NULL. */
    /* The initial replay is over, and metadata changes are published as they commit. */
    bool publishing;
    bool has_caught_up;              /* The image has been current at least once. */
    struct publication *publication; /* The committed batches that are being applied, or NULL. */
    bool may_have_tiered_topics;     /* A topic became tiered since the image was last checked. */
    /* The replication factor that the log last advised for each internal topic, or 0. */
    int32_t advised_replication_factors[NODE_INTERNAL_TOPICS];

    struct replica_client *replica_client; /* Replication connections to other brokers. */
    struct replica_manager *replicas;
    struct groups *groups;
    struct transactions *transactions;
    struct hung_disks *hung_disks;
    struct registration registration;
    struct controller_registration controller_registration;
    struct assignments assignments;
    struct durability_state durability;
    struct producer_ids producer_ids;
    /* The automatic topic creations in progress, in a hash table keyed by topic name. */
    struct auto_topic *auto_topics;
    struct api_context api;
    struct scrape *scrape; /* The collection of metrics that is in progress, or NULL. */

    struct env_post step; /* Runs `next_step`, the next stage of startup or shutdown. */
    void (*next_step)(struct broker *broker);
    enum broker_exit exit_code;
    bool has_abandoned_jobs;
    char why[1024];
};

/* Schedules `step`, the next stage of startup or shutdown, to run on the event loop. It replaces
 * any stage that is already scheduled. */
void node_schedule_step(struct broker *broker, void (*step)(struct broker *broker));
/* Counts a failed TLS handshake or SASL login. Returns WARN, or DEBUG if the listener has had many.
 */
enum logger_level node_auth_failure_level(struct node_listener *listener);
/* Does the same for a request that is rejected by closing its connection. */
enum logger_level node_rejection_level(struct node_listener *listener);
/* Returns the log level for a recurring failure: WARN every 30 seconds and whenever the Kafka
 * error code changes, otherwise DEBUG. */
enum logger_level node_warning_level(struct broker *broker, struct warning_limit *limit,
                                     int16_t error);
/* Begins a shutdown because of a fatal error. Only the first error is reported. */
void node_fail(struct broker *broker, enum broker_exit code, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* Begins startup by checking and opening the log directories. */
void node_start_dirs(struct broker *broker);
/* Completes startup: starts serving clients and runs the `ready` callback. */
void node_ready(struct broker *broker);

struct log_dir *node_metadata_dir(const struct broker *broker);

/* Validates the format options and determines the initial voters. On error, stops the node and
 * returns false. */
bool node_format_plan(struct broker *broker);
/* Returns the id that the metadata directory must have, or zero if a random id will do. */
struct uuid node_format_directory(const struct broker *broker);
/* Writes the initial voters, if there are any, and runs `then` on success. */
void node_format_voters(struct broker *broker, void (*then)(struct broker *broker));
/* Returns true if the initial voter set is still being written to disk. In that case the `after`
 * callback runs when the write completes. */
bool node_format_wait(struct broker *broker, void (*after)(struct broker *broker));
void node_format_free(struct broker *broker);
struct record_list;
/* Appends the record for one --add-scram argument. Returns NULL, or else a static error message. */
const char *node_format_add_scram(struct env *env, const char *argument,
                                  struct record_list *records);

/* Begins shutdown. The phase must already be BROKER_STOPPING. */
void node_stop_begin(struct broker *broker);
/* Ends a shutdown whose disk jobs do not return, by calling the `stopped` callback now. */
void node_abandon_shutdown(struct broker *broker);
/* Cancels the probes and the requests to other nodes. May be called more than once. */
void node_cancel_tasks(struct broker *broker);
/* Closes the log directories, after waiting for any that are being opened or formatted. */
void node_close_dirs(struct broker *broker);

/* Binds a listener. Broker listeners read no requests until node_conns_serve() is called. */
enum err node_listen(struct node_listener *listener, uint32_t max_frame_bytes,
                     struct err_text *text);
void node_conns_serve(struct broker *broker);
void node_conns_close(struct broker *broker);
/* Pauses or resumes reading, according to the connection's current state. */
void node_conn_update_pause(struct conn *conn);
/* Moves the connection to the scheduler's tenant for its current principal. */
void conn_update_tenant(struct conn *conn);
/* Logs `why`, closes the connection without flushing its output, and frees it. */
void node_conn_close(struct conn *conn, enum logger_level level, const char *why);
/* These three functions implement the connection callbacks of struct api_context. */
void node_validate_ahead(void *ctx, struct request *request, bool enabled);
void node_hold_connection(void *ctx, struct request *request, bool held);
void node_throttle_connection(void *ctx, struct request *request, const char *quota);
/* Counts a new connection. Returns the milliseconds that it must wait before it is read, or -1 if
 * it must be closed. Unless the result is 0, *limit names the setting or quota that was reached. */
int32_t connection_rate_admit(struct node_listener *listener, const struct env_peer *peer,
                              const char **limit);
void node_send_response(void *ctx, struct request *request);
void node_drop_connection(void *ctx, struct request *request, const char *why);
/* Frees the connections and fetch sessions without closing any sockets. */
void node_conns_free(struct broker *broker);
/* Logs `why` and closes a connection, which may be freed at once. If `flush` is set, queued output
 * is still delivered. */
void conn_close(struct conn *conn, enum logger_level level, const char *why, bool flush);
/* Replaces the connection's principal and account. Takes over the reference to `principal`. */
void conn_set_principal(struct conn *conn, struct principal *principal);

/* Returns the callbacks that apply the quorum's committed records to the metadata image. */
const struct quorum_events *node_quorum_events(void);
struct controller_writer node_controller_writer(struct broker *broker);
/* Publishes the whole image to the replica manager and the group coordinator, and enables
 * incremental publishing. */
void node_publish_all(struct broker *broker);
/* Returns the metadata offset up to which the replicas have applied every change. */
int64_t node_published_offset(const struct broker *broker);
void node_publication_free(struct broker *broker);

/* Checks at startup that this build supports the metadata in log directory `dir`, without modifying
 * the directory. On success, sets broker->features and calls `then` asynchronously. Otherwise stops
 * the node. */
void node_preflight(struct broker *broker, const char *dir, void (*then)(struct broker *broker));
/* Cancels the startup check of the metadata. Returns true if a worker thread is still reading the
 * metadata, in which case `on_stop` is called when it has finished. */
bool node_preflight_cancel(struct broker *broker, void (*on_stop)(struct broker *broker));
void node_preflight_free(struct broker *broker);

/* Quorum callbacks that load the metadata image from a snapshot and write it to one. */
void node_load_snapshot(void *ctx, const struct quorum_snapshot_chunk *part);
void node_write_snapshot(void *ctx);
/* Applies a metadata change to the dynamic configs, the registrations and the other modules. */
void node_image_changed(struct broker *broker, const struct image_delta *delta);

/* Registers this broker with the controller, or sends a heartbeat if it is already registered. */
void node_register(struct broker *broker);
/* Makes a node with the broker role exit unless it registers within
 * initial.broker.registration.timeout.ms from now. */
void node_start_registration_timeout(struct broker *broker);
void node_registration_image_changed(struct broker *broker);
void node_on_replicas_opened(struct broker *broker);
/* Sends a heartbeat now, or after the one in flight. Does nothing unless the broker is registered.
 */
void node_send_heartbeat(struct broker *broker);
/* Sends a heartbeat immediately if a log directory has failed since the last heartbeat. */
void node_report_failed_dirs(struct broker *broker);
/* Sends a heartbeat at once after a config change, if any log directory is or was cordoned. */
void node_report_cordoned_dirs(struct broker *broker);
/* Requests a controlled shutdown, which ends in node_stop_begin(). Returns false if this broker is
 * not live or no other broker can take over; the caller may then stop immediately. */
bool node_begin_controlled_shutdown(struct broker *broker);
/* Sends a heartbeat now, because the list of brokers that this one cannot reach has changed. */
void node_report_unreachable_brokers(void *broker);
void node_registration_stop(struct broker *broker);

/* Reports replica directory assignments to the controller, if any differ from the metadata. */
void node_assign_directories(struct broker *broker);
void node_assignments_stop(struct broker *broker);

/* Registers this node's controller with the active controller, if that is still necessary. */
void node_register_controller(struct broker *broker);
void node_register_controller_stop(struct broker *broker);

/* Stops a starting node if another process with its id leads the quorum. Cancel the check as soon
 * as a leader is known, because that leader may be this process. */
void duplicate_leader_check(struct broker *broker);
void duplicate_leader_cancel(struct broker *broker);

/* Sends a request to the active controller, which may be on this node or another. `ctx` is the
 * struct broker. */
void node_controller_submit(void *ctx, struct api_call *call);
/* Sends a request that originates in this broker, such as a heartbeat, to the active controller.
 * Initializes `call`, sets call->ctx to the broker, and allocates the response from `arena`. */
void node_controller_request(struct broker *broker, struct api_call *call, struct arena *arena,
                             int16_t api_key, const void *request, void (*done)(struct api_call *));
/* Cancels a request to the controller. Does nothing if the request is not in progress. */
void node_controller_cancel(void *ctx, struct api_call *call);
/* Closes the connections to controllers. No controller request may be in progress. */
void node_controller_conns_free(struct broker *broker);

/* Probes whether a broker has crashed, after its heartbeat connection has closed. Does nothing
 * unless this node is the active controller. */
void liveness_probe_on_disconnect(struct broker *broker, int32_t broker_id, int64_t broker_epoch);
/* Probes all brokers when the controller activates. */
void liveness_probe_start_all(struct broker *broker);
void liveness_probe_cancel_all(struct broker *broker); /* Cancels all liveness probes. */

/* These functions implement the producer id callbacks of struct api_context. */
int64_t node_next_producer_id(void *ctx);
void node_wait_producer_ids(void *ctx, struct env_post *ready);
void node_producer_ids_free(struct broker *broker);

/* Creates a topic with default settings, unless its creation is already in progress. */
void node_auto_create(void *ctx, const char *topic, const char *requester);
void node_auto_topics_free(struct broker *broker);

/* Writes a marker file to each log directory, stating that all acknowledged records are fsynced.
 * Call this once the broker is registered and its replicas are configured. */
void node_write_durability_markers(struct broker *broker);
/* Returns the effective flush.messages for a topic whose configured value is `wanted`. The log
 * directories may contain a marker file which promises that all acknowledged records are fsynced.
 * Until those files have been removed, the result is 1. */
int64_t node_flush_messages(struct broker *broker, int64_t wanted);

/* Applies the dynamic broker configs that `delta` changed. */
void node_apply_dynamic_settings(struct broker *broker, const struct image_delta *delta);
/* Warns about the values of a topic or group that this node cannot apply. */
void node_check_overrides(const struct broker *broker, const struct image_configs *configs);

/* The following functions build each module's configuration from the broker and topic settings. */
void node_topic_settings(void *ctx, const char *topic, struct replica_settings *out);
void node_throttle_rates(void *ctx, struct throttle_rates *rates);
bool node_dir_is_cordoned(void *ctx, const struct log_dir *dir);
void node_configure_memory(const struct broker *broker);
void node_configure_log_dir(const struct broker *broker, struct log_dir *dir);
/* Returns the value of an integer setting, but at least 1, because the replica and quorum modules
 * treat 0 as "use the default". */
int32_t node_setting_at_least_one(const struct settings *values, const char *name);
struct replication_settings node_replication_settings(const struct broker *broker);
struct groups_config node_groups_config(struct broker *broker);
struct transactions_config node_transactions_config(struct broker *broker);
struct controller_config node_controller_config(struct broker *broker);

#endif
