/* The linker passes the calls through this file.
 *
 * Invariants:
 * - A Fetch without a session skips a partition only if the consumer is at its end and may still
 *   read it from that replica. */
#include "tests/sim/checkers/idle_fetches.h"

#include "broker/api/fetch/fetch_sessionless.h"
#include "broker/api/handlers.h"

__typeof__(fetch_sessionless_begin) __real_fetch_sessionless_begin, __wrap_fetch_sessionless_begin;

static struct simulation *observed;

void idle_fetches_observe(struct simulation *run)
{
    observed = run;
}

/* Returns the reason for which the partition needs a check, or NULL. */
static const char *find_change(const struct request *request, const struct fetch_part *part,
                               const struct fetch_request_partition *requested)
{
    const struct image_topic *topic = image_topic_by_id(request->api->image, &part->topic_id);
    const struct replica *replica =
        replicas_find(request->api->replicas, &part->topic_id, requested->partition);
    if (topic == NULL || replica != part->replica || list_empty(&part->watch.node)) {
        return "it does not watch the current replica";
    }
    if (!api_is_allowed(request, ACL_READ, ACL_TOPIC, wire_str(topic->name))) {
        return "the consumer may not read it";
    }
    bool is_leader = replica_leader_id(replica) == request->api->broker_id;
    if (replica_check(replica, MAX(requested->current_leader_epoch, -1), is_leader) != KAFKA_NONE) {
        return "the replica must refuse the consumer";
    }
    if (requested->fetch_offset != replica_high_watermark(replica) ||
        requested->fetch_offset != part->sent_high_watermark) {
        return "the consumer is not at the high watermark";
    }
    return NULL;
}

struct fetch_set *__wrap_fetch_sessionless_begin(struct request *request, struct fetch_set *kept,
                                                 fetch_part_test *is_still_served)
{
    const struct fetch_request *body = request->body;
    struct fetch_set *set = __real_fetch_sessionless_begin(request, kept, is_still_served);
    if (observed == NULL || set->listed_count != fetch_count_partitions(body)) {
        return set; /* With duplicates, the positions in the request and the set differ. */
    }
    int32_t position = 0;
    FOR_EACH_ITEM(topic, body->topics) {
        FOR_EACH_ITEM(requested, topic->partitions) {
            const struct fetch_part *part = set->listed[position++];
            const char *change =
                list_empty(&part->due) ? find_change(request, part, requested) : NULL;
            if (change != NULL) {
                report_violation(&observed->status,
                                 "server %d treats partition %d of a Fetch as idle, although %s",
                                 request->api->broker_id, requested->partition, change);
            }
        }
    }
    return set;
}
