#include "broker/api/statistics/acks_one_topics.h"

#include "broker/api/handlers.h"
#include "broker/api/large_request.h"
#include "broker/replica/statistics.h"
#include "common/base/hash.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/produce.h"

/* Further writes within this time cost only a lookup. */
enum { REFRESH_MS = 1000 };

struct acks_one_topic {
    struct uuid id;
    int32_t partition;  /* Of the last recorded write. It stands for the whole topic. */
    int64_t written_ms; /* Monotonic. */
    UT_hash_handle hh;
};

static void forget_topic(struct acks_one_topics *topics, struct acks_one_topic *topic)
{
    HASH_DEL(topics->by_id, topic);
    mem_free(topic);
}

void acks_one_topics_note_write(const struct request *request, const struct uuid *topic_id,
                                int32_t partition, enum kafka_error error)
{
    const struct produce_request *body = request->body;
    if (body->acks != 1 || (error != KAFKA_NONE && error != KAFKA_NOT_ENOUGH_REPLICAS)) {
        return;
    }
    struct acks_one_topics *topics = &request->api->statistics.acks_one_topics;
    struct acks_one_topic *topic = HASH_GET(topics->by_id, topic_id, sizeof *topic_id);
    int64_t now_ms = env_now_ms(request->api->env);
    if (topic != NULL && now_ms - topic->written_ms < REFRESH_MS) {
        return;
    }
    if (topic != NULL || HASH_COUNT(topics->by_id) == ACKS_ONE_TOPICS_MAX) {
        forget_topic(topics, topic != NULL ? topic : topics->by_id);
    }
    topic = MEM_NEW(struct acks_one_topic, .id = *topic_id, .partition = partition,
                    .written_ms = now_ms);
    HASH_ADD(hh, topics->by_id, id, sizeof topic->id, topic);
}

/* Returns the topic's name if its minimum ISR equals its replicas, and otherwise NULL. */
static const char *find_name_if_at_risk(struct api_context *api, const struct acks_one_topic *entry)
{
    const struct image_topic *topic = image_topic_by_id(api->image, &entry->id);
    const struct replica *replica = replicas_find(api->replicas, &entry->id, entry->partition);
    if (topic == NULL || replica == NULL || entry->partition >= topic->partition_count) {
        return NULL;
    }
    int32_t replica_count = topic->partitions[entry->partition]->replicas.count;
    return replica_count > 1 && replica_statistics(replica).min_isr >= replica_count ? topic->name
                                                                                     : NULL;
}

void acks_one_topics_report(struct request *request,
                            struct describe_statistics_response_broker *out)
{
    struct api_context *api = request->api;
    int64_t since_ms = env_now_ms(api->env) - ACKS_ONE_RECENT_MS;
    HASH_FOREACH(entry, api->statistics.acks_one_topics.by_id) {
        const char *name = entry->written_ms > since_ms ? find_name_if_at_risk(api, entry) : NULL;
        if (name != NULL && api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, wire_str(name))) {
            *API_APPEND(request, out->acks_one_topics) =
                wire_str(arena_strdup(&request->arena, name));
        }
    }
}

void acks_one_topics_free(struct acks_one_topics *topics)
{
    HASH_FOREACH(topic, topics->by_id) {
        forget_topic(topics, topic);
    }
}
