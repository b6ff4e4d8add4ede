/* Summarizes the reports of mirrors (common/wire/mirror.h) for each mirror topic, for the metrics
 * and DescribeStatistics. Event-loop thread only.
 *
 * Happy path: every broker keeps a list of the mirror topics, and the coordinator of
 * MIRROR_REPORT_GROUP joins it with that group's offsets. Other topics cost nothing.
 * A report that only repeats the stored one stays in the coordinator's memory, so that an idle
 * mirror does not fill __consumer_offsets.
 * Failure modes: a partition without a valid report is silent once it has lacked one for
 * MIRROR_SILENT_MS. A restart of the broker begins that period again. A new coordinator has only
 * the stored reports, which may be MIRROR_REPORT_STORE_MS older than the last ones, so it gives
 * their mirror that period too. While the group has no coordinator, no broker has a summary. */
#pragma once

#include "broker/metadata/image.h"
#include "common/wire/mirror.h"
#include "common/wire/mirror_status.h"

struct committed_offset;
struct groups;

/* A part of struct groups. It starts zeroed. */
struct mirror_reports {
    struct pmap topics;       /* The mirror topics, by name. */
    int64_t group_deleted_ms; /* When MIRROR_REPORT_GROUP was last deleted, in monotonic time. */
    int64_t promoted_ms;      /* The Unix time of the last promotion that this process saw, or 0. */
    bool stores_repetitions;  /* A broker of release 0.13.0 may become the coordinator. */
};

struct mirror_summary {
    enum mirror_status status;
    int32_t status_partitions;  /* The partitions that have this status. */
    int32_t stopped_partitions; /* According to their last report, however old it is. */
    int32_t unknown_partitions; /* Their lag is unknown, and is not part of the next two fields. */
    int64_t lag_records;        /* The sum, in offsets. */
    int64_t lag_ms;             /* The maximum. It grows while reports are overdue. */
    int64_t report_age_ms;      /* Of the oldest report, or the time for which one has lacked. */
    int64_t first_copy_records; /* The offsets that the first copy has yet to copy. */
    /* The text of the most severe report that has one, or "". It may hold any bytes. */
    char text[MIRROR_REPORT_TEXT_BYTES];
    int32_t text_partition;
    enum mirror_state text_state;
};

/* A pass over the mirror topics in name order. The caller zeroes it, and may abandon it. Anything
 * may change between two steps. */
struct mirror_scan {
    /* These are set by MIRROR_SCAN_TOPIC. The pointers are valid during the current callback. */
    const struct image_topic *topic;
    const char *source; /* The value of MIRROR_SOURCE_SETTING. */
    struct mirror_summary summary;
    /* The position. */
    char topic_name[256];
    struct uuid topic_id;
    int32_t next_partition; /* 0 between two topics. */
};

enum mirror_scan_step {
    MIRROR_SCAN_ELSEWHERE, /* This broker does not have the reports, or no longer has them. */
    MIRROR_SCAN_END,
    MIRROR_SCAN_BUSY,
    MIRROR_SCAN_TOPIC
};
enum { MIRROR_SCAN_PARTITIONS = 64 }; /* The most reports that one step reads. */

enum mirror_scan_step mirror_reports_scan(struct groups *groups, struct mirror_scan *scan);

/* Adds a partition to a summary, which starts zeroed. `report` is NULL if the partition has none.
 * `age_ms` is the time since the report, or for which the partition has lacked one. */
void mirror_reports_add(struct mirror_summary *summary, int32_t partition,
                        const struct mirror_report *report, int64_t age_ms);

/* Returns true if `text` only repeats the `stored` report, which may be NULL, and need not be
 * written to the log. It then keeps a copy of the text. */
bool mirror_reports_keep_repetition(struct groups *groups, const struct image_topic *topic,
                                    const struct committed_offset *stored, struct wire_str text);
/* Returns the last report for an offset of MIRROR_REPORT_GROUP: its metadata, or a repetition. */
const char *mirror_reports_find_latest(const struct groups *groups, struct wire_str topic,
                                       const struct committed_offset *stored);

/* Updates the list of mirror topics, after groups->image has changed. */
void mirror_reports_apply(struct groups *groups, const struct image_delta *delta);

static inline bool mirror_reports_has_topic(const struct mirror_reports *reports,
                                            struct wire_str name)
{
    return pmap_get(&reports->topics, (struct pmap_key){name.data, (size_t)name.size}) != NULL;
}
