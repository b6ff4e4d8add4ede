/* Replication quotas (KIP-73), which keep reassignments from starving clients of bandwidth.
 *
 * Bytes sent or fetched for throttled replicas are counted in eleven one-second samples (Kafka's
 * default replication.quota.window.num). Throttled replicas pause while the average exceeds the
 * quota. The average runs from the oldest non-empty sample, over at least one second (Kafka's
 * SimpleRate), so idle time does not allow a burst. In-sync replicas are counted but never paused,
 * because acks=all producers wait for them. */
#include <stdio.h>
#include <string.h>

#include "broker/replica/replica_internal.h"
#include "common/base/assert.h"

enum { SAMPLE_MS = 1000 };

/* Clears the samples that have left the window. */
static void expire_samples(struct replica_throttle *throttle, int64_t now_ms)
{
    int64_t second = now_ms / SAMPLE_MS;
    if (second - throttle->second > THROTTLE_SAMPLES) {
        throttle->second = second - THROTTLE_SAMPLES;
    }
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

/* Matches a PARTITION:BROKER list such as "0:1,0:2,1:2", or "*". Every partition scans a list that
 * can have thousands of entries, so this uses a substring search instead of parsing. */
static bool list_has_replica(const char *list, int32_t partition, int32_t broker_id)
{
    char entry[32];
    size_t size = (size_t)snprintf(entry, sizeof entry, "%d:%d", partition, broker_id);
    const char *at = list != NULL ? strstr(list, entry) : NULL;
    while (at != NULL) {
        bool begins = at == list || at[-1] == ',' || at[-1] == ' ';
        /* The entry must be followed by a comma, a space or the end of the list (strchr also
         * matches NUL). */
        if (begins && strchr(", ", at[size]) != NULL) {
            return true;
        }
        at = strstr(at + 1, entry);
    }
    return list != NULL && strchr(list, '*') != NULL;
}

void throttle_apply_config(struct replica *replica, const struct replica_settings *settings)
{
    int32_t id = replica->manager->config.broker_id;
    replica->throttled_leader =
        list_has_replica(settings->leader_throttled, replica->key.partition, id);
    replica->throttled_follower =
        list_has_replica(settings->follower_throttled, replica->key.partition, id);
}

void throttle_load_rates(struct replica_manager *manager)
{
    struct throttle_rates rates = {INT64_MAX, INT64_MAX, INT64_MAX};
    if (manager->config.throttle_rates != NULL) {
        manager->config.throttle_rates(manager->config.ctx, &rates);
    }
    manager->leader_throttle.rate = rates.leader;
    manager->follower_throttle.rate = rates.follower;
    manager->moves.throttle.rate = rates.dir_move;
}

void replicas_charge_leader_quota(struct replica_manager *manager, int64_t bytes)
{
    throttle_record(&manager->leader_throttle, env_now_ms(manager->env), bytes);
}
