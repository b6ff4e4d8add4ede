/* What a mirror and the brokers of its destination agree on. Any thread.
 *
 * A mirror is a process that copies topics from another cluster, the source, with their offsets
 * (console/features/mirror). It uses Kafka's APIs with five private fields:
 *
 *   CreateTopics      The setting MIRROR_SOURCE_SETTING makes the new topic a mirror topic. It can
 *                     be deleted, which promotes the topic, but never added or changed. A mirror
 *                     repeats it in each IncrementalAlterConfigs request, so that those fail too
 *                     after a promotion.
 *   Produce           With `mirror`, the records are one or more batches that keep
 *                     their offsets. They must begin at the log's end, and leave no offset out.
 *   OffsetCommit      With `mirror`, it replaces only offsets that a mirror committed
 *                     before this one read them.
 *   AlterShareGroupOffsets
 *                     A topic's `mirrored_partitions` take the place of its `partitions`. The
 *                     group may have members, but once it has had one, it takes only start offsets
 *                     that it lacks. The offset -1 replaces none. A broker of release 0.13.0
 *                     ignores the field, and lists none of these partitions in its response.
 *   CreatePartitions  `is_from_mirror` is required for a mirror topic, and refused for any other.
 *
 * Each of these needs Alter on the topic, and fails with MIRROR_ERROR_WRONG_KIND for a topic of the
 * other kind. */
#pragma once

#include "common/wire/batch.h"
#include "common/wire/kafka_error.h"

#define MIRROR_SOURCE_SETTING "mirror.source"

#define MIRROR_ERROR_WRONG_KIND KAFKA_POLICY_VIOLATION
/* Produce: the first batch does not begin at the log's end. Nothing was appended. */
#define MIRROR_ERROR_WRONG_END KAFKA_OFFSET_OUT_OF_RANGE
/* Produce: the batches must be split over several appends. Nothing was appended. */
#define MIRROR_ERROR_TOO_MANY_BATCHES KAFKA_RECORD_LIST_TOO_LARGE
/* OffsetCommit: a consumer or an operator has committed the partition's current offset.
 * AlterShareGroupOffsets: a member may have moved the partition's start offset. */
#define MIRROR_ERROR_OWN_OFFSET KAFKA_DUPLICATE_RESOURCE
/* OffsetCommit: another mirror has committed since this one read the offset. */
#define MIRROR_ERROR_OLD_SAMPLE KAFKA_INVALID_UPDATE_VERSION

/* The most offsets that one append may cover, because a segment cannot span more. */
#define MIRROR_APPEND_OFFSETS_MAX INT64_C(2147483647)
/* The most batches that a broker takes from one request, because it queues them in one turn of its
 * event loop. The partitions beyond that get a retriable error. */
enum { MIRROR_REQUEST_BATCHES_MAX = 1 << 17 };

/* The value of MIRROR_SOURCE_SETTING, "CLUSTER_ID/TOPIC_ID". */
struct mirror_source {
    char cluster_id[128];
    struct uuid topic_id; /* Zero if the source has no topic ids, as before Kafka 2.8. */
};

/* Returns false if `text`, which may be NULL, has another form. */
bool mirror_source_parse(const char *text, struct mirror_source *out);
const char *mirror_source_format(const struct mirror_source *source, struct arena *arena);

/* These append a batch for the offsets [from, to), at most MIRROR_APPEND_OFFSETS_MAX of them, that
 * hold no record for consumers.
 *
 * A placeholder stands for offsets that the source has compacted or deleted. It has no records, and
 * brokers hide it from consumers. */
void mirror_append_placeholder(struct bytes *out, int64_t from, int64_t to);
/* A marker stands for transaction markers and aborted records. It is a commit marker at the offset
 * to - 1, without a producer. A placeholder would not do: after a marker, librdkafka commits the
 * offset that follows it, but it would stay before a placeholder at the log's end, and show lag. */
