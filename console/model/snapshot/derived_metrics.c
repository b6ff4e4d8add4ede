/* Values derived from a single cluster snapshot: lag, per-broker totals, partition faults and
 * counts. */

#include "console/model/snapshot/broker_status.h"
#include "common/base/crc32c.h"
#include "console/model/snapshot/dir_contents.h"
#include "console/model/snapshot/freshness.h"
#include "console/model/health/group_outage.h"
#include "console/model/snapshot/group_type.h"
#include "console/model/snapshot/links.h"
#include "console/model/snapshot/model.h"
#include "console/model/prediction/outage.h"
#include "console/model/snapshot/shared_topics.h"
#include "console/model/snapshot/totals.h"

static int64_t lag_behind(int64_t end, int64_t own)
{
    if (!model_known(end) || !model_known(own)) {
        return end == MODEL_DENIED || own == MODEL_DENIED ? MODEL_DENIED : MODEL_UNKNOWN;
    }
    /* A follower can appear ahead of the leader after a leader change, so clamp the lag at 0. */
    return own >= end ? 0 : own < 0 ? MODEL_UNKNOWN : end - own;
}

static bool is_silent(const struct model *m, int32_t broker)
{
    const struct model_broker *b = model_find_broker(m, broker);
    return b != NULL && b->unresponsive_since_ms != 0;
}

/* Adds partition `p` to the leader, replica and out-of-sync counts of its brokers. */
static void derive_partition(struct model *m, const struct model_partition *p)
{
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_replica *r = &p->replicas[i];
        struct model_broker *b = model_find_broker(m, r->broker);
        if (b != NULL) {
            b->replicas++;
            b->out_of_sync += model_replica_is_missing(r);
            b->leaderless += model_replica_is_missing(r) && p->leader == MODEL_NO_BROKER;
            b->leader_roles += p->replica_count > 1 && (i == 0 || r->broker == p->leader);
            b->leaders += r->broker == p->leader;
        }
    }
}

/* Returns true if the high watermark was sampled so long before the committed offset that a lag
 * computed from it would be meaningless. */
static bool high_watermark_is_stale(const struct model_group *g, const struct model_offset *o,
                                    const struct model_partition *p)
{
    return p != NULL && p->leader != MODEL_NO_BROKER && o->ends_read_ms != 0 &&
           g->offsets_read_ms - o->ends_read_ms > MODEL_UNRESPONSIVE_MS;
}

static void derive_group(const struct model *m, struct model_group *g)
{
    const struct model_topic *topic = NULL;
    struct field_value unassigned = value_number(0);
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        const struct model_topic *previous_topic = topic;
        const struct model_partition *p = model_consumed_partition(m, o, &topic);
        if (topic != previous_topic) {
            value_add(&unassigned, value_number(totals_unassigned_records(g, topic)));
        }
        /* A poll may refresh high watermarks but not committed offsets. Keep the high watermark
         * that was read together with the committed offset, or newer writes would appear as
         * consumer lag. */
        if (p == NULL || !model_known(o->end_offset) || o->ends_read_ms <= g->offsets_read_ms) {
            o->end_offset = p == NULL ? MODEL_UNKNOWN : p->high_watermark;
            o->log_start_offset = p == NULL ? MODEL_UNKNOWN : p->log_start_offset;
            o->stable_offset = p == NULL ? MODEL_UNKNOWN : p->stable_offset;
            o->ends_read_ms = p == NULL ? 0 : model_sampled_ms(m, p, p->sampled_ms);
            o->end_offset = high_watermark_is_stale(g, o, p) ? MODEL_UNKNOWN : o->end_offset;
        }
        if (o->committed == MODEL_NONE) {
            o->lag = MODEL_NONE;
        } else if (!group_type_of(g)->has_share_state) {
            o->lag = lag_behind(o->end_offset, model_position(o));
        }
    }
    g->unassigned_records = value_is_complete(unassigned) ? unassigned.number : MODEL_UNKNOWN;
}

void model_update_lag(const struct model *draft, struct model_group *g)
{
    for (int i = 0; i < g->offset_count; i++) {
        g->offsets[i].end_offset = MODEL_UNKNOWN;
    }
    derive_group(draft, g);
}

