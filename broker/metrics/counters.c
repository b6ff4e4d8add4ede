#include "broker/metrics/counters.h"

#include "broker/metrics/quota_usage.h"
#include "common/base/hash.h"

struct topic_counters {
    struct uuid id;
    int64_t values[TOPIC_COUNTERS];
    UT_hash_handle hh;
};

struct counters *counters_new(const struct image *image, bool is_detailed)
{
    struct counters *counters = mem_zalloc(sizeof *counters);
    counters->image = image;
    counters->is_detailed = is_detailed;
    for (int i = 0; i < COUNTED_QUOTAS; i++) {
        counters->quota_usage[i] =
            (struct heavy_hitters){.set_count = QUOTA_USAGE_ENTRIES / HEAVY_HITTER_WAYS,
                                   .entry_bytes = sizeof(struct quota_usage)};
    }
    return counters;
}

void counters_free(struct counters *counters)
{
    if (counters == NULL) {
        return;
    }
    struct topic_counters *first = counters->topics;
    HASH_CLEAR(hh, counters->topics);
    HASH_FOREACH(topic, first) {
        mem_free(topic);
    }
    for (int i = 0; i < REQUEST_TYPES; i++) {
        mem_free(counters->requests[i]);
    }
    for (int i = 0; i < COUNTED_QUOTAS; i++) {
        heavy_hitters_free(&counters->quota_usage[i]);
    }
    mem_free(counters->failures);
    mem_free(counters);
}

/* The controller chooses topic ids at random, so they need no hash function. */
static unsigned hash_of(const struct uuid *id)
{
    unsigned hash;
    memcpy(&hash, id, sizeof hash);
    return hash;
}

static struct topic_counters *find_topic(const struct counters *counters, const struct uuid *id)
{
    struct topic_counters *topic = NULL;
    HASH_FIND_BYHASHVALUE(hh, counters->topics, id, sizeof *id, hash_of(id), topic);
    return topic;
}

void counters_add_topic(struct counters *counters, const struct uuid *topic_id, enum metric counter,
                        int64_t amount)
{
    int index = TOPIC_COUNTER_INDEX((int)counter);
    ASSERT(index >= 0 && index < TOPIC_COUNTERS);
    counters_add(counters, counter, amount);
    if (!counters_are_detailed(counters) || amount == 0) {
        return;
    }
    struct topic_counters *topic = find_topic(counters, topic_id);
    if (topic == NULL) {
        /* Followers fetch idle topics too, which must not cost memory. */
        if (counter == METRIC_FETCH_REQUESTS ||
            image_topic_by_id(counters->image, topic_id) == NULL) {
            return;
        }
        topic = MEM_NEW(struct topic_counters, .id = *topic_id);
        HASH_ADD_BYHASHVALUE(hh, counters->topics, id, sizeof topic->id, hash_of(topic_id), topic);
    }
    topic->values[index] += amount;
}

const int64_t *counters_of_topic(const struct counters *counters, const struct uuid *topic_id)
{
    const struct topic_counters *topic = find_topic(counters, topic_id);
    return topic != NULL ? topic->values : NULL;
}

void counters_remove_deleted(struct counters *counters, const struct image_delta *delta)
{
    for (size_t i = 0; counters != NULL && i < delta->topic_count; i++) {
        struct topic_counters *topic = find_topic(counters, &delta->topics[i]->id);
        if (topic != NULL && delta->topics[i]->deleted) {
            HASH_DEL(counters->topics, topic);
            mem_free(topic);
        }
    }
}

struct request_counters *counters_of_request(struct counters *counters, int type)
{
    ASSERT(type >= 0 && type < REQUEST_TYPES);
    if (counters->requests[type] == NULL) {
        counters->requests[type] = mem_zalloc(sizeof(struct request_counters));
    }
    return counters->requests[type];
}
