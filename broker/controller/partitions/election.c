/* What clean and unclean leader elections share: the conditions for a candidate, its rank, and the
 * timer that repeats an election that has to wait. */
#include "broker/controller/controller_internal.h"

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

/* Returns true if the partition's leader has reported `id` as a slow follower. If that leader
 * failed together with the active controller, this controller has no such report. It then uses the
 * reports of the other ISR members, which observe `id` as a follower of the partitions that they
 * lead. */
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
        .is_evacuated = evacuations_avoid_broker(controller->image, id),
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

static bool is_handed_off(const struct controller *controller, int32_t id)
{
    return id != NO_BROKER && evacuation_hands_off(evacuations_state_of(controller->image, id));
}

int32_t election_choose_successor(const struct partition_change *change)
{
    struct controller *controller = change->controller;
    const struct image_partition *partition = change->partition;
    struct image_ids replicas = partition->replicas;
    if (!is_handed_off(controller, partition->leader)) {
        return NO_BROKER;
    }
    struct leader_successor *successors =
        arena_array(change->arena, (size_t)replicas.count, sizeof *successors);
    for (int32_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.ids[i];
        const struct session *session = session_of(controller, id);
        /* The leader works, so nothing is gained by trying a broker that may have failed. */
        bool is_eligible = ids_contain(change->isr, id) && election_may_lead(change, id) &&
                           election_has_directory(change, id) && session != NULL &&
                           !session_is_silent(controller, id);
        successors[i] = (struct leader_successor){
            .rank = is_eligible ? election_rank(controller, partition, change->isr, id)
                                : LEADER_INELIGIBLE,
            .is_preferred = i == 0,
            .is_being_removed = ids_contain(partition->removing, id),
            .inherited_count = is_eligible ? session->inherited_count : 0};
    }
    int index = leader_rank_choose_successor(successors, replicas.count);
    ASSERT(index < 0 || replicas.ids[index] != partition->leader);
    return index >= 0 ? replicas.ids[index] : NO_BROKER;
}

bool election_avoids_preferred(const struct partition_change *change)
{
    const struct image_partition *partition = change->partition;
    return is_handed_off(change->controller, partition->replicas.ids[0]) &&
           partition->leader != NO_BROKER &&
           election_rank(change->controller, partition, partition->isr, partition->leader) <
               LEADER_EVACUATED;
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
