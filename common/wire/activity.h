/* The series and the stalls in an activity_record (schema/activity.msg). Files store these numbers
 * and intervals, so none of them may change. */
#pragma once

#include "common/base/prelude.h"

enum activity_series {
    /* Of a topic: the records and bytes that were acknowledged to producers. */
    ACTIVITY_RECORDS_RECENT, /* 16 minutes, in intervals of 10 seconds. */
    ACTIVITY_RECORDS_DAY,    /* A day, in intervals of 10 minutes. */
    ACTIVITY_RECORDS_WEEK,   /* Eight days, in intervals of an hour. */
    ACTIVITY_BYTES_WEEK,
    /* The longest time between two writes that ended in the interval, in ms, or 0 if none did. */
    ACTIVITY_PAUSE_WEEK,
    /* Of a group: the offsets by which it advanced, and its largest lag. */
    ACTIVITY_READS_RECENT, /* 16 minutes, in intervals of 30 seconds. */
    ACTIVITY_READS_DAY,
    ACTIVITY_READS_WEEK,
    ACTIVITY_LAG_RECENT,
    ACTIVITY_LAG_DAY,
    ACTIVITY_LAG_WEEK,
    ACTIVITY_SERIES_COUNT,
    ACTIVITY_FIRST_GROUP_SERIES = ACTIVITY_READS_RECENT
};

enum activity_stall_kind {
    ACTIVITY_STALL_STUCK,        /* The group has members, and a partition does not advance. */
    ACTIVITY_STALL_CRASH_LOOP,   /* Likewise, while its members keep leaving and joining. */
    ACTIVITY_STALL_NO_CONSUMERS, /* Its members have left after a long run, and records wait. */
    ACTIVITY_STALL_KINDS
};

enum {
    ACTIVITY_DAY_MS = 24 * 3600 * 1000,
    ACTIVITY_KEPT_MS = 8 * ACTIVITY_DAY_MS,
    ACTIVITY_SAMPLE_MS = 30 * 1000, /* A coordinator samples its groups this often. */
    ACTIVITY_STEADY_PAUSE_MS = 10 * 60 * 1000,
    ACTIVITY_POINTS_MAX = 194,
    ACTIVITY_WRITERS_MAX = 4,
    ACTIVITY_STALLS_MAX = 16,
    ACTIVITY_GAPS_MAX = 32,
    ACTIVITY_NAMES_MAX = 64,
    ACTIVITY_TEXT_BYTES_MAX = 96, /* Of a writer's user, host and client id. */
    ACTIVITY_GROUP_ID_BYTES_MAX = 512,
    ACTIVITY_POINT_UNKNOWN = UINT16_MAX
};

/* Larger values are stored as this one, so that sums cannot overflow. */
constexpr int64_t ACTIVITY_VALUE_MAX = INT64_C(1) << 50;

struct activity_series_info {
    int64_t interval_ms; /* Intervals start at multiples of it. */
    int count;
    bool is_sum; /* Otherwise an interval has the maximum. */
};

const struct activity_series_info *activity_series_info(enum activity_series id);
/* An interval without a sample has 0 for a topic, and ACTIVITY_POINT_UNKNOWN for a group. */
uint16_t activity_blank_point(enum activity_series id);

/* A point is a 16-bit floating-point number. It is exact up to 2,047, and otherwise at most 0.1 %
 * too small. A negative value and ACTIVITY_POINT_UNKNOWN stand for each other. */
uint16_t activity_point_of(int64_t value);
int64_t activity_point_value(uint16_t point);
/* Limits an untrusted time or count to the range from 0 to ACTIVITY_VALUE_MAX. */
int64_t activity_clamp(int64_t value);
