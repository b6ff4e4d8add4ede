/* The copies that `group skip` makes of the records that it passes over: a survey for the preview,
 * and the step that writes them.
 *
 * A copy has the original's key, value and headers, and then the headers __dlq.errors.topic,
 * .partition, .offset and .group, as in the dead letters of share groups (KIP-1191). Transaction
 * markers and aborted records are not copied, because a copy would make aborted data visible. */
#pragma once

#include "console/features/records/records.h"

struct action_host;
struct action_query;
struct admin_request;

/* The step holds all copies in memory. The bytes are those of message_bytes(). */
enum { DEAD_LETTERS_MAX_RECORDS = 100000, DEAD_LETTERS_MAX_BYTES = 64 << 20 };

/* What to copy, and where. The strings are borrowed. */
struct dead_letters {
    const char *group;
    const char *source;
    int32_t source_partition;
    struct offset_range range; /* Its last offset is the one that the operator named. */
    const char *topic;
    int32_t partition;
    int32_t new_replicas; /* If positive, the topic is created with this replication factor. */
    struct topic_limits limits;
};

/* What the last offset of the range holds. */
enum skipped_offset { SKIPPED_NOTHING, SKIPPED_MARKER, SKIPPED_ABORTED, SKIPPED_RECORD };

struct dead_letter_survey {
    struct dead_letters letters;
    bool is_topic_missing; /* letters.limits are then those with which it would be created. */
    enum skipped_offset last;
    int64_t records; /* Those to copy. */
    int64_t payload_bytes;
    int64_t stored_bytes; /* An upper bound on the size of the copies in the log. */
    int64_t aborted;
    int64_t markers;
    int64_t restamped;     /* The copies that would get the current time. */
    int64_t largest_bytes; /* Of a batch with one copy; only exact above max_message_bytes. */
    int64_t largest_offset;
    bool exceeds_bounds;    /* The counts are then incomplete. */
    char problem[TEXT_MAX]; /* Why the range could not be read, or "". It is not sanitized. */
};

/* Returns false if a topic with these limits would reject the timestamp, or if half of its
 * retention has already passed. A copy of a record that is 8 days old would otherwise be deleted at
 * once by a retention of 7 days. Times are Unix times in milliseconds. */
bool dead_letters_keeps_timestamp(const struct topic_limits *limits, int64_t timestamp_ms,
                                  int64_t now_ms);

/* Reads the destination's limits and the range, and makes q->data a struct dead_letter_survey. It
 * ignores the `limits` of `letters`. */
void dead_letters_survey(struct action_query *q, const struct dead_letters *letters);

struct dead_letter_counts {
    int64_t written;
    int64_t found; /* The copies that an earlier attempt had written. */
};

/* Runs the step `r`: creates the topic if necessary, reads the range again, and produces the copies
 * that the topic lacks. The step succeeds only if the topic then has all of them. `letters` and
 * `counts` must outlive it. */
void dead_letters_write(struct admin_request *r, const struct action_host *host,
                        const struct dead_letters *letters, struct dead_letter_counts *counts);
