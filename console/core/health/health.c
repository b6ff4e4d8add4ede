#include "console/core/health/health.h"

#include "console/core/health/health_conditions.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/parts.h"

const char *model_reason_name(enum model_reason_id id)
{
    return text_or(health_condition_of(id)->name, "");
}

bool model_reason_of_partition(enum model_reason_id id, const struct model_partition *p)
{
    const struct health_condition *c = health_condition_of(id);
    return id == MODEL_REASON_NONE || (c->of_partition != NULL && c->of_partition(p));
}

bool model_reason_of_topic(enum model_reason_id id, const struct model_topic *t)
{
    const struct health_condition *c = health_condition_of(id);
    return id == MODEL_REASON_NONE || (c->of_topic != NULL && c->of_topic(t));
}

bool model_reason_of_broker(enum model_reason_id id, const struct model_broker *b)
{
    const struct health_condition *c = health_condition_of(id);
    return id == MODEL_REASON_NONE || (c->of_broker != NULL && c->of_broker(b));
}

bool model_reason_of_dir(enum model_reason_id id, const struct model_dir *d)
{
    const struct health_condition *c = health_condition_of(id);
    return id == MODEL_REASON_NONE || (c->of_dir != NULL && c->of_dir(d));
}

bool model_reason_of_group(enum model_reason_id id, const struct model_group *g)
{
    const struct health_condition *c = health_condition_of(id);
    return id == MODEL_REASON_NONE || (c->of_group != NULL && c->of_group(g));
}

bool model_reason_of_voter(enum model_reason_id id, const struct model *m,
                           const struct model_voter *v)
{
    const struct health_condition *c = health_condition_of(id);
    return id == MODEL_REASON_NONE || (c->of_voter != NULL && c->of_voter(m, v));
}

static bool was_read(const struct model *m, enum model_part_id part)
{
    return m->parts[part].read_ms != 0;
}

/* Returns true if the partition is fully in sync, led by its preferred leader and not being
 * reassigned. Such partitions skip the individual health checks. */
static bool is_healthy(const struct model_partition *p)
{
    return ARRAY_ALL(r, p->replicas, p->replica_count, r->in_sync && !r->adding && !r->removing) &&
           p->leader != MODEL_NO_BROKER && model_leader_is_preferred(p);
}

/* Returns the partitions that lack their preferred leader only because an operator wants that. */
static int64_t count_evacuated_partitions(const struct model *m)
{
    int64_t count = 0;
    FOR_EACH_PARTITION(p, m) {
        count += model_reason_of_partition(MODEL_REASON_NOT_PREFERRED, p) &&
                 model_is_evacuated(m, p->replicas[0].broker);
    }
    return count;
}

static void count_partitions(const struct model *m, int64_t counts[MODEL_REASON_COUNT])
{
    FOR_EACH(topic, m->topics, m->topic_count) {
        counts[MODEL_REASON_NOT_PREFERRED] += topic->is_idle ? topic->idle_not_preferred : 0;
        FOR_EACH(p, topic->partitions, model_active_count(topic)) {
            if (is_healthy(p)) {
                continue;
            }
            HEALTH_EACH(id) {
                counts[id] += model_reason_of_partition(id, p);
            }
        }
    }
    if (model_healing_of(m)->evacuation_count > 0) {
        counts[MODEL_REASON_NOT_PREFERRED] -= count_evacuated_partitions(m);
    }
}

static void count_all(const struct model *m, int64_t counts[MODEL_REASON_COUNT])
{
    if (was_read(m, MODEL_CLUSTER)) {
        count_partitions(m, counts);
    }
    HEALTH_EACH(id) {
        const struct health_condition *c = health_condition_of(id);
        counts[id] += c->count != NULL ? c->count(m) : 0;
        counts[id] +=
            ARRAY_SUM(int64_t, r, m->reports, m->report_count, health_report_applies(m, r, c));
        counts[id] += c->count_of != NULL ? c->count_of(m, id) : 0;
        for (int i = 0; c->of_topic != NULL && i < m->topic_count; i++) {
            counts[id] += c->of_topic(&m->topics[i]);
        }
        for (int i = 0; i < m->broker_count; i++) {
            counts[id] += model_reason_of_broker(id, &m->brokers[i]);
            for (int j = 0; j < m->brokers[i].dir_count; j++) {
                counts[id] += model_reason_of_dir(id, &m->brokers[i].dirs[j]);
            }
        }
        for (int i = 0; c->of_group != NULL && i < m->group_count; i++) {
            counts[id] += c->of_group(&m->groups[i]);
        }
        for (int i = 0; i < m->quorum.node_count; i++) {
            counts[id] += model_reason_of_voter(id, m, &m->quorum.nodes[i]);
        }
    }
}

