/* Confirms that a leader had no active successor when a read began, without writing a record. This
 * is the read index of Raft, for an ISR. Event-loop thread only.
 *
 * A check belongs to one leader epoch of one replica. The owner frees it when that epoch ends. */
#pragma once

#include "common/base/prelude.h"

struct leadership_check;
struct replica;
struct rpc_batcher;

enum leadership_verdict {
    LEADERSHIP_UNCONFIRMED, /* Poll again after `on_reply`, or after LEADERSHIP_POLL_MS. */
    LEADERSHIP_CONFIRMED,
    LEADERSHIP_LOST /* A replica knows a later epoch, or the leader is isolated. */
};

/* Changes of the ISR, and the ends of backoffs, are noticed only by polling. */
enum { LEADERSHIP_POLL_MS = 50 };

/* `batcher` must outlive the check, and may be NULL if the partition has no followers. `on_reply`
 * runs when a request to a follower has ended, and may free the check. */
struct leadership_check *leadership_check_new(struct replica *replica, struct rpc_batcher *batcher,
                                              void (*on_reply)(void *ctx), void *ctx);
/* Cancels the check's requests. Does not use the replica. */
void leadership_check_free(struct leadership_check *check);
/* Returns the positive number of a read that begins now. No read is confirmed before the earlier
 * ones are. */
int64_t leadership_check_begin(struct leadership_check *check);
/* Returns the verdict for a read, and asks the followers whose replies it still needs. */
enum leadership_verdict leadership_check_poll(struct leadership_check *check, int64_t read_number);
