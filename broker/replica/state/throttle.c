/* Replication quotas (KIP-73), which keep reassignments from starving clients of bandwidth.
 *
 * Throttled replicas pause while the quota's token bucket is overdrawn. In-sync replicas are
 * charged but never paused, because acks=all producers wait for them. Their debt could therefore
 * grow without bound, so it ends with Kafka's default window (replication.quota.window.num). */
#include "broker/replica/replica_internal.h"

enum { DEBT_MAX_SECONDS = 11 };

void throttle_record(struct token_bucket *throttle, int64_t now_ms, int64_t bytes)
{
    ASSERT(bytes >= 0);
    token_bucket_charge(throttle, (double)bytes, now_ms);
    token_bucket_limit_debt(throttle, throttle->rate * DEBT_MAX_SECONDS);
}

bool throttle_exceeded(struct token_bucket *throttle, int64_t now_ms)
{
    throttle_record(throttle, now_ms, 0);
    return throttle->balance < 0;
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

/* The bucket saves what a paused follower earns until it fetches again. As in Kafka, a quota of 0
 * still admits one response in each window. */
static void set_rate(struct replica_manager *manager, struct token_bucket *throttle, int64_t quota)
{
    double rate = (double)MAX(quota, 1);
    double burst_s = MAX(2.0 * manager->config.replication.fetch_wait_max_ms / 1000, 1.0);
    token_bucket_set_rate(throttle, rate, rate * burst_s, env_now_ms(manager->env));
}

void throttle_load_rates(struct replica_manager *manager)
{
    struct throttle_rates rates = {INT64_MAX, INT64_MAX, INT64_MAX, INT64_MAX};
    if (manager->config.throttle_rates != NULL) {
        manager->config.throttle_rates(manager->config.ctx, &rates);
    }
    set_rate(manager, &manager->leader_throttle, rates.leader);
    set_rate(manager, &manager->follower_throttle, rates.follower);
    set_rate(manager, &manager->moves.throttle, rates.dir_move);
    manager->default_move_rate = rates.self_healing;
}

void replicas_charge_leader_quota(struct replica_manager *manager, int64_t bytes)
{
    throttle_record(&manager->leader_throttle, env_now_ms(manager->env), bytes);
}