void mirror_append_marker(struct bytes *out, int64_t from, int64_t to, int64_t timestamp_ms);
/* Returns true if `data`, a whole batch, is what mirror_append_marker() builds. */
bool mirror_is_marker(const uint8_t *data, const struct batch *batch);

struct mirror_counts {
    int64_t batches;
    int64_t records; /* Without those of markers. */
};

/* Counts the batches at the start of `data`, which may be any bytes. Stops at the first one beyond
 * MIRROR_REQUEST_BATCHES_MAX. */
struct mirror_counts mirror_count_batches(const uint8_t *data, size_t size);

/* A mirror reports on each partition every MIRROR_REPORT_INTERVAL_MS. A report is the metadata of
 * the offset -1 of this group on the destination, so it is replicated, and outlives the mirror. The
 * coordinator stores a report that only repeats the last one every MIRROR_REPORT_STORE_MS. */
#define MIRROR_REPORT_GROUP "barnabas-mirror"
enum {
    MIRROR_REPORT_INTERVAL_MS = 5000,
    MIRROR_REPORT_STORE_MS = 300000,
    MIRROR_REPORT_TEXT_BYTES = 400,
    MIRROR_REPORT_DIFFERENCES_BYTES = 200
};

/* Begins the text of a failure that concerns the groups' offsets or a topic that the destination
 * lacks. Those have no reports of their own, so the report of some healthy partition carries it. */
#define MIRROR_REPORT_ELSEWHERE "elsewhere: "

/* In the order of severity. */
enum mirror_state {
    MIRROR_FOLLOWING,
    MIRROR_FIRST_COPY, /* It copies what the source had when the partition was created. */
    MIRROR_INCOMPLETE, /* It lacks records or offsets, or will remove what the source keeps. */
    MIRROR_RETRYING,   /* One of the clusters has been failing for a while. */
    MIRROR_STOPPED,    /* The source does not continue the copy, or its records are unusable. */
    MIRROR_STATE_COUNT
};

/* The durations count back from the commit, so that a broker need not trust the mirror's clock. */
struct mirror_report {
    enum mirror_state state;
    int64_t copied_end;     /* The destination has committed the offsets below this one. */
    int32_t copied_epoch;   /* The source's leader epoch at copied_end - 1, or -1. */
    int64_t source_end;     /* The source's high watermark as last seen, or -1. */
    int64_t seen_age_ms;    /* The time since then. */
    int64_t lag_ms;         /* The destination has everything that the source had this long ago. */
    int64_t first_copy_end; /* The source's high watermark when the copy began, or -1. */
    int64_t time_ms; /* The mirror's own Unix time, or 0. The next mirror continues from it. */
    /* The destination has the offsets that the groups had committed in this partition at this time,
     * by the same clock, or later ones. It is 0 until they have been copied. */
    int64_t offsets_time_ms;
    /* The CRC-32C of the source's cluster id, or 0. It outlasts MIRROR_SOURCE_SETTING. */
    int64_t source_checksum;
    /* The copy starts at missing_to, but the source still keeps records from missing_from on. Both
     * are 0 if the copy lacks none. */
    int64_t missing_from;
    int64_t missing_to;
    int64_t chosen_settings; /* Those that the mirror's options override, as bits; -1 if unknown. */
    /* In partition 0, the settings that will behave differently after a promotion, or "". */
    char differences[MIRROR_REPORT_DIFFERENCES_BYTES];
    /* The cause and the remedy for the last three states. Otherwise empty, or a notice, such as a
     * changed setting that awaits confirmation. A notice about a topic is in partition 0. */
    char text[MIRROR_REPORT_TEXT_BYTES];
};

/* The text is readable, because Kafka's tools show it: "following copied=120 epoch=3 ...". */
const char *mirror_report_format(const struct mirror_report *report, struct arena *arena);
/* Accepts any text, or NULL. Returns false unless it is a report. No number is then below -1 or
 * above 2^62. */
bool mirror_report_parse(const char *text, struct mirror_report *out);
/* Returns true if nothing but time has passed between the two reports. */
bool mirror_report_is_repetition(const struct mirror_report *a, const struct mirror_report *b);
