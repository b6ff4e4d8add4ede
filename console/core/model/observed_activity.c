#include "console/core/model/observed_activity.h"

#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_type.h"

struct observation {
    struct group_activity activity;
    struct rebalance_trigger triggers[2 * TRIGGERS_KEPT]; /* They may refer to either snapshot. */
    int64_t now_ms;
    bool has_new_triggers;
};

DEFINE_ORDER(by_id, struct model_member, strcmp(a->member_id, b->member_id))

static void add_trigger(struct observation *o, enum rebalance_trigger_kind kind,
                        const struct model_member *member)
{
    struct rebalance_trigger added = {
        kind, o->now_ms, member->member_id, member->client_id, member->host, .reason = ""};
    int oldest = 0;
    int similar = 0;
    FOR_EACH_MUTABLE(t, o->triggers, o->activity.trigger_count) {
        bool is_same_member = strcmp(t->member_id, member->member_id) == 0;
        if (trigger_is_departure(t->kind) == trigger_is_departure(kind)) {
            oldest = similar++ == 0 ? (int)(t - o->triggers) : oldest;
        } else if (is_same_member && t->kind == TRIGGER_JOINED) {
            added.joined_ms = t->at_ms;
        } else if (is_same_member && kind == TRIGGER_JOINED && t->returned_ms == 0) {
            t->returned_ms = o->now_ms;
        }
    }
    if (similar >= TRIGGERS_KEPT || o->activity.trigger_count == 2 * TRIGGERS_KEPT) {
        ARRAY_REMOVE(o->triggers, o->activity.trigger_count, oldest, 1);
    }
    o->triggers[o->activity.trigger_count++] = added;
    o->has_new_triggers = true;
}

/* Adds a trigger for each member of `g` that `other` lacks. */
static void add_difference(struct observation *o, enum rebalance_trigger_kind kind,
                           const struct model_group *g, const struct model_group *other)
{
    size_t count = (size_t)other->member_count;
    AUTO_FREE struct model_member *sorted = mem_dup(other->members, count * sizeof *sorted);
    ARRAY_SORT(sorted, count, by_id);
    FOR_EACH(member, g->members, g->member_count) {
        if (count == 0 || bsearch(member, sorted, count, sizeof *sorted, by_id) == NULL) {
            add_trigger(o, kind, member);
        }
    }
}

static void compare_members(struct observation *o, struct arena *arena, const struct model_group *g,
                            const struct model_group *before)
{
    struct group_activity *a = &o->activity;
    if (g->member_count == before->member_count &&
        FIND_INDEX(i, g->member_count, by_id(&g->members[i], &before->members[i]) != 0) < 0) {
        return;
    }
    ASSERT(a->trigger_count <= 2 * TRIGGERS_KEPT);
    for (int i = 0; i < a->trigger_count; i++) {
        o->triggers[i] = a->triggers[i];
    }
    add_difference(o, TRIGGER_LEFT, before, g);
    add_difference(o, TRIGGER_JOINED, g, before);
    a->triggers = arena_dup(arena, o->triggers, (size_t)a->trigger_count * sizeof *a->triggers);
    FOR_EACH_MUTABLE(t, a->triggers, a->trigger_count) {
        t->member_id = arena_strdup(arena, t->member_id);
        t->client_id = arena_strdup(arena, t->client_id);
        t->host = arena_strdup(arena, t->host);
    }
    a->empty_since_ms = g->member_count == 0 ? o->now_ms : 0;
}

/* Returns the member that is furthest behind its target assignment, or NULL. */
static const struct model_member *find_last_member(const struct model_group *g)
{
    const struct model_member *last = NULL;
    FOR_EACH(member, g->members, g->member_count) {
        if (member->reconciling && (last == NULL || member->epoch < last->epoch)) {
            last = member;
        }
    }
    return last;
}

static int64_t find_wait_start(const struct observation *o, const struct model_group *g,
                               const struct model_group *before)
{
    const struct model_member *last = find_last_member(g);
    if (last == NULL && !model_group_is_rebalancing(g)) {
        return 0;
    }
    bool continues =
        last == NULL ? str_equal(g->state, before->state)
                     : ARRAY_ANY(m, before->members, before->member_count,
                                 m->reconciling && m->epoch == last->epoch && by_id(m, last) == 0);
    return continues && o->activity.waiting_since_ms != 0 ? o->activity.waiting_since_ms
                                                          : o->now_ms;
}

void observed_activity_update(struct model *draft, struct model_group *g, const struct model *last)
{
    if (group_activity_of(g)->is_reported || g->members_state != MODEL_READ) {
        return;
    }
    struct observation o = {.activity = *group_activity_of(g), .now_ms = draft->taken_ms};
    struct group_activity *a = &o.activity;
    const struct model_group *before = last != NULL ? model_find_group(last, g->group) : NULL;
    if (before == NULL || before->members_state != MODEL_READ) {
        before = g;
        a->waiting_since_ms = a->empty_since_ms = 0;
    }
    compare_members(&o, &draft->arena, g, before);
    a->waiting_since_ms = find_wait_start(&o, g, before);
    a->rebalance_count += group_type_of(g)->has_epochs
                              ? g->assigned_epoch != before->assigned_epoch
                              : !model_group_is_rebalancing(before) &&
                                    (model_group_is_rebalancing(g) || o.has_new_triggers);
    if (g->activity != NULL || a->rebalance_count > 0 || a->trigger_count > 0 ||
        a->waiting_since_ms != 0) {
        g->activity = arena_dup(&draft->arena, a, sizeof *a);
    }
}
