/* Decides whether acks=1 is answered before the high watermark covers the batch, as Kafka does.
 *
 * Normally it is not. A leader that acknowledged offset 7 alone, and was then cut off, would be
 * replaced by a follower with offsets 0 to 6 (tests/scenarios/replica/acks-one.txt).
 *
 * A topic can choose the early response. It also applies while a node runs the previous release, so
 * that the restarts of an upgrade refuse no write that this release would have accepted. The last
 * such node has already left the ISRs when it stops. A partition that is below its minimum at that
 * moment therefore keeps the early response until the node has caught up. */
#include "broker/replica/replica_internal.h"

bool replicas_note_previous_release(struct replica_manager *manager, bool is_running)
{
    if (manager->has_previous_release == is_running) {
        return false;
    }
    manager->has_previous_release = is_running;
    for (struct replica *each = manager->first; each != nullptr; each = each->next) {
        each->isr.awaits_upgraded_node = each->isr.count < replica_min_isr(each);
    }
    return true;
}

bool replica_responds_early(const struct replica *replica)
{
    return replica->settings->log.acks_one_early_response ||
           replica->manager->has_previous_release ||
           (replica->isr.awaits_upgraded_node && replica->isr.count < replica_min_isr(replica));
}
