#include "console/core/health/group_outage.h"

#include "console/core/health/blocked_writes.h"
#include "console/core/snapshot/freshness.h"

static bool is_readable(const struct model *m, const struct model_partition *p)
{
    return model_broker_responds(m, p->leader);
}

/* Without a controller, the ISR cannot shrink, so one dead member blocks every write. */
static bool is_writable(const struct model *m, const struct model_partition *p)
{
    for (int i = 0; model_quorum_is_lost(m) && i < p->replica_count; i++) {
        if (p->replicas[i].in_sync && !model_broker_responds(m, p->replicas[i].broker)) {
            return false;
        }
    }
    return is_readable(m, p) && model_partition_fault(p) < MODEL_UNDER_MIN_ISR &&
           blocked_writes_find_broker(m, p) == NULL;
}

static bool can_commit(const struct model *m, const struct model_group *g)
{
    const struct model_partition *p =
        model_coordinator_partition(m, "__consumer_offsets", g->group);
    if (p == NULL) { /* ACLs may hide the topic. */
        return g->coordinator == MODEL_NO_BROKER || model_broker_responds(m, g->coordinator);
    }
    return is_writable(m, p);
}

int group_find_unreadable(const struct model *m, const struct model_group *g)
{
    FOR_EACH(o, g->offsets, g->offset_count) {
        const struct model_partition *p =
            o->member < 0 ? NULL : model_find_partition(m, o->topic, o->partition);
        const struct model_partition *state = model_share_state_partition(m, g, p);
        if ((p != NULL && !is_readable(m, p)) || (state != NULL && !is_writable(m, state))) {
            return (int)(o - g->offsets);
        }
    }
    return -1;
}

const struct model_partition *group_find_blocking_partition(const struct model *m,
                                                            const struct model_group *g)
{
    int index = group_find_unreadable(m, g);
    if (index < 0) {
        return model_coordinator_partition(m, "__consumer_offsets", g->group);
    }
    const struct model_offset *o = &g->offsets[index];
    const struct model_partition *p = model_find_partition(m, o->topic, o->partition);
    return is_readable(m, p) ? model_share_state_partition(m, g, p) : p;
}

void group_flag_outages(struct model *draft)
{
    bool has_failure = ARRAY_ANY(b, draft->brokers, draft->broker_count,
                                 b->out_of_sync > 0 || !model_broker_responds(draft, b->id) ||
                                     broker_status_of(b)->unwritable > 0);
    FOR_EACH_MUTABLE(g, draft->groups, draft->group_count) {
        g->in_outage = has_failure && g->member_count > 0 &&
                       (!can_commit(draft, g) || group_find_unreadable(draft, g) >= 0);
        g->outage_ms = g->in_outage ? model_now_ms(draft) : g->outage_ms;
    }
}
