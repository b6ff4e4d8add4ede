#include "console/core/prediction/leader_traffic.h"

#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/throughput.h"

/* A notice needs moves that would relieve the busiest broker by both amounts, for this long. */
enum { NOTICE_GAIN_PERCENT = 20, NOTICE_GAIN_BYTES_PER_S = 100 << 10, NOTICE_AFTER_MS = 60000 };

/* A broker can report any number, and the sums must not overflow. */
static const int64_t max_bytes_per_s = INT64_C(1) << 34;

enum leader_rank leader_traffic_rank(const struct model *m, const struct model_partition *p,
                                     const struct model_replica *r)
{
    struct leader_candidate facts = leader_choice_facts(m, p, r);
    facts.is_evacuated |=
        facts.is_eligible && !model_stores_intents(m) && model_find_broker(m, r->broker)->idle;
    return leader_rank_of(facts);
}

static void add_partition(struct leader_traffic *t, const struct model *m,
                          const struct model_partition *p, int64_t rate, struct arena *arena)
{
    int *candidates = arena_array(arena, (size_t)p->replica_count + 1, sizeof *candidates);
    struct traffic_partition item = {rate, (int)(model_find_broker(m, p->leader) - m->brokers),
                                     candidates, 0};
    FOR_EACH(r, p->replicas, model_is_reassigning(p) ? 0 : p->replica_count) {
        const struct model_broker *b = model_find_broker(m, r->broker);
        if (b == NULL || r->broker == p->leader) {
            continue;
        }
        enum leader_rank rank = leader_traffic_rank(m, p, r);
        if (rank == LEADER_HEALTHY) {
            candidates[item.candidate_count++] = (int)(b - m->brokers);
        } else {
            t->drawbacks[b - m->brokers] = rank;
        }
    }
    t->sources[t->cluster.partition_count] = p;
    t->cluster.partitions[t->cluster.partition_count++] = item;
    t->loads[item.leader] += rate;
    t->total += rate;
    t->peak = MAX(t->peak, t->loads[item.leader]);
}

struct leader_traffic leader_traffic_of(const struct model *m, struct arena *arena)
{
    struct leader_traffic t = {.cluster.broker_count = m->broker_count};
    size_t capacity = 1;
    FOR_EACH(topic, m->topics, m->topic_count) {
        capacity += (size_t)model_active_count(topic);
        t.is_estimate |= ARRAY_ANY(p, topic->partitions, model_active_count(topic),
                                   p->rate_milli >= 0 && p->bytes_in_per_s < 0);
    }
    t.cluster.partitions = arena_array(arena, capacity, sizeof *t.cluster.partitions);
    t.sources = arena_array(arena, capacity, sizeof(void *));
    t.loads = arena_array(arena, (size_t)m->broker_count + 1, sizeof *t.loads);
    t.drawbacks = arena_array(arena, (size_t)m->broker_count + 1, sizeof *t.drawbacks);
    FOR_EACH(topic, m->topics, m->topic_count) {
        FOR_EACH(p, topic->partitions, model_active_count(topic)) {
            struct model_throughput rates = model_partition_throughput(p);
            int64_t rate =
                model_sum(rates.bytes_in.number, t.is_estimate ? 0 : rates.bytes_out.number);
            if (model_find_broker(m, p->leader) == NULL) {
                continue;
            }
            if (!model_known(rates.bytes_in.number)) {
                t.unmeasured = p;
            } else if (rate > 0) {
                add_partition(&t, m, p, MIN(rate, max_bytes_per_s), arena);
            }
        }
    }
    return t;
}

void leader_traffic_flag_overloads(struct model *draft)
{
    LOCAL_ARENA(scratch);
    struct leader_traffic t = leader_traffic_of(draft, &scratch);
    int64_t limit = t.peak - MAX(t.peak / 100 * NOTICE_GAIN_PERCENT, NOTICE_GAIN_BYTES_PER_S);
    bool is_uneven = t.unmeasured == NULL && traffic_balance_can_reach(&t.cluster, limit);
    FOR_EACH_MUTABLE(b, draft->brokers, draft->broker_count) {
        int64_t load = t.loads[b - draft->brokers];
        if (!is_uneven || load <= limit) {
            b->overloaded_since_ms = b->overload_percent = 0;
        } else if (b->overloaded_since_ms == 0) {
            b->overloaded_since_ms = draft->taken_ms;
        } else if (draft->taken_ms - b->overloaded_since_ms >= NOTICE_AFTER_MS) {
            b->overload_percent = MAX(load * 100 / t.total, 1);
        }
    }
}
