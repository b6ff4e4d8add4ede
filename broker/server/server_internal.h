/* The state of a node, and the functions that the files of the server module share. */
#pragma once

#include "broker/backup/backup.h"
#include "broker/config/memory_plan.h"
#include "broker/connections/socket_server.h"
#include "broker/controller/controller.h"
#include "broker/coordinator/group/group.h"
#include "broker/coordinator/share/share_coordinator.h"
#include "broker/coordinator/transaction/transaction.h"
#include "broker/forwarding/controller_client.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/topic_memory.h"
#include "broker/quorum/quorum.h"
#include "broker/rpc/controller_request.h"
#include "broker/server/broker.h"
#include "broker/server/failure_detector.h"
#include "broker/server/link_probes.h"
#include "broker/server/own_principals.h"
#include "broker/server/purge_report.h"
#include "common/wire/messages/broker_heartbeat.h"

enum { NODE_DIRS_MAX = 64, NODE_FEATURES_MAX = 16 };
_Static_assert((int)BROKER_VOTERS_MAX <= (int)QUORUM_VOTERS_MAX,
               "the node's arrays must hold the maximum number of voters that can be "
               "configured");

enum broker_phase {
    BROKER_STARTING,
    BROKER_RUNNING,
    BROKER_CONTROLLED_SHUTDOWN, /* In controlled shutdown: still serving while leaderships move. */
    BROKER_STOPPING,
    BROKER_STOPPED
};

/* A broker keeps serving requests during controlled shutdown. */
static inline bool server_is_serving(enum broker_phase phase)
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
     * to register again, unless a controller accepts a later heartbeat. */
    REGISTRATION_LOST
};

struct registration {
    enum registration_phase phase;
    struct uuid incarnation_id;
    int64_t broker_epoch;
    struct controller_request request; /* A BrokerRegistration or a BrokerHeartbeat. */
    enum kafka_error last_error;       /* The last rejection by a controller, or KAFKA_NONE. */
    struct env_timer initial_timer;    /* Expires after initial.broker.registration.timeout.ms. */
    int64_t heartbeat_ms;              /* When the last heartbeat was sent. */
    bool heartbeat_outdated; /* Send another heartbeat as soon as the one in flight completes. */
    struct broker_heartbeat_request_log_position *positions; /* For the next heartbeat. */
    int32_t position_count;
    bool are_sizes_wanted; /* The next heartbeat has the replica sizes at sizes_cursor. */
    int32_t sizes_cursor;
    bool replicas_opened;
    bool has_loaded_logs;     /* The summary of the loaded logs has been logged. */
    int64_t opening_since_ms; /* When the broker began to open its replicas. */
    /* When the broker stopped applying metadata because its disk was full. stalled_offset is the
     * metadata offset at which it stopped. */
    int64_t stalled_since_ms;
    int64_t stalled_offset;
    int64_t disk_full_ms;  /* The last time that the metadata log lacked disk space. */
    bool metadata_stalled; /* The last heartbeat requested fencing because metadata is stalled. */
    int reported_failed_dirs; /* The number of offline directories at the last heartbeat. */
    bool shutting_down;
    struct env_timer
        shutdown_timer; /* Ends controlled shutdown if the controller does not respond. */
    int64_t shutdown_deadline_ms;
};

/* The state of this node's ControllerRegistration request. */
struct controller_registration {
    struct uuid seen;        /* The incarnation that the image last had for this node id. */
    struct uuid predecessor; /* The one that it had before this process first registered. */
    bool was_registered;
    int reversions; /* How often the predecessor has replaced this process's registration. */
    struct controller_request request;
};

/* The state of this broker's AssignReplicasToDirs request. */
struct assignments {
    struct controller_request request;
    struct replica_dir_assignment *items; /* The assignments in the request, from its arena. */
    size_t count;
};

/* Tracks whether all acknowledged records have been synced; see durability_state.c. */
struct durability_state {
    /* The topics that have had flush.messages > 1 in this run. The list only grows. */
    struct topic_id_list {
        struct uuid *items;
        size_t count;
        size_t capacity;
    } unsynced;
    size_t listed_count;  /* So many of the first of these topics are in every durability file. */
    size_t writing_count; /* The same, once the running writes have succeeded. */
    int64_t marked_epoch;
    int waiting;    /* The number of running writes. */
    bool is_marked; /* This run has begun to write durability files. */
    bool has_synced_topic;
    bool write_failed;    /* A disk was full. */
    bool withholds_epoch; /* See durability_check_strays(). */
};

