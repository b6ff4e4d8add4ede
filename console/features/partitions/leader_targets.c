#include "console/features/partitions/leader_targets.h"

#include "console/core/prediction/leader_choice.h"

struct choice {
    const struct model *model;
    struct leader_goal goal;
    /* For each broker, the leaders that are to be evened out, with the moves chosen so far. */
    int64_t *loads;
};

static int64_t *load_of(const struct choice *c, int32_t broker)
{
    const struct model_broker *b = model_find_broker(c->model, broker);
    return &c->loads[b != nullptr ? b - c->model->brokers : c->model->broker_count];
}

bool leader_targets_may_lead(const struct model *m, const struct model_partition *p,
                             const struct model_replica *r)
{
    return leader_choice_rank(m, p, r) < LEADER_EVACUATED;
}

static bool suits_goal(struct leader_goal goal, int32_t broker)
{
    return action_brokers_contain(goal.brokers, broker) == (goal.direction == LEADERS_TO);
}

/* Returns the healthiest and then the least loaded replica that the goal allows, or NULL. */
static const struct model_replica *
find_best(const struct choice *c, const struct model_partition *p, enum leader_rank worst_allowed)
{
    const struct model_replica *best = nullptr;
    enum leader_rank best_rank = worst_allowed;
    FOR_EACH(r, p->replicas, p->replica_count) {
        enum leader_rank rank = leader_choice_rank(c->model, p, r);
        if (!suits_goal(c->goal, r->broker) || rank > best_rank) {
            continue;
        }
        if (best == nullptr || rank < best_rank ||
            *load_of(c, r->broker) < *load_of(c, best->broker)) {
            best = r;
            best_rank = rank;
        }
    }
    return best;
}

static const char *explain_no_candidate(const struct choice *c, const struct model_partition *p,
                                        struct arena *arena)
{
    const struct model_replica *r = find_best(c, p, LEADER_INELIGIBLE);
    if (r == nullptr && c->goal.direction == LEADERS_TO) {
        return c->goal.brokers.count > 1
                   ? "those brokers have no replica"
                   : arena_printf(arena, "broker %d has no replica", (int)c->goal.brokers.ids[0]);
    }
    if (r == nullptr) {
        return "no other broker has a replica";
    }
    enum leader_rank rank = leader_choice_rank(c->model, p, r);
    return arena_printf(arena, "broker %d %s", (int)r->broker,
                        rank != LEADER_INELIGIBLE                     ? leader_rank_text(rank)
                        : !model_broker_is_alive(c->model, r->broker) ? "is down"
                        : r->offline ? "has an offline log directory"
                                     : "is not in the ISR");
}

static void assign(const struct choice *c, struct leader_target *target, int32_t broker)
{
    (*load_of(c, target->broker))--;
    (*load_of(c, broker))++;
    target->broker = broker;
}

/* Makes the move that the goal requires, if there is one. */
static struct leader_target choose_required(const struct choice *c, const struct model_partition *p,
                                            struct arena *arena)
{
    struct leader_target target = {.broker = p->leader};
    if (p->leader == MODEL_NO_BROKER || p->replica_count == 0) {
        target.obstacle = p->replica_count == 0 ? "it lists no replicas" : "it is offline";
    } else if (suits_goal(c->goal, p->leader)) {
        /* An evacuated broker stays the preferred replica, so that its leaders can return. */
        target.is_unaffected =
            model_is_reassigning(p) || (suits_goal(c->goal, p->replicas[0].broker) &&
                                        (c->goal.direction == LEADERS_OFF ||
                                         (c->goal.direction == LEADERS_SPREAD &&
                                          !leader_targets_may_lead(c->model, p, p->replicas))));
    } else if (model_is_reassigning(p)) {
        target.obstacle = "a reassignment is in progress";
    } else {
        const struct model_replica *best = find_best(c, p, LEADER_LAGGING);
        if (best != nullptr) {
            assign(c, &target, best->broker);
        } else {
            target.obstacle = explain_no_candidate(c, p, arena);
        }
    }
    return target;
}

static bool may_rebalance(const struct choice *c, const struct model_partition *p,
                          const struct leader_target *target)
{
    return target->obstacle == nullptr && !model_is_reassigning(p) &&
           (c->goal.direction == LEADERS_SPREAD || target->broker != p->leader);
}

/* Moves leaders from brokers above `level` to brokers below it. Returns true if it moved any. Each
 * move lowers the variance of the loads, so the sweeps end. */
static bool sweep(const struct choice *c, const struct selection *s, struct leader_target *targets,
                  const int64_t *level)
{
    bool has_moved = false;
    for (int i = 0; i < s->partition_count; i++) {
        const struct model_partition *p = s->partitions[i];
        const struct model_replica *best =
            may_rebalance(c, p, &targets[i]) ? find_best(c, p, LEADER_HEALTHY) : nullptr;
        if (best == nullptr) {
            continue;
        }
        int64_t high = *load_of(c, targets[i].broker);
        int64_t low = *load_of(c, best->broker);
        if (high - low >= 2 && (level == nullptr || (high > *level && low < *level))) {
            assign(c, &targets[i], best->broker);
            targets[i].is_unaffected = false;
            has_moved = true;
        }
    }
    return has_moved;
}

/* Returns the selected partitions for each broker that could lead one of them, rounded down. */
static int64_t find_even_share(const struct model *m, const struct selection *s)
{
    AUTO_FREE bool *can_lead = mem_array((size_t)m->broker_count + 1, sizeof *can_lead);
    FOR_EACH(p, s->partitions, s->partition_count) {
        FOR_EACH(r, (*p)->replicas, (*p)->replica_count) {
            const struct model_broker *b = model_find_broker(m, r->broker);
            if (b != nullptr && leader_choice_rank(m, *p, r) == LEADER_HEALTHY) {
                can_lead[b - m->brokers] = true;
            }
        }
    }
    int broker_count = ARRAY_SUM(int, flag, can_lead, m->broker_count, *flag);
    return s->partition_count / MAX(broker_count, 1);
}

const struct leader_target *leader_targets_choose(const struct model *m, const struct selection *s,
                                                  struct leader_goal goal, struct arena *arena)
{
    AUTO_FREE int64_t *loads = mem_array((size_t)m->broker_count + 1, sizeof *loads);
    struct choice c = {m, goal, loads};
    bool spreads = goal.direction == LEADERS_SPREAD;
    for (int i = 0; i < m->broker_count && !spreads; i++) {
        loads[i] = m->brokers[i].leaders;
    }
    FOR_EACH(p, s->partitions, spreads ? s->partition_count : 0) {
        (*load_of(&c, (*p)->leader))++;
    }
    struct leader_target *targets =
        arena_array(arena, (size_t)s->partition_count + 1, sizeof *targets);
    for (int i = 0; i < s->partition_count; i++) {
        targets[i] = choose_required(&c, s->partitions[i], arena);
    }
    /* With 6, 3 and 0 leaders, a move from the second broker to the third would have to be made up
     * for. The first two sweeps therefore move only across the even share. */
    if (spreads) {
        int64_t share = find_even_share(m, s);
        sweep(&c, s, targets, &share);
        sweep(&c, s, targets, &(int64_t){share + 1});
    }
    while (sweep(&c, s, targets, nullptr)) {
    }
    return targets;
}
