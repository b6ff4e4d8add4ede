#include "console/core/prediction/leader_choice.h"

#include "console/core/health/broker_slowness.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/links.h"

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
        .is_evacuated = model_is_in_maintenance(m, r->broker) || model_is_evacuated(m, r->broker),
        .is_lagging = lags && r->broker != p->leader,
        .is_slow = broker_is_slow(b, SLOW_RESPONSES) || broker_is_slow(b, SLOW_DISK)};
}

enum leader_rank leader_choice_rank(const struct model *m, const struct model_partition *p,
                                    const struct model_replica *r)
{
    return leader_rank_of(leader_choice_facts(m, p, r));
}

int64_t leader_choice_missing_records(const struct model_partition *p,
                                      const struct model_replica *r)
{
    struct model_lag lag = model_lag_of(p, r);
    return model_known(lag.noise) ? lag.records - lag.noise : 0;
}

/* One poll of Apache Kafka shows that a follower is behind, but not for how long. One poll of
 * Barnabas can miss a slow follower that has just fetched, but its leaders remember the lag. */
static bool may_be_lagging(const struct model *m, const struct model_partition *p,
                           const struct model_replica *r)
{
    const struct model_healing *h = model_healing_of(m);
    if (ARRAY_ANY(id, h->slow_followers, h->slow_follower_count, *id == r->broker)) {
        return true;
    }
    return !model_known(model_replica_progress_of(r)->lag_ms) &&
           leader_choice_missing_records(p, r) > 0;
}

static bool is_better(const struct model *m, const struct model_partition *p,
                      const struct model_replica *a, const struct model_replica *b,
                      const int64_t *loads)
{
    int order = (int)leader_choice_rank(m, p, a) - (int)leader_choice_rank(m, p, b);
    order = order != 0 ? order : may_be_lagging(m, p, a) - may_be_lagging(m, p, b);
    if (order != 0 || loads == NULL) {
        return order < 0;
    }
    return loads[model_find_broker(m, a->broker) - m->brokers] <
           loads[model_find_broker(m, b->broker) - m->brokers];
}

const struct model_replica *leader_choice_find_best(const struct model *m,
                                                    const struct model_partition *p,
                                                    int32_t excluded, const int64_t *loads)
{
    return leader_choice_find_best_outside(m, p, &excluded, 1, loads);
}

const struct model_replica *leader_choice_find_best_outside(const struct model *m,
                                                            const struct model_partition *p,
                                                            const int32_t *excluded,
                                                            int excluded_count,
                                                            const int64_t *loads)
{
    const struct model_replica *best = NULL;
    FOR_EACH(r, p->replicas, p->replica_count) {
        if (!ARRAY_CONTAINS(excluded, excluded_count, r->broker) &&
            leader_choice_rank(m, p, r) != LEADER_INELIGIBLE &&
            (best == NULL || is_better(m, p, r, best, loads))) {
            best = r;
        }
    }
    return best;
}
