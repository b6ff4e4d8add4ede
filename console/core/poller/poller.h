/* Polls the cluster periodically and publishes each result as a cluster snapshot (struct model).
 * Event-loop thread only.
 *
 * One poll (a "round" in the code) fetches data in six stages:
 *   1. Cluster metadata.
 *   2. DescribeStatistics, from the brokers that have it. The later stages skip what it reports.
 *   3. Leader log end offsets, configs, log directories, the quorum and the group list.
 *   4. Follower log end offsets, group members and committed offsets.
 *   5. High watermarks, last stable offsets and log start offsets.
 *   6. The records that lagging groups are waiting at.
 * Stages 3 to 6 also scan for open and hanging transactions (transaction_scan.h).
 * Followers are sampled after leaders, so concurrent writes never make a follower appear to lag.
 * Log end offsets are read with Kafka's DEBUGGING_REPLICA_ID (-2), which any replica serves.
 *
 * The poller samples all partitions and groups. Those that exceed a poll's budget take turns, and
 * those that the scope names (struct poll_scope) are sampled in every poll.
 *
 * Load: polls never overlap, start at least POLL_MIN_GAP_MS apart, and are rate-limited per broker.
 * Large clusters refresh metadata less often, down to once per POLL_CLUSTER_MS, and not while their
 * brokers report that it has not changed.
 *
 * Failures: if a broker is slow, its previous offsets are kept and the poller stops waiting for it
 * until it responds again. The broker is skipped while a request from a previous poll is pending. A
 * slow Metadata request is retried on another broker. If no broker responds, the last result is
 * published again, marked as stale. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/health/health.h"
#include "console/core/poller/services.h"
#include "console/core/snapshot/model.h"

struct uv_loop_s;
struct connection_options;
struct settings;

enum {
    POLL_MIN_GAP_MS = 500,
    /* The limit on requests per second to one broker, averaged over a poll. */
    POLL_MAX_REQUESTS_PER_S = 20,
    POLL_STAGE_MS = 1500,
    POLL_REQUEST_MS = 5000,
    POLL_RETRY_MS = 2000, /* The longest delay before retrying after the first failed poll. */
    POLL_CLUSTER_MS = 5000,
    /* Large clusters are polled less often: the minimum time between Metadata requests is the
     * partition count divided by this value, in ms. */
    POLL_PARTITIONS_PER_MS = 8,
    /* The quorum is reported as lost after this long without a leader. A failover with the default
     * fetch and election timeouts takes up to about three seconds. */
    POLL_QUORUM_LOST_MS = 4000,
    /* Configs and log directories are read in every poll of a small cluster. Their intervals grow
     * with its size, and reach the two limits below at this number of partitions. */
    POLL_LARGE_PARTITIONS = 20000,
    POLL_CONFIGS_EVERY_MS = 60000,
    POLL_LOG_DIRS_EVERY_MS = 30000,
    POLL_SETTINGS_EVERY_MS = 10000,
    POLL_MAX_TOPIC_SETTINGS = 2000, /* The topics whose complete configs one poll reads. */
    POLL_MAX_LOOKUP_TIMES = 16,
    /* Above this size, metadata, configs and log directories are not read while the brokers report
     * no change, except once in POLL_UNCHANGED_EVERY_MS. */
    POLL_SMALL_PARTITIONS = 200,
    POLL_UNCHANGED_EVERY_MS = 600000,
    POLL_LISTING_EVERY_MS = 30000, /* The same for the list of groups, in any cluster. */
    /* The partitions that one poll samples with ListOffsets: this many for each broker and each
     * second since the last poll, but at least the minimum. The active partitions and the groups
     * each have a second budget of the same size. */
    POLL_BUDGET_PER_BROKER_S = 500,
    POLL_MIN_BUDGET = 2000
};

/* Identifies something to poll: a partition (topic name and index), a group (group id; `number` is
 * 0), or the topic or broker whose configs are needed. */
struct poll_name {
    const char *name;
    int64_t number;
};

/* The categories that the interactive console polls, whichever view is open. */
enum {
    POLL_MONITORED_PARTS =
        MODEL_HEALTH_PARTS | 1u << MODEL_OFFSETS | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS
};

struct poll;

