/* Recognizes the borrowed segments of a restored partition. To take one over, upload.c rebuilds it
 * under this cluster's key, and it is then obsolete. */
#include "broker/tier/format/remote_objects.h"
#include "broker/tier/plan/plan.h"

bool borrowing_has_borrowed_key(const struct remote_segment *segment)
{
    struct wire_bytes key = segment->custom_metadata;
    return key.size > 0 &&
           remote_objects_is_borrowed((struct slice){.data = key.data, .size = (size_t)key.size});
}

bool borrowing_is_borrowed(const struct remote_log *log, const struct remote_segment *segment)
{
    return log->may_borrow && segment->state == REMOTE_COPY_FINISHED &&
           borrowing_has_borrowed_key(segment);
}

bool borrowing_is_lent(struct lent_range lent, const struct remote_segment *segment)
{
    return segment->state != REMOTE_COPY_STARTED && !borrowing_has_borrowed_key(segment) &&
           segment->start_offset < lent.end_offset && segment->end_offset >= lent.start_offset;
}

bool borrowing_has_own_segment(const struct remote_log *log, const struct remote_segment *segment)
{
    if (!borrowing_is_borrowed(log, segment)) {
        return false;
    }
    size_t i =
        BISECT(k, log->segment_count, log->segments[k]->start_offset < segment->start_offset);
    for (; i < log->segment_count && log->segments[i]->start_offset == segment->start_offset; i++) {
        const struct remote_segment *copy = log->segments[i];
        if (copy->is_recorded && !borrowing_is_borrowed(log, copy) &&
            !remote_segment_is_damaged(copy) && copy->end_offset == segment->end_offset &&
            copy->epochs[copy->epoch_count - 1].epoch ==
                segment->epochs[segment->epoch_count - 1].epoch) {
            return true;
        }
    }
    return false;
}
