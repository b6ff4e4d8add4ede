/* The functions of model.h that compute a value from one snapshot: lags, faults and counts. */

#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/model.h"
#include "console/core/snapshot/storage/dir_contents.h"

int64_t model_lag_behind(int64_t end, int64_t own)
{
    if (!model_known(end) || !model_known(own)) {
        return end == MODEL_DENIED || own == MODEL_DENIED ? MODEL_DENIED : MODEL_UNKNOWN;
    }
    /* A follower can appear ahead of the leader after a leader change, so clamp the lag at 0. */
    return own >= end ? 0 : own < 0 ? MODEL_UNKNOWN : end - own;
}

int64_t model_dir_used_percent(const struct model_dir *d)
{
    if (!model_known(d->total_bytes) || !model_known(d->usable_bytes) || d->total_bytes <= 0) {
        return MODEL_UNKNOWN;
    }
    struct disk_account account = model_dir_account(d);
    return 100 - (int64_t)(100 - disk_account_used_percent(&account));
}

bool model_below_log_start(const struct model_offset *o)
{
    return model_known(o->committed) && model_known(o->log_start_offset) &&
           o->committed < o->log_start_offset;
}

int64_t model_position(const struct model_offset *o)
{
    int64_t next = model_backlog_of(o)->next_offset;
    next = MAX(MAX(o->log_start_offset, o->in_order_offset), next);
    bool has_start = model_known(o->committed) || o->first_fetch_ms != 0;
    return has_start && next > o->committed ? next : o->committed;
}

bool model_at_marker(const struct model_group *g, const struct model_offset *o)
{
    /* A share group's start offset trails its acknowledgements, so it proves no marker. */
    return o->lag == 0 && o->committed < o->end_offset && !model_below_log_start(o) &&
           !group_type_of(g)->has_share_state;
}

bool model_at_open_transaction(const struct model_offset *o)
{
    return model_known(o->committed) && model_known(o->stable_offset) &&
           model_known(o->end_offset) && model_position(o) == o->stable_offset &&
           o->stable_offset < o->end_offset;
}

int model_in_sync_count(const struct model_partition *p)
{
    return ARRAY_SUM(int, replica, p->replicas, p->replica_count, replica->in_sync);
}

bool model_replica_is_missing(const struct model_replica *r)
{
    return !r->in_sync && !r->adding && r->added == 0;
}

bool model_under_replicated(const struct model_partition *p)
{
    return ARRAY_ANY(replica, p->replicas, p->replica_count, model_replica_is_missing(replica));
}

int model_replication_factor(const struct model_partition *p)
{
    return ARRAY_SUM(int, replica, p->replicas, p->replica_count, !replica->adding);
}

int model_min_isr_cap(const struct model_partition *p)
{
    return p->topic->ignores_adding_replicas ? MAX(model_replication_factor(p), 1)
                                             : p->replica_count;
}

int64_t model_lowest_replication_factor(const struct model_topic *t)
{
    int lowest = INT_MAX;
    FOR_EACH(p, t->partitions, t->partition_count) {
        lowest = MIN(lowest, model_replication_factor(p));
    }
    /* A service may list no replicas. */
    return t->partition_count > 0 && lowest > 0 ? lowest : MODEL_UNKNOWN;
}

bool model_is_reassigning(const struct model_partition *p)
{
    return ARRAY_ANY(replica, p->replicas, p->replica_count, replica->adding || replica->removing);
}

enum model_fault model_partition_fault(const struct model_partition *p)
{
    if (p->leader == MODEL_NO_BROKER) {
        return MODEL_OFFLINE;
    }
    int in_sync = model_in_sync_count(p);
    int64_t min_isr = p->topic->min_insync;
    if (model_known(min_isr) && min_isr > model_min_isr_cap(p)) {
        /* Cap min.insync.replicas at the replication factor, as the broker does (kafka-topics.sh
         * does not). */
        min_isr = model_min_isr_cap(p);
    }
    if (model_known(min_isr) && in_sync < min_isr) {
        return MODEL_UNDER_MIN_ISR;
    }
    if (model_under_replicated(p)) {
        return MODEL_UNDER_REPLICATED;
    }
    return ARRAY_ANY(r, p->replicas, p->replica_count, r->is_slow) ? MODEL_SLOW_FOLLOWER
                                                                   : MODEL_HEALTHY;
}

bool model_leader_is_preferred(const struct model_partition *p)
{
    return p->replica_count > 0 && p->replicas[0].broker == p->leader;
}

/* A follower that the leader saw caught up this recently only has records in flight. */
enum { IN_FLIGHT_MS = 500 };

bool model_partition_is_reported(const struct model_partition *p)
{
    return p->reporter == p->leader && p->leader != MODEL_NO_BROKER;
}

bool model_group_is_current(const struct model_group *g)
{
    return g->reporter == g->coordinator && g->reporter != MODEL_NO_BROKER && !g->members_changed &&
           g->members_state == MODEL_READ && g->offsets_state == MODEL_READ && g->error == NULL &&
           !group_type_of(g)->has_share_state;
}

