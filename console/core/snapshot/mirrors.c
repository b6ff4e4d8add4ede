#include "console/core/snapshot/mirrors.h"

#include "console/core/snapshot/topic_usage.h"

bool mirrors_are_current(const struct model *m)
{
    return m->mirrors_read_ms != 0 &&
           model_now_ms(m) - m->mirrors_read_ms <= HEALTH_REPORT_LIFETIME_MS;
}

bool mirrors_has_status(const struct model_topic *t, enum mirror_status status)
{
    return t->mirror != NULL && t->mirror->status == status;
}

bool mirrors_has_problem(const struct model_topic *t)
{
    return t->mirror != NULL && t->mirror->status >= MIRROR_STATUS_BEHIND;
}

static struct field_value lag_of(const struct model *m, const struct model_topic *t, int64_t lag,
                                 bool is_complete)
{
    int32_t unknown = t->mirror->unknown_partitions;
    is_complete = is_complete && unknown == 0;
    return !is_complete && lag == 0
               ? value_number(MODEL_UNKNOWN)
               : value_read_at(value_sum(lag, is_complete), m, m->mirrors_read_ms);
}

struct field_value mirrors_lag_records(const struct model *m, const struct model_topic *t)
{
    /* A mirror that fails may not have seen the records that the source has received since. */
    return t->mirror == NULL ? value_number(MODEL_NONE)
                             : lag_of(m, t, t->mirror->lag_records,
                                      mirror_status_severity(t->mirror->status) <
                                          mirror_status_severity(MIRROR_STATUS_RETRYING));
}

struct field_value mirrors_lag_ms(const struct model *m, const struct model_topic *t)
{
    return t->mirror == NULL ? value_number(MODEL_NONE) : lag_of(m, t, t->mirror->lag_ms, true);
}

int64_t mirrors_first_copy_percent(const struct model_topic *t)
{
    if (t->mirror == NULL || t->mirror->first_copy_records <= 0) {
        return MODEL_NONE;
    }
    int64_t copied = topic_usage_count_records(t).number;
    if (!model_known(copied)) {
        return MODEL_UNKNOWN;
    }
    double total = (double)copied + (double)t->mirror->first_copy_records;
    return MIN((int64_t)(100 * (double)copied / total), 99);
}
