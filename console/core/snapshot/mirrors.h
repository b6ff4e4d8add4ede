/* The mirror topics of a destination, as the coordinator of the mirrors' reports summarizes them
 * (broker/coordinator/group/mirror_reports.h). */
#pragma once

#include "common/wire/mirror_status.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/field_value.h"

/* The members are those of mirror_topic in describe_statistics.msg, as of model.mirrors_read_ms. */
struct topic_mirror {
    const char *source_cluster_id;
    struct uuid source_topic_id;
    enum mirror_status status;
    int32_t status_partitions;
    int32_t unknown_partitions;
    int64_t lag_records;
    int64_t lag_ms;
    int64_t report_age_ms;
    int64_t first_copy_records;
    const char *text; /* The mirror's own words, which are untrusted, or NULL. */
    int32_t text_partition;
};

/* Returns true if the snapshot has a recent summary. Otherwise it may lack mirror topics. */
bool mirrors_are_current(const struct model *m);

/* These two accept any topic. */
bool mirrors_has_status(const struct model_topic *t, enum mirror_status status);
bool mirrors_has_problem(const struct model_topic *t);

/* These return MODEL_NONE unless `t` is a mirror topic. */
struct field_value mirrors_lag_records(const struct model *m, const struct model_topic *t);
struct field_value mirrors_lag_ms(const struct model *m, const struct model_topic *t);
/* Returns an estimate from 0 to 99, or MODEL_NONE if the topic is not in its first copy. */
int64_t mirrors_first_copy_percent(const struct model_topic *t);

/* Returns true if only a mirror moves the offset: no member on this cluster has its partition. */
static inline bool mirrors_moves_offset(const struct model_offset *o)
{
    return o->is_mirrored && o->member < 0;
}