static void flag_idle_brokers(struct model *m)
{
    int64_t leaders = ARRAY_SUM(int64_t, b, m->brokers, m->broker_count, b->leaders);
    int64_t roles = ARRAY_SUM(int64_t, b, m->brokers, m->broker_count, b->leader_roles);
    FOR_EACH_MUTABLE(b, m->brokers, m->broker_count) {
        bool empty = b->replicas == 0 && leaders >= m->broker_count;
        bool evacuated =
            b->replicas > b->leaders && b->leader_roles == 0 && roles >= m->broker_count;
        bool may_lead_hidden =
            model_has_hidden_replicas(m, b) || m->parts[MODEL_LOG_DIRS].state == MODEL_UNAUTHORIZED;
        b->idle = model_broker_responds(m, b->id) && (empty || evacuated) && !may_lead_hidden;
    }
}

/* Kafka's default replication factor for these topics is 3. A smaller cluster can have one replica
 * on each broker. */
static void flag_internal_topics(struct model *m)
{
    enum { DEFAULT_REPLICAS = 3 };
    int wanted = 0;
    for (int i = 0; i < m->broker_count && wanted < DEFAULT_REPLICAS; i++) {
        wanted += m->brokers[i].alive || m->brokers[i].fenced;
    }
    FOR_EACH_MUTABLE(t, m->topics, m->topic_count) {
        t->advised_replicas = 0;
        for (int j = 0; t->internal && j < t->partition_count; j++) {
            int replicas = t->partitions[j].replica_count;
            t->advised_replicas = replicas > 0 && replicas < wanted ? wanted : t->advised_replicas;
        }
    }
}

enum {
    START_GRACE_MS = 3000, /* A probe that began before a node was this old says nothing of it. */
    RECENT_FETCH_MS = 2000 /* Shorter than a node takes to confirm a failure. */
};

static bool has_fetched_recently(const struct model *m, int32_t node)
{
    const struct model_quorum *q = &m->quorum;
    const struct model_voter *leader = model_find_voter(m, q->leader);
    return leader != NULL && q->unanswered_ms == 0 && model_known(leader->last_fetch_ms) &&
           ARRAY_ANY(v, q->nodes, q->node_count,
                     v->node == node && v->last_fetch_ms > 0 &&
                         MAX(leader->last_fetch_ms, 0) - v->last_fetch_ms <= RECENT_FETCH_MS);
}

static bool is_node_running(const struct model *m, int32_t node)
{
    const struct model_broker *b = model_find_broker(m, node);
    const struct link_report *report = links_find_report(m, node);
    bool responds =
        b != NULL ? model_broker_responds(m, node) : report != NULL && report->state == LINKS_READ;
    return responds || has_fetched_recently(m, node);
}

static bool is_peer_up(const struct model *m, const struct model_link *link)
{
    /* Only a running process can fail a handshake. */
    bool has_responded = link->state == LINK_CERTIFICATE || link->state == LINK_LOGIN;
    return (link->is_controller || model_broker_is_alive(m, link->to)) &&
           (has_responded || is_node_running(m, link->to));
}

static void derive_links(struct model *draft)
{
    int64_t digest = 0;
    FOR_EACH_LINK_PROBLEM(link, draft) {
        const struct link_report *peer = links_find_report(draft, link->to);
        const int32_t key[] = {link->from, link->to, link->is_controller};
        link->is_peer_down = !is_peer_up(draft, link);
        link->is_broken = link->state > LINK_OK && !link->is_peer_down &&
                          (peer == NULL || link->probed_ms - peer->started_ms >= START_GRACE_MS);
        digest += link->is_broken ? (int64_t)crc32c(key, sizeof key) + 1 : 0;
    }
    draft->has_same_layout &= digest == draft->broken_links_digest;
    draft->broken_links_digest = digest;
}

