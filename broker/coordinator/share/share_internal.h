/* The state of the share coordinator, which its source files share. */
#pragma once

#include "broker/coordinator/runtime/charge.h"
#include "broker/coordinator/share/share_coordinator.h"
#include "broker/coordinator/share/state_batches.h"
#include "common/base/logger_limit.h"

struct share_coordinator {
    struct coordinator runtime;
    struct share_coordinator_config config;
    const struct image *image;
    struct share_coordinator_metrics metrics;
    struct logger_limit warning;
};

/* The state of one partition in one share group. */
struct stored_state {
    struct share_shard *shard;
    struct share_state value; /* Its batches are those of the next field. */
    struct state_batches batches;
    /* The highest leader epoch so far. An initialization resets only value.leader_epoch. */
    int32_t fencing_leader_epoch;
    /* A leader has stored progress in this state epoch, as far as the remaining records show. */
    bool has_progress;
    int32_t snapshot_epoch;
    int32_t replay_epoch;    /* coordinator_shard.replay_epoch at snapshot_offset. */
    int32_t update_count;    /* The updates since the latest snapshot. */
    int64_t snapshot_offset; /* Loading needs the log from this offset on. */
    int64_t create_timestamp_ms;
    struct coordinator_charge charge;
    UT_hash_handle hh;
    int32_t group_id_size;
    char key[]; /* From share_coordinator_key(), so it begins with the group ID. */
};

/* The purposes of a sweep over all states. Every sweep also deletes the state of deleted topics. */
enum { SWEEP_DELETED_TOPICS = 1, SWEEP_COLD_SNAPSHOTS = 2, SWEEP_PRUNE = 4 };

struct share_shard {
    struct coordinator_shard base;
    struct share_coordinator *service;
    struct stored_state *states;
    struct shard_scan metrics_scan;
    /* The remaining fields belong to sweep.c. */
    struct coordinator_timer cold_timer;
    struct coordinator_timer prune_timer;
    struct coordinator_turn turn;
    struct shard_scan scan;
    struct coordinator_wait prune_wait;
    unsigned running_purposes; /* 0 unless a sweep is running. */
    unsigned wanted_purposes;
    /* The log end after the last sweep for cold snapshots, or after loading. */
    int64_t cold_offset;
    bool has_new_records; /* Requests have appended since that sweep began. */
    int64_t prune_offset;
};

static inline struct share_shard *share_shard_of(struct coordinator_shard *base)
{
    return CONTAINER_OF(base, struct share_shard, base);
}

/* stored_state.c */
struct stored_state *stored_state_find(struct share_shard *shard, struct wire_str key);
/* Returns the charge for a state. It covers only the batches, because the group coordinator has
 * admitted and counted the rest (share_partitions_bytes). */
int64_t stored_state_bytes(int32_t batch_count);
bool stored_state_replay(struct coordinator_shard *base, struct coordinator_record *record);
void stored_state_free(struct stored_state *state);
/* Returns true if the state comes from a cluster that lost its metadata, and has had no snapshot
 * since its topic was adopted. A missing topic then does not prove a deletion. */
bool stored_state_is_inherited(const struct stored_state *state);
/* Returns true if the state is inherited, and its topic may yet be adopted. */
bool stored_state_awaits_topic(const struct stored_state *state);
/* Adds a snapshot that replaces `old`, which is NULL for a new state. A snapshot of old->value
 * itself keeps the creation time, which is how Kafka recognizes a cold snapshot. */
void stored_state_add_snapshot(struct coordinator_batch *batch, struct wire_str group_id,
                               const struct stored_state *old, const struct share_state *value);
void stored_state_add_update(struct coordinator_batch *batch, const struct stored_state *state,
                             const struct share_state *change);
void stored_state_add_tombstone(struct coordinator_batch *batch, const struct stored_state *state);

static inline struct wire_str stored_state_group_id(const struct stored_state *state)
{
    return (struct wire_str){state->key, state->group_id_size};
}

/* share_coordinator.c: like coordinator_append(), but logs a failure. */
enum kafka_error share_shard_append(struct coordinator_batch *batch);

/* sweep.c */
void sweep_start_timers(struct coordinator_shard *base);
/* Starts a sweep, or another one after the one that is running. */
void sweep_request(struct share_shard *shard, unsigned purpose);
