/* Loads the leader epochs and the producer state with which a follower continues after a remote
 * segment, in place of fetching the records before it. Event-loop thread only.
 *
 * Source: KIP-405, KIP-1023; Kafka's TierStateMachine. */
#pragma once

#include "broker/log/trim/tiering.h"

struct tiered_partition;
struct follower_state_load;

/* Runs once, later. `state` is NULL after a failure, which `why` then describes. Both are valid
 * until the callback returns, which may take over the content of `state`. */
typedef void follower_state_done(void *ctx, struct log_remote_state *state, const char *why);

/* Loads the state at the end of a copied segment that contains `offset`. Of several, it takes the
 * one with the highest leader epoch at that offset, up to `max_leader_epoch`, and then the one that
 * ends first. The caller must ask the leader whether that segment belongs to its log.
 *
 * The result is valid until `done` runs or the load is cancelled. It does not use `partition` after
 * this call. */
struct follower_state_load *follower_state_load(const struct tiered_partition *partition,
                                                int64_t offset, int32_t max_leader_epoch,
                                                follower_state_done *done, void *ctx);
void follower_state_cancel(struct follower_state_load *load); /* Accepts NULL. */

/* Returns follower.fetch.last.tiered.offset.enable. */
bool follower_state_skips_tiered(const struct tiered_partition *partition);
