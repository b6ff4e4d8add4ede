/* Repair fetches, with which another replica asks for batches that are damaged in its own log
 * (broker/replica/partition/repair.c). Any replica serves them, up to its log end offset, because
 * the other replica compares the leader epochs. The client needs ClusterAction (fetch_check.c). */
#include "broker/api/fetch/fetch_repair.h"

#include "broker/log/cleaner/removal.h"
#include "broker/log/repair/damage.h"
#include "broker/replica/follower/compaction_copy.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"

bool fetch_repair_check(struct fetch_part *part)
{
    struct replica *replica = part->replica;
    fetch_part_reset_result(part, false);
    enum kafka_error error = replica_check(replica, -1, false);
    if (error != KAFKA_NONE) {
        fetch_part_fail(part, error);
        return false;
    }
    const struct log *log = replica_log(replica);
    const struct log_damage *range = log_damage_from(log, part->requested.fetch_offset);
    if (compaction_has_set_aside(replica, part->requested.fetch_offset)) {
        fetch_part_fail(part, KAFKA_REPLICA_NOT_AVAILABLE);
        return false;
    }
    if (range != NULL && range->missing && range->first_offset <= part->requested.fetch_offset) {
        fetch_part_fail(part, KAFKA_OFFSET_OUT_OF_RANGE);
        part->result->out.damage_end_offset = range->next_offset;
        return false;
    }
    if (part->requested.fetch_offset < log_local_start(log) ||
        part->requested.fetch_offset >= log_assigned_end(log)) {
        fetch_part_fail(part, KAFKA_OFFSET_OUT_OF_RANGE);
        part->result->out.damage_end_offset = log_local_start(log);
        part->result->out.log_start_offset = log_start(log);
        return false;
    }
    part->result->out.high_watermark = replica_high_watermark(replica);
    part->result->out.log_start_offset = log_start(log);
    part->result->out.clean_offset = log_highest_clean_offset(log);
    part->result->limit_offset = log_end(log);
    return part->requested.fetch_offset < part->result->limit_offset;
}
