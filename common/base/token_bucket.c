#include "common/base/token_bucket.h"

static const double UNLIMITED = (double)INT64_MAX;

void token_bucket_set_rate(struct token_bucket *bucket, double rate, double capacity,
                           int64_t now_ms)
{
    rate = rate >= 0 && rate < UNLIMITED ? rate : UNLIMITED;
    capacity = capacity >= 0 && capacity < UNLIMITED ? capacity : UNLIMITED;
    double elapsed_ms = MAX((double)now_ms - (double)bucket->updated_ms, 0.0);
    double balance = bucket->balance + MAX(rate, bucket->rate) * elapsed_ms / 1000;
    bool is_full = !bucket->has_rate || rate >= UNLIMITED || balance > capacity;
    *bucket = (struct token_bucket){rate, capacity, is_full ? capacity : balance, now_ms, true};
}

void token_bucket_take(struct token_bucket *bucket, double tokens)
{
    ASSERT(bucket->has_rate);
    bucket->balance -= bucket->rate < UNLIMITED ? tokens : 0;
}

int32_t token_bucket_wait_ms(const struct token_bucket *bucket, double tokens)
{
    if (bucket->balance >= tokens) {
        return 0;
    }
    double wait_ms =
        bucket->rate > 0 ? (tokens - bucket->balance) * 1000 / bucket->rate + 1 : INT32_MAX;
    return wait_ms < INT32_MAX ? (int32_t)wait_ms : INT32_MAX;
}

int32_t token_bucket_charge(struct token_bucket *bucket, double tokens, int64_t now_ms)
{
    ASSERT(bucket->has_rate);
    token_bucket_set_rate(bucket, bucket->rate, bucket->capacity, now_ms);
    token_bucket_take(bucket, tokens);
    return token_bucket_wait_ms(bucket, 0);
}

void token_bucket_limit_debt(struct token_bucket *bucket, double tokens)
{
    bucket->balance = MAX(bucket->balance, -tokens);
}
