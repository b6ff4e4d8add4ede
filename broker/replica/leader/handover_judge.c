#include "broker/replica/leader/handover_judge.h"

static bool is_slow(const struct handover_follower *follower)
{
    return follower->lag_ms > HANDOVER_LAG_MAX_MS;
}

/* A small lag alone proves little, because the follower may have stopped a moment ago. */
static bool is_ready(const struct handover_follower *follower)
{
    return follower->has_target && !is_slow(follower);
}

/* Returns a ready candidate, or else the one with the least lag, or NULL. */
static const struct handover_follower *find_successor(const struct handover_facts *facts)
{
    const struct handover_follower *best = NULL;
    FOR_EACH(follower, facts->followers, facts->follower_count) {
        if (follower->is_candidate && is_ready(follower)) {
            return follower;
        }
        if (follower->is_candidate && (best == NULL || follower->lag_ms < best->lag_ms)) {
            best = follower;
        }
    }
    return best;
}

/* Returns true if a reassignment needs the slow follower. It deletes the replicas that are not
 * candidates, so only the candidates count towards min.insync.replicas afterwards. */
static bool is_needed_afterwards(const struct handover_facts *facts,
                                 const struct handover_follower *slow)
{
    int32_t kept = ARRAY_SUM(int32_t, follower, facts->followers, facts->follower_count,
                             follower->is_candidate && !is_slow(follower));
    return facts->keeps_only_candidates && slow->is_candidate && kept < facts->min_isr;
}

/* `follower` may be NULL. A follower that has been behind for longer than the whole wait is not
 * awaited, so that a move of many partitions fails promptly. */
static struct handover_verdict wait_for(const struct handover_facts *facts,
                                        enum handover_outcome obstacle,
                                        const struct handover_follower *follower)
{
    bool is_over =
        facts->elapsed_ms >= HANDOVER_WAIT_MAX_MS ||
        (follower != NULL && follower->lag_ms > HANDOVER_LAG_MAX_MS + HANDOVER_WAIT_MAX_MS);
    return (struct handover_verdict){is_over ? HANDOVER_STEP_ABORT : HANDOVER_STEP_WAIT, obstacle,
                                     follower != NULL ? follower->id : -1};
}

struct handover_verdict handover_judge(const struct handover_facts *facts)
{
    const struct handover_follower *followers = facts->followers;
    int32_t count = facts->follower_count;
    const struct handover_follower *successor = find_successor(facts);
    if (successor == NULL) {
        return (struct handover_verdict){HANDOVER_STEP_ABORT, HANDOVER_NO_SUCCESSOR, -1};
    }
    if (!facts->leader_has_target) {
        return wait_for(facts, HANDOVER_SLOW_LEADER, NULL);
    }
    if (!is_ready(successor)) {
        return wait_for(facts, HANDOVER_SLOW_SUCCESSOR, successor);
    }
    if (facts->is_isr_changing) {
        return wait_for(facts, HANDOVER_SILENT_CONTROLLER, NULL);
    }
    int32_t remaining = 1 + ARRAY_SUM(int32_t, follower, followers, count, !is_slow(follower));
    const struct handover_follower *slow = ARRAY_FIND(item, followers, count, is_slow(item));
    if (slow != NULL && remaining >= facts->min_isr && !is_needed_afterwards(facts, slow)) {
        return (struct handover_verdict){HANDOVER_STEP_SHRINK, HANDOVER_SLOW_FOLLOWER, slow->id};
    }
    const struct handover_follower *late = ARRAY_FIND(item, followers, count, !is_ready(item));
    if (late != NULL) {
        return wait_for(facts, HANDOVER_SLOW_FOLLOWER, slow != NULL ? slow : late);
    }
    if (facts->awaits_high_watermark && remaining < facts->min_isr) {
        return wait_for(facts, HANDOVER_BELOW_MIN_ISR, NULL);
    }
    if (!facts->is_paused) {
        return (struct handover_verdict){HANDOVER_STEP_PAUSE, HANDOVER_READY, -1};
    }
    return facts->has_waiting_appends
               ? wait_for(facts, HANDOVER_SLOW_LEADER, NULL)
               : (struct handover_verdict){HANDOVER_STEP_COMMIT, HANDOVER_READY, -1};
}
