/* Shared by the room's files only: one broker's struct, and who does what with it. */
#ifndef BROKER_SERVER_SERVER_INTERNAL_H
#define BROKER_SERVER_SERVER_INTERNAL_H

#include <stdio.h>
#include "common/base/hash.h"

#include "broker/api/api.h"
#include "broker/controller/controller.h"
#include "broker/server/broker.h"
#include "broker/quorum/quorum.h"

enum { NODE_DIRS_MAX = 64, NODE_LISTENERS_MAX = 8, NODE_HOST_MAX = 256, NODE_FEATURES_MAX = 16 };
_Static_assert((int)BROKER_LISTENERS_MAX <= (int)NODE_LISTENERS_MAX &&
                   (int)BROKER_VOTERS_MAX <= (int)QUORUM_VOTERS_MAX,
               "the node must have space for every list that the settings accept");

struct node_listener {
    struct broker *broker;
    enum api_listener kind;
    char name[64];
    char host[NODE_HOST_MAX]; /* bound to */
    uint16_t port;
    char advertised_host[NODE_HOST_MAX];
    uint16_t advertised_port;
    struct env_listener env;
    bool listening;
};

struct conn {
    struct broker *broker;
    struct node_listener *listener;
    env_conn id;
    struct env_peer peer;
    struct list node; /* broker->conns, the longest unused first */
    int64_t used_ms;
    struct list requests; /* in order of arrival */
    int request_count;
    size_t request_bytes;     /* of their frames */
    size_t answer_bytes;      /* of those answered: they wait for the ones before them */
    struct request *handling; /* its handler is at work */
    struct request *survivor; /* the same, when the connection ended meanwhile */
    int32_t heartbeat_of;     /* the broker whose heartbeats it carries; -1 none */
    int64_t heartbeat_epoch;
    int depth; /* > 0 inside on_frame: the struct must not go */
    bool held; /* a handler must finish its work before the next request is read */
    bool paused;
    bool closed;
};

enum broker_phase {
    BROKER_STARTING,
    BROKER_RUNNING,
    BROKER_LEAVING, /* serving still, while its leaderships move away */
    BROKER_STOPPING,
    BROKER_STOPPED
};

/* Also while it leaves. */
static inline bool node_serves(enum broker_phase phase)
{
    return phase == BROKER_RUNNING || phase == BROKER_LEAVING;
}

/* How far this broker is with the controller. */
enum registration_phase {
    REGISTRATION_NONE,
    REGISTRATION_ASKED,  /* BrokerRegistration is with the controller */
    REGISTRATION_KNOWN,  /* answered; waiting for our image to hold it */
    REGISTRATION_FENCED, /* partitions are opening */
    REGISTRATION_LIVE,   /* unfenced */
    REGISTRATION_GONE    /* unregistered, or replaced: for the rest of this life */
};

struct registration {
    enum registration_phase phase;
    struct uuid incarnation_id;
    int64_t broker_epoch;
    struct env_timer timer; /* retry or heartbeat */
    uint32_t refused;       /* registrations in a row that were */
    bool heartbeat_out;
    int64_t heartbeat_ms;    /* when it left */
    bool heartbeat_outdated; /* what has changed since it left is worth another */
    bool replicas_settled;
    int64_t opening_since_ms; /* the replicas */
    int64_t deaf_since_ms;    /* our image stands still for want of room, at deaf_offset */
    int64_t deaf_offset;
    int64_t roomless_ms;    /* when metadata last waited for room */
    bool deaf;              /* ... for so long that the last heartbeat asked to be fenced */
    int failed_told;        /* how many directories the last heartbeat called offline */
    int64_t others_leaving; /* which of the others leave, as far as our image knows */
    bool leaving;
    struct env_timer leave; /* the controller has until then to answer */
    int64_t leave_deadline_ms;
    struct arena arena;
    struct api_call call;
};

/* What the active controller is told of our own controller. */
struct controller_registration {
    bool asked;
    struct env_timer retry;
    struct arena arena;
    struct api_call call;
};

/* What the controller is told of our log directories. */
struct assignments {
    bool asked;
    uint32_t failures; /* in a row */
    struct env_timer retry;
    struct replica_place *places; /* in the request; in the arena */
    size_t count;
    struct arena arena;
    struct api_call call;
};

