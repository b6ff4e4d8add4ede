/* What the mirror's jobs know about a topic's settings, replicas and groups on both clusters.
 * comparison.h judges these facts. */
#pragma once

#include "common/base/prelude.h"

/* A setting whose effective value on the destination is not the source's. */
struct mirror_setting_difference {
    const char *name;
    const char *source_value; /* NULL if that cluster has no such setting. */
    const char *copy_value;
    enum mirror_setting_effect {
        MIRROR_SETTING_BEHAVES_DIFFERENTLY,
        MIRROR_SETTING_KEEPS_MORE,
        MIRROR_SETTING_KEEPS_LESS /* The copy may remove records that the source keeps. */
    } effect;
    bool is_chosen; /* The copy's value comes from --config. */
};

/* For a topic that the destination lacks, these describe the copy that would be created. */
struct mirror_topic_facts {
    bool has_source_settings; /* False until they have been read, or if the source shows none. */
    struct {
        struct mirror_setting_difference *items;
        int32_t count;
    } differences;
    const char *refusal; /* Why the destination refuses to change them, or NULL. */
    /* The limits by which the source deletes records, or else those of --config. Each is -1 if
     * there is none, as without the cleanup policy `delete`. */
    int64_t retention_ms;
    int64_t retention_bytes;
    int32_t source_replicas; /* 0 if they are unknown. */
    int32_t copy_replicas;
};

/* A group whose offsets in a topic are not those that the last sample has read on the source. */
struct mirror_group_facts {
    const char *name;
    const char *topic; /* NULL if the source does not tell in which topics it has offsets. */
    bool is_share;
    enum mirror_group_state {
        MIRROR_GROUP_WAITING, /* They follow once the records that it may have written are here. */
        MIRROR_GROUP_FAILING, /* A cluster fails or refuses to read or to store them. */
        MIRROR_GROUP_DENIED,  /* The source refuses to describe the group to the mirror. */
        MIRROR_GROUP_MOVED    /* It has committed on the destination, and keeps those offsets. */
    } state;
    bool has_offsets; /* The destination has earlier ones, or is not known to lack any. */
    /* The time since the mirror read the offsets that the destination has. If it has copied none
     * since it started, the time since it first saw the group. */
    int64_t age_ms;
    const char *failure;       /* For the states FAILING and DENIED: the cause, then "; remedy". */
    const char *awaited_topic; /* For WAITING: the partition that holds the group, or NULL. */
    int32_t awaited_partition;
};

struct mirror_groups_facts {
    struct mirror_group_facts *items;
    int32_t count;
};
