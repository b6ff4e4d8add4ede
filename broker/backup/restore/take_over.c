/* Starts and follows the take-over of a restored partition's borrowed segments.
 *
 * A take-over copies only the segments of the log. A segment that has left the log stays in the
 * state DELETE_STARTED while a restore point needs it. It counts as borrowed, so its source keeps
 * it.
 *
 * Known limit: a segment that left a restored log before the log made its own copies of the
 * borrowed objects stays borrowed until its restore points expire or are purged. */
#include "broker/backup/restore/restore_internal.h"
#include "broker/log/log.h"

const char *take_over_update(struct tiered_partition *partition, bool is_requested,
                             int32_t *borrowed_count)
{
    const struct description_state *description = description_of_leader(partition);
    int32_t history_count = 0;
    *borrowed_count = 0;
    FOR_EACH(segment, partition->remote->segments, partition->remote->segment_count) {
        bool has_left_log =
            (*segment)->state == REMOTE_DELETE_STARTED && borrowing_has_borrowed_key(*segment);
        *borrowed_count += has_left_log || borrowing_is_borrowed(partition->remote, *segment);
        history_count += has_left_log && description != NULL &&
                         backup_history_find(description->needed, &(*segment)->id) != NULL;
    }
    partition->is_taking_over = is_requested && *borrowed_count > history_count &&
                                log_configuration(partition->log)->tiered;
    if (!partition->is_taking_over) {
        return is_requested && history_count > 0
                   ? "earlier restore points need borrowed segments that have left the log; keep "
                     "the source until those points expire, or give them up with `barnabas backup "
                     "purge`"
                   : NULL;
    }
    tiered_partition_wake(partition);
    if (log_configuration(partition->log)->remote_copy_disabled) {
        return "the topic has remote.log.copy.disable=true";
    }
    return partition->damage.count > 0
               ? "remote segments are damaged; see \"barnabas partition list --damage\""
               : tiered_partition_status(partition).failure.message;
}
