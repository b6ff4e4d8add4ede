/* Limits the rate at which a broker sends or receives the replicas that self-healing moves
 * (metadata/owned_moves.h). It needs no throttle configs, and applies in addition to them.
 *
 * Each distinct rate has a token bucket. A move waits for the bucket of its own rate, and is
 * charged to the faster ones too, so all moves together stay within the highest of their rates. */
#pragma once

#include "common/base/token_bucket.h"

struct replica;

enum { MOVE_THROTTLE_BUCKETS = 16 };

/* Zero-initialise it. All rates are in bytes per second. */
struct move_throttle {
    struct move_bucket {
        int64_t rate;
        int64_t charged_ms; /* When a move with this rate last copied. */
        struct token_bucket bytes;
    } buckets[MOVE_THROTTLE_BUCKETS];
};

/* Returns the rate of the move that adds broker `follower_id` to the replica's partition. Returns 0
 * if there is no such move, or that broker is in the ISR. */
int64_t move_throttle_rate(const struct replica *replica, int32_t follower_id);
/* Returns how long a move must wait, up to 500 ms, before it asks again; 0 lets it copy. */
int32_t move_throttle_delay_ms(struct move_throttle *throttle, int64_t rate, int64_t now_ms);
/* Does nothing if `rate` is 0. */
void move_throttle_charge(struct move_throttle *throttle, int64_t rate, int64_t now_ms,
                          int64_t bytes);