struct producer_ids {
    int64_t next;
    int64_t end; /* The end of the current block of ids, exclusive. */
    /* The callbacks (struct env_post) of InitProducerId requests that are waiting for a new block
     * of producer ids. Cancelling a callback removes it from this list. */
    struct list waiting;
    struct controller_request request;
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
    int dirs_waiting;  /* The jobs that open, format, list or close directories. */
    bool stop_waits;   /* Shutdown is waiting for such jobs of the startup. */
    bool is_restart;   /* The metadata log already had records at startup. */
    bool format_only;
    struct broker_format_options format_options;
    struct image_feature_range supported[NODE_FEATURES_MAX]; /* Feature ranges for ApiVersions. */
    struct node_format *format; /* Set only if `barnabasd format` was given voters or users. */
    struct formatted_dirs *formatted_dirs; /* Set only if log.dirs.state.file is. */
    struct image *bootstrap; /* The records that were chosen at formatting, or NULL. */

    struct socket_server sockets;
    struct voter_query *leader_query; /* Private to duplicate_leader.c. */
    struct running_survey *survey;    /* Private to controller_survey.c. */
    struct {
        bool is_waiting;
        int32_t lagging_count; /* of replicas */
        bool awaits_vote;
        bool awaits_stopped_controllers;
    } readiness; /* Only readiness.c changes it. */
    struct warning_limit fenced_warning;
    struct warning_limit group_lag_warning;

    struct node_preflight *preflight; /* Set while the metadata on disk is being checked. */
    struct quorum *quorum;
    struct quorum_client *peers; /* The quorum's connections to the other voters. */
    struct controller *controller;
    struct failure_detector failure_detector;
    struct link_probes link_probes;
    struct purge_report purge;
    struct clock_check *clock_check; /* NULL until the directories are formatted. */
    struct node_history *history;    /* NULL for `barnabasd format`, as is the next field. */
    struct image_observer *metadata_events;
    struct env_timer quorum_watch; /* Counts leaderless_s, and reports a lost quorum. */
    int64_t leaderless_s;
    int32_t recorded_epoch; /* The last epoch whose leader this process has recorded. */
    struct own_principals own_principals;
    struct list probes;              /* Liveness probes in progress. */
    int64_t probes_delayed_until_ms; /* No probe fences a broker before this time. */
    /* The state of verifying each broker's advertised endpoints, in a hash table keyed by broker
     * id. */
    struct endpoint_check *endpoint_checks;
    struct controller_client controller_client;
    struct image *image;
    struct image *loading; /* The partial image of a snapshot being loaded, or NULL. */
    /* The initial replay is over, and metadata changes are published as they commit. */
    bool publishing;
    int64_t publishing_since_ms;
    bool has_all_replicas;           /* The first publication has created them. */
    bool has_caught_up;              /* The image has been current at least once. */
    struct publication *publication; /* The committed batches that are being applied, or NULL. */

    struct rpc *rpc;
    struct rpc_batcher *batcher;
    struct topic_creator *topic_creator;
    struct tier *tier; /* NULL unless tiered storage is enabled. */
    struct replica_manager *replicas;
    struct groups *groups;
    struct transactions *transactions;
    struct share_coordinator *share_coordinator;
    struct persister *persister;
    /* The runtimes of those coordinators, indexed by enum coordinator_type. */
    struct coordinator *coordinators[INTERNAL_TOPIC_COUNT];
    struct hung_disks *hung_disks;
    struct self_check *self_check;       /* May be NULL. */
    struct group_sampler *group_sampler; /* Likewise. */
    struct registration registration;
    struct controller_registration controller_registration;
    struct assignments assignments;
    struct durability_state durability;
    struct disk_recency *recency; /* NULL until the broker has its replicas. */
    struct producer_ids producer_ids;
    struct api_context api;
    struct scrape *scrape; /* The collection of metrics that is in progress, or NULL. */
    struct scrape_history *scrape_history; /* Of the last scrape; NULL if that had full detail. */

