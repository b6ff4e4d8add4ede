#include "console/model/snapshot/topic_usage.h"

#include "console/model/snapshot/connect.h"
#include "console/model/snapshot/freshness.h"
#include "console/model/snapshot/totals.h"

/* Adds the group to each topic that it reads. A group's offsets are sorted by topic. */
static void add_group(const struct model *m, const struct model_group *g,
                      struct topic_readers *by_topic)
{
    for (int i = 0; i < g->offset_count;) {
        const char *topic = g->offsets[i].topic;
        struct field_value lag = value_number(MODEL_NONE);
        for (; i < g->offset_count && strcmp(g->offsets[i].topic, topic) == 0; i++) {
            value_add(&lag, totals_offset_lag(&g->offsets[i]));
        }
        const struct model_topic *t = model_find_topic(m, topic);
        if (t != NULL) {
            struct topic_readers *of = &by_topic[t - m->topics];
            lag.is_lower_bound = lag.is_lower_bound || totals_unassigned_records(g, t) != 0;
            of->count.number++;
            of->slowest = of->slowest == NULL || lag.number > of->lag.number ? g : of->slowest;
            value_raise(&of->lag, value_read_at(lag, m, g->offsets_read_ms));
        }
    }
}

struct topic_readers *topic_usage_find_readers(const struct model *m)
{
    struct topic_readers *by_topic = mem_array((size_t)m->topic_count + 1, sizeof *by_topic);
    bool all_read = model_freshness_of(m, 1u << MODEL_GROUPS).complete &&
                    ARRAY_ALL(group, m->groups, m->group_count, group->offsets_state == MODEL_READ);
    for (int i = 0; i < m->topic_count; i++) {
        by_topic[i].m = m;
        by_topic[i].count = value_sum(0, all_read);
        by_topic[i].lag = value_number(all_read ? MODEL_NONE : MODEL_UNKNOWN);
    }
    for (int i = 0; i < m->group_count; i++) {
        add_group(m, &m->groups[i], by_topic);
    }
    FOR_EACH_CONNECTOR(c, m) {
        FOR_EACH(used, c->topics, c->topic_count) {
            const struct model_topic *t = model_find_topic(m, used->name);
            if (t != NULL) {
                by_topic[t - m->topics].has_connectors = true;
            }
        }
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

int64_t topic_usage_idle_ms(const struct model *m, const struct model_topic *t)
{
    if (ARRAY_ANY(p, t->partitions, t->partition_count, p->rate_milli > 0)) {
        return 0;
    }
    if (t->error == NULL &&
        ARRAY_ALL(p, t->partitions, t->partition_count,
                  p->high_watermark >= 0 && p->high_watermark <= p->log_start_offset)) {
        return MODEL_NONE;
    }
    bool is_current = t->newest_record.requested_ms != 0 && t->newest_record.missing_count == 0 &&
                      model_known(t->newest_record.timestamp_ms) &&
                      t->newest_record.end_offset_sum == topic_usage_sum_end_offsets(t);
    return is_current ? MAX(model_now_ms(m) - t->newest_record.timestamp_ms, 0) : MODEL_UNKNOWN;
}
