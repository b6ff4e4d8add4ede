/* The KRaft controller (KIP-631; Kafka's QuorumController). It turns requests and timer events into
 * metadata records.
 *
 * The controller becomes active once the quorum has committed the LeaderChange record of its epoch.
 * It applies records to its own image as it appends them, and reverts to the committed image if it
 * loses leadership. A response is sent only after its records are committed. Each decision is
 * logged with its reason. README.md gives the invariants, and the failures that they prevent.
 *
 * The server connects the controller to the quorum: records leave through controller_writer, and
 * quorum events arrive through controller_committed, controller_activate and controller_deactivate.
 * All functions run on the event-loop thread. A call's `done` callback is always deferred to a
 * later event-loop iteration. */
#pragma once

#include "broker/controller/topics/configured_replication.h"
#include "broker/env/env.h"
#include "broker/metadata/image.h"
#include "common/wire/features.h"
#include "common/wire/request_response.h"

struct controller;
struct ping_request;

/* The number of unreachable brokers that one heartbeat can report. */
enum { CONTROLLER_UNREACHABLE_MAX = 64 };

struct controller_record {
    const void *data;
    size_t size_bytes;
};

/* The controller's interface to the quorum. These callbacks must not call back into the
 * controller. */
struct controller_writer {
    /* Appends the records as one atomic batch in `epoch`, and sets *last_offset. */
    enum err (*append)(void *ctx, int32_t epoch, const struct controller_record *records,
                       size_t count, int64_t *last_offset, struct err_text *text);
    int64_t (*next_offset)(void *ctx);
    /* Makes the quorum leader resign from `epoch` after a failed append. The server must call
     * controller_deactivate() later, outside this callback. */
    void (*resign)(void *ctx, int32_t epoch, const char *reason);
    void *ctx;
    /* These two callbacks read and upgrade the kraft.version feature, which the quorum manages.
     * upgrade_kraft returns 0, or a Kafka error code with a message in `text`. If the callbacks are
     * NULL, kraft.version is always 0. */
    int16_t (*kraft_version)(void *ctx);
    enum kafka_error (*upgrade_kraft)(void *ctx, int32_t epoch, int16_t level, bool validate_only,
                                      struct err_text *text);
    /* Returns the node id of voter `index`, or -1 past the last voter. May be NULL. */
    int32_t (*voter_at)(void *ctx, int32_t index);
    /* Returns the monotonic time of the node's last Fetch of the metadata log, or -1. Only
     * controller_check_pings() needs it, together with voter_at. */
    int64_t (*last_fetch_ms)(void *ctx, int32_t node_id);
    /* Sets this node's id, blocks_offset and principals, as in its pings. May be NULL. */
    void (*describe_self)(void *ctx, struct ping_request *out);
};

/* The value of a config for topics that do not override it. The strings are valid only during the
 * current request. */
struct controller_topic_default {
    const char *key;
    const char *value; /* NULL if the config has no default */
    int8_t source;     /* the ConfigSource code, as in DescribeConfigs */
};

/* Callbacks that describe and validate configs, whose definitions are in another module. Any
 * callback may be NULL; a missing validator accepts everything. */
struct controller_config_hooks {
    /* Validates one config; a NULL `value` deletes it. Returns 0, or a Kafka error code with a
     * message in `text`. */
    enum kafka_error (*check)(void *ctx, enum image_resource type, const char *name,
                              const char *key, const char *value, struct err_text *text);
    /* Validates the combination of all configs of a topic or group. `image` includes the proposed
     * changes. */
    enum kafka_error (*check_combination)(void *ctx, const struct image *image,
                                          enum image_resource type, const char *name,
                                          struct err_text *text);
    /* Returns true if the config is a list, and so supports APPEND and SUBTRACT. */
    bool (*is_list)(void *ctx, enum image_resource type, const char *key);
    /* Returns the default value of `key`, or NULL if it has none. */
    const char *(*default_value)(void *ctx, enum image_resource type, const char *key);
    /* Enumerates the topic config defaults for CreateTopics v5+ responses. Returns false past the
     * last one. */
    bool (*topic_default_at)(void *ctx, size_t index, struct controller_topic_default *out);
    void *ctx;
};

/* The delegation.token.* settings (KIP-48). */
struct controller_token_config {
    const char *secret_key; /* NULL disables tokens. It must outlive the controller. */
    int64_t expiry_time_ms;
    int64_t max_lifetime_ms;
    int64_t expiry_check_interval_ms; /* 0 keeps expired tokens */
    int32_t max_per_principal;
};

struct controller_config {
    int32_t node_id;
    struct uuid incarnation_id; /* identifies this process; a co-located broker uses the same id */
    char cluster_id[64];
    struct configured_replication configured;
    int32_t num_partitions;          /* num.partitions */
    int32_t min_insync_replicas;     /* min.insync.replicas, whether or not it is set */
    int32_t session_timeout_ms;      /* broker.session.timeout.ms */
    int32_t unresponsive_timeout_ms; /* broker.unresponsive.timeout.ms; 0 disables it */
    /* the maximum number of partitions that one request may create; 0 selects Kafka's limit of
     * 10000 */
    int32_t max_partitions_per_request;
    int32_t slice_items;      /* metadata.slice.max.items; 0 handles every request in one turn */
    bool has_authorizer;      /* authorizer.class.name is set */
    bool delete_topic_enable; /* delete.topic.enable */
    /* leader.imbalance.check.interval.seconds in milliseconds; 0 disables automatic leader
     * rebalancing. */
    int64_t leader_rebalance_interval_ms;
    /* The features that this controller supports. The array must outlive the controller. If it is
     * NULL, feature_table() is used. */
    const struct feature *features;
    size_t feature_count;
    /* Holds the feature levels and SCRAM credentials (KIP-900) of a new cluster, or is NULL for
     * the default levels. It must outlive the controller. */
    const struct image *bootstrap;
    struct controller_config_hooks config_hooks;
    struct controller_token_config tokens;
    /* The source of the self.healing.* settings, or NULL to run without self-healing. It must
     * outlive the controller. */
    const struct broker_settings *settings;
};