/* If a health problem affects at most three nodes, writes a label with their ids to r->named, such
 * as "brokers 1, 2 fenced". */
static void name_brokers(const struct model *m, struct model_reason *r)
{
    enum { MAX_LISTED = 3 };
    int32_t ids[MAX_LISTED] = {0};
    int count = 0;
    for (int i = 0; i < m->broker_count && count < MAX_LISTED; i++) {
        ids[count] = m->brokers[i].id;
        count += model_reason_of_broker(r->id, &m->brokers[i]);
    }
    for (int i = 0; i < m->quorum.node_count && count < MAX_LISTED; i++) {
        ids[count] = m->quorum.nodes[i].node;
        count += model_reason_of_voter(r->id, m, &m->quorum.nodes[i]);
    }
    /* Do not list node ids if the problem affects no nodes, or too many. */
    if (count == 0 || count != r->count) {
        return;
    }
    const char *state = strrchr(r->what, ' ');
    int noun = (int)(state - r->what) - (count == 1); /* Drop the plural "s" for a single node. */
    int at = snprintf(r->named, sizeof r->named, "%.*s", noun, r->what);
    for (int i = 0; i < count; i++) {
        at += snprintf(r->named + at, sizeof r->named - (size_t)at, "%s%d", i == 0 ? " " : ", ",
                       (int)ids[i]);
    }
    snprintf(r->named + at, sizeof r->named - (size_t)at, "%s", state);
}

char *model_reason_text(const struct model_reason *r, char *out, size_t size)
{
    if (r->named[0] != '\0' || r->count == 0) {
        snprintf(out, size, "%s", r->named[0] != '\0' ? r->named : r->what);
    } else {
        snprintf(out, size, "%s: %s", r->what, TEXT_COUNT(r->count));
    }
    return out;
}

static int add_unread(const struct model *m, struct model_reason *out)
{
    int count = 0;
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        const struct model_part *p = &m->parts[i];
        const struct part_info *info = part_info_of((enum model_part_id)i);
        /* Suppress two redundant "data unavailable" warnings: for topic configs when there are no
         * topics, and for metadata when the cluster is already reported as unreachable. */
        bool skip = (i == MODEL_CONFIGS && p->state == MODEL_UNREAD && m->topic_count == 0) ||
                    (i == MODEL_CLUSTER && m->unreachable_ms != 0);
        const char *what = p->error != NULL ? p->error : info->unread_text;
        if (p->state != MODEL_READ && !skip && what != NULL && info->is_checked) {
            bool denied = p->state == MODEL_UNAUTHORIZED;
            out[count++] = (struct model_reason){
                .id = MODEL_REASON_UNREAD,
                .severity = MODEL_HEALTH_UNKNOWN,
                .what = what,
                .cause = denied ? "not checked, because this user lacks a required ACL"
                         : model_part_is_refused(p) ? "not checked"
                                                    : "",
                .advice = denied ? "allow this user Describe and DescribeConfigs on the cluster, "
                                   "its topics and its groups"
                                 : "",
            };
        }
    }
    return count;
}

void model_count_reasons(struct model *draft)
{
    ASSERT(!draft->frozen);
    memset(draft->counted, 0, sizeof draft->counted);
    count_all(draft, draft->counted);
}

