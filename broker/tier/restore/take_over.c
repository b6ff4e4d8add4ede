/* Starts and follows the take-over of a restored partition's borrowed segments. */
#include "broker/log/log.h"
#include "broker/tier/tier_internal.h"

const char *take_over_update(struct tiered_partition *partition, bool is_requested,
                             int32_t *borrowed_count)
{
    *borrowed_count = 0;
    FOR_EACH(segment, partition->remote->segments, partition->remote->segment_count) {
        *borrowed_count += borrowing_is_borrowed(partition->remote, *segment);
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
