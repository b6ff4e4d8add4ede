/* What this feature keeps in a snapshot for each topic. */
#pragma once

#include "console/core/health/health_conditions.h"
#include "console/core/poller/responses/polling.h"
#include "console/core/snapshot/facts.h"
#include "console/features/traffic/time_index.h"

/* What earlier polls have found out, so that a topic's past is read at most once in ten minutes. */
struct traffic_memory {
    /* Without the brokers' past, the console watches the sum of the high watermarks. */
    int64_t end_offset_sum;
    int64_t unchanged_since_ms; /* 0 before the first sample. */
    bool has_seen_write;
    int64_t unwritable_ms; /* When the console last saw that a write could have failed, or 0. */

    int64_t silence_ms; /* The last write for which `silence` was learned, or 0. */
    struct usual_silence silence;
    int64_t rate_ms;         /* When `rate` was learned, or 0. */
    struct surge rate_surge; /* As of then. */
    struct usual_rate rate;
    struct time_lookup *lookup; /* NULL unless one is in progress. */
    int64_t retry_ms;           /* When a lookup that has failed is repeated, or 0. */
    int64_t retry_pause_ms;     /* It doubles with each failure in a row. */
};

struct topic_traffic_facts {
    struct unusual_traffic *unusual ROW(24); /* These may be NULL. */
    struct traffic_memory *memory;
};

extern const struct feature_facts traffic_facts;
extern const struct feature_polling traffic_polling;
extern const struct health_condition traffic_conditions[];
extern struct field_table traffic_topic_fact_fields;

static inline struct topic_traffic_facts *traffic_facts_of(const struct model_topic *t)
{
    return facts_of(&traffic_topic_fact_fields, t);
}