int model_reasons(const struct model *m, struct model_reason out[MODEL_MAX_REASONS])
{
    int64_t counts[MODEL_REASON_COUNT] = {0};
    int count = 0;
    if (m->frozen) {
        memcpy(counts, m->counted, sizeof counts);
    } else {
        count_all(m, counts);
    }
    if (m->unreachable_ms != 0) {
        const struct health_condition *c = health_condition_of(MODEL_REASON_UNREACHABLE);
        out[count++] = (struct model_reason){.id = MODEL_REASON_UNREACHABLE,
                                             .severity = c->severity,
                                             .since_ms = m->taken_ms,
                                             .what = c->what,
                                             .cause = text_or(m->unreachable_error, ""),
                                             .advice = c->advice};
    }
    bool no_quorum = model_quorum_is_lost(m);
    HEALTH_EACH(id) {
        if (counts[id] > 0 || (id == MODEL_REASON_NO_QUORUM && no_quorum)) {
            const struct health_condition *c = health_condition_of(id);
            out[count] = (struct model_reason){.id = id,
                                               .severity = c->severity,
                                               .count = counts[id],
                                               .since_ms = m->since_ms[id],
                                               .what = c->what,
                                               .cause = c->cause,
                                               .advice = c->advice};
            name_brokers(m, &out[count++]);
        }
    }
    return count + add_unread(m, out + count);
}

static void add_applications(int64_t count, const char *words, char out[TEXT_MAX])
{
    if (count > 0) {
        text_add(out, "%s%s %s", out[0] == '\0' ? "applications: " : ", ", TEXT_COUNT(count),
                 words);
    }
}

char *model_describe_symptoms(const struct model *m, char out[TEXT_MAX])
{
    int counts[GROUP_SYMPTOM_COUNT] = {0};
    out[0] = '\0';
    if (m->unreachable_ms != 0) {
        return out;
    }
    FOR_EACH(g, m->groups, m->group_count) {
        /* A cause can be known before any symptom, such as a rebalance that does not end. An
         * operator's reset is no such cause. */
        bool is_failing = group_diagnosis_of(g)->cause > GROUP_CAUSE_REWOUND;
        enum group_symptom symptom = group_diagnosis_symptom(g);
        counts[symptom] += !g->muted && (is_failing || symptom != GROUP_SYMPTOM_NONE);
    }
    for (int s = GROUP_SYMPTOM_COUNT - 1; s >= 0; s--) {
        const char *name = group_diagnosis_symptom_name((enum group_symptom)s);
        add_applications(counts[s], text_or(name, "at risk"), out);
    }
    HEALTH_EACH(id) {
        const char *words = health_condition_of(id)->application;
        add_applications(words != NULL ? m->counted[id] : 0, words, out);
    }
    return out;
}

bool model_health_is_denied(const struct model *m)
{
    return FIND_INDEX(i, MODEL_PART_COUNT,
                      (MODEL_HEALTH_PARTS >> i & 1) != 0 &&
                          m->parts[i].state == MODEL_UNAUTHORIZED) >= 0;
}

enum model_health model_evaluate_health(const struct model *m)
{
    return model_evaluate_health_without(m, MODEL_REASON_UNREAD);
}

enum model_health model_evaluate_health_without(const struct model *m, enum model_reason_id ignored)
{
    struct model_reason reasons[MODEL_MAX_REASONS];
    enum model_health worst = MODEL_HEALTH_OK;
    if (!was_read(m, MODEL_CLUSTER)) {
        return model_quorum_is_lost(m) ? MODEL_HEALTH_CRITICAL : MODEL_HEALTH_UNKNOWN;
    }
    int count = model_reasons(m, reasons);
    bool unresponsive = false;
    FOR_EACH(reason, reasons, count) {
        if (health_precedes(reason->id, ignored)) {
            worst = MAX(worst, reason->severity);
        }
        unresponsive = unresponsive || reason->id == MODEL_REASON_UNRESPONSIVE;
    }
    /* Without a controller, brokers serve stale metadata that can hide failures. If the quorum may
     * be down, report the health as unknown unless it is already critical. */
    enum model_state quorum = m->parts[MODEL_QUORUM].state;
    bool metadata_current = quorum != MODEL_FAILED && !(quorum == MODEL_UNREAD && unresponsive);
    bool complete = !m->loading && !model_health_is_denied(m);
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        /* No user can read what the server does not offer, so that leaves the health known. */
        complete =
            complete && ((MODEL_HEALTH_PARTS >> i & 1) == 0 || m->parts[i].state != MODEL_FAILED ||
                         model_part_is_refused(&m->parts[i]));
    }
    if (worst == MODEL_HEALTH_OK && !complete) {
        return MODEL_HEALTH_UNKNOWN;
    }
    return worst != MODEL_HEALTH_CRITICAL && !metadata_current ? MODEL_HEALTH_UNKNOWN : worst;
}
