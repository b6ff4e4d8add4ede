/* What a partition reports about its remote segments and its failures. */
#include "broker/tier/tier_internal.h"

enum { BACKLOG_WARNING_MS = 600000 };

static struct tier_failure failure_of(const struct tiered_partition *partition)
{
    if (partition->start.backoff.message != NULL) {
        return tier_failure_of(&partition->start.backoff);
    }
    if (partition->upload_backoff.message != NULL) {
        return tier_failure_of(&partition->upload_backoff);
    }
    if (partition->description_backoff.message != NULL) {
        return tier_failure_of(&partition->description_backoff);
    }
    if (partition->backlog_since_ms != -1 &&
        env_now_ms(partition->tier->env) - partition->backlog_since_ms >= BACKLOG_WARNING_MS) {
        return (struct tier_failure){
            partition->backlog_since_ms,
            "segments have waited over 10 minutes to be copied; check the speed of the object "
            "store, remote.log.manager.copy.max.bytes.per.second and "
            "remote.log.manager.copier.thread.pool.size"};
    }
    return tier_failure_of(&partition->delete_backoff);
}

bool tier_is_metadata_unreadable(const struct tier *tier, const struct uuid *topic_id,
                                 int32_t partition)
{
    return tier != NULL && remote_metadata_is_unreadable(tier->metadata, topic_id, partition);
}

struct tiered_partition_status tiered_partition_status(const struct tiered_partition *partition)
{
    const struct remote_summary *summary = &partition->summary;
    struct tiered_partition_status status = {.remote_end_offset = -1,
                                             .failure = failure_of(partition)};
    if (!partition->is_synced || !remote_log_is_loaded(partition->remote)) {
        return status;
    }
    status.is_known = true;
    status.remote_end_offset = summary->end_offset;
    status.remote_bytes = summary->bytes;
    status.remote_segments = summary->segments;
    status.delete_lag_bytes = summary->obsolete_bytes;
    status.delete_lag_segments = summary->obsolete_segments;
    struct log_segment_info next;
    if (log_describe_segment(partition->log, summary->covered_end, &next)) {
        status.local_only_bytes = next.bytes + next.later_bytes;
        status.copy_lag_bytes =
            next.later_segments > 0 ? status.local_only_bytes - next.active_bytes : 0;
        status.copy_lag_segments = next.later_segments;
    }
    return status;
}
