/* The status of a mirror topic, as the destination judges it from the reports of mirror.h. */
#pragma once

enum {
    MIRROR_SILENT_MS = 60000, /* A partition without a report for this long is silent. */
    MIRROR_BEHIND_MS = 300000 /* A partition with more lag is behind, unless in its first copy. */
};

/* A topic has the most severe status of its partitions. DescribeStatistics and recordings hold the
 * numbers, so they never change. */
enum mirror_status {
    MIRROR_STATUS_FOLLOWING,
    MIRROR_STATUS_STARTING, /* The partition or the coordinator is new, and has no report yet. */
    MIRROR_STATUS_FIRST_COPY,
    /* The remaining ones are problems. */
    MIRROR_STATUS_BEHIND,
    MIRROR_STATUS_RETRYING,
    MIRROR_STATUS_STOPPED,
    MIRROR_STATUS_SILENT,
    MIRROR_STATUS_INCOMPLETE,
    MIRROR_STATUS_COUNT
};

static inline const char *mirror_status_name(enum mirror_status status)
{
    static const char *const names[MIRROR_STATUS_COUNT] = {"following", "starting",  "first-copy",
                                                           "behind",    "retrying",  "stopped",
                                                           "silent",    "incomplete"};
    return names[status];
}

/* A failing request outranks an incomplete copy, of which it is often the cause. */
static inline int mirror_status_severity(enum mirror_status status)
{
    static const int severities[MIRROR_STATUS_COUNT] = {
        [MIRROR_STATUS_FOLLOWING] = 0,  [MIRROR_STATUS_STARTING] = 1,
        [MIRROR_STATUS_FIRST_COPY] = 2, [MIRROR_STATUS_BEHIND] = 3,
        [MIRROR_STATUS_INCOMPLETE] = 4, [MIRROR_STATUS_RETRYING] = 5,
        [MIRROR_STATUS_STOPPED] = 6,    [MIRROR_STATUS_SILENT] = 7};
    return severities[status];
}