void model_derive(struct model *draft)
{
    ASSERT(!draft->frozen && draft->refs == 1);
    bool any_silent = false;
    derive_links(draft);
    for (int i = 0; i < draft->broker_count; i++) {
        any_silent = any_silent || draft->brokers[i].unresponsive_since_ms != 0;
        draft->has_same_layout &= outage_of(draft, &draft->brokers[i].id, 1).loses_quorum ==
                                  draft->brokers[i].stop.loses_quorum;
    }
    draft->has_same_layout &= !any_silent && draft->unreachable_ms == 0;
    for (int i = 0; !draft->has_same_layout && i < draft->broker_count; i++) {
        draft->brokers[i].leaders = 0;
        draft->brokers[i].leader_roles = 0;
        draft->brokers[i].replicas = 0;
        draft->brokers[i].out_of_sync = 0;
        draft->brokers[i].leaderless = 0;
    }
    if (!draft->has_same_layout) {
        model_unshare_topics(draft);
        outage_derive(draft);
    }
    for (int i = 0; !draft->has_same_layout && i < draft->topic_count; i++) {
        draft->topics[i].is_idle = false;
        FOR_EACH_MUTABLE(p, draft->topics[i].partitions, draft->topics[i].partition_count) {
            derive_partition(draft, p);
            if (draft->unreachable_ms != 0 || p->leader == MODEL_NO_BROKER ||
                (any_silent && is_silent(draft, p->leader))) {
                /* The last measured rates predate the failure. */
                p->rate_milli = p->bytes_in_per_s = p->bytes_out_per_s = MODEL_UNKNOWN;
            }
        }
    }
    if (draft->unreachable_ms != 0) {
        draft->rate_milli = MODEL_UNKNOWN;
    }
    flag_idle_brokers(draft);
    flag_internal_topics(draft);
    for (int i = 0; i < draft->group_count; i++) {
        derive_group(draft, &draft->groups[i]);
    }
    group_flag_outages(draft);
    int64_t leader_end = MODEL_UNKNOWN;
    FOR_EACH(v, draft->quorum.nodes, draft->quorum.node_count) {
        leader_end = v->node == draft->quorum.leader ? v->end_offset : leader_end;
    }
    FOR_EACH_MUTABLE(v, draft->quorum.nodes, draft->quorum.node_count) {
        v->lag = lag_behind(leader_end, v->end_offset);
    }
    draft->derived = true;
}

void model_freeze(struct model *draft)
{
    ASSERT(!draft->frozen && draft->refs == 1);
    if (!draft->derived) {
        model_derive(draft);
    }
    model_count_reasons(draft);
    draft->frozen = true;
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
    next = MAX(o->log_start_offset, next);
    return model_known(o->committed) && next > o->committed ? next : o->committed;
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

const char *model_broker_state(const struct model_broker *b)
{
    if (b->alive) {
        return b->unresponsive_since_ms != 0       ? "no answer"
               : broker_is_slow(b, SLOW_RESPONSES) ? "slow"
                                                   : "up";
    }
    return b->fenced ? "fenced" : "missing";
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

int64_t model_lowest_replication_factor(const struct model_topic *t)
{
    int lowest = INT_MAX;
    FOR_EACH(p, t->partitions, t->partition_count) {
        lowest = MIN(lowest, model_replication_factor(p));
    }
    return t->partition_count > 0 ? lowest : MODEL_UNKNOWN;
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
    if (model_known(min_isr) && min_isr > p->replica_count) {
        /* Cap min.insync.replicas at the replication factor, as the broker does (kafka-topics.sh
         * does not). */
        min_isr = p->replica_count;
    }
    if (model_known(min_isr) && in_sync < min_isr) {
        return MODEL_UNDER_MIN_ISR;
    }
    return model_under_replicated(p) ? MODEL_UNDER_REPLICATED : MODEL_HEALTHY;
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
    struct model_lag lag = {.records = lag_behind(end, r->end_offset),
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

int64_t model_worst_lag(const struct model_partition *p)
{
    return value_unmarked(totals_follower_lag(p, 1));
}

int64_t model_group_lag(const struct model_group *g)
{
    return value_unmarked(totals_group_lag(g));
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
                                        [MODEL_UNDER_REPLICATED] = "under-replicated",
                                        [MODEL_UNDER_MIN_ISR] = "under-min-isr",
                                        [MODEL_OFFLINE] = "offline"};
    return names[fault];
}
