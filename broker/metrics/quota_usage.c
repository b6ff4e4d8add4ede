#include "broker/metrics/quota_usage.h"

#include "common/base/hash.h"

/* Weights are integers, and a request often uses a small fraction of a token. */
enum { WEIGHT_PER_TOKEN = 1000 };

void quota_usage_add(struct counters *counters, const struct quota_holder *holder,
                     struct quota_amounts amounts, int64_t now_ms)
{
    if (!counters_are_detailed(counters)) {
        return;
    }
    /* The key is made of the names as they are reported, so that no series is repeated. */
    char buffers[2][SAMPLES_LABEL_BYTES];
    const char *user = samples_shorten(holder->user, buffers[0]);
    const char *client_id = samples_shorten(holder->client_id, buffers[1]);
    uint64_t user_hash = hash_bytes(user, strlen(user));
    uint64_t key =
        user_hash * UINT64_C(0x9e3779b97f4a7c15) + hash_bytes(client_id, strlen(client_id));
    key *= UINT64_C(0xff51afd7ed558ccd);
    key ^= key >> 32;
    int64_t weight = (int64_t)(amounts.tokens * WEIGHT_PER_TOKEN);
    struct heavy_hitters *table = &counters->quota_usage[holder->kind];
    int64_t last_id = table->last_id;
    struct quota_usage *usage = (struct quota_usage *)heavy_hitters_get(
        table, key, user[0] != '\0' ? user_hash : key, now_ms);
    if (usage == NULL) {
        heavy_hitters_vote(table, key, weight, now_ms);
        return;
    }
    if (usage->base.id > last_id) {
        memcpy(usage->user, user, strlen(user) + 1);
        memcpy(usage->client_id, client_id, strlen(client_id) + 1);
    }
    heavy_hitter_add(&usage->base, weight, now_ms);
    usage->limit = holder->limit;
    usage->amounts.tokens += amounts.tokens;
    usage->amounts.throttled_requests += amounts.throttled_requests;
    usage->amounts.throttled_ms += amounts.throttled_ms;
}
