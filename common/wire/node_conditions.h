/* The health conditions that a node detects itself and lists in DescribeStatistics. Each has a row
 * in console/core/health/health_conditions.c, whose alert rules use the same thresholds. */
#pragma once

#include "common/base/prelude.h"

/* These are macros, because the rules contain them as text. */
#define HEALTH_TOPICS_PERCENT     80
#define HEALTH_FILES_PERCENT      60
#define HEALTH_DISK_PERCENT       90
#define HEALTH_CERTIFICATE_DAYS   30
#define HEALTH_LIFETIME_DIVISOR   4
#define HEALTH_SYNC_P99_MS        500
#define HEALTH_LOOP_P99_MS        250
#define HEALTH_SLOW_MINUTES       10
#define HEALTH_ERROR_MINUTES      10
#define HEALTH_DAMAGE_MINUTES     60
#define HEALTH_SCRUB_MINUTES      60
#define HEALTH_DOWNTIME_DAYS      7
#define HEALTH_COMPACTION_MINUTES 25

enum node_condition {
    NODE_LEADER_RECOVERY,
    NODE_COMPACTION_WAIT,
    NODE_COMPACTION_STALLED,
    NODE_FILES_LOW,
    NODE_TOPIC_MEMORY_LOW,
    NODE_CERTIFICATE,
    NODE_LOOP_SLOW,
    NODE_LOOP_FULL,
    NODE_SYNC_SLOW,
    NODE_DISK_AT_LIMIT,
    NODE_METADATA_DISK_HUNG,
    NODE_METADATA_DISK_FULL,
    NODE_METADATA_DISK_LOW,
    NODE_SCRUB_STALLED,
    NODE_DAMAGE_FOUND,
    NODE_REMOTE_READS,
    NODE_DEAD_LETTERS,
    NODE_AUDIT_LINES,
    NODE_PURGE,
    NODE_CLOCK_LEAP,
    NODE_EXPIRY_DELAYED,
    NODE_LOST_TOPICS,
    NODE_INCOMPLETE_BACKUP,
    NODE_START_FAILS,
    NODE_STORES_REFUSED,
    NODE_SECOND_CLUSTER,
    NODE_ADDRESS_SHARED,
    /* The console derives these three from the numbers of all nodes. */
    NODE_OLD_CRL,
    NODE_OPEN_ROTATION,
    NODE_RETIRED_HOST,
    NODE_CONDITION_COUNT
};

struct node_condition_rule {
    const char *key;    /* That of the row. */
    const char *text;   /* Follows "node 1". */
    int32_t duration_s; /* The condition is reported once its observations span this time. */
    int32_t window_s;   /* It ends when the last observation is older than this. */
};

extern const struct node_condition_rule node_condition_rules[NODE_CONDITION_COUNT];

/* Returns the first rule that has `key`, or NULL. */
const struct node_condition_rule *node_condition_find(const char *key);

/* Returns how long before its expiry a certificate causes a warning: for the last quarter of its
 * lifetime, but at most 30 days. Tools commonly renew a certificate when a third is left. */
int64_t node_condition_certificate_warning_ms(int64_t lifetime_ms);
