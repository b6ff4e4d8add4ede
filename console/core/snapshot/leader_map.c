#include "console/core/snapshot/leader_map.h"

#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/throughput.h"

/* The totals of one leader, sorted by follower. Only pairs that share a partition take memory. */
struct followers {
    struct pair_totals *items;
    size_t count;
    size_t capacity;
    uint16_t last_index[UINT8_MAX + 1]; /* By the low byte of the id; it saves most searches. */
};

static struct pair_totals *find_or_add(struct followers *f, int32_t leader, int32_t follower)
{
    uint16_t *last = &f->last_index[(uint8_t)follower];
    if (*last < f->count && f->items[*last].pair.follower == follower) {
        return &f->items[*last];
    }
    size_t at = BISECT(i, f->count, f->items[i].pair.follower < follower);
    if (at == f->count || f->items[at].pair.follower != follower) {
        struct field_value none = value_number(MODEL_NONE);
        *MEM_INSERT(f->items, f->count, f->capacity, at) = (struct pair_totals){
            {leader, follower}, .bytes_in = none, .lag_ms = none, .lag_records = none};
    }
    *last = (uint16_t)at;
    return &f->items[at];
}

static void add_replica(struct pair_totals *t, const struct model_partition *p,
                        const struct model_replica *r)
{
    if (!r->in_sync && !model_replica_is_missing(r)) {
        t->copying++;
        return;
    }
    struct model_lag lag = r->caught_up ? (struct model_lag){0} : model_lag_of(p, r);
    int64_t records = model_known(lag.noise) ? lag.records - lag.noise : lag.records;
    bool keeps_up = records == 0 && !r->is_slow;
    t->slow += r->is_slow;
    t->out_of_sync += !r->in_sync;
    value_raise(&t->lag_records, value_number(records));
    value_raise(&t->lag_ms, value_number(keeps_up ? 0 : model_replica_progress_of(r)->lag_ms));
}

static void add_partition(struct followers *f, const struct model_partition *p, bool is_idle)
{
    struct field_value bytes_in =
        is_idle ? (struct field_value){0} : model_partition_throughput(p).bytes_in;
    FOR_EACH(r, p->replicas, p->replica_count) {
        bool leads = r->broker == p->leader;
        struct pair_totals *t = find_or_add(f, p->leader, leads ? MODEL_NO_BROKER : r->broker);
        t->partitions++;
        if (is_idle && model_known(t->bytes_in.number) &&
            (leads || model_known(t->lag_ms.number))) {
            continue; /* Its zeros would change nothing. */
        }
        value_add(&t->bytes_in, bytes_in);
        if (!leads) {
            add_replica(t, p, r);
        }
    }
}

static void sum_followers(struct followers *f, int32_t leader)
{
    struct pair_totals *all = find_or_add(f, leader, MODEL_NO_BROKER);
    all->bytes_in = all->partitions > 0 ? all->bytes_in : value_number(0);
    for (const struct pair_totals *t = all + 1; t < f->items + f->count; t++) {
        all->slow += t->slow;
        all->out_of_sync += t->out_of_sync;
        all->copying += t->copying;
        value_raise(&all->lag_records, t->lag_records);
        value_raise(&all->lag_ms, t->lag_ms);
    }
}

static enum pair_state judge_broker(const struct model_broker *b)
{
    return b == NULL || !b->alive              ? PAIR_DOWN
           : b->unresponsive_since_ms != 0     ? PAIR_UNRESPONSIVE
           : broker_is_slow(b, SLOW_RESPONSES) ? PAIR_SLOW
           : broker_is_slow(b, SLOW_DISK)      ? PAIR_SLOW_DISK
                                               : PAIR_OK;
}

static enum pair_state judge_pair(const struct model *m, const struct pair_totals *t)
{
    if (t->pair.follower == MODEL_NO_BROKER) {
        const struct model_broker *b = model_find_broker(m, t->pair.leader);
        enum pair_state state = judge_broker(b);
        return state == PAIR_OK && b->overload_percent > 0 ? PAIR_OVERLOADED : state;
    }
    bool is_broken = links_find_broken(m, t->pair.follower, t->pair.leader, false) != NULL;
    enum pair_state state = is_broken            ? PAIR_LINK_BROKEN
                            : t->out_of_sync > 0 ? PAIR_OUT_OF_SYNC
                            : t->slow > 0        ? PAIR_SLOW
                            : t->copying > 0     ? PAIR_COPYING
                                                 : PAIR_OK;
    return MAX(state, judge_broker(model_find_broker(m, t->pair.follower)));
}

struct pair_totals *leader_map_build(const struct model *m, bool skips_internal, size_t *count)
{
    AUTO_FREE struct followers *leaders = mem_array((size_t)m->broker_count + 1, sizeof *leaders);
    FOR_EACH_PARTITION(p, m) {
        const struct model_broker *b = model_find_broker(m, p->leader);
        if (b != NULL && !(skips_internal && p->topic->internal)) {
            add_partition(&leaders[b - m->brokers], p, p_topic->is_idle);
        }
    }
    struct pair_totals *all = NULL;
    size_t capacity = 0;
    *count = 0;
    for (int i = 0; i < m->broker_count; i++) {
        sum_followers(&leaders[i], m->brokers[i].id);
        FOR_EACH_MUTABLE(t, leaders[i].items, leaders[i].count) {
            t->state = judge_pair(m, t);
            *MEM_PUSH(all, *count, capacity) = *t;
        }
        mem_free(leaders[i].items);
    }
    return all;
}

struct pair_totals *leader_map_sum_followers(const struct model *m, struct arena *arena)
{
    struct pair_totals *all = arena_array(arena, (size_t)m->broker_count + 1, sizeof *all);
    FOR_EACH(t, m->topics, m->topic_count) {
        FOR_EACH(p, t->partitions, model_active_count(t)) {
            FOR_EACH(r, p->replicas, p->leader != MODEL_NO_BROKER ? p->replica_count : 0) {
                bool adds_nothing =
                    r->broker == p->leader || (r->caught_up && r->in_sync && !r->is_slow);
                const struct model_broker *b =
                    adds_nothing ? NULL : model_find_broker(m, r->broker);
                if (b != NULL) {
                    add_replica(&all[b - m->brokers], p, r);
                }
            }
        }
    }
    return all;
}

bool leader_map_selects(struct broker_pair pair, const struct model_partition *p)
{
    return p->leader == pair.leader &&
           (pair.follower == MODEL_NO_BROKER || model_find_replica(p, pair.follower) != NULL);
}

const char *leader_map_state_name(enum pair_state state)
{
    static const char *const names[] = {[PAIR_OK] = "ok",
                                        [PAIR_COPYING] = "copying",
                                        [PAIR_OVERLOADED] = "overloaded",
                                        [PAIR_SLOW_DISK] = "slow disk",
                                        [PAIR_SLOW] = "slow",
                                        [PAIR_OUT_OF_SYNC] = "out of sync",
                                        [PAIR_LINK_BROKEN] = "link broken",
                                        [PAIR_UNRESPONSIVE] = "no answer",
                                        [PAIR_DOWN] = "down"};
    return names[state];
}
