/* Whether a topic is in use: its records, its last write and the groups that read it. */
#pragma once

#include "console/core/snapshot/field_value.h"
#include "console/core/snapshot/model.h"

/* The groups that have offsets or assigned partitions in a topic. This is the parent of a topic in
 * topic_fields. */
struct topic_readers {
    const struct model *m;
    /* The group with the most lag on this topic, or NULL. Groups that are idle, muted or no longer
     * subscribed are counted, but are never the slowest. */
    const struct model_group *slowest;
    struct field_value lag;
    struct field_value count; /* A lower bound unless all groups were read. */
};

/* One group's progress in one topic. */
struct topic_progress {
    const struct model_group *group;
    int partition_count; /* 0 if the group does not read the topic. */
    struct field_value lag;
    int64_t lag_ms;     /* Of the partition that is furthest behind. */
    int64_t rate_milli; /* Thousandths of a record per second. */
    bool keeps_up;      /* In every partition. */
    bool is_unsubscribed;
};

struct topic_progress topic_usage_of_group(const struct model *m, const struct model_group *g,
                                           const char *topic);
/* Returns an array with one entry per topic of `m`, which the caller frees. */
struct topic_readers *topic_usage_find_readers(const struct model *m);
/* Returns the offsets between the log start offsets and the high watermarks. */
struct field_value topic_usage_count_records(const struct model_topic *t);
/* Returns the sum of the high watermarks, or MODEL_UNKNOWN if one is unknown. */
int64_t topic_usage_sum_end_offsets(const struct model_topic *t);
bool topic_usage_is_empty(const struct model_topic *t);
/* Returns true if every leader has answered the lookup of the newest record, and the topic has been
 * neither written nor emptied since. */
bool topic_usage_has_current_lookup(const struct model_topic *t);
/* Returns the age in ms of the largest record timestamp, or 0 while the topic has a produce rate.
 * It is a lower bound if deleted records may have been newer. Without the leaders' answers, it is
 * MODEL_NONE for an empty topic and otherwise MODEL_UNKNOWN. */
struct field_value topic_usage_idle(const struct model *m, const struct model_topic *t);
