/* Finds the borrowed segments of a restored partition. To take one over, copy.c rebuilds it under
 * this cluster's key, and it is then obsolete. */
#include "broker/log/log.h"
#include "broker/tier/tier_internal.h"

static bool is_borrowed(const struct remote_log *log, const struct remote_segment *segment)
{
    return log->may_borrow && segment->state == REMOTE_COPY_FINISHED &&
           remote_objects_is_borrowed(tier_locate(log, segment).custom_metadata);
}

bool take_over_has_copied(const struct remote_log *log, const struct remote_segment *segment)
{
    if (!is_borrowed(log, segment)) {
        return false;
    }
    size_t i =
        BISECT(k, log->segment_count, log->segments[k]->start_offset < segment->start_offset);
    for (; i < log->segment_count && log->segments[i]->start_offset == segment->start_offset; i++) {
        const struct remote_segment *copy = log->segments[i];
        if (copy->is_recorded && !is_borrowed(log, copy) && !remote_segment_is_damaged(copy) &&
            copy->end_offset == segment->end_offset &&
            copy->epochs[copy->epoch_count - 1].epoch ==
                segment->epochs[segment->epoch_count - 1].epoch) {
            return true;
        }
    }
    return false;
}

const struct remote_segment *take_over_next(const struct tiered_partition *partition)
{
    const struct remote_log *log = partition->remote;
    bool may_copy = partition->is_taking_over && tiered_partition_leads(partition) &&
                    !log_configuration(partition->log)->remote_copy_disabled;
    for (size_t i = 0; may_copy && i < log->segment_count; i++) {
        const struct remote_segment *segment = log->segments[i];
        if (is_borrowed(log, segment) && !remote_segment_is_damaged(segment) &&
            segment->end_offset >= log_start(partition->log) &&
            !take_over_has_copied(log, segment)) {
            return segment;
        }
    }
    return NULL;
}

const char *take_over_update(struct tiered_partition *partition, bool is_requested,
                             int32_t *borrowed_count)
{
    *borrowed_count = 0;
    FOR_EACH(segment, partition->remote->segments, partition->remote->segment_count) {
        *borrowed_count += is_borrowed(partition->remote, *segment);
    }
    partition->is_taking_over = is_requested && *borrowed_count > 0;
    if (!partition->is_taking_over) {
        return NULL;
    }
    tiered_partition_wake(partition);
    if (log_configuration(partition->log)->remote_copy_disabled) {
        return "the topic has remote.log.copy.disable=true";
    }
    return partition->damage.count > 0
               ? "remote segments are damaged; see \"barnabas partition list-damage\""
               : tiered_partition_status(partition).failure.message;
}
