/* The group coordinator: a state machine replicated through __consumer_offsets.
 *
 * This broker coordinates the groups that hash to the __consumer_offsets partitions it leads.
 * Event-loop thread only.
 *
 * Source: the classic rebalance protocol (KIP-62, 345, 394, 429, 559, 800, 814), the consumer
 * protocol (KIP-848), share groups (KIP-932), streams groups (KIP-1071), offset expiry (KIP-211),
 * RequireStable (KIP-447), listing and deleting groups (KIP-222, 229, 518, 848). */
#pragma once

#include "broker/config/group_config.h"
#include "broker/coordinator/runtime/coordinator.h"

struct groups;
struct persister;
struct rpc_batcher;

enum { CONSUMER_ASSIGNORS_MAX = 2 };

/* The group.consumer.* settings (KIP-848). */
struct consumer_groups_config {
    bool enabled; /* group.coordinator.rebalance.protocols includes "consumer". */
    bool allows_upgrade;
    bool allows_downgrade;
    int32_t max_size;
    int32_t regex_refresh_interval_ms;
    /* Static strings "uniform" or "range", followed by NULL. The first is the default. */
    const char *assignors[CONSUMER_ASSIGNORS_MAX + 1];
};

/* The group.share.* settings that concern the group coordinator (KIP-932). */
struct share_groups_config {
    int32_t max_size;
    int32_t change_timeout_ms; /* group.share.initialize.retry.interval.ms */
    /* It must outlive the coordinator. It may be NULL if no share group has a request. */
    struct persister *persister;
};

/* The group.streams.* settings (KIP-1071). */
struct streams_groups_config {
    bool enabled;            /* group.coordinator.rebalance.protocols includes "streams". */
    bool keeps_descriptions; /* group.streams.topology.description.plugin.class is set. */
    int32_t max_size;
    /* Returns the settings of one group, allocated from `arena`. `ctx` is groups_config.ctx. */
    struct streams_group_settings (*settings_of)(void *ctx, const char *group_id,
                                                 struct arena *arena);
};

struct groups_config {
    int32_t min_session_timeout_ms;     /* group.min.session.timeout.ms */
    int32_t max_session_timeout_ms;     /* group.max.session.timeout.ms */
    int32_t initial_rebalance_delay_ms; /* group.initial.rebalance.delay.ms */
    int32_t max_size;                   /* group.max.size */
    int32_t offset_metadata_max_bytes;  /* offset.metadata.max.bytes */
    int64_t offsets_retention_ms;       /* offsets.retention.minutes */
    int64_t offsets_check_interval_ms;  /* offsets.retention.check.interval.ms */
    int32_t commit_timeout_ms;          /* offsets.commit.timeout.ms */
    int32_t load_buffer_bytes;          /* offsets.load.buffer.size */
    enum batch_codec codec;             /* offsets.topic.compression.codec */
    int32_t linger_ms;                  /* group.coordinator.append.linger.ms */
    int32_t inline_cost_max; /* group.consumer.assignor.inline.max.cost, for all protocols */
    /* It must outlive the coordinator. It may be NULL if no other broker is ever asked. */
    struct rpc_batcher *batcher;
    struct consumer_groups_config consumer;
    struct share_groups_config share;
    struct streams_groups_config streams;
    /* Returns the settings that can change at run time and for each group. */
    struct group_timing (*timing_of)(void *ctx, enum heartbeat_protocol protocol,
                                     const char *group_id);
    void *ctx;
};

/* Creates a coordinator that leads no partitions. `config` is copied. */
struct groups *groups_new(struct env *env, const struct groups_config *config);
/* Fails delayed requests with COORDINATOR_NOT_AVAILABLE and frees the coordinator. The caller must
 * first cancel the requests that wait for a turn or a job. */
void groups_free(struct groups *groups);

/* Returns the runtime, which the caller notifies of leadership changes. */
struct coordinator *groups_coordinator(struct groups *groups);
/* Starts to write tombstones for the committed offsets of topics that the last image has deleted.
 * `topics` holds `count` names, which are copied. */
void groups_topics_deleted(struct groups *groups, const char *const *topics, int count);
/* Sets the metadata image used to resolve topic names and IDs. The caller keeps it alive until the
 * next call. `delta` holds the changes since the previous call. */
void groups_set_image(struct groups *groups, const struct image *image,
                      const struct image_delta *delta);

/* Handles a group or offset request. `done` runs once, possibly before this function returns. All
 * errors are reported as Kafka error codes in the response. */
void groups_submit(struct groups *groups, struct coordinator_call *call);
