/* Follower fetches. The fetch offset confirms that the follower has stored all earlier records,
 * which can advance the high watermark.
 *
 * A forged replica id could therefore cause data loss (CVE-2018-1288). The client needs
 * ClusterAction (fetch_check.c), the id must belong to a registered broker, the broker epoch must
 * be current (KIP-903) and, in the replica module, the broker must host the partition. */
#include "broker/api/fetch/fetch_follower.h"

#include "broker/log/cleaner/removal.h"
#include "broker/replica/leader/compaction_progress.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"

/* A response that would carry only a new high watermark waits this long for records. Otherwise a
 * producer's next batch would find the followers busy with that extra round trip. */
enum { OFFSETS_LINGER_MS = 5 };
/* Not every obstacle to joining an ISR ends with an event, so an idle partition is checked again
 * after this time. The time grows with the session, which limits the rate of these checks. */
enum { RECHECK_MS = 100, RECHECKS_PER_MS = 50 };

static bool may_join_isrs(const struct request *request)
{
    const struct image_broker *broker =
        image_broker(request->api->image, fetch_replica_id(request));
    return broker != NULL && !broker->fenced && !broker->in_controlled_shutdown;
}

bool fetch_follower_queue_rechecks(const struct request *request, struct fetch_set *set)
{
    int64_t left = replicas_fetch_slice(request->api->replicas);
    LIST_FOREACH(node, &set->outside_isr) {
        struct fetch_part *part = CONTAINER_OF(node, struct fetch_part, outside_isr);
        if (part->recheck_ms > env_now_ms(request->api->env) || !may_join_isrs(request)) {
            break;
        }
        if (left-- == 0) {
            return true;
        }
        list_remove(node);
        fetch_part_queue(part);
    }
    return false;
}

static void schedule_recheck(const struct request *request, struct fetch_part *part)
{
    if (!part->result->follower.is_outside_isr) {
        list_remove(&part->outside_isr);
    } else if (list_empty(&part->outside_isr)) {
        /* The partitions of a fenced broker are due as soon as it is unfenced. */
        int64_t delay_ms = RECHECK_MS + fetch_set_count(part->set) / RECHECKS_PER_MS;
        part->recheck_ms = env_now_ms(request->api->env) + (may_join_isrs(request) ? delay_ms : 0);
        list_push(&part->set->outside_isr, &part->outside_isr);
    }
}

static int64_t broker_epoch_of(const struct request *request)
{
    const struct fetch_request *body = request->body;
    return request->header.api_version >= 15 ? body->replica_state.replica_epoch : -1;
}

enum kafka_error fetch_follower_validate(const struct request *request)
{
    const struct image_broker *broker =
        image_broker(request->api->image, fetch_replica_id(request));
    int64_t epoch = broker_epoch_of(request);
    if (broker == NULL) {
        return KAFKA_UNKNOWN_LEADER_EPOCH;
    }
    if (epoch < 0 || epoch == broker->epoch) {
        return KAFKA_NONE; /* Fenced brokers may fetch, so that they can catch up. */
    }
    return epoch > broker->epoch ? KAFKA_UNKNOWN_LEADER_EPOCH : KAFKA_NOT_LEADER_OR_FOLLOWER;
}

static struct replica_fetch replica_fetch_of(const struct request *request,
                                             const struct fetch_part *part)
{
    const struct fetch_request_partition *requested = &part->requested;
    return (struct replica_fetch){
        .replica_id = fetch_replica_id(request),
        .broker_epoch = broker_epoch_of(request),
        .current_leader_epoch = requested->current_leader_epoch,
        .fetch_offset = requested->fetch_offset,
        .sent_offset = part->progress.next_offset,
        .continues_probe = part->set->is_pipelined && part->is_probe_recorded,
        .last_fetched_epoch = requested->last_fetched_epoch,
        .log_start_offset = requested->log_start_offset,
        .clean_offset = requested->clean_offset,
        .needs_copy = requested->needs_copy,
        .is_damaged = requested->is_damaged,
        .known_high_watermark = part->known_high_watermark,
        .known_log_start = part->sent_log_start >= 0 ? part->sent_log_start : INT64_MAX,
        .clock = part->set->pulse,
        .recorded = part->result != NULL && part->result->follower.recorded};
}

/* Tells a follower which producers have expired, and how old the other records are. A follower that
 * is up to date needs no ages, because it notes when records are committed. They are sent while it
 * copies old records, and in its first response: it may have loaded producers from remote storage,
 * or have crashed before it saved the ages. */