/* durability_state.c */
struct synced {
    bool broken; /* something was, or is to be, acknowledged in this life that is not synced */
    bool marked; /* the log directories say that there is no such thing */
    bool marked_still; /* one could not be told otherwise, for want of room */
    int waiting;       /* directories that are being told */
};

struct producer_ids {
    int64_t next;
    int64_t end; /* exclusive */
    bool asked;
    struct list waiting; /* env_post.node: cancelling the post takes it out of here too */
    struct env_timer retry;
    struct arena arena;
    struct api_call call;
};

/* The way to a controller at an address of its own. */
struct controller_way {
    int32_t id;
    char host[256];
    uint16_t port;
    struct node_link *link;
};

/* A topic being created because somebody asked for it. */
struct auto_topic {
    char *name;
    struct broker *broker;
    struct arena arena;
    struct api_call call;
    UT_hash_handle hh;
};

struct broker {
    struct env *env;
    struct broker_settings *settings;
    struct broker_news news;
    enum broker_phase phase;
    int32_t node_id;
    char cluster_id[64];
    struct cluster_id_resolver *cluster_id_resolver; /* while the voters are queried for the id */

    struct log_dir *dirs[NODE_DIRS_MAX];
    struct log_dir_found found[NODE_DIRS_MAX];
    int dir_count;
    int dirs_waiting; /* that are being opened, or formatted, or closed */
    bool stop_waits;  /* for those that are being opened or formatted */
    bool format_only;
    struct broker_format_options format_options;
    struct image_feature_range supported[NODE_FEATURES_MAX]; /* for the API */
    struct node_format *format; /* of a `barnabasd format` that says who votes; NULL: none */

    struct node_listener listeners[NODE_LISTENERS_MAX];
    int listener_count;
    struct list conns;
    struct env_timer idle_conns;
    bool serving;

    struct node_preflight *preflight; /* while the metadata on disk is checked */
    struct controller_feature features[NODE_FEATURES_MAX];
    size_t feature_count;
    struct quorum *quorum;
    struct node_peers *peers; /* its way to the other voters */
    struct controller *controller;
    struct list vigils;                      /* dials to brokers that may have died */
    struct endpoint_check *endpoint_checks;  /* uthash by broker id; endpoint_verifier.c */
    struct controller_way *controller_links; /* made when needed, kept while it runs */
    size_t controller_link_count;
    size_t controller_link_capacity;
    struct image *image;
    struct image *loading; /* what a snapshot has told so far; NULL: none is being told */
    bool publishing;       /* replay is over: changes go to the rooms as they come */

    struct node_replica_links *replica_links; /* the replicas' way to other brokers */
    struct replicas *replicas;
    struct groups *groups;
    struct registration registration;
    struct controller_registration controller_registration;
    struct assignments assignments;
    struct synced synced;
    struct producer_ids producer_ids;
    struct auto_topic *auto_topics; /* uthash */
    struct api_context api;

    struct env_post step; /* start and stop go on in a turn of their own */
    void (*next_step)(struct broker *broker);
    enum broker_exit exit_code;
    char why[1024];
};

