#include "console/core/health/group_jumps.h"

#include "console/core/snapshot/groups/client_groups.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/offset_jump.h"

enum {
    /* A consumer that seeks on purpose commits its new position after its usual interval. */
    MIN_WAIT_MS = 20000,
    MAX_WAIT_MS = 90000,
    /* A restarted consumer fetches within this time of its join. */
    FIRST_FETCH_MS = 30000
};

/* Returns true if the partition has a member and lag, and nothing else explains that. */
static bool may_have_jumped(const struct model_group *g, const struct model_offset *o)
{
    return o->member >= 0 && o->member < g->member_count && o->lag > 0 &&
           model_known(o->committed) && model_known(o->commit_ms) && o->progress <= MODEL_STALLED;
}

static int64_t find_moved_ms(const struct model_offset *o)
{
    return o->commit_ms - o->unchanged_ms;
}

/* A fetch on a new connection long after the last rebalance is that of another program, such as the
 * kcat with which an operator looks at the records of a stalled librdkafka consumer. */
bool group_jumps_is_uncommitted(const struct model_group *g, const struct model_offset *o,
                                const struct client_jump *jump)
{
    if (!may_have_jumped(g, o) || jump->first_ms == 0 || jump->to_offset >= o->committed ||
        jump->last_ms <= find_moved_ms(o) ||
        (jump->is_new_connection &&
         jump->last_ms - group_activity_rebalanced_ms(g) > FIRST_FETCH_MS)) {
        return false;
    }
    int64_t wait_ms = MIN(MAX((int64_t)o->commit_interval_ms * 3 / 2, MIN_WAIT_MS), MAX_WAIT_MS);
    return o->progress == MODEL_STALLED ||
           g->offsets_read_ms - MAX(jump->first_ms, find_moved_ms(o)) >= wait_ms;
}

static const struct client_partition *
find_fetches(const struct model *m, const struct model_member *member, const struct model_offset *o)
{
    const struct model_clients *clients = clients_of(m);
    FOR_EACH(client, clients->items, clients->count) {
        const struct client_partition *p =
            client_is_member(client, member) ? client_find_partition(client, o->topic, o->partition)
                                             : nullptr;
        if (p != nullptr) {
            return p;
        }
    }
    return nullptr;
}

/* A member that reads one partition again has no time for its others. */
static void excuse_other_partitions(struct model_group *g)
{
    AUTO_FREE bool *has_jumped = mem_array((size_t)g->member_count + 1, sizeof *has_jumped);
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->jump != nullptr) {
            has_jumped[o->member] = true;
        }
    }
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        if (o->progress == MODEL_STALLED && may_have_jumped(g, o) && has_jumped[o->member]) {
            o->progress = MODEL_FALLS_BEHIND;
        }
    }
}

/* Returns a zeroed struct if there is no jump. A jump lasts until the next commit, whatever is
 * fetched: librdkafka prefetches up to the log's end while its application reads the old records.
 */
static struct offset_jump find_jump(const struct model *m, const struct model_group *g,
                                    const struct model_offset *o,
                                    const struct model_group *previous)
{
    const struct client_partition *p = find_fetches(m, &g->members[o->member], o);
    if (p != nullptr && group_jumps_is_uncommitted(g, o, &p->jump)) {
        /* The brokers report ages, so their times differ a little in each poll. */
        return (struct offset_jump){MAX(p->jump.first_ms, find_moved_ms(o)) / 1000 * 1000,
                                    p->jump.to_offset, p->next_offset};
    }
    const struct model_offset *old =
        previous != nullptr
            ? model_find_offset(previous, previous->offset_count, o->topic, o->partition)
            : nullptr;
    return old != nullptr && old->jump != nullptr && old->committed == o->committed &&
                   group_activity_rebalanced_ms(g) < previous->offsets_read_ms
               ? *old->jump
               : (struct offset_jump){};
}

void group_jumps_update(struct model *draft, struct model_group *g,
                        const struct model_group *previous)
{
    bool has_jump = false;
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        /* Most partitions have a recent commit, which saves the search among the clients. */
        bool waits = may_have_jumped(g, o) && g->offsets_read_ms - find_moved_ms(o) >= MIN_WAIT_MS;
        struct offset_jump jump = waits ? find_jump(draft, g, o, previous) : (struct offset_jump){};
        o->jump = jump.at_ms != 0 ? arena_dup(&draft->arena, &jump, sizeof jump) : nullptr;
        o->progress = o->jump != nullptr ? MODEL_REWOUND : o->progress;
        has_jump |= o->jump != nullptr;
    }
    if (has_jump) {
        excuse_other_partitions(g);
    }
}