struct controller_config controller_config_default(void); /* Returns Kafka 4.3.1's defaults. */

/* Creates an inactive controller with an empty image. Copies `config` and `writer`; `env` must
 * outlive it. */
struct controller *controller_new(struct env *env, const struct controller_config *config,
                                  const struct controller_writer *writer);
/* Frees the controller. Pending requests are dropped without running their completion callbacks. */
void controller_free(struct controller *controller);

/* Reports that the log is committed up to `last_offset`, whether or not the controller is active.
 * `image` is the result of that log. The controller shares its memory, because a node would
 * otherwise store every partition twice. */
void controller_committed(struct controller *controller, const struct image *image,
                          int64_t last_offset);
/* Replaces the committed image with a clone of `image`, which was loaded from a snapshot. The
 * controller must be inactive. */
void controller_restored(struct controller *controller, const struct image *image);
/* Makes this node the active controller for `epoch`. In a new cluster, it appends the bootstrap
 * records. */
void controller_activate(struct controller *controller, int32_t epoch);
/* Makes the controller inactive and reverts to the committed metadata image. Requests that are
 * waiting for their records to commit fail with NOT_CONTROLLER. */
void controller_deactivate(struct controller *controller);

/* Returns true if the controller handles this API. The table of APIs is in request_dispatch.c. */
bool controller_handles(int16_t api_key);
/* Fills in call->response so that the whole request fails with `error` and `message`. The
 * completion callback, call->done, is not run. */
void controller_reject(struct api_call *call, enum kafka_error error, const char *message);
/* Handles a request, whose API must satisfy controller_handles. `done` runs once the resulting
 * records are committed. A large request takes several turns, and later ones wait for it. An
 * inactive controller responds with NOT_CONTROLLER. */
void controller_submit(struct controller *controller, struct api_call *call);
/* Cancels a submitted request so that its completion callback never runs. Metadata records that
 * were already appended are not undone. Does nothing if the request is not pending. */
void controller_cancel(struct controller *controller, struct api_call *call);

/* Notifies the controller that the connection on which a broker sent its heartbeats has closed.
 * Does nothing if `broker_epoch` is stale. */
void controller_broker_disconnected(struct controller *controller, int32_t broker_id,
                                    int64_t broker_epoch);
/* Speeds up the fencing of a broker whose node is also a quorum voter. Call this on a newly active
 * controller if that voter has not responded to Raft requests since `since_ms` (monotonic clock).
 * The broker's session timeout then counts from that time, but is shortened by at most half. */
void controller_broker_unresponsive(struct controller *controller, int32_t broker_id,
                                    int64_t since_ms);
/* Fences a broker without waiting for its session to expire, because a probe started at `since_ms`
 * (monotonic clock) showed that its process has exited. `reason` is logged. Returns false and does
 * nothing if the broker epoch is stale, the broker is already fenced, or it has sent a heartbeat
 * since. */
bool controller_broker_died(struct controller *controller, int32_t broker_id, int64_t broker_epoch,
                            int64_t since_ms, const char *reason);

/* The interval of pings and of controller_check_pings(). See unresponsive_brokers.c. */
enum { CONTROLLER_PING_INTERVAL_MS = 250 };

/* Reports a ping from a broker that accepts being replaced after `timeout_ms` of silence. Returns
 * the timeout that applies to it, or 0 if only its session does or it is fenced. */
int32_t controller_broker_pinged(struct controller *controller, int32_t broker_id,
                                 int64_t broker_epoch, int32_t timeout_ms);
/* On a newly active controller, does the same for the broker on the previous leader's node, which
 * last answered a ping `silent_ms` ago. */
void controller_watch_predecessor(struct controller *controller, int32_t broker_id,
                                  int64_t broker_epoch, int32_t timeout_ms, int64_t silent_ms);
/* Notes the principals of a node, and the blocks that it enforces. `sender` is the principal with
 * which the ping arrived, or would on this node. Does nothing if inactive. */
void controller_node_reported(struct controller *controller, const struct ping_request *ping,
                              const char *sender);
/* Moves partitions away from brokers whose pings have stopped. Does nothing if inactive. */
void controller_check_pings(struct controller *controller);
/* Reports that this node did not run for `stall_ms`, which no broker's timeout then counts. */
void controller_on_stall(struct controller *controller, int64_t stall_ms);
/* Returns the longest time between two pings of a broker since this process started. */
int64_t controller_longest_ping_gap_ms(const struct controller *controller);

bool controller_active(const struct controller *controller);
/* Returns the latest image, which includes uncommitted records while the controller is active. It
 * is valid until the next call into the controller. */
const struct image *controller_image(const struct controller *controller);
