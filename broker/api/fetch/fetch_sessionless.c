/* Keeps the partitions of a consumer without a fetch session with its connection. Such a consumer
 * lists all its partitions in every request, and most of them are usually idle.
 *
 * Happy path: a request takes the set that the connection's previous request left. A partition is
 * idle if the consumer was at its end, asks for the same offset, and may still read it here, and if
 * its replica has not changed. An idle partition is not checked until its watch fires. The response
 * is the same as that of a new set.
 *
 * Failure modes: the set is freed with the response if a partition failed or if there is no memory,
 * and the next request builds a new one. */
#include "broker/api/fetch/fetch_sessionless.h"

/* A set is compared with a request, and is freed, within one turn. */
enum { KEPT_MAX_BYTES = 4 << 20 };

void fetch_sessionless_free(struct fetch_set *set)
{
    if (set != NULL) {
        ASSERT(set->session == NULL);
        memory_charge_release(&set->charge);
        fetch_set_free(set);
        mem_free(set);
    }
}

static bool is_from_consumer(const struct request *request)
{
    const struct fetch_request *body = request->body;
    return request->kept_fetch != NULL && fetch_replica_id(request) < 0 && !body->repair;
}

struct fetch_set *fetch_sessionless_take(struct request *request)
{
    if (!is_from_consumer(request) || *request->kept_fetch == NULL) {
        return NULL;
    }
    struct fetch_set *set = *request->kept_fetch;
    *request->kept_fetch = NULL;
    if (set->api_version != request->header.api_version) {
        fetch_sessionless_free(set);
        return NULL;
    }
    fetch_set_prefetch(set, offsetof(struct fetch_part, due));
    memory_charge_release(&set->charge);
    return set;
}

/* A topic that was created again under the same name has another id. */
static bool may_read_topic(const struct request *request, const struct uuid *id)
{
    const struct image_topic *topic = image_topic_by_id(request->api->image, id);
    return topic != NULL && api_is_allowed(request, ACL_READ, ACL_TOPIC, wire_str(topic->name));
}

/* Queues the partitions in request order, because the first ones fill a limited response. */
static void queue_unless_idle(struct request *request, struct fetch_set *set,
                              fetch_part_test *is_still_served)
{
    const struct uuid *topic_id = NULL;
    bool may_read = false;
    for (int32_t i = 0; i < set->listed_count; i++) {
        struct fetch_part *part = set->listed[i];
        if (part->is_at_end && list_empty(&part->due)) {
            if (topic_id == NULL || !uuid_equal(topic_id, &part->topic_id)) {
                topic_id = &part->topic_id;
                may_read = may_read_topic(request, topic_id);
            }
            if (may_read && is_still_served(request, part)) {
                continue;
            }
        }
        /* Unlike in a session, errors do not depend on earlier requests. */
        part->topic_was_known = false;
        part->sent_high_watermark = -1;
        part->is_at_end = false;
        list_remove(&part->due);
        fetch_part_queue(part);
    }
}

struct fetch_set *fetch_sessionless_begin(struct request *request, struct fetch_set *kept,
                                          fetch_part_test *is_still_served)
{
    struct fetch_set *set = kept;
    if (set == NULL) {
        set = mem_alloc(sizeof *set);
        fetch_set_init(set, request->header.api_version >= 13);
        set->api_version = request->header.api_version;
    }
    fetch_set_replace(set, request->body);
    queue_unless_idle(request, set, is_still_served);
    request->state_bytes = (size_t)fetch_set_bytes(set);
    return set;
}

bool fetch_sessionless_keep(struct request *request, struct fetch_set *set)
{
    ASSERT(set->session == NULL && set->fetch == NULL);
    struct memory_account *account = request->context.account;
    int64_t bytes = memory_block_bytes(sizeof *set) + MEMORY_HASH_TABLE_BYTES +
                    fetch_set_bytes(set) +
                    memory_block_bytes((size_t)fetch_count_partitions(request->body) *
                                       sizeof(struct fetch_part *));
    /* As for a session, as much memory must remain for the account's other state. */
    if (!is_from_consumer(request) || set->listed_count == 0 || bytes > KEPT_MAX_BYTES ||
        !memory_has_room(account, MEMORY_FETCH_SESSIONS,
                         memory_account_bytes(account, MEMORY_FETCH_SESSIONS) + 2 * bytes)) {
        return false;
    }
    memory_charge_set(&set->charge, account, MEMORY_FETCH_SESSIONS, bytes);
    fetch_sessionless_free(*request->kept_fetch);
    *request->kept_fetch = set;
    return true;
}
