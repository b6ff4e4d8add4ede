/* Compares a topic's effective settings and replicas on both clusters. No I/O. */
#pragma once

#include "console/features/mirror/copy/topic_settings.h"

enum mirror_difference_kind {
    MIRROR_DIFFERENCE_KEEPS_LESS,
    MIRROR_DIFFERENCE_KEEPS_MORE,
    MIRROR_DIFFERENCE_FEWER_REPLICAS,
    MIRROR_DIFFERENCE_OTHER
};

struct mirror_difference {
    const char *name;   /* That of a setting, or "replicas". */
    const char *source; /* NULL if the source does not describe it. */
    const char *copy;   /* NULL if the destination has no such setting. */
    enum mirror_difference_kind kind;
    bool is_chosen; /* By --config or --replication-factor. */
};

struct mirror_settings_comparison {
    /* Everything that behaves differently after a promotion. */
    struct {
        struct mirror_difference *items;
        int32_t count;
    } differences;
    /* The copy removes records that the source keeps. The first is a fault, and the second follows
     * from an override. */
    bool keeps_less;
    bool keeps_less_by_choice;
    /* INT64_MAX unless that side deletes by that measure. */
    int64_t source_retention_ms;
    int64_t source_retention_bytes;
    int64_t copy_retention_ms;
    /* The differences, as "retention.ms=5 (source: 9), replicas=1 (source: 3)", or "". */
    const char *text;
};

/* facts->copy must not be NULL. The result points only into `arena`. */
struct mirror_settings_comparison mirror_settings_compare(const struct mirror_topic_facts *facts,
                                                          struct arena *arena);