/* The data to poll. Zero-initialize it; the add functions copy names. */
struct poll_scope {
    unsigned parts;  /* The categories of data to fetch, with one bit per enum model_part_id. */
    bool everything; /* Sample all partitions and groups in every poll, whatever the load. */
    /* NULL for all topics. Otherwise snapshots have only this topic, or none if it is "", until
     * poll_read_all_topics(). The name is in `arena`. */
    const char *only_topic;
    /* The partitions and groups that have priority: they do not wait for their turn. Without
     * MODEL_OFFSETS or `everything`, no other groups are sampled. */
    struct poll_name *partitions;
    int partition_count;
    struct poll_name *groups;
    int group_count;
    /* A timestamp to look up in those partitions and in those that the groups consume, or 0. */
    int64_t at_ms;
    /* Topics with a timestamp of their own in `number`. A poll looks up POLL_MAX_LOOKUP_TIMES. */
    struct poll_name *lookups;
    int lookup_count;
    /* A new value other than 0 starts a poll, at whose end it appears in model.survey_id. */
    int64_t survey_id;
    /* The topics and brokers whose configs to fetch. A broker has an empty name and its id in
     * `number`. A topic name may be a pattern (model_topic_matches()). */
    struct poll_name *settings;
    int setting_count;
    /* The groups whose configs to fetch, and the brokers whose log levels to fetch, likewise. */
    struct poll_name *other_settings;
    int other_setting_count;
    bool features;        /* With MODEL_SETTINGS, also poll the feature levels. */
    bool broker_settings; /* Poll the configs of every broker. */
    /* The brokers whose log directories are read often and with all their replicas: one for the
     * view, and one for the action. */
    int32_t dir_contents[2];
    int dir_contents_count;
    bool all_dir_contents; /* The same for every broker. */
    bool current_damage;   /* Read all log directories often, to follow their damaged ranges. */
    bool topic_settings;   /* Poll the config overrides of every topic. */
    void (*history)(struct poll *p); /* NULL, or set by poll_scope_add_history(). */
    /* The events that the nodes must identify; see timeline_format_selection(). */
    char history_selection[TEXT_MAX];
    bool past; /* Read the overview of what the brokers remember; see poll_past.h. */
    /* The objects whose whole past is needed, or NULL. The names are in `arena`. */
    const char *past_topic;
    const char *past_group;
    /* The result decides whether a broker may restart, so poll_now() rereads all of its inputs. */
    bool restart_safety;
    bool broken_links;        /* Read the links that do not work, even without MODEL_QUORUM or with
                                 standard_apis. */
    bool standard_apis;       /* Treat every broker as Apache Kafka: send no DescribeStatistics. */
    bool ignore_certificates; /* Their expiry, revocation and rotation do not affect the health. */
    /* The settings that define the services beside the cluster (services.h), or NULL to read none.
     * They must outlive the poller. */
    const struct settings *services;
    int service_detail;    /* See enum service_detail. */
    char *service_subject; /* The object of that detail, or NULL. Owned. */
    struct arena arena;    /* Holds the lists of names. */
};
enum { POLL_ALL_PARTITIONS = -1 }; /* As a partition index, it names the whole topic. */
void poll_scope_add_partition(struct poll_scope *w, const char *topic, int32_t partition);
void poll_scope_add_lookup(struct poll_scope *w, const char *topic, int64_t at_ms);
void poll_scope_add_group(struct poll_scope *w, const char *group);
void poll_scope_add_settings(struct poll_scope *w, const char *topic, int32_t broker);
void poll_scope_add_named_settings(struct poll_scope *w, enum config_resource type,
                                   const char *name);
void poll_scope_add_loggers(struct poll_scope *w, int32_t broker);
void poll_scope_add_history(struct poll_scope *w); /* Reads the nodes' histories. */
void poll_scope_free(struct poll_scope *w);

struct poll_events {
    /* Delivers a new cluster snapshot. Call model_ref() to keep it. */
    void (*updated)(void *ctx, const struct model *m);
    /* Called at the end of a poll. `why` is the error message, or "" if the cluster responded. */
    void (*ended)(void *ctx, const char *why);
};

/* Makes the poller pass each draft to `annotate` before it becomes a snapshot. */
typedef void poll_annotate_fn(void *ctx, struct model *draft);
void poll_set_annotator(struct poll *p, poll_annotate_fn *annotate, void *ctx);

/* Creates a poller, which starts polling at the first poll_set_scope(). A poll continues without a
 * slow broker after `stage_ms`, and a request fails after `request_ms`. See admin_client_new() for
 * `bootstrap`, `connection` and errors. */
enum err poll_new(struct uv_loop_s *loop, const char *bootstrap,
                  struct connection_options *connection, int64_t stage_ms, int64_t request_ms,
                  const struct poll_events *events, void *ctx, struct poll **out,
                  struct err_text *text);
/* Frees the poller; no further callbacks run. Do not call it from a callback. The loop must run
 * afterwards to close the handles. */
void poll_free(struct poll *p);
/* Sets the categories and priorities of the following polls, and takes ownership of the
 * contents of `scope`. The next poll starts early if any of them has never been fetched. */
void poll_set_scope(struct poll *p, struct poll_scope *scope);
void poll_set_interval(struct poll *p, int64_t interval_ms);
void poll_set_paused(struct poll *p, bool paused);
/* Starts a poll as soon as possible, even while paused. That poll publishes the metadata as soon as
 * it arrives. */
void poll_now(struct poll *p);
/* Lets the next poll follow the current or last one at once, and two more follow soon, whatever the
 * interval and the rate limit. It is for a command that will go on as soon as it has seen enough.
 */
void poll_set_hurried(struct poll *p, bool is_hurried);
/* Makes all later polls ignore scope.only_topic, and starts one at once. Returns false, and does
 * nothing, if the last poll has read all topics. Call it only between polls. */
bool poll_read_all_topics(struct poll *p);
/* Makes the first poll ask for the brokers' recent samples (model/backfill.h). Call it before that
 * poll. */
void poll_read_recent_samples(struct poll *p);
/* Disables periodic polling. The cluster is then polled only on poll_now(), or when
 * poll_set_scope() requests data that has never been fetched. Snapshots then do not depend on
 * elapsed time: every poll reads every category, and no round trips are measured. */
void poll_on_demand(struct poll *p);
/* Returns true if the first poll has ended and no poll is running or requested. */
bool poll_is_idle(const struct poll *p);
/* Returns true if SASL or TLS authentication failed at every broker, so retrying is pointless. */
bool poll_auth_failed(const struct poll *p);
/* Returns the time that each stage and request gets in addition, because the cluster is large. */
int64_t poll_allowance_ms(const struct poll *p);
/* Returns true if a quota is holding up the current poll, for up to CLIENT_MAX_THROTTLE_MS. */
bool poll_is_throttled(const struct poll *p);

/* Returns NULL until a scope has asked for them. */
const struct services *poll_services(const struct poll *p);
