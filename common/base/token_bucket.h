/* A token bucket, which limits an average rate. A token is the caller's unit, such as
 * a byte. The bucket can be overdrawn, because the cost of work is often known only afterwards;
 * the caller then waits until the debt is repaid.
 *
 * Zero-initialize the bucket and set its rate before taking tokens. Times are monotonic
 * milliseconds. No rate, amount or pause overflows. Not thread-safe. */
#pragma once

#include "common/base/prelude.h"

struct token_bucket {
    double rate; /* The tokens added per second. */
    double capacity;
    double balance; /* As of updated_ms. Negative while the bucket is overdrawn. */
    int64_t updated_ms;
    bool has_rate;
};

/* Sets the limits and refills the bucket, which starts full. The rate may have changed at any time
 * since the last refill, so that time counts at the higher rate. A rate outside [0, INT64_MAX) is
 * unlimited: the bucket stays full. */
void token_bucket_set_rate(struct token_bucket *bucket, double rate, double capacity,
                           int64_t now_ms);
/* Takes `tokens` as of the last refill. */
void token_bucket_take(struct token_bucket *bucket, double tokens);
/* Returns the time from the last refill until the balance reaches `tokens`, at most INT32_MAX. */
int32_t token_bucket_wait_ms(const struct token_bucket *bucket, double tokens);
/* Refills the bucket, takes `tokens`, which may be 0, and returns the wait for a balance of 0. */
int32_t token_bucket_charge(struct token_bucket *bucket, double tokens, int64_t now_ms);
/* Forgives the debt beyond `tokens`. */
void token_bucket_limit_debt(struct token_bucket *bucket, double tokens);