/* broker.c */
/* Runs `step` in the next turn. */
void node_then(struct broker *broker, void (*step)(struct broker *broker));
/* Begins to stop because of a failure. The first reason wins. */
void node_fail(struct broker *broker, enum broker_exit code, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* start.c */
void node_start_dirs(struct broker *broker);
void node_ready(struct broker *broker);

struct log_dir *node_metadata_dir(const struct broker *broker);

/* format.c: the voters a new cluster begins with */
/* False after a failure. */
bool node_format_plan(struct broker *broker);
/* The id our metadata directory is to have; zero: any. */
struct uuid node_format_directory(const struct broker *broker);
/* Writes what is to be written, then `then` is run, unless that fails. */
void node_format_voters(struct broker *broker, void (*then)(struct broker *broker));
bool node_format_wait(struct broker *broker, void (*after)(struct broker *broker));
void node_format_free(struct broker *broker); /* memory only */

/* stop.c */
void node_stop_begin(struct broker *broker);
/* Closes the data directories, once none is being opened or formatted any more. */
void node_close_dirs(struct broker *broker);

/* client_connection.c */
enum err node_listen(struct node_listener *listener, uint32_t max_frame_bytes,
                     struct err_text *text);
void node_conns_serve(struct broker *broker);
void node_conns_close(struct broker *broker);
/* api_context.answered and .drop_connection */
void node_hold_connection(void *ctx, struct request *request, bool held);
void node_answered(void *ctx, struct request *request);
void node_drop_connection(void *ctx, struct request *request, const char *why);
/* Memory only. */
void node_conns_free(struct broker *broker);

/* metadata_publisher.c: the quorum's news, the image, and who hears of its changes */
const struct quorum_events *node_quorum_events(void);
struct controller_writer node_controller_writer(struct broker *broker);
/* The image is current: everything in it goes to the rooms, from here on every change does. */
void node_publish_all(struct broker *broker);

/* preflight.c */
/* Checks the metadata in log directory `dir` without writing, fills broker->features and runs
 * `then` in a later turn. Stops the node instead if the metadata is unsupported. */
void node_preflight(struct broker *broker, const char *dir, void (*then)(struct broker *broker));
/* Returns true if a job is still reading; `on_stop` then runs when it has finished. */
bool node_preflight_cancel(struct broker *broker, void (*on_stop)(struct broker *broker));
void node_preflight_free(struct broker *broker); /* memory only */

/* metadata_snapshot.c: the image into a metadata snapshot and out of it */
void node_take_snapshot(void *ctx, const struct quorum_snapshot_part *part);
void node_give_snapshot(void *ctx);
/* Tells the rooms of what has changed, when they are told of anything yet. */
void node_image_changed(struct broker *broker, const struct image_delta *delta);

/* broker_lifecycle.c: this broker's life as the controller sees it */
void node_register(struct broker *broker);
void node_registration_image_changed(struct broker *broker);
void node_registration_settled(struct broker *broker);
/* A directory may have failed. */
void node_registration_directories(struct broker *broker);
/* Asks the controller to let us go; node_stop_begin follows. False when there is nobody to hand
 * leadership to, or we have none: then it may stop at once. */
bool node_registration_leave(struct broker *broker);
void node_registration_stop(struct broker *broker);

/* dir_assignments.c: harmless when nothing is to be told */
void node_assign_directories(struct broker *broker);
void node_assignments_stop(struct broker *broker);

/* controller_registration.c */
void node_register_controller(struct broker *broker); /* when that is due; harmless otherwise */
void node_register_controller_stop(struct broker *broker);

/* controller_client.c: calls to the active controller */
void node_controller_submit(void *ctx, struct api_call *call);
void node_controller_cancel(void *ctx, struct api_call *call);
/* When no call is under way. */
void node_controller_links_free(struct broker *broker);

/* liveness_probe.c: whether a broker's process has died, while our controller is the active one */
/* A connection that carried the heartbeats of that broker's life has ended. */
void node_vigil_connection_lost(struct broker *broker, int32_t broker_id, int64_t broker_epoch);
void node_vigil_begin(struct broker *broker); /* our controller has become active */
void node_vigil_end(struct broker *broker);   /* no longer; or we stop */

/* quorum_dispatch.c: calls to the quorum */
void node_quorum_submit(void *ctx, struct api_call *call);
void node_quorum_cancel(void *ctx, struct api_call *call);

/* producer_ids.c */
int64_t node_next_producer_id(void *ctx);
void node_wait_producer_ids(void *ctx, struct env_post *ready);
void node_producer_ids_free(struct broker *broker);

/* auto_create_topics.c */
void node_auto_create(void *ctx, const char *topic);
void node_auto_topics_free(struct broker *broker);

/* durability_state.c */
/* We are registered, and our replicas know their settings. */
void node_synced_begin(struct broker *broker);
/* The flush.messages that holds for now where `wanted` is asked for. */
int64_t node_flush_messages(struct broker *broker, int64_t wanted);

/* dynamic_config.c: broker settings that the image says otherwise; `delta` is what it says anew. */
void node_apply_dynamic_settings(struct broker *broker, const struct image_delta *delta);

/* module_config.c */
void node_topic_settings(void *ctx, const char *topic, struct replica_settings *out);
void node_throttle_rates(void *ctx, int64_t *leader, int64_t *follower);
struct log_cleaner node_cleaner_settings(const struct broker *broker);
/* An int setting, raised to 1 if it is lower: the replica and quorum modules would replace 0 with
 * their default. */
int32_t node_setting_at_least_one(const struct settings *values, const char *name);
struct replication_settings node_replication_settings(const struct broker *broker);
struct groups_config node_groups_config(const struct broker *broker);
struct controller_config node_controller_config(struct broker *broker);

#endif
