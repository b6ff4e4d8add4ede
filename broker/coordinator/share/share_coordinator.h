/* The share coordinator: a state machine on __share_group_state that stores, for each partition of
 * each share group, which records are done and how often the others were delivered. Its clients are
 * brokers (persister.h). Event-loop thread only.
 *
 * The topic is not compacted. A partition's state is its latest ShareSnapshot record and the
 * ShareUpdate records after it, and the coordinator deletes the log before the oldest such
 * snapshot.
 *
 * Source: KIP-932; Kafka's ShareCoordinatorService and ShareCoordinatorShard. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"

struct share_coordinator;
struct share_state;

/* The names of these settings begin with "share.coordinator.". */
struct share_coordinator_config {
    int32_t updates_per_snapshot; /* snapshot.update.records.per.snapshot */
    int32_t cold_snapshot_ms;     /* cold.partition.snapshot.interval.ms */
    int32_t prune_interval_ms;    /* state.topic.prune.interval.ms */
    int32_t write_timeout_ms;     /* write.timeout.ms */
    int32_t load_buffer_bytes;    /* load.buffer.size */
    enum batch_codec codec;       /* state.topic.compression.codec */
};

/* Creates a coordinator that leads no partitions. `config` is copied. */
struct share_coordinator *share_coordinator_new(struct env *env,
                                                const struct share_coordinator_config *config);
/* Unloads all partitions and frees the coordinator. Accepts NULL. */
void share_coordinator_free(struct share_coordinator *service);
/* Returns the runtime, which the caller notifies of leadership changes. */
struct coordinator *share_coordinator_runtime(struct share_coordinator *service);
/* Sets the metadata image, which must stay valid until the next call, and starts deleting the state
 * of the topics that `delta` deletes. Call this before submitting any request. */
void share_coordinator_set_image(struct share_coordinator *service, const struct image *image,
                                 const struct image_delta *delta);

/* Handles InitializeShareGroupState, ReadShareGroupState, WriteShareGroupState,
 * DeleteShareGroupState or ReadShareGroupStateSummary. The response must hold its schema's
 * defaults. `done` runs once, possibly before this function returns. */
void share_coordinator_submit(struct share_coordinator *service, struct coordinator_call *call);

/* Returns "GROUP:TOPIC_ID:PARTITION", which selects the partition of __share_group_state. */
struct wire_str share_coordinator_key(struct arena *arena, struct wire_str group_id,
                                      const struct uuid *topic_id, int32_t partition);
/* Returns a FindCoordinator key in that form, or a null string if it is invalid. */
struct wire_str share_coordinator_parse_key(struct arena *arena, struct wire_str key);

struct share_coordinator_metrics {
    int64_t partition_count; /* The share partitions whose state is loaded. */
    /* These three are totals since the start. */
    int64_t update_count;
    int64_t snapshot_count;
    int64_t pruned_record_count;
};

struct share_coordinator_metrics share_coordinator_metrics(const struct share_coordinator *service);
/* Takes one step of a scan over the loaded states, and returns false at its end. *next_shard starts
 * at 0. A step that visits a state sets *group_id and *state, which are valid until the callback
 * returns. Only one scan can be in progress; it may be abandoned at any time. */
bool share_coordinator_scan(struct share_coordinator *service, int32_t *next_shard,
                            struct wire_str *group_id, const struct share_state **state);
