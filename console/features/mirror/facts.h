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

struct mirror_topic_facts {
    struct topic_mirror *mirror; /* NULL unless it is a mirror topic. */
};

struct mirrors_summary {
    int64_t read_ms;       /* When a broker last summarized the mirror topics, or 0. */
    int32_t omitted_count; /* The mirror topics that did not fit into that summary. */
};

extern const struct feature_facts mirror_facts;
extern const struct feature_polling mirror_polling;
extern const struct health_condition mirror_conditions[];
extern struct field_table mirror_topic_fact_fields, mirrors_summary_fields;
extern struct field_table mirror_fields; /* Of a model_topic. */

static inline struct mirror_topic_facts *mirror_facts_of(const struct model_topic *t)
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
