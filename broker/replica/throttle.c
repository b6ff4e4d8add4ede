/* Replication quotas (KIP-73), which keep reassignments from starving clients of bandwidth.
 *
 * Bytes sent or fetched for throttled replicas are counted in eleven one-second samples (Kafka's
 * default replication.quota.window.num). Throttled replicas pause while the average exceeds the
 * quota. The average runs from the oldest non-empty sample, over at least one second (Kafka's
 * SimpleRate), so idle time does not allow a burst. In-sync replicas are counted but never paused,
 * because acks=all producers wait for them. */
#include "broker/replica/replica_internal.h"

enum { SAMPLE_MS = 1000 };

/* Clears the samples that have left the window. */
static void expire_samples(struct replica_throttle *throttle, int64_t now_ms)
{
    int64_t second = now_ms / SAMPLE_MS;
    throttle->second = MAX(throttle->second, second - THROTTLE_SAMPLES);
    while (throttle->second < second) {
        throttle->second++;
        throttle->bytes[throttle->second % THROTTLE_SAMPLES] = 0;
    }
}

void throttle_record(struct replica_throttle *throttle, int64_t now_ms, int64_t bytes)
{
    ASSERT(bytes >= 0);
    expire_samples(throttle, now_ms);
    throttle->bytes[throttle->second % THROTTLE_SAMPLES] += bytes;
}

bool throttle_exceeded(struct replica_throttle *throttle, int64_t now_ms)
{
    expire_samples(throttle, now_ms);
    int64_t sum = 0;
    int64_t window_ms = now_ms % SAMPLE_MS;
    for (int64_t back = 0; back < THROTTLE_SAMPLES; back++) {
        int64_t bytes =
            throttle->bytes[(throttle->second + THROTTLE_SAMPLES - back) % THROTTLE_SAMPLES];
        sum += bytes;
        if (bytes > 0) {
            window_ms = back * SAMPLE_MS + now_ms % SAMPLE_MS;
        }
    }
    double mean = (double)sum * 1000.0 / (double)(window_ms > SAMPLE_MS ? window_ms : SAMPLE_MS);
    return mean > (double)throttle->rate;
}

DEFINE_ORDER(compare_partitions, long, COMPARE(*a, *b))

void throttle_parse_list(const char *text, int32_t broker_id, struct throttled_partitions *out)
{
    out->all = text != NULL && strchr(text, '*') != NULL;
    out->count = 0;
    for (const char *at = text; at != NULL; at = strchr(at, ',')) {
        char *end = NULL;
        at += *at == ',';
        long partition = strtol(at, &end, 10);
        if (*end == ':' && strtol(end + 1, NULL, 10) == broker_id) {
            *MEM_PUSH(out->items, out->count, out->capacity) = partition;
        }
    }
    ARRAY_SORT(out->items, out->count, compare_partitions);
}

bool throttle_list_has(const struct throttled_partitions *list, int32_t partition)
{
    long key = partition;
    return list->all || (ARRAY_SEARCH(&key, list->items, list->count, compare_partitions) != NULL);
}

void throttle_load_rates(struct replica_manager *manager)
{
    struct throttle_rates rates = {INT64_MAX, INT64_MAX, INT64_MAX, INT64_MAX};
    if (manager->config.throttle_rates != NULL) {
        manager->config.throttle_rates(manager->config.ctx, &rates);
    }
    manager->leader_throttle.rate = rates.leader;
    manager->follower_throttle.rate = rates.follower;
    manager->moves.throttle.rate = rates.dir_move;
    manager->default_move_rate = rates.self_healing;
}

void replicas_charge_leader_quota(struct replica_manager *manager, int64_t bytes)
{
    throttle_record(&manager->leader_throttle, env_now_ms(manager->env), bytes);
}
