/* Checks that a partition has one owner at a time (KIP-848), as the consumers see it. In a
 * streams group that holds for an active task, and within one process for a task in any role.
 *
 * A paused consumer may believe that it owns partitions after it has been expired. Its claim counts
 * only during a lease, which is shorter than its timeouts by more than any clock drift. */
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/rebalancer.h"

enum { LEASE_US = CONSUMER_TIMEOUT_MS * 850 };

static uint32_t tasks_in_any_role(uint32_t mask)
{
    return (mask | mask >> STANDBY_SHIFT) & ACTIVE_MASK;
}

void ownership_confirm(struct rebalancer *r, int64_t sent_us)
{
    struct simulation *run = r->actor.simulation;
    struct rebalancer_process *p = &r->process;
    int64_t now_us = sim_now_us(run->sim);
    /* Heartbeats do not postpone the deadline of a revocation. */
    if (r->coordinator_agreed && p->owned == p->assigned && !p->revocation_unreported) {
        p->lease_us = sent_us + LEASE_US;
    }
    for (const struct rebalancer *other = r->next; other != r; other = other->next) {
        const struct rebalancer_process *q = &other->process;
        uint32_t shared = r->host == other->host
                              ? tasks_in_any_role(p->owned) & tasks_in_any_role(q->owned)
                              : p->owned & q->owned & ACTIVE_MASK;
        if (shared != 0 &&
            !exempt(EXEMPT_EXPIRED_OWNER, now_us >= p->lease_us || now_us >= q->lease_us) &&
            !exempt(EXEMPT_LOST_GROUP_STATE, excused_losses_affect_group(run, REBALANCER_GROUP))) {
            report_violation(
                &run->status,
                "consumer group: partitions %#x are owned by both %s (epoch %d) and %s (epoch %d)",
                shared, p->id, p->epoch, q->id, q->epoch);
        }
    }
}

bool ownership_converged(const struct rebalancer *r)
{
    uint32_t subscribed = 0;
    uint32_t owned = 0;
    const struct rebalancer *at = r;
    do {
        const struct rebalancer_process *p = &at->process;
        if (at->confirmed_stage != rebalancer_stage(r->actor.simulation) || !p->in_sync ||
            p->owned != p->assigned || (p->owned & (owned | ~p->subscribed)) != 0) {
            return false;
        }
        for (const struct rebalancer *other = at->next; other != at; other = other->next) {
            if (other->host == at->host &&
                (tasks_in_any_role(p->owned) & tasks_in_any_role(other->process.owned)) != 0) {
                return false;
            }
        }
        subscribed |= p->subscribed;
        owned |= p->owned;
        at = at->next;
    } while (at != r);
    return owned == subscribed;
}
