#include "console/core/snapshot/topic_usage.h"

#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/snapshot/totals.h"

struct topic_progress topic_usage_of_group(const struct model *m, const struct model_group *g,
                                           const char *topic)
{
    struct topic_progress p = {
        g, 0, value_number(MODEL_NONE), MODEL_UNKNOWN, MODEL_UNKNOWN, .keeps_up = true};
    /* The offsets are sorted by topic. */
    int first = BISECT(i, g->offset_count, strcmp(g->offsets[i].topic, topic) < 0);
    for (int i = first; i < g->offset_count && strcmp(g->offsets[i].topic, topic) == 0; i++) {
        const struct model_offset *o = &g->offsets[i];
        p.partition_count++;
        value_add(&p.lag, totals_offset_lag(o));
        p.lag_ms = MAX(p.lag_ms, o->lag_ms);
        p.rate_milli = model_sum(p.rate_milli, o->rate_milli);
        p.keeps_up = p.keeps_up && o->progress == MODEL_KEEPS_UP;
        p.is_unsubscribed = o->is_unsubscribed;
    }
    p.lag.is_lower_bound |=
        p.partition_count > 0 && totals_unassigned_records(g, model_find_topic(m, topic)) != 0;
    p.lag = value_read_at(p.lag, m, g->offsets_read_ms);
    return p;
}

/* Adds the group to each topic that it reads. */
static void add_group(const struct model *m, const struct model_group *g,
                      struct topic_readers *by_topic)
{
    /* The lag of such a group grows for as long as its offsets are kept, and would hide all others.
     */
    enum group_cause cause = group_diagnosis_of(g)->cause;
    bool is_abandoned = g->muted || cause == GROUP_CAUSE_IDLE || cause == GROUP_CAUSE_MIRRORED;
    for (int i = 0; i < g->offset_count;) {
        const struct model_topic *t = model_find_topic(m, g->offsets[i].topic);
        struct topic_progress p = topic_usage_of_group(m, g, g->offsets[i].topic);
        i += MAX(p.partition_count, 1);
        if (t == NULL) {
            continue;
        }
        struct topic_readers *of = &by_topic[t - m->topics];
        of->count.number++;
        if (!is_abandoned && !p.is_unsubscribed) {
            of->slowest = of->slowest == NULL || p.lag.number > of->lag.number ? g : of->slowest;
            value_raise(&of->lag, p.lag);
        }
    }
}

struct topic_readers *topic_usage_find_readers(const struct model *m)
{
    struct topic_readers *by_topic = mem_array((size_t)m->topic_count + 1, sizeof *by_topic);
    bool all_read = model_freshness_of(m, 1u << MODEL_GROUPS).complete &&
                    ARRAY_ALL(group, m->groups, m->group_count, group->offsets_state == MODEL_READ);
    /* Without Describe on the cluster, which DescribeLogDirs needs too, ListGroups omits the
     * unauthorized groups without an error. */
    bool all_listed = m->parts[MODEL_LOG_DIRS].state != MODEL_UNAUTHORIZED;
    for (int i = 0; i < m->topic_count; i++) {
        by_topic[i].m = m;
        by_topic[i].count = value_sum(0, all_read && all_listed);
        by_topic[i].lag = value_number(all_read ? MODEL_NONE : MODEL_UNKNOWN);
    }
    for (int i = 0; i < m->group_count; i++) {
        add_group(m, &m->groups[i], by_topic);
    }
    return by_topic;
}

struct field_value topic_usage_count_records(const struct model_topic *t)
{
    struct field_value total = value_number(t->error != NULL ? MODEL_UNKNOWN : MODEL_NONE);
    FOR_EACH(p, t->partitions, t->partition_count) {
        bool is_known = p->high_watermark >= 0 && p->log_start_offset >= 0;
        value_add(&total, value_number(is_known ? MAX(p->high_watermark - p->log_start_offset, 0)
                                                : MODEL_UNKNOWN));
    }
    return total;
}

int64_t topic_usage_sum_end_offsets(const struct model_topic *t)
{
    int64_t sum = 0;
    FOR_EACH(p, t->partitions, t->partition_count) {
        if (p->high_watermark < 0) {
            return MODEL_UNKNOWN;
        }
        sum = model_sum(sum, p->high_watermark);
    }
    return sum;
}

bool topic_usage_is_empty(const struct model_topic *t)
{
    return t->error == NULL &&
           ARRAY_ALL(p, t->partitions, t->partition_count,
                     p->high_watermark >= 0 && p->high_watermark <= p->log_start_offset);
}

bool topic_usage_has_current_lookup(const struct model_topic *t)
{
    const struct newest_record *newest = &t->newest_record;
    return newest->requested_ms != 0 && newest->missing_count == 0 &&
           newest->was_empty == topic_usage_is_empty(t) &&
           newest->end_offset_sum == topic_usage_sum_end_offsets(t);
}

/* A topic without records has only a lower bound, which Apache Kafka does not report. It starts
 * again when a replica moves. After a restart it counts from the last segment file, or from the
 * restart if the topic was never written. */
struct field_value topic_usage_idle(const struct model *m, const struct model_topic *t)
{
    if (ARRAY_ANY(p, t->partitions, model_active_count(t), p->rate_milli > 0)) {
        return value_number(0);
    }
    const struct newest_record *newest = &t->newest_record;
    bool has_time = model_known(newest->timestamp_ms) ||
                    (newest->empty_since_ms > 0 && !newest->lacks_empty_since);
    if (!has_time || !topic_usage_has_current_lookup(t)) {
        return value_number(topic_usage_is_empty(t) ? MODEL_NONE : MODEL_UNKNOWN);
    }
    int64_t written_ms = MAX(newest->timestamp_ms, newest->empty_since_ms);
    return value_sum(MAX(model_now_ms(m) - written_ms, 0), written_ms == newest->timestamp_ms);
}
