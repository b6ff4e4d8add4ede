/* Roll, retention and compaction policies. */
#include "broker/log/trim/segment_roll_retention_policy.h"

int64_t policy_roll_after_ms(const struct log_config *config, const struct segment *segment)
{

    int64_t after_ms = config->segment_ms;
    /* Only rolled segments are compacted, so max.compaction.lag.ms also limits the segment's
     * age. */
    if (config->compacted && config->max_compaction_lag_ms > 0 &&
        config->max_compaction_lag_ms < after_ms) {
        after_ms = config->max_compaction_lag_ms;
    }
    /* segment.ms may have been lowered since the jitter was chosen; keep the result positive. */
    return after_ms > 0 ? after_ms - segment->jitter_ms % after_ms : after_ms;
}

bool policy_should_roll(const struct log_config *config, const struct segment *active,
                        const struct batch *batch, int64_t now_ms)
{
    if (active->size == 0) {
        return false;
    }
    if (active->size + (int64_t)batch->size > config->segment_bytes ||
        batch_last_offset(batch) - active->base_offset > INT32_MAX ||
        index_full(&active->index, config->segment_index_bytes)) {
        return true;
    }
    /* As in Kafka, use the record timestamps if there are any, and otherwise the segment's age. */
    int64_t waited = active->first_timestamp >= 0 && batch->max_timestamp >= 0
                         ? batch->max_timestamp - active->first_timestamp
                         : now_ms - active->created_ms;
    return waited > policy_roll_after_ms(config, active);
}

/* Returns the offset at which segment `i` ends. This is the next segment's base offset if there is
 * one, because a compacted segment may end with an offset gap. */
static int64_t end_of(const struct log_view *log, size_t i)
{
    return i + 1 < log->segment_count ? log->segments[i + 1]->base_offset
                                      : log->segments[i]->end_offset;
}

static bool has_expired(const struct log_view *log, const struct segment *segment)
{
    int64_t retention_ms = log->config->retention_ms;
    int64_t time_ms = segment_largest_timestamp(segment);
    time_ms = log->ignores_future ? MIN(time_ms, segment->modified_ms) : time_ms;
    /* Producers may share a wall clock that is far ahead of the trusted time. Their records would
     * fill the disk, so that clock counts if the monotonic clock confirms the age. */
    bool has_aged = segment->unchanged_since_ms > 0 &&
                    log->monotonic_ms - segment->unchanged_since_ms > retention_ms;
    return (has_aged ? log->latest_ms : log->now_ms) - time_ms > retention_ms;
}

int64_t policy_start_by_time(const struct log_view *log, int64_t high_watermark)
{
    int64_t start = log->start_offset;
    if (log->config->retention_ms < 0) {
        return start;
    }
    for (size_t i = 0; i < log->segment_count; i++) {
        if (end_of(log, i) > high_watermark || !has_expired(log, log->segments[i])) {
            break;
        }
        start = end_of(log, i);
    }
    return start;
}

int64_t policy_start_by_size(const struct log_view *log, int64_t high_watermark)
{
    int64_t start = log->start_offset;
    if (log->config->retention_bytes < 0) {
        return start;
    }
    int64_t excess = log->size_bytes - log->config->retention_bytes;
    for (size_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        if (end_of(log, i) > high_watermark || excess < segment->size) {
            break;
        }
        excess -= segment->size;
        start = end_of(log, i);
    }
    return start;
}

/* Returns true if a dirty, rolled segment starts with a batch older than max.compaction.lag.ms
 * (KIP-354). As in Kafka, that segment need not be cleanable itself. */
bool policy_compaction_overdue(const struct log_view *log, int64_t dirty_offset)
{
    for (size_t i = 0; i + 1 < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        int64_t oldest =
            segment->first_timestamp >= 0 ? segment->first_timestamp : segment->created_ms;
        if (segment->end_offset > dirty_offset &&
            log->now_ms - oldest > log->config->max_compaction_lag_ms) {
            return true;
        }
    }
    return false;
}

struct cleanable_range policy_cleanable(const struct log_view *log, int64_t dirty_offset,
                                        int64_t limit)
{
    struct cleanable_range d = {.dirty_offset = dirty_offset};
    int64_t min_lag_ms = log->config->min_compaction_lag_ms;
    for (size_t i = 0; i + 1 < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        bool dirty = segment->end_offset > d.dirty_offset;
        if (!segment->flushed || segment->access != ACCESS_NONE || segment->end_offset > limit ||
            (dirty && min_lag_ms > 0 &&
             log->now_ms - segment_largest_timestamp(segment) < min_lag_ms)) {
            break;
        }
        d.segments++;
        if (dirty) {
            d.dirty_bytes += segment->size;
        } else {
            d.clean_bytes += segment->size;
        }
    }
    return d;
}
