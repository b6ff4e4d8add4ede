/* The mirror topics of a destination, as the coordinator of the mirrors' reports summarizes them
 * (broker/coordinator/group/mirror_reports.h). */
#pragma once

#include "common/wire/mirror_status.h"
#include "console/base/text_format.h"
#include "console/core/health/health_conditions.h"
#include "console/core/poller/responses/polling.h"
#include "console/core/snapshot/facts.h"
#include "console/core/snapshot/field_value.h"

/* The members are those of mirror_topic in describe_statistics.msg, as of the last summary. */
struct topic_mirror {
    const char *source_cluster_id ROW(1, FIELD_NAME, HASHED("cluster"));
    struct uuid source_topic_id ROW(2);
    enum mirror_status status ROW(3, FIELD_BOUNDED, .max = MIRROR_STATUS_COUNT - 1);
    int32_t status_partitions ROW(4, FIELD_BOUNDED, .max = INT32_MAX);
    int32_t unknown_partitions ROW(5, FIELD_BOUNDED, .max = INT32_MAX);
    int64_t lag_records ROW(6, FIELD_BOUNDED, .max = FIELD_MAX_QUANTITY);
    int64_t lag_ms ROW(7, FIELD_BOUNDED, .max = FIELD_MAX_QUANTITY);
    int64_t report_age_ms ROW(8, FIELD_BOUNDED, .max = FIELD_MAX_QUANTITY);
    int64_t first_copy_records ROW(9, FIELD_BOUNDED, .max = FIELD_MAX_QUANTITY);
    const char *text ROW(10); /* The mirror's own words, which are untrusted, or NULL. */
    int32_t text_partition ROW(11, FIELD_BOUNDED, .max = INT32_MAX);
};

struct mirrored_topic_facts {
    struct topic_mirror *mirror ROW(16); /* NULL unless it is a mirror topic. */
};

struct mirrors_summary {
    /* When a broker last summarized the mirror topics, or 0. */
    int64_t read_ms ROW(41, FIELD_TIME);
    /* The mirror topics that did not fit into that summary. */
    int32_t omitted_count ROW(42, FIELD_BOUNDED, .max = INT32_MAX);
};

extern const struct feature_facts mirror_facts;
extern const struct feature_polling mirror_polling;
extern const struct health_condition mirror_conditions[];
extern struct field_table mirror_topic_fact_fields, mirrors_summary_fields;
extern struct field_table mirror_fields; /* Of a model_topic. */

static inline struct mirrored_topic_facts *mirror_facts_of(const struct model_topic *t)
{
    return facts_of(&mirror_topic_fact_fields, t);
}

static inline struct topic_mirror *mirror_of(const struct model_topic *t)
{
    return mirror_facts_of(t)->mirror;
}

static inline struct mirrors_summary *mirrors_summary(const struct model *m)
{
    return facts_of(&mirrors_summary_fields, m);
}

bool mirror_is_reason(enum model_reason_id id); /* It is one of mirror_conditions. */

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
