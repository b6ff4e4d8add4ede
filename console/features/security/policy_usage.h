/* The disk space that the topics of each policy use. Like total.retention.bytes, it counts one
 * replica of each partition: the one whose broker has the most bytes of it. */
#pragma once

#include "console/features/security/facts.h"

struct policy_usage {
    const char *prefix;
    int64_t limit_bytes;     /* Its total.retention.bytes, or MODEL_NONE. */
    int64_t disk_bytes;      /* MODEL_UNKNOWN until it has been measured. */
    int64_t set_aside_bytes; /* The part of disk_bytes that set-aside items add. */
    bool is_complete;        /* Otherwise a broker has not reported, and they are lower bounds. */
};

/* Returns the prefix's entry among the usages, or one with unknown values. */
static inline struct policy_usage policy_usage_of(const struct model *m, const char *prefix)
{
    const struct security_facts *s = security_facts_of(m);
    int at = BISECT(i, s->usage_count, strcmp(s->usages[i].prefix, prefix) < 0);
    return at < s->usage_count && str_equal(s->usages[at].prefix, prefix)
               ? s->usages[at]
               : (struct policy_usage){prefix, MODEL_NONE, MODEL_UNKNOWN, MODEL_UNKNOWN, true};
}

/* Fills in those entries from the replicas' sizes and the brokers' lists of set-aside items. */
void policy_usage_measure(struct model *draft);