struct model_lag model_lag_of(const struct model_partition *p, const struct model_replica *r)
{
    const struct model_replica *leader = model_find_replica(p, p->leader);
    int64_t end = leader == NULL ? MODEL_UNKNOWN : leader->end_offset;
    int64_t end_ms = leader == NULL ? 0 : leader->sampled_ms;
    struct model_lag lag = {.records = model_lag_behind(end, r->end_offset),
                            .taken_ms = MIN(end_ms, r->sampled_ms),
                            .noise = MODEL_UNKNOWN};
    if (r != leader && model_known(lag.records) && lag.taken_ms != 0) {
        int64_t caught_up_ms = model_replica_progress_of(r)->caught_up_ms;
        /* An ISR member that was read before the leader may have kept up ever since. */
        bool may_keep_up =
            r->in_sync && (r->sampled_ms < end_ms || r->sampled_ms - caught_up_ms < IN_FLIGHT_MS);
        lag.noise = r->end_is_lower_bound || may_keep_up ? lag.records : 0;
    }
    return lag;
}

bool model_group_is_rebalancing(const struct model_group *g)
{
    return g->state != NULL && (strcmp(g->state, "PreparingRebalance") == 0 ||
                                strcmp(g->state, "CompletingRebalance") == 0);
}

static int64_t unread_sentinel(const struct model *m, enum model_part_id part)
{
    return m->parts[part].state == MODEL_UNAUTHORIZED ? MODEL_DENIED : MODEL_UNKNOWN;
}

struct model_counts model_count(const struct model *m)
{
    int64_t cluster = m->parts[MODEL_CLUSTER].read_ms != 0 ? 0 : unread_sentinel(m, MODEL_CLUSTER);
    struct model_counts c = {cluster, cluster, cluster, cluster, cluster,
                             cluster, cluster, cluster, 0};
    c.groups =
        m->parts[MODEL_GROUPS].read_ms != 0 ? m->group_count : unread_sentinel(m, MODEL_GROUPS);
    if (cluster != 0) {
        return c;
    }
    for (int i = 0; i < m->broker_count; i++) {
        c.brokers += m->brokers[i].alive;
        c.brokers_missing += !m->brokers[i].alive;
    }
    c.topics = m->topic_count;
    FOR_EACH(t, m->topics, m->topic_count) {
        c.partitions += t->partition_count;
        c.not_preferred += t->is_idle ? t->idle_not_preferred : 0;
        for (int j = 0; j < model_active_count(t); j++) {
            enum model_fault fault = model_partition_fault(&t->partitions[j]);
            c.offline += fault >= MODEL_OFFLINE;
            c.under_min_isr += fault >= MODEL_UNDER_MIN_ISR;
            c.under_replicated += model_under_replicated(&t->partitions[j]);
            c.not_preferred +=
                fault < MODEL_OFFLINE && !model_leader_is_preferred(&t->partitions[j]);
        }
    }
    return c;
}

enum model_fault model_worst_fault(const struct model_topic *t, int *faulty)
{
    enum model_fault worst = MODEL_HEALTHY;
    *faulty = 0;
    for (int i = 0; i < model_active_count(t); i++) {
        enum model_fault fault = model_partition_fault(&t->partitions[i]);
        worst = MAX(fault, worst);
        *faulty += fault != MODEL_HEALTHY;
    }
    return worst;
}

const char *model_fault_name(enum model_fault fault)
{
    static const char *const names[] = {[MODEL_HEALTHY] = "ok",
                                        [MODEL_SLOW_FOLLOWER] = "slow-follower",
                                        [MODEL_UNDER_REPLICATED] = "under-replicated",
                                        [MODEL_UNDER_MIN_ISR] = "under-min-isr",
                                        [MODEL_OFFLINE] = "offline"};
    return names[fault];
}

/* A KIP-848 member keeps its old epoch until it has revoked the partitions that it must give up.
 * Members at the new epoch that lack partitions wait for those revocations, so they delay the
 * rebalance only when no member has an old epoch. */
bool group_waits_for(const struct model_group *g, const struct model_member *member)
{
    if (group_activity_of(g)->is_reported) {
        return member->is_awaited;
    }
    if (!member->reconciling || member->epoch != g->assigned_epoch) {
        return member->reconciling;
    }
    return ARRAY_ALL(item, g->members, g->member_count, item->epoch == g->assigned_epoch);
}

const char *model_progress_name(enum model_progress progress)
{
    static const char *const names[MODEL_NOT_READY + 1] = {
        [MODEL_KEEPS_UP] = "ok",
        [MODEL_STOPPED] = "no member",
        [MODEL_FALLS_BEHIND] = "falls behind",
        [MODEL_REWOUND] = "rewound",
        [MODEL_STALLED] = "stalled",
        [MODEL_BLOCKED] = "blocked",
        [MODEL_BELOW_START] = "below log start",
        [MODEL_BEYOND_END] = "beyond end",
        [MODEL_NOT_READY] = "not ready",
    };
    return names[progress];
}
