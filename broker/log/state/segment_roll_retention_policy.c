/* Roll, retention and compaction policies. */
#include "broker/log/state/segment_roll_retention_policy.h"

#include "broker/env/trusted_clock.h"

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

/* A segment that is larger than the rest of the log exceeds the default min.cleanable.dirty.ratio.
 * While compaction is blocked, as by an open transaction, the log doubles between two rolls.
 *
 * Groups are spread evenly, so all 50 partitions of __consumer_offsets reach the minimum at about
 * the same time. Each roll and each compaction syncs files, and 50 at once delayed other clients'
 * commits several times over. Small segments therefore take turns. A large one does not wait, so
 * that a partition's load time stays bounded. */
bool policy_should_roll_early(const struct log_view *log, size_t rolled_count)
{
    enum { SMALL_ROLLS_PER_SEARCH = 2, LARGE_SEGMENT_FACTOR = 8 };
    if (log->config->early_roll_min_bytes <= 0 || log->segment_count == 0) {
        return false;
    }
    int64_t active_bytes = log->segments[log->segment_count - 1]->size;
    bool is_large = active_bytes / LARGE_SEGMENT_FACTOR >= log->config->early_roll_min_bytes;
    if (rolled_count >= SMALL_ROLLS_PER_SEARCH && !is_large) {
        return false;
    }
    return active_bytes > log->config->early_roll_min_bytes &&
           active_bytes > log->size_bytes - active_bytes;
}

/* Returns the offset at which segment `i` ends. This is the next segment's base offset if there is
 * one, because a compacted segment may end with an offset gap. */
static int64_t end_of(const struct log_view *log, size_t i)
{
    return i + 1 < log->segment_count ? log->segments[i + 1]->base_offset
                                      : log->segments[i]->end_offset;
}

/* Returns true if the monotonic clock proves that the last write was over retention.ms ago. */
static bool has_aged(const struct log_view *log, const struct segment *segment)
{
    return segment->unchanged_since_ms > 0 &&
           log->monotonic_ms - segment->unchanged_since_ms > log->config->retention_ms;
}

/* Returns true if no record could get this timestamp now, so that a wrong clock has set it. */
static bool is_misdated(const struct log_view *log, int64_t time_ms)
{
    bool is_from_broker = log->config->log_append_time || log->ignores_future;
    int64_t limit_ms = is_from_broker ? 0 : log->config->timestamp_after_max_ms;
    return time_ms > log->latest_ms && time_ms - log->latest_ms - CLOCK_TOLERANCE_MS > limit_ms;
}

static bool has_expired(const struct log_view *log, const struct segment *segment, int64_t time_ms)
{
    /* Producers may share a wall clock that is far ahead of the trusted time. Their records would
     * fill the disk, so that clock counts if the monotonic clock confirms the age. */
    int64_t now_ms = has_aged(log, segment) ? log->latest_ms : log->now_ms;
    return now_ms - time_ms > log->config->retention_ms;
}

bool policy_latest_timestamp_has_expired(const struct log_view *log, const struct segment *segment)
{
    /* The leader that accepted the records had its own clock. */
    int64_t written_ms = MAX(segment->modified_ms, 0) + CLOCK_TOLERANCE_MS;
    int64_t ahead_ms = log->config->timestamp_after_max_ms;
    return ahead_ms < INT64_MAX - written_ms && has_expired(log, segment, written_ms + ahead_ms);
}

/* A misdated segment would hold back all later ones for years. It expires by the monotonic clock,
 * or, because a restart resets that, with a later segment that was written long enough ago. */
int64_t policy_start_by_time(const struct log_view *log, int64_t high_watermark)
{
    int64_t start = log->start_offset;
    bool follows_misdated = false;
    if (log->config->retention_ms < 0) {
        return start;
    }
    for (size_t i = 0; i < log->segment_count && end_of(log, i) <= high_watermark; i++) {
        const struct segment *segment = log->segments[i];
        int64_t time_ms = segment_largest_timestamp(segment);
        time_ms = log->ignores_future ? MIN(time_ms, segment->modified_ms) : time_ms;
        if (is_misdated(log, time_ms)) {
            follows_misdated = !has_aged(log, segment);
            start = follows_misdated ? start : end_of(log, i);
            continue;
        }
        if (follows_misdated && !log->config->log_append_time) {
            time_ms = MAX(time_ms, segment->modified_ms); /* A producer may send old records. */
        }
        if (!has_expired(log, segment, time_ms) || (follows_misdated && segment->size == 0)) {
            break;
        }
        follows_misdated = false;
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

/* A mirror's source goes from compact to delete, and then gets k=1 at offset 20 and k=2 at 21. Both
 * records reach the copy up to 20 seconds before the setting does, and compaction would remove
 * offset 20, which the source keeps. The records' timestamps do not tell when they arrived. */
static bool awaits_settings(const struct log_view *log, const struct segment *segment)
{
    enum { SETTINGS_DELAY_MS = 30000 };
    return log->config->delays_compaction &&
           llabs(log->now_ms - segment->modified_ms) < SETTINGS_DELAY_MS;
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
            (dirty && awaits_settings(log, segment)) ||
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
