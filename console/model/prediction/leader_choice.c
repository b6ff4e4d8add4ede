#include "console/model/prediction/leader_choice.h"

#include "console/model/health/broker_slowness.h"
#include "console/model/snapshot/healing.h"
#include "console/model/snapshot/links.h"

struct leader_candidate leader_choice_facts(const struct model *m, const struct model_partition *p,
                                            const struct model_replica *r)
{
    const struct model_broker *b = model_find_broker(m, r->broker);
    if (b == NULL) {
        return (struct leader_candidate){0};
    }
    /* The verdict on a broker takes several polls, and a command may have made only one. */
    bool lags = broker_is_slow(b, SLOW_FOLLOWER) ||
                model_replica_progress_of(r)->lag_ms >= SLOW_FOLLOWER_MS;
    return (struct leader_candidate){
        .is_eligible = b->alive && r->in_sync && !r->offline,
        .is_unresponsive = b->unresponsive_since_ms != 0,
        .has_failing_disk = broker_status_of(b)->hung_dir != NULL || broker_full_dir(b) != NULL,
        .has_broken_link = links_find_cut_follower(m, p, r->broker) != NULL,
        .is_evacuated = model_is_in_maintenance(m, r->broker),
        .is_lagging = lags && r->broker != p->leader,
        .is_slow = broker_is_slow(b, SLOW_RESPONSES) || broker_is_slow(b, SLOW_DISK)};
}
