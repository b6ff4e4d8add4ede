#include "console/features/mirror/facts.h"

#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/topic_usage.h"

bool mirrors_are_current(const struct model *m)
{
    return mirrors_summary(m)->read_ms != 0 &&
           model_now_ms(m) - mirrors_summary(m)->read_ms <= HEALTH_REPORT_LIFETIME_MS;
}

bool mirrors_has_status(const struct model_topic *t, enum mirror_status status)
{
    return mirror_of(t) != NULL && mirror_of(t)->status == status;
}

bool mirrors_has_problem(const struct model_topic *t)
{
    return mirror_of(t) != NULL && mirror_of(t)->status >= MIRROR_STATUS_BEHIND;
}

static struct field_value lag_of(const struct model *m, const struct model_topic *t, int64_t lag,
                                 bool is_complete)
{
    int32_t unknown = mirror_of(t)->unknown_partitions;
    is_complete = is_complete && unknown == 0;
    return !is_complete && lag == 0
               ? value_number(MODEL_UNKNOWN)
               : value_read_at(value_sum(lag, is_complete), m, mirrors_summary(m)->read_ms);
}

struct field_value mirrors_lag_records(const struct model *m, const struct model_topic *t)
{
    /* A mirror that fails may not have seen the records that the source has received since. */
    return mirror_of(t) == NULL ? value_number(MODEL_NONE)
                                : lag_of(m, t, mirror_of(t)->lag_records,
                                         mirror_status_severity(mirror_of(t)->status) <
                                             mirror_status_severity(MIRROR_STATUS_RETRYING));
}

struct field_value mirrors_lag_ms(const struct model *m, const struct model_topic *t)
{
    return mirror_of(t) == NULL ? value_number(MODEL_NONE)
                                : lag_of(m, t, mirror_of(t)->lag_ms, true);
}

int64_t mirrors_first_copy_percent(const struct model_topic *t)
{
    if (mirror_of(t) == NULL || mirror_of(t)->first_copy_records <= 0) {
        return MODEL_NONE;
    }
    int64_t copied = topic_usage_count_records(t).number;
    if (!model_known(copied)) {
        return MODEL_UNKNOWN;
    }
    double total = (double)copied + (double)mirror_of(t)->first_copy_records;
    return MIN((int64_t)(100 * (double)copied / total), 99);
}

/* Brokers do not mark a share group's mirrored start offsets. A mirror moves them until the group's
 * first member raises its epoch. */
static void flag_start_offsets(struct model *draft)
{
    enum { FIRST_EPOCH = 1 };
    FOR_EACH_MUTABLE(g, draft->groups, draft->group_count) {
        if (!group_type_of(g)->has_share_state) {
            continue;
        }
        const struct model_topic *topic = NULL;
        FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
            model_consumed_partition(draft, o, &topic);
            o->is_mirrored = topic != NULL && mirror_of(topic) != NULL && g->epoch == FIRST_EPOCH;
        }
    }
}

const struct feature_facts mirror_facts = {
    .cluster = &mirrors_summary_fields,
    .topic = &mirror_topic_fact_fields,
    .derive = flag_start_offsets,
};