static void describe_producer_expiry(struct request *request, struct fetch_part *part,
                                     const struct log *log)
{
    struct fetch_result *result = part->result;
    result->out.expired_producers_offset = log_expired_producers_offset(log);
    int64_t dated_end = log_dated_end(log);
    /* If all records are remote, a new follower's first fetch can complete a reassignment. That may
     * delete this replica before a long poll ends, and the follower would never get the ages. */
    if (log_configuration(log)->tiered && part->sent_high_watermark < 0 &&
        part->set->session != NULL && MAX(dated_end, result->out.expired_producers_offset) > 0) {
        part->result->is_urgent = true;
    }
    bool needs_ages = result->follower.sent_offset < dated_end || part->sent_high_watermark < 0;
    if (dated_end == 0 || !needs_ages) {
        return;
    }
    if (result->append_ages == NULL) {
        result->append_ages =
            arena_array(&request->arena, LOG_APPEND_AGES_MAX, sizeof *result->append_ages);
    }
    struct log_append_age ages[LOG_APPEND_AGES_MAX];
    size_t count = log_append_ages(log, ages);
    for (size_t i = 0; i < count; i++) {
        result->append_ages[i] = (struct fetch_response_append_age){
            .end_offset = ages[i].end_offset, .age_ms = ages[i].age_ms, .time_ms = ages[i].time_ms};
    }
    result->out.append_ages.items = result->append_ages;
    result->out.append_ages.count = (int32_t)count;
}

/* Returns true if the follower has already received the offsets that a response would carry. */
static bool knows_offsets(const struct fetch_part *part, const struct replica_fetch *fetch)
{
    struct replica_clean_offsets lowest = compaction_lowest_offsets(replica_log(part->replica));
    return fetch->high_watermark == part->sent_high_watermark &&
           fetch->leader_log_start_offset == part->sent_log_start &&
           lowest.all == part->sent_lowest_clean &&
           lowest.in_sync == part->sent_lowest_in_sync_clean;
}

static void fill_result(struct request *request, struct fetch_part *part, bool more)
{
    const struct replica_fetch *fetch = &part->result->follower;
    struct fetch_response_partition *out = &part->result->out;
    if (fetch->error != KAFKA_NONE) {
        fetch_part_fail(part, fetch->error);
        if (fetch->error == KAFKA_OFFSET_MOVED_TO_TIERED_STORAGE) {
            out->high_watermark = fetch->high_watermark; /* As in Kafka. */
            out->log_start_offset = fetch->leader_log_start_offset;
        }
        return;
    }
    const struct log *log = replica_log(part->replica);
    out->high_watermark = fetch->high_watermark;
    out->last_stable_offset = fetch->high_watermark;
    out->log_start_offset = fetch->leader_log_start_offset;
    out->diverging_epoch.epoch = fetch->diverging_epoch;
    out->diverging_epoch.end_offset = fetch->diverging_end_offset;
    compaction_describe(log, out);
    describe_producer_expiry(request, part, log);
    part->result->limit_offset = fetch->limit_offset;
    part->needs_recheck = fetch->needs_recheck || fetch->diverging_epoch >= 0;
    if (more && part->set->is_pipelined) {
        part->result->previous_epoch = log_epoch_at(log, fetch->sent_offset - 1);
    }
    schedule_recheck(request, part);
    bool followers_serve_consumers = request->api->rack_aware;
    if (fetch->diverging_epoch >= 0 || (fetch->offsets_changed && followers_serve_consumers)) {
        part->result->is_urgent = true;
    } else if (fetch->offsets_changed) {
        part->result->max_delay_ms = OFFSETS_LINGER_MS;
    }
    if (fetch->move_delay_ms > 0 &&
        (!fetch->offsets_changed || fetch->move_delay_ms < OFFSETS_LINGER_MS)) {
        part->result->max_delay_ms = fetch->move_delay_ms;
    }
}

bool fetch_follower_check(struct request *request, struct fetch_part *part)
{
    struct replica_fetch fetch = replica_fetch_of(request, part);
    bool more = replica_follower_fetch(part->replica, &fetch);
    part->is_probe_recorded |= fetch.recorded;
    if (fetch.is_steady && !more && part->result == NULL && knows_offsets(part, &fetch)) {
        list_remove(&part->outside_isr);
        return false; /* This is the usual outcome of an acknowledgement. */
    }
    fetch_part_reset_result(part, false);
    part->result->follower = fetch;
    fill_result(request, part, more);
    return more;
}
