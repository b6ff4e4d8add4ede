/* A partition survives if min ISR replicas are on other brokers. Replicas move off the lost
 * brokers until that holds. The last one stays, and the replication factor grows instead: to move
 * it would only shift the risk to another rack. */
#include "console/model/outage_moves.h"

#include <string.h>
#include <sys/param.h>

#include "console/model/dir_contents.h"

struct planner {
    const struct outage *outage;
    struct arena *arena;
    int64_t *gained; /* The replicas that each broker has received, in the snapshot's order. */
};

struct assignment {
    int32_t *brokers;
    int count;
};

static int needed_replicas(const struct model_partition *p, int replica_count)
{
    int64_t min_isr = p->topic->min_insync;
    return model_known(min_isr) ? (int)MAX(MIN(min_isr, replica_count), 1) : 1;
}

bool outage_target_survives(const struct outage *o, const struct model_partition *p)
{
    int kept = 0;
    int outside = 0;
    for (int i = 0; i < p->replica_count; i++) {
        kept += !p->replicas[i].removing;
        outside += !p->replicas[i].removing && !outage_includes(o, p->replicas[i].broker);
    }
    return outside == kept || outside >= needed_replicas(p, kept);
}

static int count_spared(const struct outage *o, struct assignment a)
{
    int count = 0;
    for (int i = 0; i < a.count; i++) {
        count += outage_spares(o, a.brokers[i]);
    }
    return count;
}

/* Returns the number of replicas in the broker's rack, or -1 if the broker has one itself. */
static int count_rack_replicas(const struct model *m, struct assignment a,
                               const struct model_broker *b)
{
    int count = 0;
    for (int i = 0; i < a.count; i++) {
        const struct model_broker *other = model_find_broker(m, a.brokers[i]);
        if (other == b) {
            return -1;
        }
        count += other != NULL && other->rack != NULL && b->rack != NULL &&
                 strcmp(other->rack, b->rack) == 0;
    }
    return count;
}

/* Prefers the rack with the fewest of the partition's replicas, then the least loaded broker. */
static const struct model_broker *choose_broker(const struct planner *planner, struct assignment a)
{
    const struct model *m = planner->outage->model;
    const struct model_broker *best = NULL;
    int best_in_rack = 0;
    int64_t best_load = 0;
    for (int i = 0; i < m->broker_count; i++) {
        const struct model_broker *b = &m->brokers[i];
        int in_rack = count_rack_replicas(m, a, b);
        int64_t load = b->replicas + planner->gained[i];
        if (in_rack >= 0 && outage_spares(planner->outage, b->id) && !model_broker_is_cordoned(b) &&
            (best == NULL || in_rack < best_in_rack ||
             (in_rack == best_in_rack && load < best_load))) {
            best = b;
            best_in_rack = in_rack;
            best_load = load;
        }
    }
    return best;
}

/* Returns the position of the last replica on a lost broker, or a.count if it is the only one. */
static int choose_position(const struct outage *o, struct assignment a)
{
    int lost = 0;
    int last = a.count;
    for (int i = 0; i < a.count; i++) {
        if (outage_includes(o, a.brokers[i])) {
            lost++;
            last = i;
        }
    }
    return lost > 1 ? last : a.count;
}

static void plan_move(struct planner *planner, struct outage_partition_risk *risk)
{
    const struct outage *o = planner->outage;
    const struct model_partition *p = risk->partition;
    size_t capacity = (size_t)p->replica_count + (size_t)needed_replicas(p, o->model->broker_count);
    struct assignment a = {arena_array(planner->arena, capacity, sizeof *a.brokers),
                           p->replica_count};
    for (int i = 0; i < p->replica_count; i++) {
        a.brokers[i] = p->replicas[i].broker;
    }
    while (count_spared(o, a) < needed_replicas(p, a.count)) {
        const struct model_broker *to = choose_broker(planner, a);
        if (to == NULL) {
            risk->advice = count_spared(o, a) == 0 ? "add a broker"
                                                   : "add a broker, or lower min.insync.replicas";
            return;
        }
        int at = choose_position(o, a);
        a.count += at == a.count;
        a.brokers[at] = to->id;
        planner->gained[to - o->model->brokers]++;
    }
    risk->replicas = a.brokers;
    risk->replica_count = a.count;
}

/* Returns the advice for a partition whose assignment is good, or NULL if it is healthy too. */
static const char *advise_recovery(const struct planner *planner, const struct model_partition *p)
{
    const struct outage *o = planner->outage;
    FOR_EACH(r, p->replicas, p->replica_count) {
        if (outage_includes(o, r->broker) || (r->in_sync && outage_spares(o, r->broker))) {
            continue;
        }
        return arena_printf(planner->arena,
                            !outage_spares(o, r->broker) ? "start broker %d"
                            : r->offline                 ? "repair the disk of broker %d"
                                                         : "wait until broker %d is in sync",
                            (int)r->broker);
    }
    return NULL;
}

void outage_plan_moves(struct outage_report *r, struct arena *arena)
{
    const struct outage *o = &r->outage;
    struct planner planner = {
        o, arena, arena_array(arena, (size_t)o->model->broker_count + 1, sizeof *planner.gained)};
    struct outage with_quorum = *o;
    with_quorum.loses_quorum = false;
    for (int i = 0; i < r->partition_count; i++) {
        struct outage_partition_risk *risk = &r->partitions[i];
        const struct model_partition *p = risk->partition;
        if (outage_predict(&with_quorum, p).effect == OUTAGE_NONE) {
            continue;
        }
        if (model_is_reassigning(p)) {
            risk->advice = outage_target_survives(o, p)
                               ? "wait for its reassignment"
                               : "cancel its reassignment, which does not remove the risk";
        } else if (outage_target_survives(o, p)) {
            risk->advice = advise_recovery(&planner, p);
        } else {
            plan_move(&planner, risk);
        }
        r->move_count += risk->replica_count > 0;
    }
}
