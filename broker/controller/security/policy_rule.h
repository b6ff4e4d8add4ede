/* One rule of a tenant policy: its syntax, and its verdict on a topic. common/docs/tenants.md
 * lists the rules. Event-loop thread only. */
#pragma once

#include "broker/config/broker_config.h"
#include "broker/metadata/image.h"

/* A topic as it is, or as a request would leave it. All pointers are borrowed. */
struct policy_topic {
    const char *name;
    int32_t partition_count; /* 0 if the topic does not exist */
    /* The extremes of the replication factor among the partitions in question. */
    int32_t min_factor;
    int32_t max_factor;
    bool is_manual;                      /* The request chooses the replicas of new partitions. */
    const struct image_configs *configs; /* may be NULL */
    /* These override `configs`. The last one for a key counts, and a NULL value deletes it. */
    struct {
        struct image_config *items;
        int32_t count;
    } changes;
};

/* Returns the topic without replication factors, in O(log topics). `topic` may be NULL. */
struct policy_topic policy_topic_of(const struct image *image, const struct image_topic *topic);
void policy_topic_add_factor(struct policy_topic *topic, int32_t factor);
/* Returns true for the topics that brokers need for themselves. */
bool policy_topic_is_exempt(const char *name);

#define POLICY_EXCEPTION_NAME "exception"

enum policy_subject {
    POLICY_CONFIG,
    POLICY_NAME,
    POLICY_PARTITIONS,
    POLICY_FACTOR,
    POLICY_MANUAL,
    POLICY_EXCEPTION,    /* The prefix's other rules replace those of shorter prefixes. */
    POLICY_TOTAL_TOPICS, /* The totals come last. */
    POLICY_TOTAL_PARTITIONS,
    POLICY_TOTAL_BYTES
};

/* Wide enough for the sum of retention.bytes over all partitions. */
typedef __int128 policy_amount;

struct policy_values {
    struct policy_value *items;
    int32_t count;
};

struct policy_rule {
    const char *prefix; /* The caller sets these three, and zeroes the rest. */
    const char *name;
    const char *value;
    const struct broker_settings *settings;
    const struct setting_def *def;
    enum policy_subject subject;
    const char *allowed; /* such as "at most 12", for messages */
    enum { POLICY_RANGE, POLICY_ONLY, POLICY_EXCEPT } form;
    long double min; /* the inclusive bounds of POLICY_RANGE, which may be infinite */
    long double max;
    struct policy_values listed;
    struct regex *pattern;
    /* A total keeps the default retention.bytes with which it was added up. */
    const char *default_bytes;
    policy_amount used;
    policy_amount planned; /* `used`, with the current request's changes so far */
};

/* Completes the rule, in `arena`. Returns false with a message in `text` if it is invalid.
 * Otherwise the caller calls policy_rule_free(). `settings` must outlive the rule. */
bool policy_rule_parse(struct policy_rule *rule, const struct broker_settings *settings,
                       struct arena *arena, struct err_text *text);
void policy_rule_free(struct policy_rule *rule); /* May be repeated. */
/* Returns the value of `after` that the rule forbids, or NULL. A value that is no worse than that
 * of `before` passes. For a total, this finds only an unlimited retention.bytes. */
const char *policy_rule_violation(const struct policy_rule *rule, const struct image *image,
                                  const struct policy_topic *before,
                                  const struct policy_topic *after, struct arena *arena);
/* Returns true if a rule for a number, such as replication.factor, allows this one. */
bool policy_rule_allows_number(const struct policy_rule *rule, int64_t number);
/* Returns what the topic adds to a total: 0 for any other rule, and -1 if it is unlimited. */
policy_amount policy_rule_amount(const struct policy_rule *rule, const struct policy_topic *topic);
/* Returns true if the verdict depends on the topic's replication factors. */
bool policy_rule_needs_factors(const struct policy_rule *rule);
/* Compares two rules of one name. Returns true if `rule` lists an allowed value that `outer`
 * forbids, or if no value satisfies both. Patterns and totals never contradict each other. */
bool policy_rule_contradicts(const struct policy_rule *rule, const struct policy_rule *outer);
