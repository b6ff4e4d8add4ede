/* What clean and unclean leader elections share: the conditions for a candidate, its rank, and the
 * timer that repeats an election that has to wait. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/stored_tables.h"

enum { ELECTION_RETRY_MS = 500 };

bool election_may_lead(const struct partition_change *change, int32_t id)
{
    /* A leader in controlled shutdown stays until that shutdown excludes it, after its handover. */
    const struct image_broker *broker = image_broker(change->controller->image, id);
    bool may_stay = id == change->partition->leader && broker != NULL && !broker->fenced;
    return id != NO_BROKER && id != change->leaving &&
           (id == change->returning || may_stay || broker_active(change->controller->image, id));
}

bool election_has_directory(const struct partition_change *change, int32_t id)
{
    int32_t index = ids_index_of(change->partition->replicas, id);
    const struct image_broker *broker = image_broker(change->controller->image, id);
    return index >= 0 && broker != NULL &&
           image_has_directory(broker, &change->partition->directories[index]);
}

static bool reports_slow(struct controller *controller, int32_t leader, int32_t id)
{
    const struct session *session = session_of(controller, leader);
    return session != NULL && ARRAY_ANY(slow, session->evidence.slow_followers,
                                        session->evidence.slow_follower_count, *slow == id);
}

/* The leader's report is lost if it failed together with the active controller. The other replicas'
 * brokers then stand in, with what they see as the leaders of other partitions. */
static bool is_slow_follower(struct controller *controller, const struct image_partition *partition,
                             int32_t id)
{
    return session_if_heard(controller, partition->leader) != NULL
               ? reports_slow(controller, partition->leader, id)
               : ARRAY_ANY(other, partition->isr.ids, partition->isr.count,
                           reports_slow(controller, *other, id));
}

enum leader_rank election_rank(struct controller *controller,
                               const struct image_partition *partition, struct image_ids followers,
                               int32_t id)
{
    struct evidence_scope link = {.leader = id};
    unsigned faults =
        partition != NULL
            ? session_replica_faults(controller, partition, id, NO_BROKER)
            : session_faults(controller, id, (struct evidence_scope){.leader = NO_BROKER});
    return leader_rank_of((struct leader_candidate){
        .is_eligible = true,
        .is_unresponsive = (faults & FAULT_UNRESPONSIVE) != 0,
        .has_failing_disk = (faults & (FAULT_HUNG_METADATA | FAULT_HUNG_DIRECTORY)) != 0,
        .has_broken_link =
            ARRAY_ANY(from, followers.ids, followers.count,
                      (session_faults(controller, *from, link) & FAULT_BROKEN_LINK) != 0),
        .is_evacuated =
            stored_table_has(controller->image, STORED_MAINTENANCE, stored_key_of_broker(id).text),
        .is_lagging = partition != NULL && is_slow_follower(controller, partition, id)});
}

int32_t election_choose(struct controller *controller, const struct image_partition *partition,
                        struct image_ids candidates)
{
    int32_t best = NO_BROKER;
    enum leader_rank best_rank = LEADER_INELIGIBLE;
    for (int32_t i = 0; i < candidates.count && best_rank != LEADER_HEALTHY; i++) {
        int32_t id = candidates.ids[i];
        enum leader_rank rank = election_rank(controller, partition, candidates, id);
        /* A silent broker may have failed too, so to prefer it could prolong a failover. */
        if (rank < best_rank && (best == NO_BROKER || !session_is_silent(controller, id))) {
            best = id;
            best_rank = rank;
        }
    }
    return best;
}

void election_retry_later(struct controller *controller)
{
    if (!env_timer_armed(&controller->election_timer)) {
        env_timer_after(controller->env, &controller->election_timer, ELECTION_RETRY_MS);
    }
}

void election_retry_now(struct controller *controller)
{
    if (env_timer_armed(&controller->election_timer)) {
        env_timer_after(controller->env, &controller->election_timer, 0);
    }
}
