#include "console/core/model/derive.h"

#include "common/base/crc32c.h"
#include "console/core/feature.h"
#include "console/core/health/follower_lag.h"
#include "console/core/health/group_judge.h"
#include "console/core/health/group_outage.h"
#include "console/core/health/health.h"
#include "console/core/prediction/outage.h"
#include "console/core/snapshot/facts.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/state_topics.h"
#include "console/core/snapshot/totals.h"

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
    /* Azure Event Hubs names a leader, but lists no replicas. */
    struct model_broker *leader = p->replica_count == 0 ? model_find_broker(m, p->leader) : NULL;
    if (leader != NULL) {
        leader->leaders++;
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

/* A member can commit offsets of a topic that it reads without a subscription. */
static bool is_still_committed(const struct model_group *g, const struct model_offset *o)
{
    enum { RECENT_MS = 120000 };
    return o->commit_interval_ms > 0 &&
           o->commit_ms - o->commit_interval_ms >
               MAX(group_activity_rebalanced_ms(g), g->offsets_read_ms - RECENT_MS);
}

static void derive_group(const struct model *m, struct model_group *g)
{
    const struct model_topic *topic = NULL;
    struct field_value unassigned = value_number(0);
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        const struct model_topic *previous_topic = topic;
        const struct model_partition *p = model_consumed_partition(m, o, &topic);
        o->is_unsubscribed = o->is_unsubscribed && !is_still_committed(g, o);
        if (topic != previous_topic && !o->is_unsubscribed) {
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
            o->lag = model_lag_behind(o->end_offset, model_position(o));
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

void model_set_time_lag(struct model_offset *o, int64_t passed_ms, int64_t now_ms)
{
    if (!model_known(o->committed) || !model_known(o->lag) || o->lag == 0) {
        o->lag_ms = o->lag == 0 ? 0 : MODEL_UNKNOWN;
        o->lag_read = false;
        return;
    }
    int64_t record_ms = model_backlog_of(o)->record_ms;
    o->lag_read = !model_known(passed_ms) && model_known(record_ms);
    int64_t was_ms = o->lag_read ? record_ms : passed_ms;
    o->lag_ms = was_ms > now_ms ? 0 : model_known(was_ms) ? now_ms - was_ms : MODEL_UNKNOWN;
}

static bool leads_replicated_partition(const struct model *m, int32_t broker)
{
    FOR_EACH_PARTITION(p, m) {
        if (p->leader == broker && p->replica_count > 1) {
            return true;
        }
    }
    return false;
}

static void flag_idle_brokers(struct model *m)
{
    int64_t leaders = ARRAY_SUM(int64_t, b, m->brokers, m->broker_count, b->leaders);
    int64_t roles = ARRAY_SUM(int64_t, b, m->brokers, m->broker_count, b->leader_roles);
    FOR_EACH_MUTABLE(b, m->brokers, m->broker_count) {
        bool empty = b->replicas == 0 && leaders >= m->broker_count;
        /* A broker that the controller has evacuated is still a preferred replica. */
        bool evacuated =
            b->replicas > b->leaders &&
            (model_is_evacuated(m, b->id) ? !leads_replicated_partition(m, b->id)
                                          : b->leader_roles == 0 && roles >= m->broker_count);
        bool may_lead_hidden =
            model_has_hidden_replicas(m, b) || model_part_is_refused(&m->parts[MODEL_LOG_DIRS]);
        b->idle = model_broker_responds(m, b->id) && (empty || evacuated) && !may_lead_hidden;
    }
}

/* The settings are compared again, so that the notice ends as soon as they have been corrected. */
static void flag_acks_one_topics(struct model *m)
{
    FOR_EACH_MUTABLE(t, m->topics, m->topic_count) {
        t->has_acks_one_at_risk =
            t->acks_one_read_ms != 0 &&
            m->taken_ms - t->acks_one_read_ms <= HEALTH_REPORT_LIFETIME_MS && !t->responds_early &&
            (!model_known(t->min_insync) || t->min_insync >= model_lowest_replication_factor(t));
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
        t->unsafe_cleanup = state_topics_find_unsafe(m, t);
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

static const struct node_return *find_return(const struct node_return *all, int count, int32_t node)
{
    return ARRAY_FIND(r, all, count, r->node == node);
}

/* Keeps an entry for as long as a link to its node does not work. */
static void note_node_returns(struct model *draft)
{
    struct node_return *kept = NULL;
    int count = 0;
    FOR_EACH_LINK_PROBLEM(link, draft) {
        if (count == LINKS_MAX_RETURNS || find_return(kept, count, link->to) != NULL) {
            continue;
        }
        const struct node_return *old =
            find_return(draft->node_returns, draft->node_return_count, link->to);
        bool is_running = is_node_running(draft, link->to);
        if (old != NULL || !is_running) {
            *ARENA_PUSH(&draft->arena, kept, count) =
                (struct node_return){link->to, !is_running         ? 0
                                               : old->seen_ms != 0 ? old->seen_ms
                                                                   : draft->taken_ms};
        }
    }
    draft->node_returns = kept;
    draft->node_return_count = count;
}

/* Returns when the node started, or when the console saw it return, or 0. */
static int64_t find_start_ms(const struct model *m, int32_t node)
{
    const struct link_report *report = links_find_report(m, node);
    const struct node_return *seen = find_return(m->node_returns, m->node_return_count, node);
    return report != NULL && report->started_ms != 0 ? report->started_ms
           : seen != NULL                            ? seen->seen_ms
                                                     : 0;
}

static void derive_links(struct model *draft)
{
    int64_t digest = 0;
    note_node_returns(draft);
    FOR_EACH_LINK_PROBLEM(link, draft) {
        const int32_t key[] = {link->from, link->to, link->is_controller};
        link->is_peer_down = !is_peer_up(draft, link);
        int64_t start_ms = find_start_ms(draft, link->to);
        link->is_broken = link->state > LINK_OK && !link->is_peer_down &&
                          (start_ms == 0 || link->probed_ms - start_ms >= START_GRACE_MS);
        digest += link->is_broken ? (int64_t)crc32c(key, sizeof key) + 1 : 0;
    }
    draft->has_same_layout &= digest == draft->broken_links_digest;
    draft->broken_links_digest = digest;
}

static void flag_min_isr_caps(struct model *draft)
{
    bool ignores_adding = draft->healing != NULL && draft->healing->ignores_adding_replicas;
    FOR_EACH_MUTABLE(t, draft->topics, draft->topic_count) {
        draft->has_same_layout &= t->ignores_adding_replicas == ignores_adding;
        t->ignores_adding_replicas = ignores_adding;
    }
}

static void derive_features(struct model *draft)
{
    FEATURES_EACH(facts, facts) {
        if (facts->derive != NULL) {
            facts->derive(draft);
        }
    }
}

void model_derive(struct model *draft)
{
    ASSERT(!draft->frozen && draft->refs == 1);
    bool any_silent = false;
    derive_links(draft);
    flag_min_isr_caps(draft);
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
    flag_acks_one_topics(draft);
    for (int i = 0; i < draft->group_count; i++) {
        derive_group(draft, &draft->groups[i]);
    }
    group_flag_outages(draft);
    int64_t leader_end = MODEL_UNKNOWN;
    FOR_EACH(v, draft->quorum.nodes, draft->quorum.node_count) {
        leader_end = v->node == draft->quorum.leader ? v->end_offset : leader_end;
    }
    FOR_EACH_MUTABLE(v, draft->quorum.nodes, draft->quorum.node_count) {
        v->lag = model_lag_behind(leader_end, v->end_offset);
    }
    derive_features(draft);
    draft->derived = true;
}

void model_freeze(struct model *draft)
{
    ASSERT(!draft->frozen && draft->refs == 1);
    if (!draft->derived) {
        model_derive(draft);
    }
    follower_lag_flag_links(draft);
    group_judge_all(draft);
    model_count_reasons(draft);
    draft->frozen = true;
}
