/* The group coordinator: a state machine replicated through __consumer_offsets.
 *
 * This broker coordinates the groups that hash to the __consumer_offsets partitions it leads. It
 * loads them from the log when it becomes leader and drops them when it loses leadership. Changes
 * are appended in Kafka's record format with acks=all, and the response is sent once the high
 * watermark has passed the record. Event-loop thread only.
 *
 * Source: the classic rebalance protocol (KIP-62, 345, 394, 429, 559, 800, 814), offset expiry
 * (KIP-211), RequireStable (KIP-447), listing and deleting groups (KIP-222, 229, 518, 848). */
#ifndef BROKER_COORDINATOR_GROUP_H
#define BROKER_COORDINATOR_GROUP_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/env/env.h"
#include "broker/metadata/image.h"
#include "broker/replica/replica.h"
#include "common/base/arena.h"
#include "common/wire/wire.h"

struct groups;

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
};

struct groups_config groups_config_default(void);

/* Creates a coordinator that leads no partitions. `config` is copied. */
struct groups *groups_new(struct env *env, const struct groups_config *config);
/* Fails pending requests with COORDINATOR_NOT_AVAILABLE and frees the coordinator. */
void groups_free(struct groups *groups);

/* Sets the partition count of __consumer_offsets; 0 means that the topic does not exist yet. */
void groups_set_partition_count(struct groups *groups, int32_t count);
/* Starts loading a __consumer_offsets partition that this broker now leads. `replica` must stay
 * valid until groups_resign. */
void groups_lead(struct groups *groups, struct replica *replica);
/* Unloads a __consumer_offsets partition. Its pending requests fail with NOT_COORDINATOR. */
void groups_resign(struct groups *groups, int32_t partition);
/* Writes tombstones for the committed offsets of deleted topics. `topics` holds `count` names,
 * which are not kept. */
void groups_topics_deleted(struct groups *groups, const char *const *topics, int count);
/* Sets the metadata image used to resolve topic names and IDs. The caller keeps it alive until the
 * next call. */
void groups_set_image(struct groups *groups, const struct image *image);

/* One request to the coordinator. The caller owns the struct and keeps it at the same address until
 * `done` runs or the call is cancelled.
 *
 * `api_key` is JoinGroup, SyncGroup, Heartbeat, LeaveGroup, OffsetCommit, OffsetFetch, ListGroups,
 * DescribeGroups, DeleteGroups or OffsetDelete. `request` and `response` point to that API's
 * structs. The response refers to memory in `arena` and in the request. */
struct group_call {
    int16_t api_key;
    int16_t api_version;
    const void *request;
    void *response;
    struct arena *arena;
    struct wire_str client_id;
    const char *client_host; /* An IP address. DescribeGroups adds a leading "/", as Kafka does. */
    void (*done)(struct group_call *call);
    void *ctx;
    /* Private to the coordinator. */
    void *state;
};

/* Handles a request. `done` runs once, possibly before this function returns. All errors are
 * reported as Kafka error codes in the response. */
void groups_submit(struct groups *groups, struct group_call *call);
/* Cancels a request so that its `done` callback never runs. Changes that it has made to the group
 * are not undone. Does nothing if `done` has already run. */
void groups_cancel(struct groups *groups, struct group_call *call);

/* Returns the __consumer_offsets partition of a group, computed as in Kafka:
 * Utils.abs(groupId.hashCode()) % count. `count` must be positive. */
int32_t groups_partition_for(struct wire_str group_id, int32_t count);

#endif
