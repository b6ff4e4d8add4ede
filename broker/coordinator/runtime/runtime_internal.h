/* Private declarations of the coordinator runtime. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"

/* The record header that holds a memory_owner_id(), as an int64. Kafka's coordinators ignore it. */
#define OWNER_HEADER "owner"

enum { DECOMPRESSED_BATCH_MAX_BYTES = 64 << 20 };

void shard_load_start(struct coordinator_shard *shard);
/* Frees the loader, and cancels the load if it has not finished. */
void shard_load_free(struct coordinator_shard *shard);
/* Replays the records of one batch from `first_offset` on, and returns their number. */
int64_t shard_replay_batch(struct coordinator_shard *shard, const uint8_t *data, size_t size,
                           int64_t first_offset);
void shard_interrupt_scans(struct coordinator_shard *shard);
/* Ends a pending wait, and runs its `done`. */
void wait_complete(struct coordinator_wait *wait, enum kafka_error error);
/* Fails all waits for the leadership, and frees shard->reads. */
void shard_fail_reads(struct coordinator_shard *shard, enum kafka_error error);
/* Fails all waits for a commit, and discards the shared batch. */
void shard_fail_waits(struct coordinator_shard *shard, enum kafka_error error);
/* Discards the records that a handover holds. */
void shard_drop_pending(struct coordinator_shard *shard);
