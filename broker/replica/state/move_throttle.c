#include "broker/replica/state/move_throttle.h"

#include "broker/metadata/owned_moves.h"
#include "broker/replica/replica_internal.h"

enum {
    BURST_MS = 250,    /* A bucket makes up for this much idle time, such as between two moves. */
    DELAY_MAX_MS = 500 /* A changed rate takes effect within this time. */
};

int64_t move_throttle_rate(const struct replica *replica, int32_t follower_id)
{
    const struct image *image = replica->manager->image;
    if (image == NULL || stored_table_count(image, STORED_MOVES) == 0) {
        return 0;
    }
    const struct image_partition *partition = replica_metadata(replica);
    if (partition == NULL || !ids_contain(partition->adding, follower_id) ||
        ids_contain(partition->isr, follower_id)) {
        return 0;
    }
    struct owned_move move;
    if (!owned_move_find(image, &replica->key.topic_id, replica->key.partition, &move) ||
        !owned_move_is_running(&move, partition)) {
        return 0;
    }
    return move.bytes_per_second > 0 ? move.bytes_per_second : replica->manager->default_move_rate;
}

/* Returns the bucket of `rate`, or else the one that has been idle for longest. */
static int find_bucket(const struct move_throttle *throttle, int64_t rate)
{
    int idlest = 0;
    for (int i = 0; i < MOVE_THROTTLE_BUCKETS; i++) {
        if (throttle->buckets[i].rate == rate || throttle->buckets[i].rate == 0) {
            return i;
        }
        if (throttle->buckets[i].charged_ms < throttle->buckets[idlest].charged_ms) {
            idlest = i;
        }
    }
    return idlest;
}

int32_t move_throttle_delay_ms(struct move_throttle *throttle, int64_t rate, int64_t now_ms)
{
    if (rate == 0) {
        return 0;
    }
    struct move_bucket *own = &throttle->buckets[find_bucket(throttle, rate)];
    int32_t delay_ms = own->rate == rate ? token_bucket_charge(&own->bytes, 0, now_ms) : 0;
    return MIN(delay_ms, DELAY_MAX_MS);
}

void move_throttle_charge(struct move_throttle *throttle, int64_t rate, int64_t now_ms,
                          int64_t bytes)
{
    if (rate == 0) {
        return;
    }
    struct move_bucket *own = &throttle->buckets[find_bucket(throttle, rate)];
    if (own->rate != rate) {
        *own = (struct move_bucket){.rate = rate};
        token_bucket_set_rate(&own->bytes, (double)rate, (double)rate * BURST_MS / 1000, now_ms);
        token_bucket_take(&own->bytes, own->bytes.capacity); /* A new rate has saved nothing. */
    }
    own->charged_ms = now_ms;
    FOR_EACH_MUTABLE(bucket, throttle->buckets, MOVE_THROTTLE_BUCKETS) {
        if (bucket->rate >= rate) {
            token_bucket_charge(&bucket->bytes, (double)bytes, now_ms);
        }
    }
}
