#include "broker/api/fetch/fetch_check.h"

#include "broker/api/fetch/fetch_roles.h"
#include "broker/api/handlers.h"
#include "common/wire/kafka_error.h"

static const struct image_topic *topic_of(const struct request *request,
                                          const struct fetch_part *part)
{
    const struct image *image = request->api->image;
    if (part->set->by_id) {
        struct uuid id = fetch_part_topic_id(part);
        return image_topic_by_id(image, &id);
    }
    return api_topic(image, fetch_part_topic_name(part), NULL);
}

/* Authorizes every check of a partition, so that a fetch session or a delayed request cannot
 * outlast a revoked permission. `topic` is NULL if it does not exist. */
static bool is_authorized(const struct request *request, const struct fetch_part *part,
                          const struct image_topic *topic)
{
    if (fetch_replica_id(request) >= 0 || fetch_is_repair(request)) {
        return api_authorize(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME) ==
               KAFKA_NONE;
    }
    if (topic == NULL && part->set->by_id) {
        return true; /* The partition fails with UNKNOWN_TOPIC_ID. */
    }
    struct wire_str name = topic != NULL ? wire_str(topic->name) : fetch_part_topic_name(part);
    return api_authorize(request, ACL_READ, ACL_TOPIC, name) == KAFKA_NONE;
}

bool fetch_check_partition(struct request *request, struct fetch_part *part)
{
    enum kafka_error error = KAFKA_NONE;
    bool existed = part->result == NULL ? part->sent_high_watermark >= 0
                                        : part->result->out.error_code == KAFKA_NONE;
    part->needs_recheck = false;
    part->changed = false;
    fetch_part_reset_result(part, fetch_reads_committed(request));
    /* Look up the topic on every check, because the metadata may have changed. */
    const struct image_topic *topic = topic_of(request, part);
    part->topic_id = topic != NULL ? topic->id : uuid_zero();
    struct replica *replica =
        api_replica(request, topic, part->set->by_id, part->requested.partition, &error);
    if (error == KAFKA_UNKNOWN_TOPIC_ID && part->topic_was_known) {
        error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION; /* Kafka keeps the name of a deleted topic. */
    }
    part->topic_was_known = part->topic_was_known || topic != NULL;
    replica_watch_cancel(&part->watch);
    if (!is_authorized(request, part, topic)) {
        fetch_part_fail(part, KAFKA_TOPIC_AUTHORIZATION_FAILED);
        return false;
    }
    if (replica == NULL) {
        fetch_part_fail(part, error);
        if (error != KAFKA_NOT_LEADER_OR_FOLLOWER && !existed && fetch_replica_id(request) < 0) {
            /* A partition error normally ends the long poll. Keep waiting for an unknown partition,
             * because some consumers would otherwise fetch a deleted topic in a tight loop. */
            part->result->is_unknown = true;
            part->result->is_urgent = false;
        }
        return false;
    }
    /* Subscribe to changes of the replica now, because it can change while other partitions are
     * being read. */
    replica_watch(replica, &part->watch);
    part->replica = replica;
    return fetch_replica_id(request) >= 0 ? fetch_follower_check(request, part)
           : fetch_is_repair(request)     ? fetch_repair_check(part)
                                          : fetch_consumer_check(request, part);
}
