#include "tests/sim/checkers/remote_loss.h"

static bool reports(const struct loss_replica *replica, int64_t offset)
{
    return ARRAY_ANY(range, replica->reports, replica->report_count,
                     range->first_offset <= offset && offset < range->next_offset);
}

/* A broker cannot know that a replacement was silently damaged in turn. */
static bool must_upload(const struct loss_facts *facts, const struct loss_replica *replica,
                        int64_t offset)
{
    return offset >= replica->upload_start && offset < replica->upload_end &&
           (offset == facts->evident_offset || reports(replica, offset));
}

enum remote_loss remote_loss_judge(const struct loss_facts *facts)
{
    /* Brokers may rely on a silently damaged segment that has the first offsets. The loss that
     * they must notice then begins after that segment. */
    int64_t offset = facts->evident_offset >= 0 ? facts->evident_offset : facts->first_offset;
    bool is_reported = false;
    FOR_EACH(replica, facts->replicas, facts->replica_count) {
        if (must_upload(facts, replica, facts->first_offset) ||
            must_upload(facts, replica, offset)) {
            return LOSS_REPAIRABLE;
        }
        /* Only the replica that reads a flipped bit is sure to know of it. */
        is_reported |= (replica->is_leader || facts->is_silent) && reports(replica, offset);
    }
    return is_reported ? LOSS_REPORTED : LOSS_UNREPORTED;
}