    struct env_post step; /* Runs `next_step`, the next stage of startup or shutdown. */
    void (*next_step)(struct broker *broker); /* NULL begins the shutdown. */
    enum broker_exit exit_code;
    bool has_abandoned_jobs;
    char why[1024];
};

/* Schedules `step`, the next stage of startup or shutdown, to run on the event loop. It replaces
 * any stage that is already scheduled. */
void server_schedule_step(struct broker *broker, void (*step)(struct broker *broker));
/* Begins a shutdown from the event loop, unless one has begun. */
void server_request_stop(struct broker *broker);
/* Ends the shutdown, and runs the `stopped` callback now. */
void server_report_stopped(struct broker *broker);
/* Begins a shutdown because of a fatal error. Only the first error is reported. */
void server_fail(struct broker *broker, enum broker_exit code, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* Begins startup by checking and opening the log directories. */
void start_open_dirs(struct broker *broker);
/* Completes startup: starts serving clients and runs the `ready` callback. */
void server_begin_serving(struct broker *broker);

static inline struct log_dir *server_metadata_dir(const struct broker *broker)
{
    return broker->dirs[broker->settings->metadata_dir_index];
}

enum { QUORUM_LOST_AFTER_S = 5 };

/* Returns the quorum leader to show to operators, or -1. Without a majority no new epoch begins
 * (KIP-996), so quorum_leader() keeps naming a leader that has stopped. */
static inline int32_t server_reachable_leader(const struct broker *broker)
{
    bool is_lost =
        broker->leaderless_s >= QUORUM_LOST_AFTER_S && !quorum_has_live_leader(broker->quorum);
    return is_lost ? -1 : quorum_leader(broker->quorum);
}

/* Returns true if the metadata names no other voter or broker. The quorum must be open. */
static inline bool server_is_only_node(const struct broker *broker)
{
    const struct quorum_voter_set *voters = quorum_voters(broker->quorum);
    size_t own_brokers = image_broker(broker->image, broker->node_id) != NULL;
    return voters->count == 1 && voters->voters[0].id == broker->node_id &&
           image_broker_count(broker->image) == own_brokers;
}

/* Returns the configured path of dirs[i], which need not be open yet. */
static inline const char *server_dir_path(const struct broker *broker, int i)
{
    const struct broker_settings *settings = broker->settings;
    return (size_t)i < settings->log_dirs.count ? settings->log_dirs.items[i]
                                                : settings->metadata_dir;
}

/* Validates the format options and determines the initial voters. On error, stops the node and
 * returns false. */
bool format_plan(struct broker *broker);
/* Returns the id that the metadata directory must have, or zero if a random id will do. */
struct uuid format_directory(const struct broker *broker);
/* Writes the initial voters, if there are any, and runs `then` on success. */
void format_voters(struct broker *broker, void (*then)(struct broker *broker));
/* Returns true if the initial voter set is still being written to disk. In that case the `after`
 * callback runs when the write completes. */
bool format_wait(struct broker *broker, void (*after)(struct broker *broker));
void format_free(struct broker *broker);
struct record_list;
/* Appends the record for one --add-scram argument. Returns NULL, or else a static error message. */
const char *format_add_scram(struct env *env, const char *argument, struct record_list *records);
/* Adds the feature levels of a new cluster. Returns false, with `text` set, for invalid options. */
bool format_add_features(const struct broker_format_options *options, bool is_dynamic_quorum,
                         struct record_list *records, struct err_text *text);

/* Begins shutdown. The phase must already be BROKER_STOPPING. */
void stop_begin(struct broker *broker);
/* Cancels the probes and the requests to other nodes. May be called more than once. */
void stop_cancel_tasks(struct broker *broker);
/* Closes the log directories, after waiting for any that are being opened or formatted. */
void stop_close_dirs(struct broker *broker);

/* Returns the callbacks that apply the quorum's committed records to the metadata image. */
const struct quorum_events *metadata_publisher_quorum_events(void);
struct controller_writer metadata_publisher_controller_writer(struct broker *broker);
/* Publishes the whole image to the replica manager and the group coordinator, and enables
 * incremental publishing. broker_lifecycle_image_changed() runs when that is done, and also when
 * another publication has prevented the start. */
void metadata_publisher_start(struct broker *broker);
/* Completes that publication now. A clean shutdown must not pass over a log that needs recovery. */
void metadata_publisher_finish_start(struct broker *broker);
/* Returns the metadata offset up to which the replicas have applied every change. */
int64_t metadata_publisher_offset(const struct broker *broker);
void metadata_publisher_free(struct broker *broker);

/* Checks at startup that this build supports the metadata in log directory `dir`, without modifying
 * the directory. On success, sets broker->bootstrap and calls `then` asynchronously. Otherwise
 * stops the node. */
void startup_check_begin(struct broker *broker, const char *dir,
                         void (*then)(struct broker *broker));
/* Cancels the startup check of the metadata. Returns true if a worker thread is still reading the
 * metadata, in which case `on_stop` is called when it has finished. */
bool startup_check_cancel(struct broker *broker, void (*on_stop)(struct broker *broker));
void startup_check_free(struct broker *broker);

/* Quorum callbacks that load the metadata image from a snapshot and write it to one. */
void metadata_snapshot_load(void *ctx, const struct quorum_snapshot_chunk *part);
void metadata_snapshot_write(void *ctx);
/* Takes over `image` as the node's image, and publishes the difference. */
void metadata_publisher_install(struct broker *broker, struct image *image);

/* Registers this broker with the controller, or sends a heartbeat if it is already registered. */
void broker_lifecycle_register(struct broker *broker);
/* Makes a node with the broker role exit unless it registers within
 * initial.broker.registration.timeout.ms from now. */
void broker_lifecycle_start_timeout(struct broker *broker);
void broker_lifecycle_image_changed(struct broker *broker);
void broker_lifecycle_on_replicas_opened(struct broker *broker);
/* Sends a heartbeat now, or after the one in flight. Does nothing unless the broker is registered.
 */
void broker_lifecycle_send_heartbeat(struct broker *broker);
/* Sends a heartbeat immediately if a log directory has failed since the last heartbeat. */
void broker_lifecycle_report_failed_dirs(struct broker *broker);
/* Sends a heartbeat at once after a config change, if any log directory is or was cordoned. */
void broker_lifecycle_report_cordoned_dirs(struct broker *broker);
/* Requests a controlled shutdown, which ends in stop_begin(). Returns false if this broker is
 * not live or no other broker can take over; the caller may then stop immediately. */
bool broker_lifecycle_begin_controlled_shutdown(struct broker *broker);
/* Sends a heartbeat now, because the list of brokers that this one cannot reach has changed. */
void broker_lifecycle_report_unreachable_brokers(void *broker);
void broker_lifecycle_stop(struct broker *broker);
/* Describes the node in a BrokerRegistration or ControllerRegistration request. */
#define FILL_LISTENERS_AND_FEATURES(broker, listener_kind, arena, request)                         \
    do {                                                                                           \
        ITEMS_RESERVE(arena, (request)->listeners, (broker)->sockets.listener_count);              \
        FOR_EACH(in, (broker)->sockets.listeners, (broker)->sockets.listener_count) {              \
            if (in->kind == (listener_kind)) {                                                     \
                __auto_type out = &(request)->listeners.items[(request)->listeners.count++];       \
                *out = (__typeof__(*out)){wire_str(in->name), wire_str(in->advertised_host),       \
                                          in->advertised_port, (int16_t)in->protocol};             \
            }                                                                                      \
        }                                                                                          \
        size_t count = 0;                                                                          \
        const struct feature *features = feature_table(&count);                                    \
        __auto_type out = ITEMS_NEW_EXACT(arena, (request)->features, count + 2);                  \
        FOR_EACH(in, features, count) {                                                            \
            *out++ = (__typeof__(*out)){wire_str(in->name), in->min, in->max};                     \
        }                                                                                          \
        *out++ = (__typeof__(*out)){wire_str(TOPIC_MEMORY_FEATURE), 0,                             \
                                    memory_plan_topic_mib((broker)->settings)};                    \
        *out = (__typeof__(*out)){wire_str(BARNABAS_FEATURE), 0, BARNABAS_LEVEL_LATEST};           \
    } while (0)

void disk_usage_report_fill(struct broker *broker, struct broker_heartbeat_request *request);
/* Notes which sizes a response asks for. Returns the next heartbeat's delay, at most `delay_ms`. */
int64_t disk_usage_report_prepare(struct broker *broker,
                                  const struct broker_heartbeat_response *response,
                                  int64_t delay_ms);

/* Sends a heartbeat at once if a local replica has lost its leader. */
void log_position_report_on_metadata(struct broker *broker, const struct image_delta *delta);
/* Collects the log positions that a response asks for. Returns the delay of the next heartbeat, in
 * milliseconds. */
int64_t log_position_report_prepare(struct broker *broker,
                                    const struct broker_heartbeat_response *response);
void log_position_report_fill(struct broker *broker, struct broker_heartbeat_request *request);
void log_position_report_clear(struct broker *broker);

/* Reports replica directory assignments to the controller, if any differ from the metadata. */
void dir_assignments_report(struct broker *broker);

/* Registers this node's controller with the active controller, if that is still necessary. */
void controller_registration_update(struct broker *broker);

/* Stops a starting node if another process with its id leads the quorum. Cancel the check as soon
 * as a leader is known, because that leader may be this process. */
void duplicate_leader_check(struct broker *broker);
void duplicate_leader_cancel(struct broker *broker);

/* Probes whether a broker has crashed, after its heartbeat connection has closed. Does nothing
 * unless this node is the active controller. */
void liveness_probe_on_disconnect(void *ctx, int32_t broker_id, int64_t broker_epoch);
/* Probes all brokers when the controller activates. */
void liveness_probe_start_all(struct broker *broker);
void liveness_probe_cancel_all(struct broker *broker); /* Cancels all liveness probes. */

/* These functions implement the producer id callbacks of struct api_context. */
int64_t producer_ids_next(void *ctx);
void producer_ids_wait(void *ctx, struct env_post *ready);

struct broker_registration_request;

/* Writes a durability file to each log directory, stating that all acknowledged records are
 * fsynced. Call this once the broker is registered and its replicas are configured. */
void durability_write_files(struct broker *broker);
/* Call this before the strays are renamed. If they may have lost records, and the metadata
 * neither knows them nor assigns any replica, this run stores no broker epoch. The real metadata
 * may return, and a new cluster assigns the same first epochs, so the loss would pass for a clean
 * shutdown. */
void durability_check_strays(struct broker *broker);
/* Returns the effective flush.messages of a hosted topic whose configured value is `wanted`. The
 * result is 1 until the durability files list the topic, at which time the replicas are configured
 * again. */
int64_t durability_flush_messages(struct broker *broker, const struct uuid *topic_id,
                                  int64_t wanted);
/* Sets PreviousBrokerEpoch (KIP-966), and the private fields that judge each replica. */
void durability_describe_restart(const struct broker *broker,
                                 struct broker_registration_request *request, struct arena *arena);

/* Applies the dynamic broker configs that `delta` changed. Returns false if there are none. */
bool dynamic_config_apply(struct broker *broker, const struct image_delta *delta);
/* Warns about the values of a topic or group that this node cannot apply. */
void dynamic_config_check_overrides(const struct broker *broker,
                                    const struct image_configs *configs);

/* The following functions build each module's configuration from the broker and topic settings. */
void module_config_topic(void *ctx, const char *topic, const struct uuid *hosted_id,
                         struct replica_settings *out);
int64_t module_config_hold_limit_ms(void *ctx);
void module_config_throttle_rates(void *ctx, struct throttle_rates *rates);
bool module_config_dir_is_cordoned(void *ctx, const struct log_dir *dir);
void module_config_apply_memory(const struct broker *broker);
void module_config_apply_log_dir(const struct broker *broker, struct log_dir *dir);
/* Returns the value of an integer setting, but at least 1, because the replica and quorum modules
 * treat 0 as "use the default". */
int32_t module_config_positive(const struct settings *values, const char *name);
struct replication_settings module_config_replication(const struct broker *broker);
struct groups_config module_config_groups(struct broker *broker);
struct transactions_config module_config_transactions(struct broker *broker);
struct share_coordinator_config module_config_share_coordinator(const struct broker *broker);
struct controller_config module_config_controller(struct broker *broker);
