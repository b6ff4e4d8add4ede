/* Polls the cluster and publishes snapshots. Event-loop thread only.
 *
 * A round has four stages:
 *   1. Cluster metadata.
 *   2. Follower log end offsets, configs, log directories, the quorum and the group list.
 *   3. Leader offsets, group members and committed offsets.
 *   4. The high watermarks needed for consumer lag.
 * Followers are sampled before leaders, so concurrent writes can overstate lag but never hide it.
 * Log end offsets are read with Kafka's DEBUGGING_REPLICA_ID (-2), which any replica serves.
 *
 * Scope: every round covers the objects on screen (struct poll_scope). It also covers a rotating
 * slice of the other partitions and groups, so that their rates are ready when displayed.
 *
 * Load: rounds never overlap, start at least POLL_MIN_GAP_MS apart, and are rate-limited per
 * broker. Large clusters refresh metadata less often, down to once per POLL_CLUSTER_MS.
 *
 * Failures: a broker that misses a stage deadline keeps its old samples and is not waited for until
 * it responds again. It is skipped while a request from an earlier round is pending. A slow
 * Metadata request is retried on another broker. If no broker responds, the last snapshot is
 * republished and marked as stale. */
#ifndef CONSOLE_CLUSTER_POLLER_H
#define CONSOLE_CLUSTER_POLLER_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "console/model/model.h"

struct uv_loop_s;
struct poll;
struct connection_options;

enum {
    POLL_MIN_GAP_MS = 500,
    POLL_MAX_REQUESTS_PER_S = 20, /* Requests per second to one broker, averaged over a round. */
    POLL_STAGE_MS = 1500,
    POLL_REQUEST_MS = 5000,
    POLL_RETRY_MS = 2000, /* The longest delay before retrying after the first failed round. */
    POLL_CLUSTER_MS = 5000,
    POLL_PARTITIONS_PER_MS = 8, /* This many partitions add 1 ms to the metadata interval. */
    POLL_CONFIGS_EVERY_MS = 60000,
    POLL_SETTINGS_EVERY_MS = 10000,
    POLL_ROTATION_PARTITIONS = 2000, /* Off-screen partitions sampled per round. */
    POLL_ROTATION_ROUNDS = 25,       /* Rounds needed to cycle through all groups. */
    POLL_LOG_DIRS_EVERY_MS = 30000
};

/* Identifies a partition (topic and index), a group (id and 0) or a config resource. */
struct poll_name {
    char *name;
    int64_t number;
};

/* The data to poll, usually what is on screen. Zero-initialize it; the add functions copy names. */
struct poll_scope {
    unsigned parts;  /* A bit mask of 1u << model_part_id. */
    bool everything; /* Poll all partitions and groups, not only those listed below. */
    struct poll_name *partitions;
    int partition_count;
    struct poll_name *groups;
    int group_count;
    int64_t at_ms; /* A timestamp to resolve to offsets in the groups' partitions, or 0. */
    struct poll_name *settings; /* Config resources: a topic name, or "" and a broker id. */
    int setting_count;
    bool broker_settings; /* Poll the configs of every broker. */
    bool topic_settings;  /* Poll the configs of every topic. */
};
void poll_scope_add_partition(struct poll_scope *w, const char *topic, int32_t partition);
void poll_scope_add_group(struct poll_scope *w, const char *group);
void poll_scope_add_settings(struct poll_scope *w, const char *topic, int32_t broker);
void poll_scope_free(struct poll_scope *w);

struct poll_events {
    /* Delivers a new snapshot. Call model_ref() to keep it. */
    void (*updated)(void *ctx, const struct model *m);
    /* Called at the end of a round. `why` is the error message, or "" if the cluster responded. */
    void (*ended)(void *ctx, const char *why);
};

/* Creates a poller, which starts at the first poll_set_scope(). `stage_ms` and `request_ms` are
 * timeouts. See admin_client_new() for `bootstrap`, `connection` and errors. */
enum err poll_new(struct uv_loop_s *loop, const char *bootstrap,
                  struct connection_options *connection, int64_t stage_ms, int64_t request_ms,
                  const struct poll_events *events, void *ctx, struct poll **out,
                  struct err_text *text);
/* Frees the poller; no further callbacks run. Do not call it from a callback. The loop must run
 * afterwards to close the handles. */
void poll_free(struct poll *p);
/* Sets the scope of the next round and takes ownership of the contents of `scope`. The round starts
 * early if the scope adds an object that has no data yet. */
void poll_set_scope(struct poll *p, struct poll_scope *scope);
void poll_set_interval(struct poll *p, int64_t interval_ms);
void poll_set_paused(struct poll *p, bool paused);
/* Starts a round as soon as possible, even while paused. That round publishes the metadata as soon
 * as it arrives. */
void poll_now(struct poll *p);
/* Disables periodic polling. Rounds then run only for poll_now() or for new objects in the
 * scope. */
void poll_on_demand(struct poll *p);
/* Returns true if the first round has ended and no round is running or requested. */
bool poll_is_idle(const struct poll *p);
/* Returns true if SASL or TLS authentication failed at every broker, so retrying is pointless. */
bool poll_auth_failed(const struct poll *p);

#endif
