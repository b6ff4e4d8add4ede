/* Consumer fetches: records are visible below the high watermark, and only if the consumer's last
 * fetched epoch matches this log (KIP-320).
 *
 * From version 11 a consumer may fetch from a follower (KIP-392). With RackAwareReplicaSelector, a
 * leader outside the consumer's rack returns no records and redirects the consumer to an in-sync
 * replica in that rack. It prefers the highest log end offset, then the most recent catch-up, then
 * the highest broker id. */
#include "broker/api/fetch/fetch_consumer.h"

#include "broker/api/handlers.h"
#include "broker/log/repair/damage.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"

enum { ANY_REPLICA_VERSION = 11 };

static bool in_rack(const struct request *request, int32_t broker_id)
{
    const struct fetch_request *body = request->body;
    const struct image_broker *broker = image_broker(request->api->image, broker_id);
    return broker != NULL && broker->rack != NULL && wire_str_is(body->rack_id, broker->rack) &&
           api_endpoint(request, broker_id) != NULL;
}

static bool is_better_replica(const struct read_replica *a, const struct read_replica *b)
{
    if (a->end != b->end) {
        return a->end > b->end;
    }
    return a->caught_up_ms != b->caught_up_ms ? a->caught_up_ms > b->caught_up_ms
                                              : a->broker_id > b->broker_id;
}

/* Returns the broker that the consumer should fetch from, or -1 to serve it from this replica. */
static int32_t preferred_replica(struct request *request, const struct fetch_part *part,
                                 const struct replica *replica)
{
    const struct fetch_request *body = request->body;
    if (!request->api->rack_aware || body->rack_id.size <= 0 ||
        in_rack(request, request->api->broker_id)) {
        return -1;
    }
    const struct read_replica *best = NULL;
    struct read_replica *readers =
        arena_array(&request->arena, (size_t)replica_count(replica), sizeof *readers);
    int32_t count = replica_list_read_replicas(replica, part->requested.fetch_offset, readers);
    for (int32_t i = 0; i < count; i++) {
        if (in_rack(request, readers[i].broker_id) &&
            (best == NULL || is_better_replica(&readers[i], best))) {
            best = &readers[i];
        }
    }
    return best != NULL ? best->broker_id : -1;
}

/* Returns true if the consumer's last fetched epoch and offset diverge from this log. The
 * partition's response then contains the diverging epoch or OFFSET_OUT_OF_RANGE. */
static bool diverges(const struct request *request, struct fetch_part *part, const struct log *log)
{
    if (request->header.api_version < 12 || part->requested.last_fetched_epoch < 0) {
        return false;
    }
    int32_t epoch = -1;
    int64_t end = -1;
    log_end_of_epoch(log, part->requested.last_fetched_epoch, &epoch, &end);
    if (epoch < 0 && end < 0) {
        fetch_part_fail(part, KAFKA_OFFSET_OUT_OF_RANGE);
        return true;
    }
    if (epoch < part->requested.last_fetched_epoch || end < part->requested.fetch_offset) {
        part->result->out.diverging_epoch.epoch = epoch;
        part->result->out.diverging_epoch.end_offset = end;
        part->needs_recheck = true;
        part->result->is_urgent = true;
        return true;
    }
    return false;
}

static enum kafka_error check_replica(const struct request *request, const struct fetch_part *part,
                                      const struct replica *replica)
{
    bool needs_leader = request->header.api_version < ANY_REPLICA_VERSION ||
                        replica_leader_id(replica) == request->api->broker_id;
    return replica_check(replica, part->requested.current_leader_epoch, needs_leader);
}

bool fetch_consumer_is_still_served(struct request *request, const struct fetch_part *part)
{
    return check_replica(request, part, part->replica) == KAFKA_NONE &&
           replica_high_watermark(part->replica) == part->sent_high_watermark &&
           preferred_replica(request, part, part->replica) < 0;
}

bool fetch_consumer_check(struct request *request, struct fetch_part *part)
{
    struct replica *replica = part->replica;
    bool any_replica = request->header.api_version >= ANY_REPLICA_VERSION;
    bool is_leader = replica_leader_id(replica) == request->api->broker_id;
    fetch_part_reset_result(part, fetch_reads_committed(request));
    replica_prioritize(replica);
    enum kafka_error error = check_replica(request, part, replica);
    if (error != KAFKA_NONE) {
        fetch_part_fail(part, error);
        return false;
    }
    const struct log *log = replica_log(replica);
    int64_t offset = part->requested.fetch_offset;
    part->result->out.high_watermark = replica_high_watermark(replica);
    part->result->out.last_stable_offset =
        log_reported_stable_offset(log, part->result->out.high_watermark);
    part->result->out.log_start_offset = log_start(log);
    part->result->limit_offset = fetch_reads_committed(request)
                                     ? log_last_stable_offset(log, part->result->out.high_watermark)
                                     : part->result->out.high_watermark;
    part->result->out.preferred_read_replica =
        any_replica ? preferred_replica(request, part, replica) : -1;
    if (part->result->out.preferred_read_replica >= 0) {
        part->needs_recheck = true;
        part->result->is_urgent = true;
        return false;
    }
    /* A lagging follower cannot tell whether the offset exists. This error makes the consumer retry
     * at the leader instead of resetting its position. */
    if (offset > log_end(log) && !is_leader) {
        fetch_part_fail(part, KAFKA_OFFSET_NOT_AVAILABLE);
        return false;
    }
    /* A consumer without leader epochs (KIP-320) may have read from this leader's successor. */
    enum { LEADER_EPOCH_VERSION = 9 };
    if (offset > log_end(log) && request->header.api_version < LEADER_EPOCH_VERSION &&
        replica_awaits_followers(replica)) {
        fetch_part_fail(part, KAFKA_NOT_LEADER_OR_FOLLOWER);
        return false;
    }
    if (offset >= log_start(log) && diverges(request, part, log)) {
        return false;
    }
    if (offset < log_start(log) || offset > log_end(log)) {
        fetch_part_fail(part, KAFKA_OFFSET_OUT_OF_RANGE);
        return false;
    }
    return offset < part->result->limit_offset;
}
