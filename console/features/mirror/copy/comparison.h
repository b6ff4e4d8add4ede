/* Compares a topic with its copy: both logs' starts and ends, the settings and replicas, and the
 * groups' offsets. The reports, and through them the alerts and `mirror failover`, have its result,
 * and `mirror run` and `mirror promote` use it directly. No I/O. */
#pragma once

#include "console/features/mirror/copy/group_facts.h"
#include "console/features/mirror/copy/settings_comparison.h"

/* With equal settings, a copy can still start later than its source, because their segments end at
 * other offsets. Records that the source's own retention has given up are therefore not missing. */
struct mirror_start_facts {
    int64_t copy_start;
    int64_t source_kept_start; /* The source's first offset that is within its retention.ms. */
    /* The size of the copy, or -1 if that is unknown or does not show what it has deleted. */
    int64_t copy_bytes;
};

struct mirror_partition_facts {
    struct mirror_start_facts starts;
    int64_t copied_end;
    int64_t remaining;      /* The offsets at the source's end that have yet to be copied. */
    const char *notice;     /* What the copy has found, such as missed tombstones, or NULL. */
    int64_t offsets_age_ms; /* Of the groups' copied offsets, or -1 if they never were. */
};

struct mirror_comparison_facts {
    const char *topic; /* NULL for the groups whose topics are unknown. */
    struct {
        const struct mirror_partition_facts *items;
        int32_t count;
    } partitions;
    const struct mirror_settings_comparison *settings; /* NULL while they are unknown. */
    struct {
        const struct mirror_group_facts *items;
        int32_t count;
    } groups;
};

/* In the order of severity. */
enum mirror_finding_kind {
    MIRROR_FINDING_DIFFERENCE, /* It behaves differently after a promotion, which is no fault. */
    MIRROR_FINDING_NOTICE,
    MIRROR_FINDING_RECORDS_PENDING,
    MIRROR_FINDING_OFFSETS_PENDING, /* The groups' offsets have yet to arrive for the first time. */
    /* The remaining ones are incidents. */
    MIRROR_FINDING_OFFSETS_MISSING,
    MIRROR_FINDING_KEEPS_LESS,
    MIRROR_FINDING_RECORDS_MISSING
};

struct mirror_finding {
    enum mirror_finding_kind kind;
    int32_t partition; /* -1 if it concerns the whole topic. */
    const char *text;  /* The cause, and any remedy after "; ". */
    const char *group; /* May be NULL. The partition is then the one that holds the group. */
};

/* The most severe finding comes first. */
struct mirror_findings {
    struct mirror_finding *items;
    int32_t count;
};

/* The result points into `arena` and the facts. */
struct mirror_findings mirror_compare(const struct mirror_comparison_facts *facts,
                                      struct arena *arena);
/* Returns true if the copy has deleted records that the source keeps. `settings` may be NULL. */
bool mirror_compare_starts(const struct mirror_start_facts *starts, int64_t copied_end,
                           const struct mirror_settings_comparison *settings);
/* Returns true if the destination shows a partition with this lag as behind. */
bool mirror_lag_is_incident(int64_t lag_ms);

static inline bool mirror_finding_is_incident(const struct mirror_finding *finding)
{
    return finding->kind >= MIRROR_FINDING_OFFSETS_MISSING;
}
